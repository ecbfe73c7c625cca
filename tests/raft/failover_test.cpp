// A single core that is told that its leader's process has ended.
#include <tests/raft/bench.hpp>

#include <tests/catch.hpp>

#include <set>

using namespace lockstep;
using namespace lockstep::raft;
using namespace lockstep::raft::test;

namespace {

constexpr node_id leader = second_node, rival = third_node;

/// Follows `leader` in term 1, with two entries.
struct follower : bench {
    explicit follower(options o = {}) : bench(with_log({{log_index(1), term(1)}}, 2, 1), o) {
        from(leader, 1, heartbeat{});
        sent.clear();
    }
    bool grants(std::uint64_t last_index) {
        from(rival, 2, vote_request{.pre = true, .last_index = log_index(last_index), .last_term = term(1)});
        return take<vote_reply>().at(0).second.granted;
    }
};

}  // namespace

TEST_CASE("a follower whose leader is gone asks for pre-votes at once") {
    follower b;
    b.step(input::peer_gone{leader});
    CHECK(b.raft.leader() == no_node);
    CHECK(b.raft.current_term() == term(1));
    CHECK(b.take<vote_request>().at(0).second.pre);
    b.from(rival, 2, vote_reply{.pre = true, .granted = true});
    CHECK(b.raft.state_role() == role::candidate);
}

TEST_CASE("the end of another follower changes nothing") {
    follower b;
    b.step(input::peer_gone{rival});
    CHECK(b.raft.leader() == leader);
    CHECK(b.sent.empty());
}

TEST_CASE("a follower that still hears its leader refuses one that was told that it is gone") {
    follower b;
    CHECK_FALSE(b.grants(3));
    CHECK(b.take<vote_request>().empty());
}

TEST_CASE("after a false report, the next heartbeat ends the campaign") {
    follower b;
    b.step(input::peer_gone{leader});
    b.from(leader, 1, heartbeat{});
    b.sent.clear();
    CHECK(b.raft.leader() == leader);
    CHECK_FALSE(b.grants(1));
    CHECK(b.take<vote_request>().empty());
}

TEST_CASE("with leases, a follower keeps its promise to a leader that is said to be gone") {
    options o;
    o.lease_drift_ppm = 1000;
    follower b(o);
    b.step(input::peer_gone{leader});
    CHECK(b.sent.empty());
    CHECK_FALSE(b.grants(3));
}

TEST_CASE("a failover waits for a write in progress") {
    follower b;
    append_request append;
    append.prev_index = log_index(2);
    append.prev_term = term(1);
    append.entries = make_run(3, 3, 1);
    b.from(leader, 1, append);
    b.step(input::peer_gone{leader});
    CHECK(b.take<vote_request>().empty());
    b.finish_writes();
    CHECK(b.take<vote_request>().at(0).second.last_index == log_index(3));
}

TEST_CASE("in a failover, a node gives way to a longer log") {
    follower b;
    b.step(input::peer_gone{leader});
    CHECK(b.grants(3));
    b.from(rival, 2, vote_reply{.pre = true, .granted = true});
    CHECK(b.raft.state_role() == role::follower);
}

TEST_CASE("in a failover, a node asks again a rival that noticed later and has a shorter log") {
    follower b;
    b.step(input::peer_gone{leader});
    b.from(rival, 1, vote_reply{.pre = true, .granted = false});
    b.sent.clear();
    CHECK_FALSE(b.grants(1));
    CHECK_FALSE(b.take<vote_request>().empty());
}

TEST_CASE("of two nodes with equal logs exactly one gives way, and not always the same") {
    std::set<node_id> winners;
    for (std::uint64_t last = 1; last <= 16; ++last) {
        std::vector<node_id> standing;
        for (const auto& [own, other] : {std::pair(self, rival), std::pair(rival, self)}) {
            initial_state s = bench::with_log({{log_index(1), term(1)}}, last, 1);
            s.self = own;
            bench b(s);
            b.step(message{leader, own, term(1), heartbeat{}});
            b.step(input::peer_gone{leader});
            b.step(message{other, own, term(2), b.take<vote_request>().at(0).second});
            if (b.raft.state_role() == role::pre_candidate) standing.push_back(own);
        }
        REQUIRE(standing.size() == 1);
        winners.insert(standing.front());
    }
    CHECK(winners.size() == 2);
}

TEST_CASE("a node that could not win a failover stops refusing its equals at the time-out") {
    for (std::uint64_t last = 1; last <= 16; ++last) {
        bench b(bench::with_log({{log_index(1), term(1)}}, last, 1));
        b.from(leader, 1, heartbeat{});
        b.step(input::peer_gone{leader});
        b.time_out();
        b.from(rival, 2, b.take<vote_request>().at(0).second);
        CHECK(b.take<vote_reply>().at(0).second.granted);
    }
}

TEST_CASE("a candidate of a failover tries again at once if only the lost leader could break the tie") {
    initial_state state = bench::with_log({{log_index(1), term(1)}}, 2, 1);
    const node_id fourth(4), fifth(5);
    state.voters.insert({fourth, fifth});
    bench b(state);
    b.from(leader, 1, heartbeat{});
    b.step(input::peer_gone{leader});
    for (const node_id voter : {fourth, fifth}) b.from(voter, 2, vote_reply{.pre = true, .granted = true});
    b.finish_writes();
    b.from(fourth, 2, vote_reply{.pre = false, .granted = true});
    b.from(rival, 2, vote_reply{.pre = false, .granted = false});
    CHECK(b.raft.state_role() == role::candidate);
    b.from(fifth, 2, vote_reply{.pre = false, .granted = false});
    CHECK(b.raft.state_role() == role::pre_candidate);
    CHECK(b.raft.current_term() == term(2));
}
