// Hosts in virtual time for the tests of group_links and group_transport. They run the shipped stream_transport.
#pragma once

#include <lockstep/testing/loopback_streams.hpp>
#include <lockstep/testing/manual_runtime.hpp>
#include <lockstep/testing/watched_transport.hpp>
#include <lockstep/transport/group_transport.hpp>
#include <lockstep/transport/stream_transport.hpp>

#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

namespace lockstep::group_hosts {

using network = testing::loopback_network<testing::manual_runtime>;
using plain_transport = stream_transport<testing::manual_runtime, network::node>;

/// Lets a test count, lose and forge bundles.
struct tapped_transport : plain_transport {
    using plain_transport::plain_transport;

    result<> start(const hello& self, const std::string& listen, std::vector<peer_address> peers,
                   transport_callbacks c) {
        c.disconnected = [this, report = std::move(c.disconnected)](node_id peer) {
            if (!hides_disconnects) report(peer);
        };
        return plain_transport::start(self, listen, std::move(peers), std::move(c));
    }
    bool send(node_id to, channel on, shared_bytes bundle) {
        ++bundles;
        if (!withholds) return plain_transport::send(to, on, std::move(bundle));
        withheld.push_back(std::move(bundle));
        return true;
    }
    void inject(std::uint64_t to, shared_bytes bundle) {
        plain_transport::send(node_id(to), channel::control, std::move(bundle));
    }

    std::size_t bundles = 0;
    bool hides_disconnects = false;
    bool withholds = false;
    std::vector<shared_bytes> withheld;
};

struct host {
    host(testing::manual_runtime& rt, network& net, stream_transport_options wire_options, group_links_options options)
        : streams(net), wire(rt, streams, wire_options), links(rt, wire, options) {}

    network::node streams;
    tapped_transport wire;
    group_links<testing::manual_runtime, tapped_transport> links;
    std::vector<std::string> problems;
};

/// The parts of a group's runtime that its transport uses.
struct lent_runtime {
    time_point now() const { return loop->now(); }
    void post(task f) { loop->post(std::move(f)); }
    timer_id schedule(time_point at, task f) {
        ++timers;
        return loop->schedule(at, std::move(f));
    }
    void cancel(timer_id timer) { loop->cancel(timer); }
    std::uint64_t random() { return loop->random(); }
    group_id group() const { return id; }
    auto& links() { return home->links; }
    template <class F>
    void contain(F&& f) {
        try {
            f();
        } catch (const std::runtime_error&) {
            ++exceptions;
        }
    }

    testing::manual_runtime* loop = nullptr;
    host* home = nullptr;
    group_id id;
    std::size_t timers = 0;  ///< scheduled so far
    std::size_t exceptions = 0;
};

using member_transport = group_transport<lent_runtime>;

struct watched_member : testing::watched_transport<member_transport> {
    ~watched_member() { link.reset(); }
    bool send(std::uint64_t to, const std::string& text, channel on = channel::control) {
        return link->send(node_id(to), on, shared_bytes::copy_of(text));
    }
    std::vector<std::string> texts() const {
        std::vector<std::string> all;
        for (const auto& [from, frame] : frames) all.emplace_back(as_text(frame.view()));
        return all;
    }
    std::string why(std::uint64_t peer) const { return link->why_unconnected(node_id(peer)); }

    lent_runtime rt;
    hello self;
    std::size_t interruptions = 0;
};

/// The host of each peer.
inline peer_list placed(const std::map<std::uint64_t, std::uint64_t>& hosts) {
    peer_list list;
    for (const auto& [member, home] : hosts) list.peers.push_back({node_id(member), on_host(node_id(home))});
    return list;
}

inline peer_list host_list(const std::vector<std::uint64_t>& ids) {
    peer_list list;
    for (const auto id : ids) list.peers.push_back({node_id(id), "machine" + std::to_string(id) + ":1"});
    return list;
}

/// Three connected hosts.
struct site {
    explicit site(group_links_options links = {}, stream_transport_options wire = {})
        : options(links), wire_options(wire) {
        for (std::uint64_t id = 1; id <= 3; ++id) boot(id);
        rt.advance(std::chrono::seconds(1));
    }

    /// Ends a host and its members without a word to the others.
    void kill(std::uint64_t id) {
        std::erase_if(members, [id](const auto& m) { return m.first.first == id; });
        hosts.erase(id);
    }
    host& boot(std::uint64_t id, std::string listen = {}) {
        kill(id);
        host& h = hosts.try_emplace(id, rt, net, wire_options, options).first->second;
        if (listen.empty()) listen = host_list({id}).peers[0].address;
        const auto note = [&h](std::string text) { h.problems.push_back(std::move(text)); };
        h.links.start({node_id(id), disk_id::from(id, id), {}}, listen, host_list({1, 2, 3}), note).value();
        return h;
    }

    /// Starts a member with a new disk and run, in place of the group's member on that host.
    watched_member& start(std::uint64_t home, std::uint64_t group, std::uint64_t id, peer_list peers,
                          cluster_id cluster = cluster_id::from(5, 5)) {
        members.erase({home, group});
        watched_member& m = members[{home, group}];
        m.rt = {&rt, &hosts.at(home), group_id(group)};
        ++starts;
        m.self = {node_id(id), disk_id::from(starts, 1), cluster, newest_log_format, starts};
        m.link = std::make_unique<member_transport>(m.rt, net);
        m.link->set_peers(std::move(peers));
        transport_callbacks callbacks = m.callbacks();
        callbacks.interrupted = [&m](node_id) { ++m.interruptions; };
        m.link->start(m.self, on_host(node_id(home)), {}, std::move(callbacks)).value();
        return m;
    }
    /// Starts member 1 on host 1, or member 2 on host 2.
    watched_member& start(std::uint64_t home, std::uint64_t group = 1) {
        return start(home, group, home, placed({{1, 1}, {2, 2}}));
    }
    /// Starts and links both members of the groups 1 to `count`.
    void start_pairs(std::uint64_t count = 1) {
        for (std::uint64_t group = 1; group <= count; ++group)
            for (const std::uint64_t home : {1u, 2u}) start(home, group);
        settle();
    }

    watched_member& on(std::uint64_t home, std::uint64_t group = 1) { return members.at({home, group}); }
    tapped_transport& wire(std::uint64_t id) { return hosts.at(id).wire; }
    bool is_linked(std::uint64_t group = 1) { return on(1, group).reaches(2) && on(2, group).reaches(1); }
    /// Runs all that needs no time.
    void settle() { rt.run_until_idle(); }

    group_links_options options;
    stream_transport_options wire_options;
    testing::manual_runtime rt;
    network net{rt};
    std::map<std::uint64_t, host> hosts;
    std::map<std::pair<std::uint64_t, std::uint64_t>, watched_member> members;  ///< by host and group
    std::uint64_t starts = 0;
};

}  // namespace lockstep::group_hosts
