// The time-outs of a single core follow the round trip, and the progress of long messages.
#include <tests/raft/bench.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace lockstep::raft;
using namespace lockstep::raft::test;
using namespace std::chrono_literals;

TEST_CASE("a leader waits four more round trips for its quorum") {
    bench b;
    b.lead();
    b.finish_writes();
    b.step(input::round_trip{1200ms});
    b.pass(5700ms);
    CHECK(b.raft.state_role() == role::leader);
    b.pass(100ms);
    CHECK(b.raft.state_role() == role::follower);
}

TEST_CASE("a leader on a long link waits longer for its own disk") {
    bench b;
    b.lead_and_commit();
    b.step(input::round_trip{1200ms});
    b.propose("a");
    REQUIRE(b.writing);
    const auto answer_for = [&](duration time) {
        for (duration passed{}; passed < time; passed += b.opts.heartbeat_interval) {
            b.pass(b.opts.heartbeat_interval);
            for (const auto& [m, h] : b.take<heartbeat>())
                if (h.round != 0) b.from(m.to, m.term.value, heartbeat_reply{h.round});
        }
    };
    answer_for(5600ms);
    CHECK(b.raft.state_role() == role::leader);
    answer_for(400ms);
    CHECK(b.raft.state_role() == role::follower);
}

TEST_CASE("a leader with a grace outlasts a sudden delay") {
    options o;
    o.quorum_grace = 1s;
    bench b(3, o);
    b.lead();
    b.finish_writes();
    b.pass(1900ms);
    CHECK(b.raft.state_role() == role::leader);
    b.pass(100ms);
    CHECK(b.raft.state_role() == role::follower);
}

TEST_CASE("an election that runs when the round trip becomes known waits for its answers") {
    bench b;
    b.time_out();
    b.take<vote_request>();
    b.step(input::round_trip{1200ms});
    b.pass(2400ms);
    CHECK(b.take<vote_request>().empty());
    CHECK(b.raft.state_role() == role::pre_candidate);
}

TEST_CASE("a follower's read may take two long round trips") {
    bench b;
    b.step(input::round_trip{600ms});
    b.from(second_node, 1, heartbeat{});
    b.step(input::read_barrier{7});
    b.pass(1300ms);
    b.from(second_node, 0, read_reply{b.take<read_request>().at(0).second.id, true, {}});
    REQUIRE(b.reads.size() == 1);
    CHECK(b.reads[0].ok);
}

TEST_CASE("parts of the leader's message keep a follower from an election, but not for ever") {
    bench b;
    b.from(second_node, 1, heartbeat{});
    b.finish_writes();
    const auto receive_for = [&](duration time, node_id from) {
        for (duration passed{}; passed < time; passed += 400ms) {
            b.step(input::arriving{from});
            b.pass(400ms);
        }
    };
    receive_for(6s, second_node);
    CHECK(b.raft.leader() == second_node);
    CHECK_FALSE(b.take<heartbeat_reply>().empty());
    b.from(third_node, 2, vote_request{.pre = true, .last_index = {}, .last_term = {}});
    CHECK_FALSE(b.take<vote_reply>().at(0).second.granted);

    SECTION("the limit") { receive_for(6s, second_node); }
    SECTION("another node's message") { receive_for(1s, third_node); }
    CHECK(b.raft.state_role() == role::pre_candidate);
}

TEST_CASE("a part of a follower's message counts for the leader's quorum") {
    bench b;
    b.lead();
    b.finish_writes();
    for (int i = 0; i < 10; ++i) {
        b.step(input::arriving{third_node});
        b.pass(500ms);
    }
    CHECK(b.raft.state_role() == role::leader);
}
