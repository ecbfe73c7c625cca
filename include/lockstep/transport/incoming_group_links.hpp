// The links on which a member of a group receives. Answers greetings, and knows the sender of each frame.
#pragma once

#include <lockstep/transport/admission.hpp>
#include <lockstep/transport/group_link_state.hpp>

#include <iterator>
#include <map>
#include <string>

namespace lockstep::detail {

/// A host runs one member of a group, so there is at most one link from each host. That also bounds the guests.
/// Runs no callbacks, but notes events in the shared state.
template <class GroupRuntime>
class incoming_group_links {
public:
    explicit incoming_group_links(group_link_state<GroupRuntime>& state) : state_(state) {}

    /// The member that has a link from this host, or no_node.
    node_id member_on(node_id host) const {
        const auto found = by_host_.find(host);
        return found == by_host_.end() ? no_node : found->second.peer.node;
    }
    /// The member that sends on this link, or no_node.
    node_id sender_of(node_id host, link_number number) const {
        const auto found = by_host_.find(host);
        return found == by_host_.end() || found->second.number != number ? no_node : found->second.peer.node;
    }

    /// The refusal for a peer that greets from another host than its address names.
    framing::rejection wrong_host(node_id host, node_id peer) const {
        return {{framing::protocol_version, wrong_host_reason, state_.self},
                "refused node " + std::to_string(peer.value) + " on host " + std::to_string(host.value) +
                    ": that member is expected on another host. Check the addresses of the members"};
    }

    void refuse(node_id host, link_number greeting, node_id peer, const framing::rejection& why) {
        ++state_.counters.rejected;
        state_.send_signal(host, bundle_item_kind::refusal, greeting, framing::encode(why.answer));
        if (!why.problem.empty()) state_.note_problem(why.problem, why.answer.reason);
        if (why.answer.reason == framing::refusal_reason::wrong_cluster)
            state_.note(link_event::kind::another_cluster, peer);
    }

    /// Whether this greeting has already opened a link.
    bool has_welcomed(node_id host, link_number greeting) const {
        const auto found = by_host_.find(host);
        return found != by_host_.end() && found->second.greeting == greeting;
    }

    /// This end chooses the link's number. So a repeated greeting cannot lead old frames to a later run of this member.
    void welcome(node_id host, link_number greeting, const hello& peer) {
        if (!has_welcomed(host, greeting)) {
            close_if([&](node_id other, const hello& old) { return other != host && old.node == peer.node; });
            by_host_[host] = {peer, greeting, link_number(state_.rt.random())};
            state_.note_connected(peer);
        }
        const link_welcome answer{by_host_.at(host).number, state_.self};
        state_.send_signal(host, bundle_item_kind::welcome, greeting, encode_link_welcome(answer));
    }

    /// Closes the links for which `must_close(host, peer)` holds, and tells their senders.
    template <class Predicate>
    void close_if(Predicate must_close) {
        for (auto at = by_host_.begin(); at != by_host_.end();) {
            const bool closes = must_close(at->first, at->second.peer);
            if (closes) state_.send_signal(at->first, bundle_item_kind::closed, at->second.number);
            at = closes ? by_host_.erase(at) : std::next(at);
        }
    }

private:
    struct link {
        hello peer;
        link_number greeting;
        link_number number;
    };

    group_link_state<GroupRuntime>& state_;
    std::map<node_id, link> by_host_;
};

}  // namespace lockstep::detail
