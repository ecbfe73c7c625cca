// Tests the checkers of a user's machine, of the calls to its nodes, and of its changes of members.
#include <tests/sim/checkers/consensus_bench.hpp>
#include <tests/sim/three_machines.hpp>

#include <sim/user_machine/machine_cluster.hpp>
#include <sim/user_machine/order_book.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

/// The test plays the nodes. A client has sent one command to node 1.
struct call_bench : sim::test::three_machines {
    explicit call_bench(machine_subject s = correct_order_book()) : three_machines(1), subject(std::move(s)) {}

    std::uint64_t begin(node_id node, call_kind kind, std::uint64_t number = 0) {
        return promises.begin(*boxes.at(node), kind, std::chrono::seconds(1), {}, number);
    }
    machine_answer apply(watched_machine& on, std::uint64_t index, std::uint64_t number) const {
        byte_sink answer;
        on.apply({log_index(index), now}, numbered(promises.command(number).encoded, number).bytes, 1, answer);
        return {shared_bytes(std::move(answer.held())), 1, log_index(index)};
    }
    failure outcome() const { return w.failed().value_or(failure{}); }

    machine_subject subject;
    cluster_time now{};
    random_generator random = w.fork("commands");
    same_machine same{w, subject};
    call_promises promises{w, same.history(), {}};
    watched_machine first{w, same, promises, n1, subject.kind}, second{w, same, promises, n2, subject.kind};
    std::uint64_t command = promises.add(subject.draw(random));
    std::uint64_t call = begin(n1, call_kind::command, command);
};

void copy_state(const watched_machine& from, watched_machine& to) {
    byte_sink saved;
    from.freeze()(saved, 1);
    byte_source source(saved.held());
    to.load(source, 1);
}

}  // namespace

TEST_CASE("a command that is applied on each node, answered and then read passes") {
    call_bench b;
    b.promises.command_ended(b.call, {}, b.apply(b.first, 5, b.command));
    b.apply(b.second, 5, b.command);
    b.promises.read_ended(b.begin(n2, call_kind::read), {}, 1);
    b.promises.read_ended(b.begin(n3, call_kind::local_read), {}, 0);
    CHECK(b.outcome().text.empty());
}

TEST_CASE("a broken promise to a caller is detected") {
    call_bench b;
    SECTION("a command is applied twice") {
        b.apply(b.first, 5, b.command);
        b.apply(b.first, 6, b.command);
        CHECK(b.outcome().text == "node 1 applies a command for the second time");
    }
    SECTION("a command is answered without being applied") {
        b.promises.command_ended(b.call, {}, {});
        CHECK(b.outcome().text == "node 1 answers a command that is not applied");
    }
    SECTION("the answer is wrong") {
        b.apply(b.first, 5, b.command);
        b.promises.command_ended(b.call, {}, {shared_bytes::copy_of("other"), 1, log_index(5)});
        CHECK(b.outcome().text == "node 1 gives a caller another answer than that of its command at index 5");
    }
    SECTION("a cancelled command is applied") {
        b.promises.cancelling(b.call);
        b.promises.command_ended(b.call, errc::cancelled, {});
        b.apply(b.first, 5, b.command);
        CHECK(b.outcome().text == "node 1 applies a command whose call has ended with a certain error");
    }
    SECTION("a call times out early") {
        b.promises.command_ended(b.call, errc::timed_out, {});
        CHECK(b.outcome().text.ends_with("for no reason"));
    }
    SECTION("a read misses an answered command") {
        b.promises.command_ended(b.call, {}, b.apply(b.first, 5, b.command));
        b.promises.read_ended(b.begin(n2, call_kind::read), {}, 0);
        CHECK(b.outcome().text == "node 2 serves a stale read: it lacks the command at index 5");
    }
    SECTION("a call outlasts its node") {
        b.promises.stop(n1, [] {});
        CHECK(b.outcome().text == "node 1 has stopped, and leaves a call without an end");
    }
    CHECK(b.outcome().checker == "call_promises");
}

