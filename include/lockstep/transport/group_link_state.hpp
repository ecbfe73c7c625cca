// The state that both directions of a member's links share: its identity, its peers, and the events that it has not
// reported yet.
#pragma once

#include <lockstep/concepts/transport.hpp>
#include <lockstep/transport/group_bundle.hpp>
#include <lockstep/transport/recent_problems.hpp>

#include <deque>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::detail {

/// A callback of a transport that is due.
struct link_event {
    enum class kind : std::uint8_t {
        connected,
        disconnected,
        gone,
        drained,
        interrupted,
        another_cluster,
        removed,
        succeeded,
        problem,
        unknown_peer,
    };

    kind what;
    hello peer;          ///< only `connected` has more than the node
    std::string text{};  ///< of `problem` and `unknown_peer`

    void report_to(const transport_callbacks& c) const {
        const auto call = [](const auto& callback, const auto& argument) {
            if (callback) callback(argument);
        };
        switch (what) {
            case kind::connected: return call(c.connected, peer);
            case kind::disconnected: return call(c.disconnected, peer.node);
            case kind::gone: return call(c.gone, peer.node);
            case kind::drained: return call(c.drained, peer.node);
            case kind::interrupted: return call(c.interrupted, peer.node);
            case kind::another_cluster: return call(c.another_cluster, peer.node);
            case kind::removed: return call(c.removed, peer.node);
            case kind::succeeded: return call(c.succeeded, peer.node);
            case kind::problem: return call(c.problem, text);
            case kind::unknown_peer: return call(c.unknown_peer ? c.unknown_peer : c.problem, text);
        }
    }
};

/// A host takes the place of a key: it vouches for the members whose address names it.
inline constexpr framing::refusal_reason wrong_host_reason = framing::refusal_reason::unknown_key;

/// Whether two hellos come from one start of a member. Its cluster id may have changed in between.
inline bool is_same_start(const hello& a, const hello& b) noexcept {
    return a.node == b.node && a.disk == b.disk && a.run == b.run;
}

template <class GroupRuntime>
struct group_link_state {
    explicit group_link_state(GroupRuntime& runtime) : rt(runtime) {}

    GroupRuntime& rt;
    hello self;
    peer_list list;
    transport_counters counters;
    std::deque<link_event> events;  ///< oldest first; reported by a posted task, or before the next frame

    void send_signal(node_id host, bundle_item_kind kind, link_number number, shared_bytes payload = {}) {
        rt.links().send_signal(host, {kind, rt.group(), number, std::move(payload)});
    }

    void note(link_event::kind what, node_id peer) { events.push_back({what, {peer, {}, {}}}); }
    void note_connected(const hello& peer) {
        ++counters.connects;
        events.push_back({link_event::kind::connected, peer});
    }
    void note_problem(std::string text, std::optional<framing::refusal_reason> reason = {}) {
        if (!problems_.admit(text, rt.now())) return;
        const bool is_unknown = reason == framing::refusal_reason::unknown_node;
        events.push_back(
            {is_unknown ? link_event::kind::unknown_peer : link_event::kind::problem, {}, std::move(text)});
    }

private:
    recent_problems problems_;
};

}  // namespace lockstep::detail
