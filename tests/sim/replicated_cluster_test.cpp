// Tests simulated clusters of custom state machines: runs are deterministic, and the checkers detect planted bugs.
#include <tests/catch.hpp>

#include <examples/policies/one_file_log.hpp>
#include <sim/replicated/consensus.hpp>
#include <sim/replicated/registers.hpp>
#include <sim/replicated/replicated_cluster.hpp>

using namespace lockstep;
using namespace lockstep::sim;
using namespace std::chrono_literals;

namespace {

scenario drawn(std::uint64_t seed) { return draw_scenario(seed, {.workload = workload_kind::consensus, .faulty = 5s}); }

/// The bug to plant in the cluster.
enum class flaw {
    none,
    hasty_log,         ///< acknowledges an append before writing it
    wayward_machines,  ///< state machines differ between nodes
    old_reads          ///< sometimes repeats the result of a register's first read
};
flaw with = flaw::none;

struct log_of_ours : one_file_log<sim_runtime, sim_file_system> {
    using one_file_log::one_file_log;
    void append(log_batch batch, appended_handler done) {
        if (with != flaw::hasty_log) return one_file_log::append(std::move(batch), std::move(done));
        one_file_log::append(std::move(batch), [](storage_error) {});
        rt_.post([done = std::move(done), alive = std::weak_ptr(alive_)] {
            if (alive.lock()) done({});
        });
    }
    std::shared_ptr<int> alive_ = std::make_shared<int>(0);
};
template <class Observer>
struct policies_of_ours : sim_policies<Observer> {
    using log_storage = log_of_ours;
};

struct registers_of_ours : registers {
    struct machine : registers::machine {
        inline static std::uint64_t machines = 0;
        std::uint64_t own = ++machines;
        mutable std::map<std::uint64_t, std::uint64_t> first;
        mutable std::uint64_t reads = 0;
        std::uint64_t digest() const {
            return registers::machine::digest() + (with == flaw::wayward_machines && own % 7 == 0 ? 1 : 0);
        }
    };
    static std::optional<output> answer(const machine& m, const input& in, log_index at) {
        if (with != flaw::old_reads || in.what != verb::get) return registers::answer(m, in, at);
        const auto first = m.first.try_emplace(in.key, m.value(in.key)).first->second;
        return ++m.reads % 3 == 0 ? first : m.value(in.key);
    }
};
using cluster_of_ours = replicated_cluster<registers_of_ours, policies_of_ours>;

/// The outcome of the first failing seed.
failure first_failure(flaw what, std::uint64_t seeds) {
    with = what;
    failure found;
    for (std::uint64_t seed = 0; seed < seeds && found.what == exit_class::passed; ++seed)
        found = cluster_of_ours(drawn(seed)).run().outcome;
    with = flaw::none;
    return found;
}
bool says(const failure& f, std::string_view text) { return f.text.find(text) != std::string::npos; }

class counting_checker : public checker {
public:
    void after_event(world&) override { ++events; }
    void at_end(world&) override { ++ends; }
    std::uint64_t events = 0, ends = 0;
};

}  // namespace

TEST_CASE("a run of replicated registers is a pure function of its scenario") {
    for (std::uint64_t seed = 0; seed < 20; ++seed) {
        const run_result first = simulate_consensus(drawn(seed)), second = simulate_consensus(drawn(seed));
        CHECK(first.outcome.text == "");
        CHECK(first.trace_hash == second.trace_hash);
        CHECK(first.events == second.events);
        const parsed_scenario read = parse_scenario(to_text(drawn(seed)));
        REQUIRE(read.wrong == "");
        CHECK(simulate_consensus(read.what).trace_hash == first.trace_hash);
        CHECK(simulate_consensus(drawn(seed + 1000)).trace_hash != first.trace_hash);
    }
}

TEST_CASE("clients are answered while machines crash and links are cut") {
    run_result sum;
    for (std::uint64_t seed = 0; seed < 30; ++seed) {
        const run_result r = simulate_consensus(drawn(seed));
        CHECK(r.outcome.text == "");
        CHECK(r.undecided == 0);
        sum.operations += r.operations;
        sum.unanswered += r.unanswered;
        sum.committed += r.committed;
        for (std::size_t k = 0; k < fault_kind_count; ++k) sum.faults[k] += r.faults[k];
    }
    CHECK(sum.operations > 500);
    CHECK(sum.unanswered > 0);
    CHECK(sum.unanswered < sum.operations / 4);
    CHECK(sum.committed > 300);
    for (const fault_kind kind : {fault_kind::crash, fault_kind::cut, fault_kind::pause, fault_kind::drift})
        CHECK(count_of(sum.faults, kind) > 0);
}

