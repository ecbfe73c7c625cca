// Real hosts and their groups in one process.
#pragma once

#include <lockstep/group_host.hpp>

#include <tests/cluster/nodes.hpp>

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace groups_test {

using namespace cluster_test;
using group = cluster<diary<>, group_policies>;
using lines = std::vector<std::string>;

inline lines read_all(group& member) {
    return get(member.async_read([](const diary<>& d) { return d.lines; }, use_future));
}
inline std::uint64_t add_line(group& member, const std::string& line) {
    return get(member.async_apply(line, use_future));
}

template <class Handle>
std::unique_ptr<Handle> started(std::unique_ptr<Handle> made) {
    const error_code error = error_of(made->async_start(use_future));
    INFO(made->failure());
    REQUIRE(!error);
    return made;
}

template <class Handle>
void check_refusal(const std::unique_ptr<Handle>& made, errc expected, const std::string& text) {
    const error_code error = error_of(made->async_start(use_future));
    INFO(made->failure());
    CHECK(error == expected);
    CHECK(made->failure().find(text) != std::string::npos);
}

/// The first three hosts found each group. There, the member on host N has the id 10 + N.
template <class Policies = standard_policies>
class hosts {
public:
    using host_type = group_host<Policies>;

    explicit hosts(std::uint64_t count) {
        for (std::uint64_t id = 1; id <= count; ++id) {
            all.push_back({node_id(id), free_address()});
            if (id <= 3) founders_.push_back({node_id(10 + id), on_host(node_id(id))});
        }
    }
    hosts(const hosts&) = delete;
    hosts& operator=(const hosts&) = delete;
    ~hosts() {
        apply_gate.open();
        save_gate.open();
    }

    std::string directory(std::uint64_t id) const { return place_.path() + "/" + std::to_string(id); }
    group_host_options host_options(std::uint64_t id) const {
        return {.id = node_id(id), .directory = directory(id), .listen = all.at(id - 1).address, .hosts = all};
    }
    cluster_options options(std::uint64_t on) const {
        cluster_options o = group_options();
        o.id = node_id(10 + on);
        o.founders = founders_;
        o.may_found = true;
        o.timeout = 60s;
        o.raft.heartbeat_interval = 100ms;
        o.raft.election_timeout_min = 500ms;
        o.raft.election_timeout_max = 1s;
        return o;
    }

    std::unique_ptr<host_type> make_host(const group_host_options& o) {
        return std::make_unique<host_type>(pool.get_executor(), o, [this, id = o.id](const report& r) {
            if (only_reporter != no_node && id != only_reporter) return;
            const std::lock_guard hold(mutex_);
            reports_ += r.text + "\n";
        });
    }
    host_type& start_host(const group_host_options& o) { return *(hosts_[o.id.value] = started(make_host(o))); }
    host_type& start_host(std::uint64_t id) { return start_host(host_options(id)); }
    void start_hosts() {
        for (const peer_address& listed : all) start_host(listed.node.value);
    }
    host_type& host(std::uint64_t id) { return *hosts_.at(id); }
    /// The handles of its groups stay.
    void destroy_host(std::uint64_t id) { hosts_.erase(id); }

    std::unique_ptr<group> make(std::uint64_t on, std::uint64_t id, const cluster_options& o) {
        return std::make_unique<group>(host(on), group_id(id), o);
    }
    std::unique_ptr<group> make(std::uint64_t on, std::uint64_t id) { return make(on, id, options(on)); }
    group& start(std::uint64_t on, std::uint64_t id, const cluster_options& o) {
        return *(groups_[{on, id}] = started(make(on, id, o)));
    }
    group& start(std::uint64_t on, std::uint64_t id) { return start(on, id, options(on)); }
    /// Starts the groups 1 to `count`, and returns once all their founders take part.
    void found(std::uint64_t count) {
        for (std::uint64_t id = 1; id <= count; ++id)
            for (std::uint64_t on = 1; on <= founders_.size(); ++on) start(on, id);
        for (const auto& [place, member] : groups_) read_all(*member);
    }
    group& at(std::uint64_t on, std::uint64_t id) { return *groups_.at({on, id}); }
    void destroy(std::uint64_t on, std::uint64_t id) { groups_.erase({on, id}); }

    std::vector<stored_group> stored(std::uint64_t on) { return get(host(on).async_groups(use_future)); }
    std::string reports() {
        const std::lock_guard hold(mutex_);
        return reports_;
    }
    bool reports_soon(const std::string& text) {
        const auto end = std::chrono::steady_clock::now() + 60s;
        for (; std::chrono::steady_clock::now() < end; std::this_thread::sleep_for(10ms)) {
            const std::lock_guard hold(mutex_);
            if (reports_.find(text) != std::string::npos) return true;
        }
        return false;
    }

    asio::thread_pool pool{2};
    std::vector<peer_address> all;
    node_id only_reporter = no_node;  ///< if set, reports() has the lines of this host alone

private:
    lockstep::testing::temporary_directory place_;
    std::vector<peer_address> founders_;
    std::mutex mutex_;
    std::string reports_;  ///< guarded by mutex_
    std::map<std::uint64_t, std::unique_ptr<host_type>> hosts_;
    std::map<std::pair<std::uint64_t, std::uint64_t>, std::unique_ptr<group>> groups_;
};

}  // namespace groups_test
