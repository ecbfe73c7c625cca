// Tells whether the committed configuration is final. Once the faults stop, every change must end in bounded time.
// Source: docs/internals/traps.md 28, 29 (etcd #12136).
#pragma once

#include <sim/members/census.hpp>

#include <cstddef>
#include <string>

namespace lockstep::sim {

/// Returns the step that the leader still owes, or an empty string.
inline std::string unfinished_change(const census& members) {
    const raft::configuration& c = members.committed();
    if (c.is_joint()) return "the configuration stays joint";
    std::size_t candidates = 0;
    bool all_voters_answer = true;
    for (const auto& [id, member] : c.members) {
        if (member.goal == raft::member_goal::gone) return "a member that is to go stays";
        if (members.is_present(id) && member.joining) return "a newcomer does not finish its first copy";
        if (c.is_voter(id)) all_voters_answer &= members.is_present(id) && members.record().counts(id);
        else
            candidates +=
                members.is_present(id) && !members.is_leaving(id) && member.goal != raft::member_goal::learner;
    }
    for (const std::size_t wanted : {3U, 5U})
        if (all_voters_answer && c.voters.size() < wanted && c.voters.size() + candidates >= wanted)
            return "learners are not promoted";
    return {};
}

/// Describes the committed configuration, for the report of a run that does not settle.
inline std::string members_in_words(const census& members) {
    const raft::configuration& c = members.committed();
    std::string text = "members:";
    for (const auto& [id, member] : c.members) {
        text += " " + std::to_string(id.value) +
                (c.voters.contains(id) ? " voter"
                 : c.is_voter(id)      ? " outgoing"
                                       : " learner");
        if (member.kind != member_kind::data) text += std::string(" ") + to_string(member.kind);
        if (member.joining) text += " joining";
        if (member.replaces != no_node) text += " replaces " + std::to_string(member.replaces.value);
        if (member.goal == raft::member_goal::gone) text += " leaving";
        text += members.is_lost(id) ? " lost," : ",";
    }
    text.back() = ';';
    return text + " ";
}

}  // namespace lockstep::sim