TEST_CASE("a command larger than the proposal limit is accepted if no other command is pending") {
    const parsed_scenario read = parse_scenario(
        "scenario 1\nworkload consensus\nfaulty 4s\nset proposal-bytes 1\nat 1s propose 1 o1\nat 1s propose 1 o2\n");
    REQUIRE(read.wrong == "");
    const run_result r = simulate_consensus(read.what);
    CHECK(r.outcome.text == "");
    CHECK(r.operations > 0);
}

TEST_CASE("without and idle add their phases to the end of a run") {
    const auto run = [](const std::string& more) {
        const parsed_scenario read = parse_scenario("scenario 1\nworkload consensus\nfaulty 4s\nquiet\n" + more);
        REQUIRE(read.wrong == "");
        CHECK(to_text(parse_scenario(to_text(read.what)).what) == to_text(read.what));
        return simulate_consensus(read.what);
    };
    const run_result plain = run(""), idle = run("idle 20s\n"), without = run("without 2 down\n");
    CHECK(plain.outcome.text == "");
    CHECK(idle.outcome.text == "");
    CHECK(idle.virtual_time - plain.virtual_time >= 20s);
    CHECK(without.outcome.text == "");
    CHECK(without.virtual_time > plain.virtual_time);  // two of them settle, then all three
}

TEST_CASE("a crash loop stops when the fault period ends") {
    const parsed_scenario read = parse_scenario(
        "scenario 1\nseed 1\nworkload consensus\nfaulty 2s\nidle 10s\nat 1s crash-loop 2 by 100 for 3s\n");
    REQUIRE(read.wrong == "");
    CHECK(simulate_consensus(read.what).outcome.text == "");
}

TEST_CASE("a custom checker is called after every event and at the end") {
    cluster_of_ours nodes(drawn(1));
    counting_checker mine;
    nodes.add_checker(mine);
    const run_result r = nodes.run();
    CHECK(r.outcome.text == "");
    CHECK(mine.events == r.events);
    CHECK(mine.ends == 1);
}

TEST_CASE("a cluster runs with a custom log_storage and a custom state machine") {
    CHECK(first_failure(flaw::none, 50).text == "");
}

TEST_CASE("a log_storage that acknowledges before it has written is detected") {
    const failure found = first_failure(flaw::hasty_log, 50);
    CHECK(found.what == exit_class::correctness);
    INFO(found.text);
    CHECK(says(found, "acknowledged"));
    CHECK(found.checker == "observations");
}

TEST_CASE("a state machine that differs from node to node is detected") {
    const failure found = first_failure(flaw::wayward_machines, 20);
    CHECK(found.what == exit_class::correctness);
    CHECK(says(found, "reached a different state"));
}

TEST_CASE("stale reads are detected in the clients' history") {
    const failure found = first_failure(flaw::old_reads, 100);
    CHECK(found.what == exit_class::correctness);
    CHECK(says(found, "not linearizable"));
    CHECK(found.checker == "linearizability_checker");
    CHECK(says(found, "get register"));
}

TEST_CASE("a scenario with an unmet expectation fails") {
    const std::string head =
        "scenario 1\nworkload consensus\nfaulty 6s\nquiet\nset election-min 1.5s\nset election-max 4s\n"
        "at 1s campaign 2\nat 2s propose 1 o7\n";
    const auto outcome = [&](const std::string& more) {
        const parsed_scenario read = parse_scenario(head + more);
        CHECK(read.wrong == "");
        CHECK(to_text(read.what) == to_text(parse_scenario(to_text(read.what)).what));
        return simulate_consensus(read.what).outcome;
    };
    CHECK(outcome("at 2s expect 2 leads\nat 2s expect 2 term 1\nat 3s expect o7 answered\nat 3s expect 1 committed 5\n"
                  "expect reached proposal_forwarded\nexpect not-reached tail_truncated\nat 2s expect 1 follows\n")
              .text == "");
    for (const std::string wrong :
         {"at 2s expect 1 leads", "at 2s expect 2 follows", "at 2s expect 2 down", "at 2s expect 2 term 2",
          "at 2s expect 2 last-term 2", "at 2s expect 2 committed 500", "at 3s expect o7 unanswered",
          "at 3s expect o8 answered", "expect reached tail_truncated", "expect not-reached proposal_forwarded"}) {
        const failure found = outcome(wrong + "\n");
        CHECK(found.what == exit_class::liveness);
        CHECK(says(found, "expected"));
    }
}
