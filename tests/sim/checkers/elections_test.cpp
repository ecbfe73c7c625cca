// Tests the checkers of elections, terms and votes, each with valid and invalid sequences of events.
#include <tests/sim/checkers/consensus_bench.hpp>

#include <sim/checkers/election_safety.hpp>
#include <sim/checkers/election_timer.hpp>
#include <sim/checkers/leader_completeness.hpp>
#include <sim/checkers/leaders_settle.hpp>
#include <sim/checkers/pre_vote.hpp>
#include <sim/checkers/prompt_failover.hpp>
#include <sim/checkers/quorum_contact.hpp>
#include <sim/checkers/steady_leader.hpp>
#include <sim/checkers/term_order.hpp>
#include <sim/checkers/vote_durability.hpp>

using namespace lockstep;
using namespace lockstep::sim;
using namespace std::chrono_literals;

TEST_CASE("a node with a majority of durable votes may act as leader") {
    consensus_bench<election_safety> b;
    b.elect(n1, 2);
    b.say(n1, n2, 2, raft::heartbeat{});
    CHECK(b.verdict().empty());
}

TEST_CASE("acting as leader with one durable vote of three is detected") {
    consensus_bench<election_safety> b;
    b.write(n1, 2, n1);
    b.say(n1, n2, 2, raft::heartbeat{});
    CHECK(b.verdict() == "node 1 acts as leader without a majority of durable votes in term 2");
    CHECK(b.failed_checker() == "election_safety");
}

TEST_CASE("a vote that becomes durable late may win a term after a later term was won") {
    consensus_bench<election_safety> b;
    b.write(n2, 3, n1);
    b.elect(n3, 4);
    b.write(n1, 3, n1);
    b.say(n1, n2, 3, raft::heartbeat{});
    CHECK(b.verdict().empty());
}

TEST_CASE("a second leader in a term is detected, and both leaders are named") {
    consensus_bench<election_safety> b;
    b.elect(n1, 2);
    b.say(n1, n2, 2, raft::append_request{});
    b.say(n3, n2, 2, raft::append_request{});
    CHECK(b.verdict() == "node 3 acts as leader, but node 1 was elected in term 2");
}

TEST_CASE("a message to the empty node id is detected") {
    consensus_bench<election_safety> b;
    b.say(n1, no_node, 2, raft::vote_request{});
    CHECK(b.verdict() == "node 1 sends a message from or to the empty id");
}

TEST_CASE("a durable vote may be sent, also repeatedly") {
    consensus_bench<vote_durability> b;
    b.write(n2, 3, n1);
    b.say(n2, n1, 3, raft::vote_reply{false, true});
    b.write(n2, 3, n1);
    b.say(n2, n1, 3, raft::vote_reply{false, true});
    b.write(n2, 4, no_node);
    b.write(n2, 4, n2);
    b.say(n2, n1, 4, raft::vote_request{});
    CHECK(b.verdict().empty());
}

TEST_CASE("a vote that is sent before it is durable is detected") {
    consensus_bench<vote_durability> b;
    b.write(n2, 3, no_node);
    b.say(n2, n1, 3, raft::vote_reply{false, true});
    CHECK(b.verdict() == "node 2 votes for node 1 in term 3, but its disk holds term 3 with a vote for node 0");
    CHECK(b.failed_checker() == "vote_durability");
}

TEST_CASE("a candidate's own vote must be durable before it requests votes") {
    consensus_bench<vote_durability> b;
    b.write(n2, 3, n1);
    b.say(n2, n1, 4, raft::vote_request{});
    CHECK(b.verdict() == "node 2 votes for node 2 in term 4, but its disk holds term 3 with a vote for node 1");
}

TEST_CASE("a vote that changes within a term is detected, and so is one that is forgotten") {
    for (const node_id later : {n3, no_node}) {
        consensus_bench<vote_durability> b;
        b.write(n2, 3, n1);
        b.write(n2, 3, later);
        CHECK(b.verdict() ==
              "node 2 changed its durable vote from node 1 to node " + std::to_string(later.value) + " in term 3");
    }
}

