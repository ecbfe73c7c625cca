// All consensus checkers of a simulated cluster, and the observations that feed them. watch() attaches a machine. The
// owner reports applied entries through seen().
#pragma once

#include <sim/checkers/ack_durability.hpp>
#include <sim/checkers/append_shape.hpp>
#include <sim/checkers/append_window.hpp>
#include <sim/checkers/apply_order.hpp>
#include <sim/checkers/commit_on_majority.hpp>
#include <sim/checkers/commit_order.hpp>
#include <sim/checkers/committed_stays.hpp>
#include <sim/checkers/election_safety.hpp>
#include <sim/checkers/election_timer.hpp>
#include <sim/checkers/entry_provenance.hpp>
#include <sim/checkers/follower_commit.hpp>
#include <sim/checkers/leader_completeness.hpp>
#include <sim/checkers/log_matching.hpp>
#include <sim/checkers/match_progress.hpp>
#include <sim/checkers/observations.hpp>
#include <sim/checkers/observed_log.hpp>
#include <sim/checkers/one_change.hpp>
#include <sim/checkers/pre_vote.hpp>
#include <sim/checkers/probe_economy.hpp>
#include <sim/checkers/quorum_contact.hpp>
#include <sim/checkers/read_freshness.hpp>
#include <sim/checkers/snapshot_image.hpp>
#include <sim/checkers/snapshot_members.hpp>
#include <sim/checkers/state_files.hpp>
#include <sim/checkers/state_machine_safety.hpp>
#include <sim/checkers/term_order.hpp>
#include <sim/checkers/vote_durability.hpp>
#include <sim/checkers/wal_image.hpp>
#include <sim/computer/machine.hpp>

