// Describes the members of a cluster for a cluster_status and a cluster_overview. `Member` is a lockstep::member.
#pragma once

#include <lockstep/cluster/member/changes/awaited_role.hpp>
#include <lockstep/cluster/member/member_change.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/members_report.hpp>
#include <lockstep/cluster/node/cluster_overview.hpp>
#include <lockstep/cluster/node/cluster_status.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/raft/core.hpp>

#include <cstddef>
#include <string>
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

namespace detail {

/// Empty if the peer is reachable. Two followers have nothing to say to each other, so only their connection counts.
template <class Member>
std::string why_peer_is_unreachable(const Member& member, node_id peer) {
    static_assert(offers_core<Member> && offers_monitors<Member>);
    const bool beats = member.is_leader() || member.leader() == peer;
    if (!beats && member.links().is_connected(peer)) return {};
    return member.condition().why_unreachable(peer);
}

}  // namespace detail

template <class Member>
detail::cluster_overview overview_of(const Member& member) {
    static_assert(detail::offers_core<Member> && detail::offers_storage<Member> && detail::offers_monitors<Member>);
    detail::cluster_overview all{role_text(member.core()), {}, member.status_of_members(), {}};
    if (member.core())
        all.awaited_role = awaited_role(member.core()->committed_configuration().value, member.id(),
                                        member.records().identity().disk, /*listed_names=*/0);
    for (const peer_address& peer : observable_peers(member))
        all.peers.push_back({peer.node, peer.address, member.links().is_connected(peer.node),
                             detail::why_peer_is_unreachable(member, peer.node), member.links().silence_of(peer.node)});
    return all;
}

}  // namespace lockstep