TEST_CASE("a local read that goes back is detected, unless the power has failed") {
    call_bench b;
    machine& m = *b.boxes.at(n1);
    lasting_reads reads(b.w);
    reads.shows(m, 2, false);
    const crash_kind how = GENERATE(crash_kind::process, crash_kind::power);
    const bool had_caught_up = GENERATE(false, true);
    m.crash(how);
    reads.starts(m, 2);
    reads.shows(m, 1, had_caught_up);
    CHECK(b.outcome().checker == (how == crash_kind::process || had_caught_up ? "lasting_reads" : ""));
}

TEST_CASE("a stop that abandons a command is detected, unless the node has no leader") {
    call_bench b;
    const bool has_leader = GENERATE(false, true);
    certain_stops stops(b.w, std::chrono::seconds(1), [has_leader](node_id) { return has_leader; });
    stops.begins(*b.boxes.at(n1));
    stops.after_event(b.w);
    stops.ends(*b.boxes.at(n1), 1);
    CHECK(b.outcome().checker == (has_leader ? "certain_stops" : ""));
}

TEST_CASE("a sound node that stops as diverged, or one that goes on with another past, is detected") {
    call_bench b;
    const std::vector<std::unique_ptr<machine>> machines;
    const machine_site site{machines, {}};
    const scenario what;
    planted_flaw none(b.w, what, site, b.subject, b.same.history());
    flaws_noticed noticed(b.w, site, none);
    noticed.has_changed_past(n1, /*is_refused=*/true);
    REQUIRE_FALSE(b.w.failed());
    SECTION("stops") { noticed.outvoted(n1); }
    SECTION("goes on") { noticed.has_changed_past(n1, /*is_refused=*/false); }
    CHECK(b.outcome().checker == "flaws_noticed");
}

TEST_CASE("a node that leaves the common history of commands is detected") {
    call_bench b;
    SECTION("by a command") {
        b.apply(b.first, 5, b.command);
        b.apply(b.second, 6, b.command);
        CHECK(b.outcome().text == "node 2 applies another command than other nodes: that of index 6 instead of 5");
    }
    SECTION("by its time") {
        b.apply(b.first, 5, b.command);
        b.now += std::chrono::seconds(1);
        b.apply(b.second, 5, b.command);
        CHECK(b.outcome().text == "node 2 has another time than other nodes at index 5");
    }
    SECTION("by a snapshot") {
        call_bench other;
        other.apply(other.first, 5, other.command);
        copy_state(other.first, b.second);
        CHECK(b.outcome().text == "node 2 loads a snapshot that no node has saved");
    }
    CHECK(b.outcome().checker == "watched_machine");
}

TEST_CASE("a machine must give the same answers after it has loaded a snapshot") {
    const auto outcome_of = [](machine_subject subject) {
        call_bench b(std::move(subject));
        b.apply(b.first, 5, b.command);
        copy_state(b.first, b.second);
        const std::uint64_t next = b.promises.add(b.subject.draw(b.random));
        b.begin(n2, call_kind::command, next);
        b.apply(b.second, 6, next);
        return b.outcome();
    };
    CHECK(outcome_of(correct_order_book()).text.empty());
    CHECK(outcome_of(faulty_order_book()).checker == "same_machine");
}

TEST_CASE("a time that gains on all clocks, or a timer that nobody has set, is detected") {
    call_bench b;
    const std::vector<std::unique_ptr<machine>> no_clocks;
    honest_time time(b.w, no_clocks, b.same.history());
    time.sent(b.command);
    SECTION("the time gains") {
        b.now += duration(1);
        b.apply(b.first, 5, b.command);
        time.after_event(b.w);
        CHECK(b.outcome().text == "the cluster's time runs faster than any clock at index 5");
    }
    SECTION("on_time() is called") {
        b.first.on_time({log_index(5)});
        time.after_event(b.w);
        CHECK(b.outcome().text == "on_time() is called before next_due() at index 5");
    }
    CHECK(b.outcome().checker == "honest_time");
}