TEST_CASE("a node whose disk was wiped must not take part in elections") {
    consensus_bench<vote_durability> b;
    b.write(n2, 3, n1);
    b.seen.wiped(n2);
    b.write(n2, 4, no_node);
    CHECK(b.verdict().empty());
    b.say(n2, n1, 4, raft::vote_reply{true, true});
    CHECK(b.verdict() == "node 2 takes part in an election in term 4, although its disk was wiped");
}

TEST_CASE("rising terms are valid, and so are entries with terms up to the durable term") {
    consensus_bench<term_order> b;
    b.write(n1, 2, no_node, {entry_at(1, 1)});
    b.write(n1, 3, no_node, {entry_at(2, 3)});
    b.say(n1, n2, 3, raft::append_reply{});
    b.say(n1, n2, 2, raft::vote_reply{true, true});  // answers a node that is in an older term
    b.say(n1, n2, 0, raft::read_request{});
    CHECK(b.verdict().empty());
}

TEST_CASE("a decreasing durable term is detected") {
    consensus_bench<term_order> b;
    b.write(n1, 3, no_node);
    b.write(n1, 2, no_node);
    CHECK(b.verdict() == "node 1 went back from the durable term 3 to 2");
    CHECK(b.failed_checker() == "term_order");
}

TEST_CASE("an entry with a term above the durable term is detected") {
    consensus_bench<term_order> b;
    b.write(n1, 2, no_node, {entry_at(1, 3)});
    CHECK(b.verdict() == "node 1 holds an entry of term 3, above its durable term 2 at index 1");
}

TEST_CASE("a message with a term below its sender's durable term is detected") {
    consensus_bench<term_order> b;
    b.write(n1, 5, no_node);
    b.say(n1, n2, 4, raft::heartbeat_reply{});
    CHECK(b.verdict() == "node 1 sends a message in term 4, but its durable term is 5");
}

TEST_CASE("a term may be taken from a message, a rejected pre-vote, or a pre-vote that was won") {
    consensus_bench<pre_vote> b;
    b.hear(n2, n1, 3, raft::heartbeat{});
    b.write(n1, 3, no_node);
    b.hear(n2, n1, 6, raft::vote_reply{true, false});
    b.write(n1, 6, no_node);
    b.hear(n3, n1, 7, raft::vote_reply{true, true});
    b.write(n1, 7, n1);
    CHECK(b.verdict().empty());
}

TEST_CASE("a received pre-vote request must not raise the term") {
    consensus_bench<pre_vote> b;
    b.hear(n2, n1, 3, raft::vote_request{.pre = true, .last_index = {}, .last_term = {}});
    b.write(n1, 3, no_node);
    CHECK(b.verdict() == "node 1 went from term 0 to 3 without receiving that term or winning a pre-vote");
    CHECK(b.failed_checker() == "pre_vote");
}

TEST_CASE("a candidate that times out needs another pre-vote for its next term") {
    consensus_bench<pre_vote> b;
    b.hear(n3, n1, 1, raft::vote_reply{true, true});
    b.write(n1, 1, n1);
    b.write(n1, 2, n1);
    CHECK(b.verdict() == "node 1 went from term 1 to 2 without receiving that term or winning a pre-vote");
}

TEST_CASE("a node that learned a term from a message still needs a pre-vote to campaign in it") {
    consensus_bench<pre_vote> b;
    b.hear(n3, n1, 4, raft::heartbeat{});
    b.write(n1, 4, n1);
    CHECK(b.verdict() == "node 1 campaigns in term 4 without winning a pre-vote");
}

TEST_CASE("a term restored from a backup needs no justification, but the next term does") {
    consensus_bench<pre_vote> b;
    b.hear(n2, n1, 5, raft::heartbeat{});
    b.write(n1, 5, no_node);
    b.seen.wiped(n1);
    b.write(n1, 3, n2, {entry_at(1, 2)});
    CHECK(b.verdict().empty());
    b.seen.started(n1, {});
    b.write(n1, 3, n2, {entry_at(2, 2)});
    CHECK(b.verdict().empty());
    b.write(n1, 4, no_node);
    CHECK(b.verdict() == "node 1 went from term 3 to 4 without receiving that term or winning a pre-vote");
}

