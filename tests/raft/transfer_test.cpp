// The rules of a single core for handing over leadership. Numbers are rows of docs/internals/traps.md.
#include <tests/raft/member_bench.hpp>

#include <tests/catch.hpp>

#include <set>

using namespace lockstep;
using namespace lockstep::raft;
using namespace lockstep::raft::test;
using namespace std::chrono_literals;

TEST_CASE("a leader hands over once the target has its whole log, and holds proposals meanwhile") {  // 36
    member_bench b(state_of(three));
    b.settle({2});
    b.step(input::transfer_leadership{third_node});
    CHECK(b.raft.transferee() == third_node);
    b.propose("held");
    b.change(three_and_learners);
    CHECK(b.raft.last_index() == log_index(2));
    CHECK(b.take<timeout_now>().empty());
    b.replicate({3, 3});
    CHECK(b.take<timeout_now>().size() == 1);
    b.pass(100ms);
    CHECK(b.receivers<timeout_now>() == std::set{third_node});  // the first may be lost

    b.from(third_node, 3, vote_request{false, log_index(2), term(2), /*transfer=*/true});
    CHECK(b.raft.voted_for() == third_node);
    CHECK(b.raft.transferee() == no_node);
    CHECK(b.count_events<proposal_dropped>() == 1);
}

TEST_CASE("a failed transfer ends after an election timeout, and the held proposals are appended in order") {  // 36
    options o;
    o.uncommitted_bytes_max = 2 * (entry_overhead_bytes + 1);
    member_bench b(state_of(three), o);
    b.settle({2});
    b.now += 30ms;
    b.step(input::transfer_leadership{third_node});
    const time_point end = b.now + o.election_timeout_min;
    for (const char* command : {"a", "b", "c"}) b.propose(command);
    CHECK(b.count_events<proposal_dropped>() == 1);
    b.step(input::transfer_leadership{second_node});
    while (b.raft.transferee() == third_node) b.pass(b.raft.deadline() - b.now);
    CHECK(b.now == end);
    REQUIRE(b.writing);
    CHECK(b.writing->entries == std::vector{make(3, 2, "a"), make(4, 2, "b")});
}

TEST_CASE("only a leader hands over, and only to another voter with its listed disk") {
    member_bench b(state_of(three_and_learners));
    b.step(input::transfer_leadership{second_node});
    b.settle({2});
    b.connect(third_node, new_disk);
    for (const node_id to : {no_node, self, third_node, fourth_node, node_id(9)})
        b.step(input::transfer_leadership{to});
    CHECK(b.raft.transferee() == no_node);
}

TEST_CASE("a transfer ends the lease for the rest of the term") {  // 35
    options leased;
    leased.lease_drift_ppm = 1000;
    member_bench b(state_of(three), leased);
    const auto reads_by_lease = [&] {
        b.pass(100ms);
        b.from(second_node, b.raft.current_term().value, heartbeat_reply{b.take<heartbeat>().back().second.round});
        b.reads.clear();
        b.step(input::read_barrier{1});
        return !b.reads.empty();
    };
    b.settle({2});
    CHECK(reads_by_lease());
    b.step(input::transfer_leadership{third_node});
    for (int round = 0; round < 20; ++round) CHECK(!reads_by_lease());
    CHECK(b.raft.transferee() == no_node);
    b.time_out();
    b.settle({2});
    CHECK(reads_by_lease());
}

TEST_CASE("the target of a transfer stands at once, and only that election passes a promise") {
    member_bench target(state_of(three));
    target.from(second_node, 2, timeout_now{});
    target.from(second_node, 2, timeout_now{});
    target.finish_writes();
    CHECK(target.raft.current_term() == term(3));
    CHECK(target.raft.leader() == no_node);
    const vote_request request = target.take<vote_request>().at(0).second;
    CHECK(request == vote_request{false, log_index(1), term(1), true});
    target.time_out();
    CHECK(target.take<vote_request>().at(0).second == vote_request{true, log_index(1), term(1), false});

    options leased;
    leased.lease_drift_ppm = 1000;
    member_bench voter(state_of(three), leased);
    voter.from(second_node, 2, heartbeat{{}, 1});
    voter.from(third_node, 3, vote_request{false, log_index(1), term(1)});
    CHECK(voter.raft.voted_for() == no_node);
    voter.from(third_node, 3, request);
    CHECK(voter.raft.voted_for() == third_node);

    member_bench learner(state_of(configuration_of(3, {2, 3})));
    learner.from(second_node, 2, timeout_now{});
    CHECK(learner.raft.state_role() == role::follower);
}