TEST_CASE("a command that is applied outside its term is detected") {
    call_bench b;
    drawn_command bound = b.subject.draw(b.random);
    bound.encoded.kind = machine_command::what::in_term;
    bound.encoded.term = term(2);
    b.same.commit({log_index(5)}, 0, bound);
    const std::vector<std::unique_ptr<machine>> machines;
    const machine_site site{machines, {}};
    const raft_record record({n1});
    const raft::entry entry{log_index(5), term(GENERATE(2U, 3U)), raft::entry_kind::command, {}};
    leader_work(b.w, site, record, b.same.history()).applied({n1, entry, {}, 0});
    CHECK(b.outcome().checker == (entry.term == term(3) ? "leader_work" : ""));
}

TEST_CASE("a counter that differs from the checker's own is detected") {
    const machine_subject subject = correct_order_book();
    const parsed_scenario read = parse_scenario("scenario 1\nworkload machine\nnodes 1\nfaulty 1s\nquiet\n");
    world* w = nullptr;
    run_hooks hooks;
    hooks.prepare = [&w](world& made) { w = &made; };
    machine_cluster nodes(subject, read.what, hooks);
    REQUIRE(nodes.run().outcome.text.empty());

    // A second checker has seen no command.
    const machine_site site{nodes.machines(), [&nodes](node_id id) { return nodes.program_of(id); }};
    const machine_history history(subject);
    true_reports second(*w, site, history);
    second.started(n1, {});
    second.check_end();
    CHECK(w->failed().value_or(failure{}).text == "node 1 tells commands_applied as 1 instead of 0");
    CHECK(w->failed().value_or(failure{}).checker == "true_reports");
}

TEST_CASE("a machine on disk that has lost a commit without a fault is detected") {
    call_bench b;
    node_stores(b.w, b.same, b.promises).misses_commit(n1);
    CHECK(b.outcome().checker == "node_stores");
}

TEST_CASE("a change of members that is reported as done must be committed") {
    const machine_subject subject = correct_order_book();
    const parsed_scenario read = parse_scenario("scenario 1\nworkload machine\nfaulty 9s\nquiet\nat 4s demote 3\n");
    REQUIRE(read.wrong.empty());
    CHECK(machine_cluster(subject, read.what, {}).run().outcome.text.empty());

    // A second operator asks for the same change. Its record sees no disk, so it never shows the commit.
    world* w = nullptr;
    run_hooks hooks;
    hooks.prepare = [&w](world& made) { w = &made; };
    machine_cluster nodes(subject, read.what, hooks);
    const machine_site site{nodes.machines(), [&nodes](node_id id) { return nodes.program_of(id); }};
    const observations blind(*w, {n1, n2, n3}, {});
    census members(blind.record(), {n1, n2, n3});
    links cables(*w, {});
    sim_network network(*w, cables, {});
    fault_plan plan(*w, cables, network, nullptr, {&site.at(n1), &site.at(n2), &site.at(n3)}, read.what.faults);
    machine_operator second(*w, site, members, plan, [](const fault&, node_id) { return false; }, [] { return false; });
    plan.start(w->now() + read.what.faulty);
    CHECK(nodes.run().outcome.checker == "machine_operator");
}

TEST_CASE("a rewind that keeps a dropped command, a session or a number is detected") {
    world w(1);
    const recorded_step kept{log_index(3), {}, 0}, dropped{log_index(5), {}, 1}, own{log_index(100), {}, 7};
    rewound_log check(w, {kept, dropped});
    check.goes_on("node 1", log_index(4), {7}, {kept, own});
    check.old_request_ended(errc::session_expired);
    check.is_apart({log_index(100), term(9)}, {log_index(5), term(2)});
    REQUIRE(!w.failed());
    SECTION("a dropped command") { check.goes_on("node 1", log_index(4), {7}, {kept, dropped, own}); }
    SECTION("a lost command") { check.goes_on("node 1", log_index(5), {7}, {kept, own}); }
    SECTION("a session") { check.old_request_ended({}); }
    SECTION("a client id") { check.is_apart({log_index(5), term(9)}, {log_index(5), term(2)}); }
    SECTION("a term") { check.is_apart({log_index(100), term(2)}, {log_index(5), term(2)}); }
    SECTION("a former member") { check.stays_behind(log_index(99), log_index(100)); }
    CHECK(w.failed().value_or(failure{}).checker == "rewound_log");
}