#include <lockstep/cluster/member/member_options.hpp>

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sim {

/// Must live until the world's last event. It and the machines may then be destroyed in any order.
class consensus_checkers {
public:
    /// `members` found the cluster and vote; `spares` may join it. `options` are those that the nodes run with.
    /// `turn` is their `turn_interval`.
    consensus_checkers(world& w, const std::vector<node_id>& members, const raft::options& options,
                       const std::vector<node_id>& spares = {}, duration turn = member_options{}.turn_interval)
        : seen_(w, members, spares), election_safety_(w, seen_.record()), vote_durability_(w, seen_.record()),
          term_order_(w, seen_.record()), pre_vote_(w, seen_.record()),
          election_timer_(w, seen_.record(), options, clock(), turn),
          quorum_contact_(w, seen_.record(), options, clock(), turn), leader_completeness_(w, seen_.record()),
          log_matching_(w), entry_provenance_(w, seen_.record()), append_shape_(w, seen_.record()),
          append_window_(w, options), match_progress_(w, seen_.record()), probe_economy_(w, seen_.record()),
          ack_durability_(w, seen_.record()), committed_stays_(w, seen_.record()),
          commit_on_majority_(w, seen_.record()), follower_commit_(w, seen_.record()), commit_order_(w, seen_.record()),
          apply_order_(w, seen_.record()), state_machine_safety_(w), read_freshness_(w), one_change_(w, seen_.record()),
          snapshot_members_(w, seen_.record()) {
        onlooker* const all[] = {&election_safety_,  &vote_durability_, &term_order_,          &pre_vote_,
                                 &election_timer_,   &quorum_contact_,  &leader_completeness_, &log_matching_,
                                 &entry_provenance_, &append_shape_,    &append_window_,       &match_progress_,
                                 &probe_economy_,    &ack_durability_,  &committed_stays_,     &commit_on_majority_,
                                 &follower_commit_,  &commit_order_,    &apply_order_,         &state_machine_safety_,
                                 &read_freshness_,   &one_change_,      &snapshot_members_};
        for (onlooker* one : all) seen_.add(*one);
        seen_.set_new_disks([this](node_id id) { return new_disk_of(id); });
    }

    observations& seen() noexcept { return seen_; }
    const raft_record& record() const noexcept { return seen_.record(); }
    void is_witness(node_id id) {
        seen_.blanks().add_witness(id);
        state_machine_safety_.leave_out(id);
    }
    /// Call when a node's state is backed up. Call the result between the wipe and the start that restore it.
    std::function<void()> back_up(node_id id) {
        return [this, id, known = follower_commit_.known_to(id)] { follower_commit_.restored(id, known); };
    }
    void runs_rolled_back(node_id id) { vote_durability_.runs_rolled_back(id); }

    /// Call before the machine first starts. `state` is the directory that holds the node's log and snapshot, if any.
    void watch(machine& m, const std::string& state) {
        const node_id id = m.id();
        watched& w = machines_[id];
        w.log = std::make_unique<wal_image>(m.disk(), state + "/wal",
                                            [this, id](const durable_write& what) { seen_.persisted(id, what); });
        place(id, m, state);
        w.ledger = std::make_unique<log_ledger>([this, id](const durable_write& what) { seen_.persisted(id, what); },
                                                [this, id](const std::string& what) { seen_.wrong(id, what); });
        m.set_ledger(w.ledger.get());
        m.set_taps(taps());
        m.set_watch([this, id](machine_event e) { befell(id, e); });
    }

    /// Instead of watch(), for a node that shares its machine. The caller reports its writes, frames and events.
    void place(node_id id, machine& m, const std::string& state) {
        seen_.add_spare(id);
        watched& w = machines_[id];
        w.box = &m;
        w.snapshot = std::make_unique<snapshot_image>(m.disk(), state,
                                                      [this, id](log_position at) { seen_.snapshot_kept(id, at); });
    }
    log_position snapshot_of(node_id id) const { return machines_.at(id).snapshot->found(); }

    void befell(node_id id, machine_event e) {
        watched& w = machines_.at(id);
        switch (e) {
            case machine_event::starts: return seen_.started(id, w.snapshot->found());
            case machine_event::ended: w.disks.insert(disk_of(w)); return seen_.ended(id);
            case machine_event::power_lost:
                if (w.log) w.log->power_lost();
                return w.snapshot->power_lost();
            case machine_event::wiped:
                w.wiped = w.disks;
                if (w.log) w.log->wiped();
                if (w.ledger) w.ledger->wiped();
                w.snapshot->wiped();
                return seen_.wiped(id);
        }
    }

private:
    struct watched {
        machine* box = nullptr;
        std::set<disk_id> disks;  ///< the disk ids with which its processes ended
        std::set<disk_id> wiped;  ///< those of them from before the last wipe; a backup may bring one back
        std::unique_ptr<wal_image> log;
        std::unique_ptr<log_ledger> ledger;  ///< for a custom log, whose files the checkers cannot parse
        std::unique_ptr<snapshot_image> snapshot;
    };

    std::function<time_point(node_id)> clock() {
        return [this](node_id id) { return machines_.at(id).box->clock().now(); };
    }

    disk_id disk_of(const watched& w) const {
        return identity_in(w.snapshot->directory()).value_or(node_identity{}).disk;
    }
    disk_id new_disk_of(node_id id) const {
        const watched& w = machines_.at(id);
        const disk_id disk = disk_of(w);
        return w.wiped.contains(disk) ? disk_id{} : disk;
    }

    sim_streams::frame_taps taps() {
        return {[this](node_id from, node_id to, const shared_bytes& frame) { seen_.said(from, to, frame); },
                [this](node_id from, node_id to, const shared_bytes& frame) { seen_.refused(from, to, frame); },
                [this](node_id from, node_id to, const shared_bytes& frame) { seen_.heard(from, to, frame); },
                [this](node_id node, node_id peer, duration told) { seen_.told_round_trip(node, peer, told); },
                [this](node_id node, node_id peer, time_point told) { seen_.told_arrival(node, peer, told); },
                [this](node_id node, node_id peer, disk_id disk) { seen_.connected(node, peer, disk); },
                [this](node_id node, node_id peer) { seen_.told_gone(node, peer); }};
    }

    observations seen_;
    std::map<node_id, watched> machines_;
    election_safety election_safety_;
    vote_durability vote_durability_;
    term_order term_order_;
    pre_vote pre_vote_;
    election_timer election_timer_;
    quorum_contact quorum_contact_;
    leader_completeness leader_completeness_;
    log_matching log_matching_;
    entry_provenance entry_provenance_;
    append_shape append_shape_;
    append_window append_window_;
    match_progress match_progress_;
    probe_economy probe_economy_;
    ack_durability ack_durability_;
    committed_stays committed_stays_;
    commit_on_majority commit_on_majority_;
    follower_commit follower_commit_;
    commit_order commit_order_;
    apply_order apply_order_;
    state_machine_safety state_machine_safety_;
    read_freshness read_freshness_;
    one_change one_change_;
    snapshot_members snapshot_members_;
};

}  // namespace lockstep::sim
