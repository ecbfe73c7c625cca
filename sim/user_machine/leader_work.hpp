// Simulates a program that works only while its node leads: it waits in turn for lead() and deposed(). Checks that:
// - lead() ends only on the winner of the term, once that has applied an entry of it;
// - deposed() ends only once the node no longer leads in the term, and neither wait ends late;
// - a command of the kind `in_term` is applied exactly if its entry has that term.
// Source: etcd #12528; hashicorp/raft #384.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>
#include <sim/user_machine/machine_history.hpp>
#include <sim/user_machine/machine_program.hpp>

#include <map>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class leader_work final : public onlooker {
public:
    leader_work(world& w, const machine_site& site, const raft_record& record, const machine_history& history)
        : onlooker(w), site_(site), record_(record), history_(history) {}

    /// Call for each new process, once it takes calls.
    void begin(node_id id) { wait(id); }

    /// The term that a client of this node knows: the last in which the node has led, or else any node.
    term term_for(node_id id) const { return last_led_.contains(id) ? last_led_.at(id) : newest_; }
    /// Call when a command for the term `wanted` has ended with not_leader.
    void skipped(node_id id, term wanted, log_index at) {
        const entry_mark* const entry = record_.committed_at(at);
        if (entry && entry->term == wanted) wrong(id, "skips a command in its own term", at);
    }

    void started(node_id id, log_position) override { processes_[id] = {}; }
    /// A leader that has lost its machine on disk gets a copy, which may reach into its own term.
    void installed(node_id id, log_position at, std::uint64_t) override { processes_[id].applied = at.term; }
    void applied(const seen_apply& a) override {
        processes_[a.node].applied = a.entry.term;
        const history_step* const step = history_.find(a.entry.index);
        if (step && step->command.encoded.kind == machine_command::what::in_term &&
            step->command.encoded.term != a.entry.term)
            wrong(a.node, "applies a command of another term" + in_term(a.entry.term), a.entry.index);
    }

    /// Call once the cluster has settled.
    void check_end() {
        const auto late = [this] {
            for (const auto& [id, p] : processes_)
                if (site_.serving(id) && p.leads != term_led_by(id)) return id;
            return no_node;
        };
        if (!world_.run_until([&] { return late() == no_node; }, world_.now() + lateness_max))
            wrong(late(), "does not tell its program whether it leads");
    }

private:
    static constexpr duration lateness_max = std::chrono::seconds(5);

    struct process {
        term leads;    ///< as far as its program knows; 0 if it does not
        term applied;  ///< of the last entry that its state includes
    };

    /// 0 unless the node leads.
    term term_led_by(node_id id) const {
        const raft::core* const core = site_.serving(id)->core();
        return core && core->state_role() == raft::role::leader ? core->current_term() : term{};
    }

    void wait(node_id id) {
        machine_program* const p = site_.serving(id);
        if (!p) return;
        auto done = [this, id, who = site_.at(id).system()->who](error_code error, term t) {
            if (!who->alive || error || !site_.serving(id)) return;
            told(id, t);
            world_.schedule({}, trace_kind::user, who, id.value, [this, id] { wait(id); });
        };
        if (const term mine = processes_[id].leads; mine != term{}) p->node.deposed(mine, std::move(done));
        else p->node.lead(std::move(done));
    }
    void told(node_id id, term t) {
        process& p = processes_[id];
        if (std::exchange(p.leads, {}) != term{}) {
            if (term_led_by(id) == t) wrong(id, "counts as deposed while it leads" + in_term(t));
            return;
        }
        world_.judged(checker_id::leader_work);
        if (!record_.won(id, t) || term_led_by(id) != t) wrong(id, "counts as the leader, but is none" + in_term(t));
        if (p.applied != t) wrong(id, "counts as the leader before it has applied all earlier terms" + in_term(t));
        p.leads = last_led_[id] = t;
        newest_ = std::max(newest_, t);
    }

    const machine_site& site_;
    const raft_record& record_;
    const machine_history& history_;
    std::map<node_id, process> processes_;
    std::map<node_id, term> last_led_;
    term newest_{1};
};

}  // namespace lockstep::sim
