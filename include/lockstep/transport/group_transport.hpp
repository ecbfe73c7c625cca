// The `transport` of one group on a host. It has a link to each peer and one from each peer, all inside the host's
// group_links. It passes arriving items to those links, and runs the callbacks of the group.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/transport/group_link_state.hpp>
#include <lockstep/transport/group_links.hpp>
#include <lockstep/transport/incoming_group_links.hpp>
#include <lockstep/transport/outgoing_group_link.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// Models `transport`, `measures_links` and `changes_peers` (docs/concepts/transport.md).
/// Addresses come from on_host().
///
/// `GroupRuntime` is a `runtime` that also has group(), links() for the host's group_links, and contain(f). Every
/// callback runs inside contain(), so that an exception harms no other group.
///
/// Threads: all calls and callbacks run on the event loop. Lifetime: `rt` must outlive the transport. The transport may
/// be stopped or destroyed at any time, even in its own callbacks, and runs no callbacks afterwards.
template <class GroupRuntime>
class group_transport {
public:
    /// A group has no streams of its own.
    template <class Streams>
    group_transport(GroupRuntime& rt, Streams&) : rt_(rt), state_(rt) {}
    ~group_transport() { stop(); }
    group_transport(const group_transport&) = delete;
    group_transport& operator=(const group_transport&) = delete;

    /// Greets the peers. Callbacks may be empty. Errors: address_invalid (`listen` names no host), address_unavailable
    /// (it names another host), address_in_use (the host already runs this group), halted (the host does not run).
    /// Precondition: called once.
    result<> start(const hello& self, const std::string& listen, std::vector<peer_address> peers,
                   transport_callbacks callbacks) {
        LOCKSTEP_ASSERT(!callbacks_ && self.node != no_node);
        LOCKSTEP_TRY(try_listen(listen));
        callbacks_ = std::make_shared<const transport_callbacks>(std::move(callbacks));
        state_.self = self;
        if (!has_list_) state_.list.peers = std::move(peers);
        listens_ = !listen.empty();
        rt_.links().attach(rt_.group(), endpoint_);
        is_running_ = true;
        follow_list();
        // The peers of a newcomer get no greeting from it, and would wait for their back-off.
        if (state_.list.admits_guests && self.cluster.empty())
            rt_.links().send_signal_to_all({item_kind::waiting, rt_.group(), {}});
        return {};
    }

    /// Returns the error that start() would return now.
    result<> try_listen(const std::string& listen) { return rt_.links().can_attach(rt_.group(), listen); }

    /// Replaces the peers, and closes the links that the list no longer admits.
    void set_peers(peer_list list) {
        state_.list = std::move(list);
        has_list_ = true;
        if (is_running_) follow_list();
    }

    /// Sets the cluster id for later greetings. Open links stay.
    void set_cluster(cluster_id cluster) { state_.self.cluster = cluster; }

    /// Queues a frame, which leaves with the host's next bundle. Returns false and counts the frame as dropped if the
    /// peer has no link, if this group's queue is full, or if the frame is too long. The first bulk frame for a peer is
    /// refused too, and `drained` follows. Complexity: O(log peers + log hosts).
    bool send(node_id to, channel on, shared_bytes frame) {
        const std::size_t bytes = frame.size();
        const auto link = outgoing_.find(to);
        const bool is_valid = link != outgoing_.end() && bytes <= rt_.links().options().frame_bytes_max;
        const bool is_queued = is_valid && link->second.send(on, std::move(frame));
        if (is_queued) count_sent(on, bytes);
        else ++state_.counters.frames_dropped;
        report_soon();
        return is_queued;
    }

    /// Bytes that send() accepted and that are in no bundle yet.
    std::size_t queued_bytes(node_id to, channel on) const {
        const outgoing_link* const link = find(to);
        return link ? link->queued_bytes(on) : 0;
    }
    bool is_connected(node_id to, channel on) const {
        const outgoing_link* const link = find(to);
        return link && link->carries(on);
    }
    /// The round trip between the hosts.
    duration round_trip(node_id peer) const {
        const outgoing_link* const link = find(peer);
        return link ? link->round_trip() : duration::zero();
    }
    /// Always empty. An unfinished bundle may belong to other groups, and must not pass for a sign of the peer's life.
    time_point arriving_at(node_id, channel) const { return {}; }
    std::string why_unconnected(node_id peer) const {
        const outgoing_link* const link = find(peer);
        return link ? link->why_unconnected() : "it is not a peer of this node";
    }
    /// Counts the frames of this group, without headers and signals.
    transport_counters counters() const { return state_.counters; }

