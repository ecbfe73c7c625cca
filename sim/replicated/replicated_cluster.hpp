// Simulates a cluster with a user-defined state machine: the production `replicated` with its log and transport, plus
// clients, faults and checkers. See examples/simulate_yours.
//
//     replicated_cluster<my_service> run(draw_scenario(seed, {.workload = workload_kind::consensus}));
//     run.add_checker(mine);                       // any sim::checker
//     const run_result result = run.run();         // a pure function of the scenario
//
// A failing scenario can be shrunk (shrink.hpp), saved (to_text) and read back (parse_scenario).
#pragma once

#include <sim/checkers/bounds.hpp>
#include <sim/checkers/node_sizes.hpp>
#include <sim/checkers/observed_log.hpp>
#include <sim/computer/sim_policies.hpp>
#include <sim/core/cluster.hpp>
#include <sim/replicated/clients.hpp>
#include <sim/replicated/linearizability_checker.hpp>
#include <sim/replicated/taken.hpp>

#include <lockstep/cluster/replicated.hpp>

#include <algorithm>
#include <array>
#include <concepts>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

namespace lockstep::sim {

namespace detail {

template <class P>
struct with_observed_log : P {
    using log_storage = observed_log<typename P::log_storage>;
};

/// Checkers read the built-in WAL from the disk. Any other log is wrapped so that it reports its acknowledged writes.
template <class P>
using observed_policies =
    std::conditional_t<std::derived_from<typename P::log_storage, storage::wal<sim_runtime, sim_file_system>>, P,
                       with_observed_log<P>>;

/// The process on one machine. Each start creates a new state machine and replays the log into it.
template <service S, template <class> class Policies>
struct replicated_program {
    using node_type = replicated<typename S::machine, observed_policies<Policies<program_observer>>>;

    replicated_program(replicated_options o, node_system& s, std::function<void(const report&)> tell)
        : observer{std::move(tell)}, node(std::move(o), state, s.runtime, s.file_system, s.streams, observer) {}
    const raft::core* core() const { return node.core(); }

    typename S::machine state;
    program_observer observer;
    taken owed;
    node_type node;
};

}  // namespace detail

/// `Policies<Observer>` is a set of policy types. Derive it from sim_policies to substitute a policy of your own.
template <service S, template <class> class Policies = sim_policies>
class replicated_cluster : public cluster<detail::replicated_program<S, Policies>> {
    using program = detail::replicated_program<S, Policies>;
    using base = cluster<program>;
    using base::w_, base::what_;

public:
    using machine_type = typename S::machine;

    /// Ignores the scenario's file edits and folder options.
    explicit replicated_cluster(scenario what, run_hooks hooks = {})
        : base(std::move(what), std::move(hooks)),
          clients_(w_, what_.tuned.clients, what_.operations,
                   [this](node_id node, const auto& in, auto answered) { return ask(node, in, std::move(answered)); }),
          bounds_([this](std::vector<bounded_size>& sizes) { measure(sizes); }), last_asked_(base::machines().size()) {
        base::watch_logs(base::root_path);
        w_.add_checker(bounds_);
        if constexpr (testing::sequential_model<S>) {
            linearizability_ = std::make_unique<linearizability_checker<S>>(clients_.history());
            w_.add_checker(*linearizability_);
        }
    }

    /// The state machine of a node, or null if the node is not running.
    const machine_type* state_of(node_id id) const {
        const program* p = base::program_of(id);
        return p ? &p->state : nullptr;
    }
    /// Calls f(id, state machine) for each running node.
    template <class F>
    void for_each_state(F f) const {
        for (const auto& m : base::machines())
            if (const machine_type* state = state_of(m->id())) f(m->id(), *state);
    }

private:
    std::shared_ptr<program> make_program(machine& m, node_system& s) override {
        const auto tell = [this, &m, who = s.who](const report& r) { base::reported(m, who, r); };
        auto p = std::make_shared<program>(options_of(m.id()), s, tell);
        p->node.on_applied = [this, id = m.id(), &state = p->state](const raft::entry& e) {
            base::applied(id, e, state.digest());
        };
        p->node.start([this, &m, who = s.who](start_result what) { base::started(m, who, what); });
        return p;
    }

    replicated_options options_of(node_id id) const {
        const node_options& tuned = what_.tuned.node;
        replicated_options o = what_.tuned.members;
        o.id = id;
        o.directory = base::root_path;
        o.listen = base::address_of(id.value);
        o.peers = base::peers_of(id.value);
        o.raft = tuned.raft;
        o.resend_after = tuned.resend_after;
        o.formation_interval = tuned.formation_interval;
        o.proposals_max = tuned.proposals_max;
        o.proposal_bytes_max = tuned.proposal_bytes_max;
        o.digest_interval = tuned.digest_interval;
        return o;
    }

    void begin_workload() override { clients_.start(); }
    void end_workload() override { clients_.stop(); }

