// The leader's part in a requested transfer of leadership: it checks or chooses the successor, and begins the hand-over.
#pragma once

#include <lockstep/cluster/codec/member_messages.hpp>
#include <lockstep/cluster/member/changes/successor_draw.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/raft/core.hpp>

#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member>
class transfer_desk {
public:
    /// A request is repeated in each turn, and finds its successor within so many.
    static constexpr int turns_to_choose = 2;

    explicit transfer_desk(Member& member) : member_(member), draw_(member.options().turn_interval / 2) {
        static_assert(offers_core<Member> && offers_membership<Member> && offers_monitors<Member>);
    }

    /// Precondition: this node leads.
    change_answer decide(const change_request& request, time_point now) {
        const bool to_any = request.node == no_node;
        if (to_any ? request.seen != member_.id() : request.node == member_.id())
            return {request.id, outcome::done, preference_warning()};
        if (to_any) return hand_to_any(request, now);
        if (const char* const why = why_not_leader(request.node))
            return {request.id, outcome::refused, node_text(request.node) + why};
        return hand_to(request.node, request);
    }

private:
    using outcome = change_answer::what;
    using candidate_list = std::vector<successor_draw::candidate>;

    const raft::core& core() const { return *member_.core(); }
    const raft::configuration& present() const { return core().configuration().value; }

    change_answer hand_to(node_id target, const change_request& request) {
        if (core().transferee() == no_node) member_.step(raft::input::transfer_leadership{target});
        return {request.id, outcome::waiting, node_text(target) + " to take over"};
    }

    change_answer hand_to_any(const change_request& request, time_point now) {
        candidate_list all = candidates();
        if (all.empty()) return {request.id, outcome::refused, "no other voter can lead"};
        if (core().transferee() != no_node) return hand_to(core().transferee(), request);
        const node_id drawn = draw_.choose(std::move(all), /*random=*/request.id, now);
        if (drawn == no_node) return {request.id, outcome::waiting, "another voter to catch up"};
        return hand_to(drawn, request);
    }

    /// The voters that could lead. Those that have just lost their connection, or whose disk hangs, are the last resort.
    candidate_list candidates() const {
        candidate_list sound;
        candidate_list troubled;
        for (const raft::progress& peer : core().peers()) {
            if (why_not_leader(peer.id)) continue;
            const bool hangs = member_.standings().of(peer.id).value_or(member_standing{}).disk_hangs;
            if (hangs || !member_.links().is_connected(peer.id)) troubled.push_back({peer.id, peer.match});
            else sound.push_back({peer.id, peer.match});
        }
        return sound.empty() ? troubled : sound;
    }

    const char* why_not_leader(node_id node) const {
        if (!present().members.contains(node)) return " is not a member";
        if (present().is_of_kind(node, member_kind::reader)) return " is a reader";
        if (present().is_of_kind(node, member_kind::witness)) return " is a witness";
        if (!member_.links().reachable().contains(node)) return " does not answer";
        if (!present().voters.contains(node) || !member_.members().proven(node)) return " does not vote";
        return nullptr;
    }

    /// The new leader gives the warning, because only its own option can undo the transfer.
    std::string preference_warning() const {
        const node_id preferred = member_.options().preferred_leader;
        if (preferred == member_.id() || !present().voters.contains(preferred)) return {};
        if (!present().is_of_kind(preferred, member_kind::data)) return {};
        return "this transfer will not last: " + node_text(preferred) +
               " is the preferred leader, and takes over after a pause in which it keeps up. To prevent that, stop or "
               "demote it, or restart each node with another preferred leader";
    }

    Member& member_;
    successor_draw draw_;
};

}  // namespace lockstep::detail
