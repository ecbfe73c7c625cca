// Describes the members of a cluster for the operator.
#pragma once

#include <lockstep/cluster/member/changes/member_progress.hpp>
#include <lockstep/cluster/member/member_change.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/cluster/member/start/membership.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <bit>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace lockstep {

inline std::string role_text(const raft::core* core) {
    if (!core || core->state_role() == raft::role::follower) return "follower";
    return core->state_role() == raft::role::leader ? "leader" : "candidate";
}

/// The peers whose condition a lockstep::member can tell. Two members that both only dial have no link.
template <class Member>
std::vector<peer_address> observable_peers(const Member& member) {
    const raft::configuration& members = member.members().known().newest();
    const bool is_dialled = member.listens() && !only_dials(members, member.id());
    std::vector<peer_address> peers;
    for (const auto& peer : member.members().known().peers())
        if (is_dialled || !only_dials(members, peer.node) || member.links().is_connected(peer.node))
            peers.push_back(peer);
    return peers;
}

/// A line for the log, such as "nodes 1, 2 and 3 vote, and node 4 is a learner".
inline std::string roles_text(const raft::configuration& c) {
    std::vector<node_id> voters;
    std::vector<node_id> learners;
    for (const auto& [node, record] : c.members) {
        if (c.voters.contains(node)) voters.push_back(node);
        else if (record.kind == member_kind::data) learners.push_back(node);
    }
    std::string text = nodes_text(voters) + (voters.size() == 1 ? " votes" : " vote");
    for (const auto& [node, record] : c.members)
        if (record.kind == member_kind::witness) text += ", " + node_text(node) + " is a witness";
    if (learners.empty()) return text;
    return text + ", and " + nodes_text(learners) + (learners.size() == 1 ? " is a learner" : " are learners");
}

/// How many of the `working` voters may fail, whichever they are, so that one of the others still reaches a majority
/// of all `voters`. Negative if too few work. Complexity: exponential in raft::voters_max.
inline int tolerated_failures(const std::vector<const member_status*>& working, std::size_t voters) {
    const int majority = static_cast<int>(voters / 2 + 1);
    std::vector<unsigned> reached(working.size());  // sets of positions in `working`, as bits
    for (std::size_t a = 0; a < working.size(); ++a)
        for (std::size_t b = 0; b < working.size(); ++b)
            if (!std::ranges::contains(working[a]->unlinked, working[b]->id)) reached[a] |= 1u << b;
    int tolerated = static_cast<int>(working.size()) - majority;
    for (unsigned failed = 0; failed < 1u << working.size(); ++failed) {
        bool has_leader = false;
        for (std::size_t a = 0; a < working.size(); ++a)
            if ((failed >> a & 1) == 0 && working[a]->kind == member_kind::data)
                has_leader = has_leader || std::popcount(reached[a] & ~failed) >= majority;
        if (!has_leader) tolerated = std::min(tolerated, std::max(std::popcount(failed) - 1, 0));
    }
    return tolerated;
}

namespace detail {

/// The standings of this node, and of the members that are connected to it.
using standing_map = std::map<node_id, std::optional<member_standing>>;

inline void describe_links(member_status& member, node_id self, const standing_map& connected) {
    if (!connected.contains(member.id)) return;
    const std::optional<member_standing>& said = connected.at(member.id);
    if (said) member.follows = said->leader;
    for (const auto& [other, other_said] : connected) {
        if (other == member.id || other == self || member.id == self) continue;
        if (!reaches(said, other) || !reaches(other_said, member.id)) member.unlinked.push_back(other);
    }
}

/// A reader has no link to the witness, and goes by the reports of the data members.
inline void add_reported_witness(const raft::configuration& c, standing_map& connected) {
    for (const auto& voter : c.voters) {
        const auto is_linked = [&](const auto& said) { return reaches(said.second, voter.first); };
        if (c.is_of_kind(voter.first, member_kind::witness) && std::ranges::any_of(connected, is_linked))
            connected[voter.first] = std::nullopt;
    }
}

/// Returns how many of these voters may fail, and marks those that are needed.
inline int judge_voters(const raft::voter_set& voters, const standing_map& connected, std::vector<member_status>& all) {
    std::vector<const member_status*> working;
    std::vector<member_status*> failed;
    for (member_status& member : all) {
        if (!voters.contains(member.id)) continue;
        const auto said = connected.find(member.id);
        const bool works = said != connected.end() && !said->second.value_or(member_standing{}).disk_hangs;
        if (works && member.counts) working.push_back(&member);
        else failed.push_back(&member);
    }
    const int tolerated = tolerated_failures(working, voters.size());
    for (member_status* member : failed) member->needed = member->needed || tolerated < 0;
    return tolerated;
}

}  // namespace detail

/// `is_up(node)` says whether a peer is connected. `standing_of(node)` is as peer_standings::of().
template <class IsUp, class StandingOf>
members_status status_of_members(const membership& members, IsUp is_up, StandingOf standing_of) {
    const roster& known = members.known();
    members_status status{{}, known.is_keyed(), 0};
    if (!members.founded()) return status;
    const raft::configuration& c = known.newest();
    for (const auto& [node, record] : c.members) {
        const std::string given = known.address_of(node);
        // A person compares this node's real key with the one that the others list.
        const public_key& key = node == known.own().node && known.is_keyed() ? known.own().key : record.key;
        status.list.push_back({.id = node,
                               .address = given.empty() ? record.address : given,
                               .key = key.empty() ? key_hash{} : hash_of(key),
                               .voter = c.is_voter(node),
                               .counts = members.counts(node),
                               .joining = record.joining,
                               .leaving = record.goal == raft::member_goal::gone,
                               .replaces = record.replaces,
                               .kind = record.kind});
    }
    detail::standing_map connected;
    for (const auto& [node, record] : c.members)
        if (record.kind != member_kind::reader && (node == known.own().node || is_up(node)))
            connected[node] = standing_of(node);
    if (known.own_kind() == member_kind::reader) detail::add_reported_witness(c, connected);
    for (member_status& member : status.list) {
        detail::describe_links(member, known.own().node, connected);
        if (only_dials(c, member.id))
            std::erase_if(member.unlinked, [&c](node_id other) { return only_dials(c, other); });
    }
    status.may_fail = detail::judge_voters(c.voters, connected, status.list);
    if (c.is_joint())
        status.may_fail = std::min(status.may_fail, detail::judge_voters(c.outgoing, connected, status.list));
    return status;
}

}  // namespace lockstep
