// Simulates a program that follows the events of its node, and sometimes falls behind. Checks that:
// - each event changes something, and all of them lead from one status to the next;
// - a reader that has to wait knows the node's present status;
// - the counters of the metrics equal what the node's callers and its machine have seen.
// Source: hashicorp/raft #426; ipfs-cluster #211.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/user_machine/machine_history.hpp>
#include <sim/user_machine/machine_program.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

namespace lockstep::sim {

/// The part of a cluster_status that events tell.
struct folded_status {
    std::map<node_id, bool> votes;  ///< has all members
    std::set<node_id> connected;
    std::pair<node_id, term> leader;
    log_index snapshot, diverged;
    std::uint64_t installs = 0;
    std::uint32_t version = 1;

    explicit folded_status(const cluster_status& s = {})
        : leader(s.leader, s.term), snapshot(s.snapshot), diverged(s.diverged), installs(s.installs),
          version(s.version) {
        for (const member_info& m : s.members) {
            votes[m.id] = m.votes;
            if (m.reachable && m.id != s.id) connected.insert(m.id);
        }
    }
    friend bool operator==(const folded_status&, const folded_status&) = default;

    /// Returns false if the event changes nothing.
    bool take(const cluster_event& e) {
        using kind = cluster_event::kind;
        const auto change = [](auto& field, const auto& value) { return std::exchange(field, value) != value; };
        switch (e.what) {
            case kind::leader_changed: return change(leader, std::pair(e.node, e.term));
            case kind::member_added: return votes.emplace(e.node, e.votes).second;
            case kind::member_removed: return votes.erase(e.node) != 0;
            case kind::role_changed: return votes.contains(e.node) && change(votes[e.node], e.votes);
            case kind::peer_up: return connected.insert(e.node).second;
            case kind::peer_down: return connected.erase(e.node) != 0;
            case kind::snapshot_saved: return change(snapshot, e.index);
            case kind::snapshot_installed: return change(installs, installs + 1);
            case kind::version_reached: return change(version, e.version);
            case kind::diverged: return change(diverged, e.index);
        }
        return false;
    }
};

/// Lifetime: outlives the events of the world.
class true_reports final : public onlooker {
public:
    true_reports(world& w, const machine_site& site, const machine_history& history)
        : onlooker(w), site_(site), history_(history), random_(w.fork("readers of events")) {}

    /// Call for each new process that is to have a reader, once it takes calls.
    void begin(node_id id) { ask(id); }

    // For commands and reads, but not for waits.
    void called(node_id id) { ++processes_[id].pending; }
    void call_ended(node_id id, error_code error) {
        process& p = processes_[id];
        --p.pending;
        if (error) ++(error == errc::outcome_unknown ? p.unknown : p.failed);
    }

    void started(node_id id, log_position) override { processes_[id] = {}; }
    void applied(const seen_apply& a) override {
        const history_step* const step = history_.find(a.entry.index);
        if (step && !step->is_timer) ++processes_[a.node].commands;
    }

    /// Call once the cluster has settled.
    void check_end() {
        const auto uninformed = [this] {
            for (const auto& [id, p] : processes_)
                if (site_.serving(id) && p.cursor != 0 && !is_informed(id)) return id;
            return no_node;
        };
        if (!world_.run_until([&] { return uninformed() == no_node; }, world_.now() + 2 * pause_max))
            wrong(uninformed(), "does not wake a reader of its events");
        for (const auto& [id, p] : processes_)
            if (site_.serving(id)) check_counters(id);
    }

private:
    static constexpr duration pause_max = std::chrono::seconds(1);

    struct process {
        std::uint64_t cursor = 0;
        folded_status status{};
        std::uint64_t commands = 0, pending = 0, failed = 0, unknown = 0;
    };

    bool is_informed(node_id id) const {
        return processes_.at(id).status == folded_status(site_.serving(id)->node.status());
    }

    void ask(node_id id) {
        machine_program* const p = site_.serving(id);
        if (!p) return;
        const life who = site_.at(id).system()->who;
        p->node.events(processes_[id].cursor, [this, id, who](error_code error, const cluster_events& news) {
            if (!who->alive || error) return;
            fold(id, news);
            const duration pause = random_.one_in(4) ? draw(random_, {}, pause_max) : duration::zero();
            world_.after(pause, trace_kind::user, who, id.value, [this, id] { ask(id); });
        });
        if (!is_informed(id)) wrong(id, "has a status that its events have not told");
        check_counters(id);
    }

    /// A pause is too short to miss events.
    void fold(node_id id, const cluster_events& news) {
        process& p = processes_[id];
        if (news.missed != (std::exchange(p.cursor, news.cursor) == 0) || news.missed != news.events.empty())
            return wrong(id, "misleads a reader about missed events");
        if (news.missed) p.status = folded_status(news.status);
        for (const cluster_event& e : news.events)
            if (!p.status.take(e)) return wrong(id, "tells an event that changes nothing");
        world_.judged(checker_id::true_reports);
        if (p.status != folded_status(news.status)) wrong(id, "tells events that do not lead to its status");
    }

    void check_counters(node_id id) {
        const cluster_metrics m = site_.serving(id)->node.metrics();
        const process& p = processes_[id];
        const auto expect = [&](const char* name, std::uint64_t told, std::uint64_t seen) {
            if (told != seen)
                wrong(id, std::string("tells ") + name + " as " + std::to_string(told) + " instead of " +
                              std::to_string(seen));
        };
        expect("commands_applied", m.commands_applied, p.commands);
        expect("calls_pending", m.calls_pending, p.pending);
        expect("calls_failed", m.calls_failed, p.failed);
        expect("calls_unknown", m.calls_unknown, p.unknown);
    }

    const machine_site& site_;
    const machine_history& history_;
    random_generator random_;
    std::map<node_id, process> processes_;
};

}  // namespace lockstep::sim