    result<> ask(node_id wanted, const typename S::input& in, typename clients<S>::answered answered) {
        for (std::uint64_t i = 0; i < what_.nodes; ++i) {
            const node_id id(1 + (wanted.value - 1 + i) % what_.nodes);
            if (program* p = base::program_of(id)) return ask_of(*p, in, std::move(answered));
        }
        return make_error_code(errc::halted);
    }

    static result<> ask_of(program& p, const typename S::input& in, typename clients<S>::answered answered) {
        auto answer = [&p, in, answered = std::move(answered)](log_index at) { answered(S::answer(p.state, in, at)); };
        if (auto command = S::command(in)) {
            const std::size_t bytes = command->size();
            const result<> asked =
                p.node.propose(std::move(*command), [&p, bytes, answer = std::move(answer)](log_index at) {
                    p.owed.applied(bytes);
                    answer(at);
                });
            if (asked) p.owed.proposed(bytes);
            return asked;
        }
        const result<> asked = p.node.read_barrier([&p, answer = std::move(answer)] {
            p.owed.answered();
            answer(log_index{});
        });
        if (asked) p.owed.asked();
        return asked;
    }

    /// Clients may wait for twice as many commands as a node keeps, because as many answers may still await delivery.
    void measure(std::vector<bounded_size>& sizes) const {
        for (const auto& m : base::machines()) {
            const node_id id = m->id();
            const program* p = base::program_of(id);
            if (!p) continue;
            const replicated_options o = options_of(id);
            sizes.push_back({id, "proposals_max", p->owed.proposals(), 2 * o.proposals_max});
            sizes.push_back({id, "proposal_bytes_max", p->owed.proposal_bytes(),
                             2 * std::max<std::uint64_t>(o.proposal_bytes_max, p->owed.largest_proposal())});
            sizes.push_back({id, "reads_max", p->owed.reads(), o.reads_max});
            if (p->core()) add_sizes_of(*p->core(), p->node.transport(), what_.tuned, o.command_bytes_max, sizes);
        }
    }

    /// Returns why the cluster has not settled, or an empty string. Each node must have answered a final proposal and
    /// read, and all must have applied the same entries.
    std::string stuck() override {
        if (base::leader() == no_node) return "no leader";
        log_index commit;
        for (std::size_t i = 0; i < last_asked_.size(); ++i) {
            const machine& m = *base::machines()[i];
            if (base::is_left_out(m.id())) continue;
            const raft::core* core = m.running() ? base::program_of(m.id())->core() : nullptr;
            const bool asked = asked_last(i, m.starts());
            if (!core) return "a node is down";
            if (commit == log_index{}) commit = core->commit_index();
            if (core->commit_index() != commit) return "commit indexes differ";
            if (core->applied_index() != commit) return "committed entries are not applied";
            if (!asked) return "operations are not answered";
        }
        return {};
    }

    /// Sends a final proposal and read to the node's current process, once. Returns whether both were answered.
    bool asked_last(std::size_t i, std::uint64_t incarnation) {
        last_words& last = last_asked_[i];
        const node_id id(i + 1);
        if (last.incarnation != incarnation) {
            last.incarnation = incarnation;
            const std::uint64_t number = last_numbers + 2 * id.value;
            last.proposed = clients_.ask_now(id, number, operation_kind::propose);
            last.read = clients_.ask_now(id, number + 1, operation_kind::read);
        }
        const auto over = [&](std::optional<std::size_t> place) {
            return place && clients_.history()[*place].returned;
        };
        if (over(last.proposed) && over(last.read)) return true;
        if (!last.proposed || !last.read) last.incarnation = 0;  // refused: retry on the next call
        return false;
    }

    std::string standings() override {
        std::string text;
        for (const auto& m : base::machines()) {
            const program* p = base::program_of(m->id());
            text += "node " + std::to_string(m->id().value) + (base::is_left_out(m->id()) ? " left out" : "") +
                    base::out_of_reach(m->id()) + " ";
            const raft::core* core = p ? p->core() : nullptr;
            if (!core) {
                text += p ? "waits for " + p->node.waiting_for() + "; " : "down; ";
                continue;
            }
            text += standing_in_words(core) + "; ";
        }
        return text + std::to_string(clients_.unanswered()) + " operations unanswered";
    }

    bool is_answered(std::uint64_t number) const override { return clients_.is_answered(number); }

    void add_to(run_result& r) override {
        r.operations = clients_.history().size();
        r.unanswered = clients_.unanswered();
        if constexpr (testing::sequential_model<S>) r.undecided = linearizability_->undecided();
    }

    struct last_words {
        std::uint64_t incarnation = 0;
        std::optional<std::size_t> proposed, read;
    };
    struct nothing {};
    template <class T, bool = testing::sequential_model<T>>
    struct own_checker {
        using type = nothing;
    };
    template <class T>
    struct own_checker<T, true> {
        using type = linearizability_checker<T>;
    };
    /// The final operations are numbered from here, above all planned ones.
    static constexpr std::uint64_t last_numbers = std::uint64_t{1} << 48;

    clients<S> clients_;
    std::unique_ptr<typename own_checker<S>::type> linearizability_;
    bounds bounds_;
    std::vector<last_words> last_asked_;
};

}  // namespace lockstep::sim