TEST_CASE("a pre-vote is granted for the term asked for and no other") {
    consensus_bench<pre_vote> b;
    b.hear(n2, n1, 3, raft::vote_request{.pre = true, .last_index = {}, .last_term = {}});
    b.say(n1, n2, 3, raft::vote_reply{true, true});
    CHECK(b.verdict().empty());
    b.say(n1, n2, 4, raft::vote_reply{true, true});
    CHECK(b.verdict() == "node 1 grants node 2 a pre-vote that it was not asked for, in term 4");
}

TEST_CASE("a leader that holds all entries committed before its term passes") {
    consensus_bench<leader_completeness> b;
    b.elect(n1, 1);
    b.replicate({n1, n2}, 1, 3, 1);
    b.write(n2, 2, n2);
    b.say(n2, n3, 2, raft::vote_request{false, log_index(3), term(1)});
    b.write(n3, 2, n2);
    b.replicate({n2}, 4, 4, 2);
    CHECK(b.verdict().empty());
}

TEST_CASE("the election of a candidate that lacks committed entries is detected at once") {
    consensus_bench<leader_completeness> b;
    b.elect(n1, 1);
    b.replicate({n1, n2}, 1, 3, 1);
    b.write(n3, 2, n3);
    b.say(n3, n2, 2, raft::vote_request{false, log_index(2), term(1)});
    b.write(n2, 2, n3);
    CHECK(b.verdict() == "node 3 was elected in term 2 with a log that ends at index 2 of term 1, older than the "
                         "committed entry at index 3");
    CHECK(b.failed_checker() == "leader_completeness");
}

TEST_CASE("a leader that overstated its log is detected at its first write") {
    consensus_bench<leader_completeness> b;
    b.elect(n1, 1);
    b.replicate({n1, n2}, 1, 3, 1);
    b.write(n3, 2, n3);
    b.say(n3, n2, 2, raft::vote_request{false, log_index(3), term(1)});
    b.write(n2, 2, n3);
    b.replicate({n3}, 1, 1, 2);
    CHECK(b.verdict() == "node 3 leads term 2 without a committed entry at index 3");
}

TEST_CASE("a node must not campaign within an election timeout of hearing from its leader") {
    for (const auto& [after, wrong] : {std::pair(600ms, false), std::pair(300ms, true)}) {
        time_point now{};
        const raft::options o;  // the minimum election timeout is 500 ms
        consensus_bench<election_timer> b(o, [&](node_id) { return now; });
        b.elect(n1, 1);
        b.hear(n1, n2, 1, raft::heartbeat{{}, 1});
        b.say(n2, n1, 1, raft::heartbeat_reply{1});
        now += after;
        b.say(n2, n3, 2, raft::vote_request{.pre = true, .last_index = {}, .last_term = {}});
        CHECK(b.verdict() == (wrong ? "node 2 campaigns for term 2 only 300 ms after hearing from its leader" : ""));
        if (!wrong) continue;
        CHECK(b.failed_checker() == "election_timer");
    }
}

TEST_CASE("a vote request created before the node heard from its leader may be sent afterwards") {
    const raft::options o;
    consensus_bench<election_timer> b(o, [](node_id) { return time_point{}; });
    b.elect(n1, 1);
    b.hear(n1, n2, 1, raft::heartbeat{{}, 1});
    b.say(n2, n1, 1, raft::heartbeat_reply{});  // to a former leader
    b.say(n2, n3, 2, raft::vote_request{.pre = true, .last_index = {}, .last_term = {}});
    CHECK(b.verdict().empty());
}

namespace {

/// The verdict if n2 receives `said` from leader n1, sends `reply`, and campaigns once `after` has passed since `said`.
std::string verdict_of(duration after, const raft::message_body& said, const raft::append_reply& reply) {
    time_point now{};
    const raft::options o;  // the minimum election timeout is 500 ms
    consensus_bench<election_timer> b(o, [&](node_id) { return now; });
    b.elect(n1, 2);
    b.write(n2, 2, n1, {entry_at(1, 1), entry_at(2, 1)});
    b.hear(n1, n2, 2, said);
    now += 100ms;  // the time of the disk write
    b.say(n2, n1, 2, reply);
    now += after - 100ms;
    b.say(n2, n3, 3, raft::vote_request{.pre = true, .last_index = {}, .last_term = {}});
    return b.verdict();
}

}  // namespace

