// Describes the members of a cluster for a cluster_status. `Member` is a lockstep::member.
#pragma once

#include <lockstep/cluster/member/member_change.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/node/cluster_status.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/raft/core.hpp>

#include <cstddef>
#include <utility>
#include <vector>

namespace lockstep {

/// Leaves the addresses empty, which are costly to find.
template <class Member>
std::vector<member_info> brief_members_of(const Member& member) {
    static_assert(detail::offers_core<Member> && detail::offers_log<Member> && detail::offers_membership<Member>);
    std::vector<member_info> all;
    if (!member.members().founded()) return all;
    const raft::configuration& newest = member.members().known().newest();
    all.reserve(newest.members.size());
    for (const auto& [id, record] : newest.members) {
        const raft::progress* const known = member.progress_of(id);
        all.push_back({.id = id,
                       .address = {},
                       .votes = newest.is_voter(id) && member.members().counts(id),
                       .reachable = member.links().is_connected(id),
                       .lag = known ? member.log().last_index() - known->match : 0});
    }
    return all;
}

/// `brief` is what brief_members_of() returns at this moment.
template <class Member>
void add_addresses(const Member& member, std::vector<member_info>& brief) {
    static_assert(detail::offers_monitors<Member>);
    members_status full = member.status_of_members();
    for (std::size_t i = 0; i < brief.size(); ++i) brief[i].address = std::move(full.list.at(i).address);
}

}  // namespace lockstep
