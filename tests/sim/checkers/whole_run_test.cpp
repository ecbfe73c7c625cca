// Tests the checkers of sessions, bounds, chunk queries, idle clusters and custom log storage.
#include <tests/sim/checkers/consensus_bench.hpp>

#include <sim/checkers/bounds.hpp>
#include <sim/checkers/idle_cluster.hpp>
#include <sim/checkers/node_invariants.hpp>
#include <sim/checkers/observed_log.hpp>
#include <sim/folder/checkers/exactly_once.hpp>
#include <sim/folder/checkers/pull_window.hpp>

#include <lockstep/storage/memory_log.hpp>
#include <lockstep/testing/manual_runtime.hpp>

using namespace lockstep;
using namespace lockstep::sim;
using namespace std::chrono_literals;

namespace {

const session_id first_run{node_id(1), 1}, second_run{node_id(1), 2};

}  // namespace

TEST_CASE("commands of a session take effect once and in order, and a later session fences it") {
    consensus_bench<exactly_once> b;
    b.checker.applied(n2, {log_index(1), first_run, 0, true}, {1, 0}, 10, 11);
    b.checker.applied(n2, {log_index(2), first_run, 1, false}, {1, 1}, 11, 12);
    b.checker.applied(n2, {log_index(3), first_run, 1, false}, {1, 1}, 12, 12);  // a duplicate
    b.checker.applied(n2, {log_index(4), first_run, 3, false}, {1, 1}, 12, 12);  // a gap
    b.checker.applied(n2, {log_index(5), second_run, 0, true}, {2, 0}, 12, 13);
    b.checker.applied(n2, {log_index(6), first_run, 2, false}, {2, 0}, 13, 13);  // fenced
    b.checker.applied(n3, {log_index(2), first_run, 1, false}, {1, 1}, 11, 12);
    CHECK(b.verdict().empty());
}

TEST_CASE("a command that takes effect twice is detected by the change of state") {
    consensus_bench<exactly_once> b;
    b.checker.applied(n2, {log_index(1), first_run, 0, true}, {1, 0}, 10, 11);
    b.checker.applied(n2, {log_index(2), first_run, 1, false}, {1, 1}, 11, 12);
    b.checker.applied(n2, {log_index(3), first_run, 1, false}, {1, 1}, 12, 13);
    CHECK(b.verdict() ==
          "node 2 changed its state by command 1 of session 1 of node 1, which should have been ignored, at index 3");
    CHECK(b.failed_checker() == "exactly_once");
}

TEST_CASE("a session table that contradicts the log is detected") {
    consensus_bench<exactly_once> b;
    b.checker.applied(n2, {log_index(1), first_run, 0, true}, {1, 0}, 10, 11);
    b.checker.applied(n2, {log_index(2), first_run, 2, false}, {1, 2}, 11, 11);
    CHECK(b.verdict() ==
          "node 2 has 2 as the last command of session 1 of node 1, but should have 0 of session 1, at index 2");
}

TEST_CASE("a session that is used before its number is durable is detected") {
    consensus_bench<exactly_once> b;
    b.checker.opened(n1, 3, 3);
    CHECK(b.verdict().empty());
    b.checker.opened(n1, 4, 3);
    CHECK(b.verdict() == "node 1 uses session 4, but its durable session number is 3");
}

TEST_CASE("a queue that outgrows its bound is named") {
    world w(1);
    std::uint64_t size = 8;
    bounds checker([&](std::vector<bounded_size>& sizes) { sizes.push_back({node_id(2), "proposals_max", size, 8}); },
                   1);
    checker.after_event(w);
    CHECK_FALSE(w.failed());
    size = 9;
    checker.after_event(w);
    REQUIRE(w.failed());
    CHECK(w.failed()->text == "node 2 keeps 9 in proposals_max, above the limit of 8");
    CHECK(w.failed()->checker == "bounds");
}

TEST_CASE("invariants are checked less often as the nodes have more records") {
    const auto checks_in_1000_events = [](std::size_t records) {
        world w(1);
        int checks = 0;
        node_invariants checker([&] {
            ++checks;
            return records;
        });
        for (int event = 0; event < 1000; ++event) checker.after_event(w);
        checker.at_end(w);
        return checks;
    };
    CHECK(checks_in_1000_events(0) == 1000 / 8 + 1);
    CHECK(checks_in_1000_events(92) == 10 + 1);
    CHECK(checks_in_1000_events(5000) == 1 + 1);
}

TEST_CASE("a node may request more chunks after an answer, a reconnection or a timeout") {
    world w(1);
    std::uint64_t connects = 1;
    content::pull_options options;
    options.queries_per_peer = 1;
    options.query_chunks_max = 2;
    options.query_bytes_max = 10;
    pull_window checker(w, [&](node_id) { return connects; }, options);
    const content::chunk_ref chunk{sha256(as_bytes("a")), 6};
    std::uint64_t last = 0;
    const auto ask = [&](std::size_t chunks) { checker.asked(n1, n2, {++last, std::vector(chunks, chunk)}); };
    const auto verdict = [&] { return w.failed() ? w.failed()->text : std::string(); };
    SECTION("open queries are bounded") {
        const auto fill = [&] {
            for (int i = 0; i < 7; ++i) ask(1);
        };
        fill();
        checker.asked(n1, n3, {++last, {chunk}});
        checker.answered(n2, n1, {1, {}});
        ask(1);
        connects = 2;
        fill();
        w.run_until(w.now() + options.answer_within);
        ask(1);
        checker.started(n1, {});
        fill();
        CHECK(verdict().empty());
        ask(1);
        CHECK(verdict() == "node 1 has 8 queries outstanding at node 2, above the limit of 7");
        CHECK(w.failed().value().checker == "pull_window");
    }
    SECTION("a query for too many bytes fails") {
        ask(2);
        CHECK(verdict() == "node 1 has 12 bytes of one query outstanding at node 2, above the limit of 10");
    }
    SECTION("a query for too many chunks fails") {
        options.query_bytes_max = 100;
        pull_window roomy(w, [&](node_id) { return connects; }, options);
        roomy.asked(n1, n2, {++last, std::vector(2, chunk)});
        CHECK(verdict().empty());
        roomy.asked(n1, n2, {++last, std::vector(3, chunk)});
        CHECK(verdict() == "node 1 has 3 chunks of one query outstanding at node 2, above the limit of 2");
    }
}

