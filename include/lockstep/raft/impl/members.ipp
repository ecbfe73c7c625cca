// Who is a member and who counts in quorums, and how a leader changes that. A configuration is in force as soon as it
// is in the log, committed or not (Ongaro 4.1).
#pragma once

#include <lockstep/raft/configuration_change.hpp>
#include <lockstep/raft/core.hpp>

#include <algorithm>
#include <utility>

namespace lockstep::raft {

// ---- fixed members are a configuration whose voters all have the empty disk id

LOCKSTEP_DECL configuration_at core::first_configuration(const initial_state& initial) {
    if (initial.configuration) {
        LOCKSTEP_ASSERT(is_valid(initial.configuration->value) && initial.self != no_node);
        LOCKSTEP_ASSERT(initial.configuration->index <= initial.snapshot.index);
        return *initial.configuration;
    }
    LOCKSTEP_ASSERT(initial.voters.contains(initial.self) && !initial.voters.contains(no_node));
    LOCKSTEP_ASSERT(initial.voters.size() <= voters_max);
    configuration_at fixed;
    for (const node_id id : initial.voters) {
        fixed.value.voters.emplace(id, fixed_disk(/*counts=*/true));
        fixed.value.members.emplace(id, member_record{});
        fixed.value.highest = id;
    }
    return fixed;
}

LOCKSTEP_DECL disk_id core::fixed_disk(bool counts) { return counts ? disk_id{} : disk_id::from(1, 1); }

// ---- on every node

/// Derives the voters and the peers from the newest configuration. Peers that stay keep their progress. Invalidates
/// all references to peers.
LOCKSTEP_DECL void core::adopt_configuration() {
    const raft::configuration& newest = configuration().value;
    voters_ = {};
    for (const auto& voter : newest.voters) voters_.incoming.insert(voter.first);
    for (const auto& voter : newest.outgoing) voters_.outgoing.insert(voter.first);
    votes_ = newest.is_voter(self_, disk_);

    std::vector<progress> peers;
    for (const auto& member : newest.members) {
        const node_id id = member.first;
        if (id == self_) continue;
        progress* const known = find_peer(id);
        peers.push_back(known != nullptr ? std::move(*known) : progress(id));
        if (known == nullptr) peers.back().reset(log_.last_index(), now_);
        peers.back().counts = newest.is_voter(id, disk_of(id));
        peers.back().kind = member.second.kind;
    }
    peers_ = std::move(peers);
    out_.reconfigured = true;
}

/// Precondition: the data of `e` decodes.
LOCKSTEP_DECL void core::append_configuration(const entry& e) {
    auto decoded = decode_configuration(e.data.view());
    LOCKSTEP_ASSERT(decoded.has_value());
    configurations_.append({e.index, std::move(*decoded)});
    adopt_configuration();
}

LOCKSTEP_DECL void core::truncate_configurations(log_index from) {
    if (configurations_.truncate(from)) adopt_configuration();
}

LOCKSTEP_DECL disk_id core::disk_of(node_id peer) const {
    const auto known = disks_.find(peer);
    return known == disks_.end() ? disk_id{} : known->second;
}

LOCKSTEP_DECL void core::remember_disk(node_id peer, disk_id disk) {
    disks_[peer] = disk;
    if (disks_.size() <= known_disks_max) return;
    // Ids are given in ascending order, so the lowest id that is no member is the least likely to become one.
    const auto is_stranger = [&](const auto& known) { return !configuration().value.members.contains(known.first); };
    disks_.erase(std::find_if(disks_.begin(), disks_.end(), is_stranger));
}

LOCKSTEP_DECL void core::on(const input::peer_standing& p) {
    const disk_id before = disk_of(p.peer);
    const disk_id disk = fixed_members_ ? fixed_disk(p.counts) : p.disk;
    if (disk == before && !p.another_disk) return;
    remember_disk(p.peer, disk);
    progress* const member = find_peer(p.peer);
    if (member == nullptr) return;
    member->counts = configuration().value.is_voter(p.peer, disk);
    // A voter that connects for the first time has said nothing that could be void.
    const bool is_new = before.empty() && member->match.value == 0 && member->round_answered == 0;
    if (is_new && member->counts && !p.another_disk) return;
    member->ballot.reset();
    member->reset(log_.last_index(), now_);
}

LOCKSTEP_DECL bool core::is_only_voter() const {
    return votes_ && voters_.incoming.size() == 1 && voters_.outgoing.empty();
}

/// A node that the newest configuration demotes may be the only one that has this entry. The others then need it as
/// their leader until the entry is committed (Ongaro 4.2.2).
LOCKSTEP_DECL bool core::may_stand() const {
    if (configuration().value.is_of_kind(self_, member_kind::witness)) return false;
    if (votes_) return true;
    const log_index newest = configuration().index;
    return newest > commit_ && configurations_.at(newest - 1).value.is_voter(self_, disk_);
}

/// A node votes whatever its role, because its configuration may be outdated: the candidate decides whose vote counts.
/// Only a founder that lost its disk knows that its vote is useless, until it has received its demotion.
LOCKSTEP_DECL bool core::may_vote() const {
    const bool is_founder = configuration().index.value == 0 && voters_.incoming.contains(self_);
    return votes_ || !is_founder;
}

// ---- on a leader

/// Whether the leader may write a configuration. Before it has committed an entry of its own term, a configuration of
/// an earlier leader that is missing in its log could still be committed.
LOCKSTEP_DECL bool core::configuration_is_settled() const {
    return role_ == role::leader && commit_ >= term_begin_ && commit_ >= configuration().index;
}

LOCKSTEP_DECL bool core::may_change_configuration() const {
    return !fixed_members_ && configuration_is_settled() && votes_ && !configuration().value.is_joint() && !transfer_;
}

LOCKSTEP_DECL void core::on(const input::change_configuration& c) {
    if (!may_change_configuration()) return;
    if (const auto step = begin_change(configuration().value, c.next)) write_configuration(*step);
}

LOCKSTEP_DECL void core::end_joint_configuration() {
    if (!configuration().value.is_joint() || !configuration_is_settled() || transfer_) return;
    if (const auto step = end_change(configuration().value)) write_configuration(*step);
}

/// The entry is exempt from uncommitted_bytes_max: a stream of commands must not prolong a change.
LOCKSTEP_DECL void core::write_configuration(const raft::configuration& c) {
    const entry e{log_.last_index() + 1, hard_.term, entry_kind::configuration, encode_configuration(c)};
    log_.append(e);
    append_configuration(e);
    // The answers so far may be a quorum of the new voters, and no further answer need come.
    count_replicas();
    release_reads();
}

/// A leader that is no voter leads until that configuration is committed. It then asks the voter with the longest log
/// to stand at once, which spares the cluster an election timeout. Disk ids break a tie: they are random, so the groups
/// of a host choose different successors.
LOCKSTEP_DECL void core::step_down_if_demoted() {
    if (votes_ || commit_ < configuration().index) return;
    const auto fitness = [](const progress& p) { return std::pair(p.counts && p.kind == member_kind::data, p.match); };
    const auto is_worse = [&](const progress& a, const progress& b) {
        return fitness(a) != fitness(b) ? fitness(a) < fitness(b) : disk_of(a.id) > disk_of(b.id);
    };
    send(std::ranges::max_element(peers_, is_worse)->id, timeout_now{});
    become_follower(hard_.term, no_node);
}

}  // namespace lockstep::raft