    /// Closes the links of this group. Queued frames still leave if their host has room now.
    void stop() {
        if (!is_running_) return;
        is_running_ = false;
        alive_.end();
        for (auto& [peer, link] : outgoing_) link.flush();
        outgoing_.clear();
        incoming_.close_if([](node_id, const hello&) { return true; });
        rt_.links().detach(rt_.group());
    }

private:
    using outgoing_link = detail::outgoing_group_link<GroupRuntime>;
    using item = detail::bundle_item;
    using item_kind = detail::bundle_item_kind;
    using event_kind = detail::link_event::kind;
    using change = detail::host_link_change;

    struct endpoint final : detail::group_endpoint {
        explicit endpoint(group_transport& t) : owner(t) {}
        void arrived(node_id host, channel on, item next) override { owner.arrived(host, on, std::move(next)); }
        void host_changed(node_id host, change what) override { owner.host_changed(host, what); }
        void bulk_drained(detail::link_number link) override { owner.bulk_drained(link); }
        void may_inquire(node_id host) override { owner.inquire(host); }
        group_transport& owner;
    };

    const outgoing_link* find(node_id peer) const {
        const auto found = outgoing_.find(peer);
        return found == outgoing_.end() ? nullptr : &found->second;
    }

    /// Whether `host` may speak for `member`. An unlisted member has no address that could contradict it.
    bool believes(node_id host, node_id member) const {
        const outgoing_link* const link = find(member);
        return !link || link->believes(host);
    }

    void follow_list() {
        const auto is_unlisted = [this](node_id peer) { return !framing::find_peer(state_.list, peer); };
        for (auto& [peer, link] : outgoing_)
            if (is_unlisted(peer)) link.close();
        std::erase_if(outgoing_, [&](const auto& link) { return is_unlisted(link.first); });
        std::erase_if(state_.events, [&](const detail::link_event& e) {
            return e.what == event_kind::connected && is_unlisted(e.peer.node);
        });
        for (const peer_address& peer : state_.list.peers)
            if (peer.node != state_.self.node)
                outgoing_.try_emplace(peer.node, state_, peer.node).first->second.follow(peer);
        incoming_.close_if([this](node_id host, const hello& peer) {
            return !framing::still_admitted(state_.list, peer, {}) || !believes(host, peer.node);
        });
        report_soon();
    }

    void count_sent(channel on, std::size_t bytes) {
        ++state_.counters.frames_sent;
        state_.counters.bytes_sent += bytes;
        if (on == channel::bulk) state_.counters.bulk_bytes_sent += bytes;
    }
    void count_received(channel on, std::size_t bytes) {
        ++state_.counters.frames_received;
        state_.counters.bytes_received += bytes;
        if (on == channel::bulk) state_.counters.bulk_bytes_received += bytes;
    }

    // --- events of the host ---

    void host_changed(node_id host, change what) {
        for (auto& [peer, link] : outgoing_) {
            if (what == change::found && link.leads_to(host)) link.greet_now();
            if (what == change::lost && link.leads_to(host)) link.reopen();
            if (what == change::gone && link.leads_to(host)) state_.note(event_kind::gone, peer);
            if (what == change::interrupted && (link.is_open_to(host) || incoming_.member_on(host) == peer))
                state_.note(event_kind::interrupted, peer);
        }
        report_soon();
    }

    void bulk_drained(detail::link_number number) {
        for (auto& [peer, link] : outgoing_)
            if (link.number() == number) link.bulk_drained();
        report_soon();
    }

    /// Nobody greets a removed member, and its group may have left all hosts that it knows. So it greets the others.
    void inquire(node_id host) {
        const auto is_open = [](const auto& link) { return link.second.is_open(); };
        const auto leads_there = [host](const auto& link) { return link.second.leads_to(host); };
        if (state_.self.cluster.empty() || std::ranges::all_of(outgoing_, is_open)) return;
        if (std::ranges::any_of(outgoing_, leads_there)) return;
        const framing::hello_message to_nobody{framing::protocol_version, state_.self, no_node};
        state_.send_signal(host, item_kind::greeting, inquiry_number(), framing::encode(to_nobody));
    }
    detail::link_number inquiry_number() const { return detail::link_number(state_.self.run); }