TEST_CASE("an idle cluster may only send heartbeats") {
    const auto verdict_on = [](auto deed) {
        consensus_bench<idle_cluster> b(raft::options{}, 1s);
        b.say(n1, n2, 1, raft::append_request{{}, {}, {}, {entry_at(1, 1)}});  // not idle yet
        b.checker.begin();
        b.say(n1, n2, 1, raft::heartbeat{log_index(1), 1});
        deed(b);
        b.checker.end();
        return b.verdict();
    };
    CHECK(verdict_on([](auto&) {}).empty());
    CHECK(verdict_on([](auto& b) { b.say(n1, n2, 1, raft::append_request{{}, {}, {}, {entry_at(2, 1)}}); }) ==
          "node 1 appends while the cluster is idle, at index 2");
    CHECK(verdict_on([](auto& b) { b.say(n2, n1, 0, raft::forwarded_proposal{}); }) ==
          "node 2 proposes while the cluster is idle");
    CHECK(verdict_on([](auto& b) { b.say(n2, n1, 2, raft::vote_request{}); }) ==
          "node 2 stands for election while the cluster is idle");
    CHECK(verdict_on([](auto& b) { b.write(n3, 1, n1); }) == "node 3 writes to its log while the cluster is idle,");
    CHECK(verdict_on([](auto& b) { b.checker.disk_changed(n3, "/data/f"); }) ==
          "node 3 changes /data/f while the cluster is idle");
    CHECK(verdict_on([](auto& b) {
              for (int i = 0; i < 100; ++i) b.w.after(duration(1), trace_kind::timer, nullptr, 0, [] {});
              b.w.run_until(b.w.now() + 1ms);
          }).starts_with("the idle cluster ran 100 events in 0.001000 s"));
}

TEST_CASE("a member without a vote gets few heartbeats once it rests") {
    consensus_bench<idle_cluster> b(raft::options{}, 1s, std::uint64_t{4}, 2s);
    const auto beat = [&b](node_id to, duration pause, int count) {
        for (int i = 0; i < count; ++i) {
            b.w.run_until(b.w.now() + pause);
            b.say(n1, to, 1, raft::heartbeat{log_index(1), 1});
        }
    };
    b.checker.begin();
    beat(n4, 100ms, 50);
    beat(n4, 2s, 10);
    beat(n2, 100ms, 10);
    beat(n4, 2s, 1);
    CHECK(b.verdict().empty());
    beat(n4, 100ms, 1);
    CHECK(b.verdict() == "node 1 sends frequent heartbeats to node 4, which rests");
}

TEST_CASE("an election is a failure only once the cluster is idle") {
    consensus_bench<idle_cluster> b(raft::options{}, 1s);
    b.say(n2, n1, 2, raft::vote_request{});
    CHECK(b.verdict().empty());
    b.checker.begin();
    b.say(n2, n1, 3, raft::vote_request{});
    b.checker.end();
    CHECK(b.failed_checker() == "idle_cluster");
}

TEST_CASE("the recovered state of a custom log is compared with its acknowledged writes") {
    std::vector<durable_write> told;
    std::string wrong;
    log_ledger ledger([&](durable_write w) { told.push_back(std::move(w)); },
                      [&](std::string what) { wrong = std::move(what); });
    const entry_mark mark{term(1), 7};
    ledger.asked({term(1), n1, log_index(1), {mark, mark}, std::nullopt, false});
    ledger.asked({term(1), n1, log_index(3), {mark}, std::nullopt, false});
    ledger.asked({term(2), n1, log_index(3), {{term(2), 8}}, std::nullopt, false});
    ledger.acknowledged();
    CHECK(told.size() == 1);

    SECTION("exactly the acknowledged writes pass") {
        ledger.found({term(1), n1, {}, {{log_index(1), term(1)}}, log_index(2)});
        CHECK(wrong.empty());
        CHECK(told.size() == 1);
    }
    SECTION("additional pending writes pass") {
        ledger.found({term(2), n1, {}, {{log_index(1), term(1)}, {log_index(3), term(2)}}, log_index(3)});
        CHECK(wrong.empty());
        CHECK(told.size() == 3);
    }
    SECTION("a missing acknowledged entry fails") {
        ledger.found({term(1), n1, {}, {{log_index(1), term(1)}}, log_index(1)});
        CHECK(wrong == "recovered a log of term 1 that ends at index 1, which lacks an acknowledged append or matches "
                       "no prefix of its appends");
    }
}