TEST_CASE("acknowledged or rejected appends and redundant snapshot offers reset the election timer") {
    const raft::append_request next{log_index(2), term(1), {}, {entry_at(3, 2)}}, far{log_index(9), term(2), {}, {}};
    const raft::append_reply acknowledged{false, log_index(3), {}, {}},
        refused{true, log_index(2), log_index(9), term(1)};
    const std::string wrong = "node 2 campaigns for term 3 only 300 ms after hearing from its leader";
    CHECK(verdict_of(300ms, next, acknowledged) == wrong);
    CHECK(verdict_of(300ms, far, refused) == wrong);
    CHECK(verdict_of(300ms, raft::snapshot_offer{{log_index(2), term(1)}}, {false, log_index(2), {}, {}}) == wrong);
    for (const auto& [said, reply] : {std::pair(next, acknowledged), std::pair(far, refused)})
        CHECK(verdict_of(600ms, said, reply).empty());
}

TEST_CASE("a reply that does not prove receipt of the append does not count as leader contact") {
    const raft::append_request next{log_index(2), term(1), {}, {entry_at(3, 2)}};
    CHECK(verdict_of(300ms, next, {true, {}, log_index(2), {}}).empty());                 // to a former leader
    CHECK(verdict_of(300ms, next, {true, log_index(1), log_index(1), term(1)}).empty());  // to another append
    CHECK(verdict_of(300ms, next, {false, log_index(4), {}, {}}).empty());
    time_point now{};
    const raft::options o;
    consensus_bench<election_timer> b(o, [&](node_id) { return now; });
    b.elect(n1, 2);
    b.hear(n1, n2, 2, raft::append_request{{}, {}, {}, {entry_at(1, 2)}});
    b.say(n2, n1, 2, raft::append_reply{false, log_index(1), {}, {}});
    now += 400ms;
    b.hear(n1, n2, 2, raft::append_request{{}, {}, {}, {entry_at(1, 2)}});
    b.say(n2, n1, 2, raft::append_reply{false, log_index(1), {}, {}});  // a repeated reply
    now += 200ms;
    b.say(n2, n3, 3, raft::vote_request{.pre = true, .last_index = {}, .last_term = {}});
    CHECK(b.verdict().empty());
}

TEST_CASE("a leader that hears from no majority must step down") {
    time_point now{};
    const raft::options o;
    consensus_bench<quorum_contact> b(o, [&](node_id) { return now; });
    b.elect(n1, 1);
    for (std::uint64_t round = 1; round <= 40; ++round, now += 100ms) {
        b.say(n1, n2, 1, raft::heartbeat{{}, round});
        if (round < 20) b.hear(n3, n1, 1, raft::heartbeat_reply{round});
        if (round < 31) CHECK(b.verdict().empty());
    }
    CHECK(b.verdict() ==
          "node 1 remains leader in term 1, but heard from only 0 of 2 peers within an election timeout");
    CHECK(b.failed_checker() == "quorum_contact");
}

TEST_CASE("a leader may wait four round trips longer for its majority") {
    time_point now{};
    const raft::options o;
    consensus_bench<quorum_contact> b(o, [&](node_id) { return now; });
    b.elect(n1, 1);
    b.seen.told_round_trip(n1, n2, 500ms);
    b.seen.told_round_trip(n1, n4, 2s);  // not a voter
    for (std::uint64_t round = 1; round <= 40; ++round, now += 100ms) {
        b.say(n1, n2, 1, raft::heartbeat{{}, round});
        CHECK(b.verdict().empty() == (round < 37));
    }
}

TEST_CASE("a part of a frame is contact with its sender, once") {
    time_point now{};
    const raft::options o;
    consensus_bench<quorum_contact> b(o, [&](node_id) { return now; });
    b.elect(n1, 1);
    for (std::uint64_t round = 1; round <= 40; ++round, now += 100ms) {
        b.seen.told_arrival(n1, n3, std::min(now, time_point(2s)));
        b.say(n1, n2, 1, raft::heartbeat{{}, round});
        CHECK(b.verdict().empty() == (round < 37));
    }
}

