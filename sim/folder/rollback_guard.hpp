// Keeps rollbacks within what the manual promises: a node learns of its rollback only from a peer that knows of it.
// The node keeps its old disk id only while that is certain. Otherwise the operator stops it, and makes its state a
// recognisable copy. So a rolled back node that goes on as a voter is always a bug.
#pragma once

#include <sim/checkers/state_files.hpp>
#include <sim/faults/restore_faults.hpp>
#include <sim/members/site.hpp>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Derives from `checker` only to act after each event.
class rollback_guard final : public checker {
public:
    rollback_guard(const site& s, const fault_atlas& atlas, const restore_faults& restores)
        : site_(s), atlas_(atlas), restores_(restores) {}

    /// Called for each process that runs with the disk id of an image.
    std::function<void(node_id)> on_unaware;

    /// Call for each entry that a node applies.
    void applied(node_id id, const raft::entry& e) {
        if (e.kind != raft::entry_kind::command) return;
        const auto command = decode_command(e.data);
        if (!command || command->what != folder::operation::open_session) return;
        opening& newest = openings_[{id, command->session.node}];
        if (command->session.number > newest.number) newest = {command->session.number, {e.index, e.term}};
    }

    void after_event(world&) override {
        for (const auto& [id, disks] : restores_.rolled_back_disks())
            if (site_.node_at(id)) look_at(site_.at(id), disks);
    }

private:
    struct opening {
        std::uint64_t number = 0;
        log_position at{};
    };
    /// A proof must hold from the start of the process on, since a peer's first report lets the node vote with it.
    struct process {
        std::uint64_t start = 0;
        node_identity identity{};
        bool session_proves = true;
        bool leader_proves = true;
    };

    void look_at(machine& m, const std::set<disk_id>& rolled_back) {
        process& p = processes_[m.id()];
        if (p.start != m.starts()) p = {m.starts(), identity_on(m.disk(), m.options().state).value_or(node_identity{})};
        if (!rolled_back.contains(p.identity.disk)) return;
        on_unaware(m.id());
        std::vector<const raft::core*> peers;
        for (const auto& other : site_.machines())
            if (other.get() != &m && site_.node_at(other->id())) peers.push_back(site_.node_at(other->id())->core());
        const auto knows = [&](const raft::core* peer) { return knows_later_session(*peer, p.identity); };
        p.session_proves = p.session_proves && std::ranges::all_of(peers, knows);
        p.leader_proves = p.leader_proves && follow_knowing_leader(peers, p.identity);
        if (p.session_proves || p.leader_proves) return;
        restore_faults::reveal_copy(m);
        m.crash_loop(1, duration(1), crash_kind::process);
    }

    /// Only a voter is told what its disk has stored.
    bool tells(const raft::core& peer, const node_identity& old) const {
        return !atlas_.is_damaged(peer.self()) && !site_.members().may_lose_vote(old.node) &&
               peer.configuration().value.is_voter(old.node, old.disk);
    }

    bool knows_later_session(const raft::core& peer, const node_identity& old) const {
        const auto newest = openings_.find({peer.self(), old.node});
        return newest != openings_.end() && newest->second.number > old.session && tells(peer, old) &&
               site_.members().record().log(peer.self()).holds(newest->second.at);
    }

    bool follow_knowing_leader(const std::vector<const raft::core*>& peers, const node_identity& old) const {
        const auto leader = std::ranges::find(peers, raft::role::leader, &raft::core::state_role);
        return leader != peers.end() && misses_entries(**leader, old) &&
               std::ranges::all_of(peers, [&](const raft::core* peer) {
                   return peer == *leader || (peer->state_role() == raft::role::follower &&
                                              peer->current_term() == (*leader)->current_term());
               });
    }

    bool misses_entries(const raft::core& leader, const node_identity& old) const {
        const raft::core& own = *site_.node_at(old.node)->core();
        const auto known = std::ranges::find(leader.peers(), old.node, &raft::progress::id);
        // A state without a session may have got the leader's report before it had a log to compare it with.
        return old.session != 0 && tells(leader, old) && known->counts && known->match > own.last_index() &&
               own.current_term() <= leader.current_term();
    }

    const site& site_;
    const fault_atlas& atlas_;
    const restore_faults& restores_;
    /// The newest session of the second node that the first one has applied.
    std::map<std::pair<node_id, node_id>, opening> openings_;
    std::map<node_id, process> processes_;
};

}  // namespace lockstep::sim
