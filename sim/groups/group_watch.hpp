// The checkers of one simulated group, from its founding to its erasure. It gives the consensus checkers the view that
// they have of a plain cluster: each member is a node, and each of its runs is a process.
#pragma once

#include <sim/checkers/consensus_checkers.hpp>
#include <sim/checkers/counted_peers.hpp>
#include <sim/groups/checkers/counted_commands.hpp>
#include <sim/groups/checkers/kept_votes.hpp>
#include <sim/groups/group_place.hpp>

#include <lockstep/cluster/groups/host_directory.hpp>

#include <functional>
#include <map>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// A lasting commit of a machine on disk.
struct machine_commit {
    shared_bytes bookmark;
    byte_buffer state;
};

/// Lifetime: it and `consensus` outlive the events of the world.
class group_watch final : public checker {
public:
    using find_core = std::function<const raft::core*()>;

    group_watch(world& w, group_id group, consensus_checkers& consensus)
        : world_(w), group_(group), consensus_(consensus) {
        consensus.seen().add(votes_);
        consensus.seen().add(counted_);
        w.add_checker(*this);
    }
    group_watch(const group_watch&) = delete;
    group_watch& operator=(const group_watch&) = delete;

    counted_commands& commands() noexcept { return commands_; }
    std::vector<machine_commit>& commits() noexcept { return commits_; }
    node_id host_of(node_id id) const { return members_.at(id).host; }
    const kept_votes& votes() const noexcept { return votes_; }
    const raft_record& record() const noexcept { return consensus_.record(); }
    log_position snapshot_of(node_id id) const { return consensus_.snapshot_of(id); }

    /// Calls `f` with the observations. A failure then names the group.
    template <class F>
    void tell(F f) {
        if (world_.failed()) return;
        f(consensus_.seen());
        if (world_.failed()) world_.locate_failure(lockstep::detail::group_text(group_));
    }

    // --- one run of a member ---

    /// `core` must work until ended(), or until the process of the host ends.
    void made(node_id id, machine& host, find_core core) {
        member& m = members_[id];
        if (m.host == no_node) consensus_.place(id, host, lockstep::detail::group_path(host_path, group_));
        m.host = host.id();
        m.core = std::move(core);
    }
    /// The member has opened `log`, and begins to talk.
    void started(node_id id, disk_id disk, const durable_log& log) {
        tell([&](observations&) {
            member& m = members_.at(id);
            const bool has_new_disk = votes_.shows(id, disk);
            if (has_new_disk || m.has_other_log) replace_log(id, log);
            m.has_other_log = false;
            m.has_started = true;
            consensus_.befell(id, machine_event::starts);
        });
    }
    void persisted(node_id id, const durable_write& write) {
        if (members_.at(id).has_other_log) return;
        tell([&](observations& seen) { seen.persisted(id, write); });
        votes_.committed(record().committed_configuration().value);
    }
    void ended(node_id id) {
        member& m = members_.at(id);
        m.core = {};
        if (std::exchange(m.has_started, false)) consensus_.befell(id, machine_event::ended);
    }

    // --- faults ---

    void befell(node_id host, machine_event e) {
        for (const auto& [id, m] : members_) {
            if (m.host != host) continue;
            if (e == machine_event::ended) ended(id);
            if (e == machine_event::power_lost) consensus_.befell(id, e);
        }
    }
    void lost_writes(node_id id) {
        votes_.lost_writes(id);
        members_[id].has_other_log = true;
    }
    void damaged(node_id id) { votes_.damaged(id); }
    void damage_ended(node_id id) { votes_.damage_ended(id); }

    void after_event(world& w) override {
        tell([&](observations&) { in_force_.after_event(w); });
    }

private:
    struct member {
        node_id host;
        find_core core;
        bool has_started = false;
        bool has_other_log = false;  ///< the record still has the log from before a loss
    };

    const raft::core* core_of(node_id id) const {
        const auto found = members_.find(id);
        return found != members_.end() && found->second.has_started ? found->second.core() : nullptr;
    }

    /// To the checkers, an operator wipes the node and restores a backup.
    void replace_log(node_id id, const durable_log& log) {
        durable_write entries{log.term(), log.voted_for(), log.first(), {}, std::nullopt};
        for (log_index i = log.first(); i <= log.last(); ++i) entries.entries.push_back(*log.at(i));
        consensus_.befell(id, machine_event::wiped);
        consensus_.seen().snapshot_kept(id, snapshot_of(id));
        consensus_.seen().persisted(id, {log.term(), log.voted_for(), {}, {}, log.base(), true});
        consensus_.seen().persisted(id, entries);
    }

    world& world_;
    group_id group_;
    consensus_checkers& consensus_;
    std::map<node_id, member> members_;
    std::vector<machine_commit> commits_;
    counted_commands commands_{world_, group_};
    kept_votes votes_{world_};
    counted_peers counted_{world_, [this](node_id id) { return core_of(id); }};
    configuration_in_force in_force_{record(), [this](node_id id) { return core_of(id); }};
};

}  // namespace lockstep::sim