TEST_CASE("a follower must wait two round trips longer before it campaigns") {
    for (const duration after : {1099ms, 1100ms}) {
        time_point now{};
        const raft::options o;
        consensus_bench<election_timer> b(o, [&](node_id) { return now; });
        b.elect(n1, 1);
        b.seen.told_round_trip(n2, n1, 300ms);
        now += 1s;
        b.hear(n1, n2, 1, raft::heartbeat{{}, 1});
        b.say(n2, n1, 1, raft::heartbeat_reply{1});
        now += after;
        b.say(n2, n3, 2, raft::vote_request{.pre = true, .last_index = {}, .last_term = {}});
        CHECK(b.verdict().empty() == (after == 1100ms));
    }
}

TEST_CASE("on slow links a new term is detected once all have followed one leader") {
    consensus_bench<steady_leader> b(std::size_t{3});
    b.elect(n1, 1);
    b.say(n2, n1, 1, raft::heartbeat_reply{1});
    std::string expected;
    SECTION("one node has not followed yet") {}
    SECTION("the leader has ended") {
        b.seen.ended(n1);
        for (const node_id late : {n2, n3}) b.say(late, n1, 1, raft::heartbeat_reply{1});
    }
    SECTION("nothing excuses it") {
        b.say(n3, n1, 1, raft::heartbeat_reply{1});
        expected = "node 3 enters term 2 on links that are only slow, although all followed node 1 in term 1";
    }
    b.elect(n3, 2);
    CHECK(b.verdict() == expected);
    if (expected.empty()) return;
    CHECK(b.failed_checker() == "steady_leader");
}

TEST_CASE("a report that the leader is gone excuses an early campaign, unless there are leases") {
    raft::options o;
    o.lease_drift_ppm = GENERATE(0U, 1000U);
    const node_id gone = GENERATE(node_id(n1), node_id(n3));
    consensus_bench<election_timer> b(o, [](node_id) { return time_point{}; });
    b.elect(n1, 1);
    b.hear(n1, n2, 1, raft::heartbeat{{}, 1});
    b.say(n2, n1, 1, raft::heartbeat_reply{1});
    b.seen.told_gone(n2, gone);
    b.say(n2, n3, 2, raft::vote_request{.pre = true, .last_index = {}, .last_term = {}});
    CHECK(b.verdict().empty() == (gone == n1 && o.lease_drift_ppm == 0));
}

TEST_CASE("a late successor of a leader whose process has ended is detected") {
    consensus_bench<prompt_failover> b(100ms);
    b.elect(n1, 1);
    b.say(n2, n1, 1, raft::heartbeat_reply{1});
    b.seen.ended(n1);
    const duration took = GENERATE(duration(90ms), duration(110ms));
    b.w.after(took, trace_kind::world, nullptr, 0, [&b] {
        b.elect(n3, 2);
        b.say(n2, n3, 2, raft::heartbeat_reply{1});
    });
    b.w.run_until([] { return false; }, b.w.now() + 1s);
    CHECK(b.verdict() ==
          (took < 100ms ? "" : "node 3 leads only 110 ms after the process of the former leader has ended"));
    if (took < 100ms) return;
    CHECK(b.failed_checker() == "prompt_failover");
}

TEST_CASE("a preferred voter that never takes over is detected") {
    consensus_bench<leaders_settle> b([](node_id) { return time_point{}; });
    b.checker.await_leader(n2, [] { return true; });
    CHECK(b.verdict().empty());
    b.checker.await_leader(n2, [] { return false; });
    CHECK(b.verdict() == "node 2 is preferred and can lead, but does not take over");
    CHECK(b.failed_checker() == "leaders_settle");
}

TEST_CASE("hand-overs between rivals that do not become rarer are detected") {
    time_point now;
    consensus_bench<leaders_settle> b([&now](node_id) { return now; });
    const auto hand_over = [&](duration at, std::uint64_t t) {
        b.w.after(at, trace_kind::world, nullptr, 0, [&b, &now, t] {
            now = b.w.now();
            b.say(n1, n2, t, raft::timeout_now{});
        });
    };
    const bool doubles = GENERATE(true, false);
    hand_over(1s, 1);
    hand_over(2s, 1);
    hand_over(11s, 3);
    hand_over(doubles ? 31s : 30s, 5);
    b.checker.watch_rivals();
    CHECK(b.verdict() == (doubles ? "" : "node 1 hands over again within 20 s in term 5"));
}
