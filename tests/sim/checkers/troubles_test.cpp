// Tests the checkers that take their excuses from the log of faults.
#include <tests/sim/checkers/consensus_bench.hpp>

#include <sim/folder/checkers/needless_witness.hpp>
#include <sim/folder/checkers/timely_edits.hpp>

using namespace lockstep;
using namespace lockstep::sim;
using namespace std::chrono_literals;

TEST_CASE("a witness may get ahead only of a voter in trouble") {
    consensus_bench<fault_log> b;
    census members(b.seen.record(), {n1, n2, n3});
    members.plan_role(n3, newcomer_role::witness);
    needless_witness checker(b.w, members, b.checker);
    b.seen.add(checker);
    bool is_excused = true, answers = true;
    SECTION("a fault at that time") { b.checker.add(n2, fault_kind::stall_disk, time_point(5s)); }
    SECTION("a silent voter") { answers = false; }
    SECTION("a fault long before") {
        b.checker.add(n2, fault_kind::stall_disk, time_point(1s));
        is_excused = false;
    }
    raft::append_reply reply;
    reply.index = log_index(1);
    for (time_point now; now < time_point(9s); now += 100ms) {
        b.w.run_until(now);
        b.say(n1, n3, 1, raft::heartbeat{});
        if (now == time_point(6s)) b.say(n1, n3, 1, raft::append_request{{}, {}, {}, {entry_at(1, 1)}});
        if (answers) b.hear(n2, n1, 1, reply);
    }
    CHECK(b.failed_checker() == (is_excused ? "" : "needless_witness"));
}

TEST_CASE("only a fault of its author or of a majority excuses a late edit") {
    consensus_bench<fault_log> b;
    const census members(b.seen.record(), {n1, n2, n3});
    edit_history history;
    bool is_committed = false, passes = true;
    timely_edits checker(5s, history, members, b.checker, [&](std::uint64_t) { return is_committed; });
    history.closed(n1, "f", as_bytes("text"), time_point(2s), /*synced=*/true);
    SECTION("committed") { is_committed = true; }
    SECTION("the author") { b.checker.ended(n1); }
    SECTION("a majority") {
        b.checker.ended(n2);
        b.checker.ended(n3);
    }
    SECTION("a minority") {
        b.checker.ended(n2);
        passes = false;
    }
    for (const auto now : {1s, 8s}) {
        b.w.run_until(time_point(now));
        checker.after_event(b.w);
    }
    CHECK(b.failed_checker() == (passes ? "" : "timely_edits"));
}