    /// decode_bundle() has checked the payloads of signals.
    void arrived(node_id host, channel on, item next) {
        if (next.kind == item_kind::frame) return handle_frame(host, on, std::move(next));
        if (next.kind == item_kind::greeting) handle_greeting(host, next);
        else if (next.kind == item_kind::waiting) host_changed(host, change::found);
        else handle_answer(host, next);
        report_events();
    }

    void handle_frame(node_id host, channel on, item frame) {
        const bool still_runs = state_.events.empty() || report_events();
        if (!still_runs) return;
        const node_id from = incoming_.sender_of(host, frame.number);
        if (from == no_node) return state_.send_signal(host, item_kind::closed, frame.number);
        count_received(on, frame.payload.size());
        const auto callbacks = callbacks_;
        if (callbacks->frame) rt_.contain([&] { callbacks->frame(from, on, std::move(frame.payload)); });
    }

    void handle_greeting(node_id host, const item& greeting) {
        if (!listens_) return state_.send_signal(host, item_kind::closed, greeting.number);
        const framing::hello_message said = *framing::decode_hello(greeting.payload.view());
        const node_id peer = said.from.node;
        const auto rejection = believes(host, peer) ? framing::judge_hello(said, {}, state_.self, state_.list)
                                                    : incoming_.wrong_host(host, peer);
        if (rejection) return incoming_.refuse(host, greeting.number, peer, *rejection);
        // Only a new greeting is returned at once. Otherwise two members that miss their welcomes would never pause.
        const auto back = outgoing_.find(peer);
        if (back != outgoing_.end() && !incoming_.has_welcomed(host, greeting.number)) back->second.met(said.from);
        incoming_.welcome(host, greeting.number, said.from);
    }

    void handle_answer(node_id host, const item& answer) {
        const byte_view payload = answer.payload.view();
        if (answer.kind == item_kind::refusal && answer.number == inquiry_number()) {
            const framing::refusal_message why = *framing::decode_refusal(payload);
            if (framing::proves_removal(why, state_.self, /*keyed=*/false))
                state_.note(event_kind::removed, why.from.node);
        }
        for (auto& [peer, link] : outgoing_) {
            if (link.number() != answer.number || !link.leads_to(host)) continue;
            if (answer.kind == item_kind::welcome) handle_welcome(host, link, *detail::decode_link_welcome(payload));
            else if (answer.kind == item_kind::refusal) link.handle_refusal(host, *framing::decode_refusal(payload));
            else link.handle_closed();
        }
    }

    void handle_welcome(node_id host, outgoing_link& link, const detail::link_welcome& welcome) {
        const bool has_opened = link.handle_welcome(host, welcome);
        if (!has_opened) return;
        // No frame of an earlier disk or run may follow `connected`.
        incoming_.close_if([&](node_id, const hello& peer) {
            return peer.node == welcome.from.node && !detail::is_same_start(peer, welcome.from);
        });
    }

    // --- callbacks ---

    /// No callback may run inside a call.
    void report_soon() {
        if (state_.events.empty() || is_report_posted_ || !is_running_) return;
        is_report_posted_ = true;
        rt_.post(alive_.guard([this] {
            is_report_posted_ = false;
            report_events();
        }));
    }

    /// Returns false if a callback has stopped or destroyed the transport.
    bool report_events() {
        const auto alive = alive_.watch();
        const auto callbacks = callbacks_;
        while (!alive.expired() && !state_.events.empty()) {
            const detail::link_event event = std::move(state_.events.front());
            state_.events.pop_front();
            rt_.contain([&] { event.report_to(*callbacks); });
        }
        return !alive.expired();
    }

    GroupRuntime& rt_;
    detail::group_link_state<GroupRuntime> state_;
    std::map<node_id, outgoing_link> outgoing_;  ///< by peer
    detail::incoming_group_links<GroupRuntime> incoming_{state_};
    endpoint endpoint_{*this};
    std::shared_ptr<const transport_callbacks> callbacks_;  ///< shared, since a callback may destroy the transport
    bool has_list_ = false;                                 ///< set_peers() was called, so start() ignores its peers
    bool listens_ = false;
    bool is_running_ = false;
    bool is_report_posted_ = false;
    lifetime alive_;
};

}  // namespace lockstep
