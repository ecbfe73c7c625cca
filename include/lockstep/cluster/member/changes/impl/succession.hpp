// Decides whose place a newcomer takes that has proven the cluster's secret, and is known by its address.
#pragma once

#include <lockstep/cluster/codec/member_messages.hpp>
#include <lockstep/cluster/member/changes/member_progress.hpp>
#include <lockstep/cluster/member/node_names.hpp>

#include <string>

namespace lockstep::detail {

struct succession {
    raft::configuration cleared;  ///< earlier attempts at the address are leaving
    node_id replaces{};           ///< the oldest member at the address that is not leaving
    std::string refusal{};
    std::string waits_for{};
};

inline succession succession_for(const raft::configuration& present, const change_request& request,
                                 const progress_map& progress) {
    succession out{present};
    for (auto& [node, member] : out.cleared.members) {
        if (member.kind != member_kind::data) continue;
        // A member that has just moved is not listed at its new address yet. It will be before it counts as silent.
        const bool has_moved_there = progress.contains(node) && progress.at(node).address == request.address;
        if (member.address != request.address && !has_moved_there) continue;
        // A request can outlive the volume of its sender. It must not displace the node on the next volume.
        if (node > request.replaces) out.refusal = node_text(node) + " has taken " + request.address + " meanwhile";
        if (progress.contains(node) && progress.at(node).answers)
            out.waits_for = node_text(node) + " to stop using " + request.address;
        if (member.goal == raft::member_goal::gone) continue;
        if (out.replaces == no_node) out.replaces = node;
        else member.goal = raft::member_goal::gone;
    }
    return out;
}

}  // namespace lockstep::detail
