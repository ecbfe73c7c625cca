#include <tests/raft/bench.hpp>

#include <tests/catch.hpp>

#include <string>

using namespace lockstep;
using namespace lockstep::raft;
using namespace lockstep::raft::test;
using namespace std::chrono_literals;

// ---- votes

TEST_CASE("a pre-vote changes no term and no vote") {
    bench b;
    b.time_out();
    CHECK(b.raft.state_role() == role::pre_candidate);
    CHECK(b.raft.current_term() == term(0));
    CHECK(!b.writing);
    const auto asked = b.take<vote_request>();
    REQUIRE(asked.size() == 2);
    CHECK(asked[0].first.term == term(1));
    CHECK(asked[0].second.pre);

    bench voter;
    voter.from(second_node, 5, vote_request{true, {}, {}});
    const auto answers = voter.take<vote_reply>();
    REQUIRE(answers.size() == 1);
    CHECK(answers[0].second == vote_reply{true, true});
    CHECK(answers[0].first.term == term(5));
    CHECK(voter.raft.current_term() == term(0));
    CHECK(voter.raft.voted_for() == no_node);
}

TEST_CASE("a rejected pre-vote tells the candidate the voter's term") {
    bench voter(bench::with_log({{log_index(1), term(3)}}, 4, 7));
    voter.from(second_node, 5, vote_request{true, log_index(4), term(3)});
    const auto answers = voter.take<vote_reply>();
    REQUIRE(answers.size() == 1);
    CHECK(answers[0].second == vote_reply{true, false});
    CHECK(answers[0].first.term == term(7));

    bench b;
    b.time_out();
    b.from(second_node, 7, vote_reply{true, false});
    CHECK(b.raft.current_term() == term(7));
    CHECK(b.raft.state_role() == role::follower);
}

TEST_CASE("a vote is sent only after it is durable") {
    bench b;
    b.from(second_node, 2, vote_request{false, {}, {}});
    CHECK(b.take<vote_reply>().empty());
    REQUIRE(b.writing);
    CHECK(b.writing->hard == hard_state{term(2), second_node});
    REQUIRE(b.writing->send_durable.size() == 1);
    b.finish_write();
    CHECK(b.take<vote_reply>().size() == 1);
    b.from(second_node, 2, vote_request{false, {}, {}});  // repeated; the vote is already durable
    CHECK(b.take<vote_reply>().size() == 1);
    b.from(third_node, 2, vote_request{false, {}, {}});
    const auto refused = b.take<vote_reply>();
    REQUIRE(refused.size() == 1);
    CHECK(!refused[0].second.granted);
}

TEST_CASE("a vote granted during a write waits for the next write") {
    bench b;
    b.from(second_node, 2, append_request{{}, {}, {}, make_run(1, 3, 2)});
    REQUIRE(b.writing);
    b.now += b.opts.election_timeout_max;
    b.from(third_node, 3, vote_request{false, log_index(9), term(2)});
    CHECK(b.take<vote_reply>().empty());
    CHECK(b.writing->hard.term == term(2));
    b.finish_write();
    CHECK(b.take<vote_reply>().empty());
    REQUIRE(b.writing);
    CHECK(b.writing->hard == hard_state{term(3), third_node});
    b.finish_write();
    CHECK(b.take<vote_reply>().size() == 1);
}

TEST_CASE("a node does not vote for a candidate whose log is behind") {
    bench b(bench::with_log({{log_index(1), term(1)}, {log_index(3), term(4)}}, 5, 4));
    for (const auto& [index, t] : {std::pair(9, 3), std::pair(4, 4)}) {
        b.from(second_node, 6,
               vote_request{false, log_index(static_cast<std::uint64_t>(index)), term(static_cast<std::uint64_t>(t))});
        const auto answers = b.take<vote_reply>();
        REQUIRE(answers.size() == 1);
        CHECK(!answers[0].second.granted);
    }
    CHECK(b.raft.voted_for() == no_node);
}

TEST_CASE("a vote request cannot depose a leader that is alive") {
    bench b;
    b.from(second_node, 2, heartbeat{{}, 1});
    b.now += b.opts.election_timeout_min / 2;
    b.from(third_node, 3, vote_request{false, log_index(9), term(2)});
    CHECK(b.raft.current_term() == term(2));
    b.from(third_node, 3, vote_request{true, log_index(9), term(2)});
    const auto answers = b.take<vote_reply>();
    REQUIRE(answers.size() == 1);
    CHECK(!answers[0].second.granted);
}

TEST_CASE("a candidate's own vote counts only once it is durable") {
    bench b;
    b.time_out();
    b.from(second_node, 1, vote_reply{true, true});
    CHECK(b.raft.state_role() == role::candidate);
    b.from(second_node, 1, vote_reply{false, true});
    CHECK(b.raft.state_role() == role::candidate);
    b.finish_write();
    CHECK(b.raft.state_role() == role::leader);
}

TEST_CASE("after a timeout a candidate starts another pre-vote in the same term") {
    bench b;
    b.time_out();
    b.from(second_node, 1, vote_reply{true, true});
    b.finish_write();
    b.time_out();
    CHECK(b.raft.state_role() == role::pre_candidate);
    for (int i = 0; i < 10; ++i) b.time_out();
    CHECK(b.raft.current_term() == term(1));
}

TEST_CASE("a node does not start an election during a write") {
    bench b;
    b.from(second_node, 2, append_request{{}, {}, {}, make_run(1, 3, 2)});
    for (int i = 0; i < 5; ++i) b.time_out();
    CHECK(b.raft.state_role() == role::follower);
    CHECK(b.raft.leader() == no_node);
    b.finish_write();
    b.time_out();
    CHECK(b.raft.state_role() == role::pre_candidate);
}

TEST_CASE("a non-voter acknowledges entries but never votes or becomes a candidate") {
    auto s = bench::fresh(3);
    s.votes = false;
    bench b(s);
    for (int i = 0; i < 5; ++i) b.time_out();
    CHECK(b.raft.state_role() == role::follower);
    b.from(second_node, 2, vote_request{true, {}, {}});
    b.from(second_node, 2, vote_request{false, {}, {}});
    for (const auto& [m, v] : b.take<vote_reply>()) CHECK(!v.granted);
    b.from(second_node, 2, append_request{{}, {}, {}, make_run(1, 3, 2)});
    b.finish_writes();
    const auto acks = b.take<append_reply>();
    REQUIRE(!acks.empty());
    CHECK(acks.back().second == append_reply{false, log_index(3), {}, {}});
}

TEST_CASE("a non-voter commits nothing for a heartbeat before its log was compared with the leader's") {
    auto s = bench::with_log({{log_index(1), term(1)}}, 10, 1);
    s.votes = false;
    bench b(s);
    b.from(second_node, 2, heartbeat{log_index(10), 1});  // what it acknowledged before its disk was replaced
    CHECK(b.raft.commit_index() == log_index(0));
    b.from(second_node, 2, append_request{log_index(9), term(1), log_index(10), make_run(10, 10, 2)});
    CHECK(b.raft.commit_index() == log_index(10));
    CHECK(b.raft.term_at(log_index(10)) == term(2));
}

TEST_CASE("a single voter elects itself and commits durable entries") {
    bench b(1);
    b.pass(0ms);
    CHECK(b.raft.state_role() == role::candidate);
    b.finish_write();
    CHECK(b.raft.state_role() == role::leader);
    CHECK(b.raft.commit_index() == log_index(0));
    b.finish_writes();
    CHECK(b.raft.commit_index() == log_index(1));
    b.propose("a");
    CHECK(b.raft.commit_index() == log_index(1));
    b.finish_writes();
    CHECK(b.committed.size() == 2);
    b.step(input::read_barrier{7});
    REQUIRE(b.reads.size() == 1);
    CHECK(b.reads[0].ok);
    CHECK(b.reads[0].index == log_index(2));
}

// ---- on a follower

TEST_CASE("an acknowledgement is sent with the write that it needs") {
    bench b;
    b.from(second_node, 2, append_request{{}, {}, {}, make_run(1, 3, 2)});
    CHECK(b.take<append_reply>().empty());
    REQUIRE(b.writing);
    CHECK(b.writing->entries.size() == 3);
    CHECK(b.writing->send_durable.size() == 1);
    b.from(second_node, 2, append_request{log_index(3), term(2), {}, make_run(4, 5, 2)});
    b.from(second_node, 2, append_request{log_index(5), term(2), {}, make_run(6, 6, 2)});
    // These entries exist, but are not durable yet
    b.from(second_node, 2, append_request{{}, {}, {}, make_run(1, 3, 2)});
    CHECK(b.take<append_reply>().empty());
    b.finish_write();
    const auto first = b.take<append_reply>();
    REQUIRE(first.size() == 1);
    CHECK(first[0].second.index == log_index(3));
    REQUIRE(b.writing);
    CHECK(b.writing->entries.size() == 3);  // the entries of two appends in one write
    b.finish_write();
    const auto rest = b.take<append_reply>();
    REQUIRE(rest.size() == 1);
    CHECK(rest[0].second.index == log_index(6));
}

TEST_CASE("an append of existing entries never shortens the log") {
    bench b;
    b.from(second_node, 2, append_request{{}, {}, {}, make_run(1, 6, 2)});
    b.finish_writes();
    b.from(second_node, 2, append_request{log_index(1), term(2), {}, make_run(2, 3, 2)});
    CHECK(b.raft.last_index() == log_index(6));
    const auto acks = b.take<append_reply>();
    CHECK(acks.back().second.index == log_index(6));
    CHECK(!b.writing);
}

TEST_CASE("after a truncation, the completion of an older write acknowledges nothing") {
    bench b;
    b.from(second_node, 2, append_request{{}, {}, {}, make_run(1, 5, 2)});
    REQUIRE(b.writing);
    b.from(third_node, 3, append_request{log_index(2), term(2), {}, make_run(3, 5, 3)});
    CHECK(b.raft.durable_index() == log_index(0));
    b.finish_write();  // the write of entries 1 to 5 in term 2
    CHECK(b.raft.durable_index() == log_index(2));
    REQUIRE(b.writing);
    CHECK(b.writing->entries.front() == make(3, 3));
    // Only the reply that waited for the first write
    for (const auto& [m, a] : b.take<append_reply>()) CHECK(m.to == second_node);
    b.finish_write();
    const auto acks = b.take<append_reply>();
    REQUIRE(acks.size() == 1);
    CHECK(acks[0].first.to == third_node);
    CHECK(acks[0].second.index == log_index(5));
}

TEST_CASE("a follower acknowledges only entries that match the leader's log") {
    bench b(bench::with_log({{log_index(1), term(1)}}, 9, 1));
    b.from(second_node, 2, append_request{log_index(4), term(1), log_index(9), {}});
    b.finish_writes();
    const auto acks = b.take<append_reply>();
    REQUIRE(acks.size() == 1);
    CHECK(acks[0].second.index == log_index(4));
    CHECK(b.raft.commit_index() == log_index(4));
    CHECK(b.raft.last_index() == log_index(9));
}

TEST_CASE("an acknowledgement waits until its term is durable") {
    bench b(bench::with_log({{log_index(1), term(1)}}, 9, 1));
    b.from(second_node, 2, heartbeat{{}, 1});
    REQUIRE(b.writing);  // the write of the new term
    b.from(second_node, 2, append_request{log_index(4), term(1), {}, {}});
    CHECK(b.take<append_reply>().empty());
    b.finish_write();
    const auto acks = b.take<append_reply>();
    REQUIRE(acks.size() == 1);
    CHECK(acks[0].second.index == log_index(4));
}

TEST_CASE("a rejection names the largest index with at most the leader's term") {
    bench b(bench::with_log({{log_index(1), term(1)}, {log_index(4), term(3)}}, 9, 3));
    b.from(second_node, 5, append_request{log_index(20), term(4), {}, {}});
    b.from(second_node, 5, append_request{log_index(7), term(2), {}, {}});
    const auto refusals = b.take<append_reply>();
    REQUIRE(refusals.size() == 2);
    CHECK(refusals[0].second == append_reply{true, log_index(9), log_index(20), term(3)});
    CHECK(refusals[1].second == append_reply{true, log_index(3), log_index(7), term(1)});
}

TEST_CASE("any message of the leader resets the election timer") {
    bench b;
    for (int i = 0; i < 20; ++i) {
        b.now += b.opts.election_timeout_min - 1ms;
        b.from(second_node, 2, append_request{log_index(50), term(1), {}, {}});
        b.step(input::wake{});
        CHECK(b.raft.state_role() == role::follower);
    }
}

TEST_CASE("an old leader is told about the new term") {
    bench b(bench::with_log({}, 0, 5));
    b.from(second_node, 3, heartbeat{{}, 4});
    b.from(second_node, 3, append_request{{}, {}, {}, make_run(1, 1, 3)});
    REQUIRE(b.sent.size() == 2);
    for (const auto& m : b.sent) CHECK(m.term == term(5));
    CHECK(b.raft.last_index() == log_index(0));
    CHECK(b.raft.leader() == no_node);
}

TEST_CASE("after a restart a heartbeat restores the commit index") {
    bench b(bench::with_log({{log_index(1), term(1)}}, 9, 2));
    b.from(second_node, 2, heartbeat{log_index(9), 1});
    CHECK(b.raft.commit_index() == log_index(9));
    REQUIRE(b.fetch);
    CHECK(b.fetch->from == log_index(1));
    b.step(input::fetched{make_run(1, 9, 1)});
    CHECK(b.committed.size() == 9);
}

TEST_CASE("a failed read from storage is retried later") {
    bench b(bench::with_log({{log_index(1), term(1)}}, 9, 2));
    b.from(second_node, 2, heartbeat{log_index(9), 1});
    REQUIRE(b.fetch);
    b.fetch.reset();
    b.step(input::fetched{});
    CHECK(!b.fetch);
    CHECK(b.raft.deadline() <= b.now + b.opts.heartbeat_interval);
    b.pass(b.opts.heartbeat_interval);
    CHECK(b.fetch);
}

TEST_CASE("committed entries are applied once they are durable and earlier ones are applied") {
    options o;
    o.apply_bytes_max = 2 * entry_overhead_bytes;
    bench b(3, o);
    b.from(second_node, 2, append_request{{}, {}, log_index(6), make_run(1, 6, 2)});
    CHECK(b.raft.commit_index() == log_index(6));
    CHECK(b.committed.empty());
    b.finish_writes();
    CHECK(b.committed.size() == 2);
    b.step(input::applied{log_index(2)});
    CHECK(b.committed.size() == 4);
    CHECK(b.raft.applied_index() == log_index(2));
    b.step(input::applied{log_index(4)});
    CHECK(b.committed.size() == 6);
    CHECK(b.committed.back().index == log_index(6));
}

TEST_CASE("a follower ignores appends while its disk is too far behind") {
    options o;
    o.window_bytes_max = 3 * entry_overhead_bytes;
    bench b(3, o);
    b.from(second_node, 2, append_request{{}, {}, {}, make_run(1, 5, 2)});
    b.from(second_node, 2, append_request{log_index(5), term(2), {}, make_run(6, 9, 2)});
    CHECK(b.raft.last_index() == log_index(5));
    b.finish_writes();
    b.from(second_node, 2, append_request{log_index(5), term(2), {}, make_run(6, 9, 2)});
    CHECK(b.raft.last_index() == log_index(9));
}

// ---- on a leader

TEST_CASE("a leader sends appends during its own write, and counts itself after it") {
    bench b;
    b.lead_and_commit();
    b.propose("a");
    CHECK(b.take<append_request>().size() >= 1);
    REQUIRE(b.writing);
    b.acknowledge(second_node);
    CHECK(b.raft.commit_index() == log_index(1));
    b.finish_write();
    CHECK(b.raft.commit_index() == log_index(2));
}

TEST_CASE("a leader may commit entries before its own write, but applies them after it") {
    bench b;
    b.lead_and_commit();
    b.propose("a");
    b.acknowledge(second_node);
    b.acknowledge(third_node);
    CHECK(b.raft.commit_index() == log_index(2));
    CHECK(b.committed.size() == 1);
    b.finish_write();
    CHECK(b.committed.size() == 2);
}

TEST_CASE("entries of older terms are not committed by counting replicas") {
    bench b(bench::with_log({{log_index(1), term(1)}}, 3, 1));
    b.lead();
    b.from(second_node, 2, append_reply{false, log_index(3), {}, {}});
    b.from(third_node, 2, append_reply{false, log_index(3), {}, {}});
    CHECK(b.raft.commit_index() == log_index(0));
    b.from(third_node, 2, append_reply{false, log_index(4), {}, {}});
    CHECK(b.raft.commit_index() == log_index(4));
}

TEST_CASE("an advanced commit index is sent at once") {
    bench b;
    b.lead_and_commit();
    b.propose("a");
    b.finish_writes();
    b.sent.clear();
    b.acknowledge(second_node);
    const auto told = b.take<heartbeat>();
    REQUIRE(told.size() == 1);
    CHECK(told[0].first.to == second_node);
    CHECK(told[0].second.commit == log_index(2));
    b.acknowledge(third_node);
    CHECK(b.take<heartbeat>().size() == 1);
}

TEST_CASE("the commit index in a heartbeat is limited to the receiver's acknowledged entries") {
    bench b;
    b.lead_and_commit();
    b.pass(b.opts.heartbeat_interval);
    for (const auto& [m, h] : b.take<heartbeat>()) CHECK(h.commit == log_index(m.to == second_node ? 1 : 0));
}

TEST_CASE("proposals of one batch share appends and one write") {
    bench b;
    b.lead_and_commit();
    b.acknowledge(third_node);
    b.sent.clear();
    for (int i = 0; i < 10; ++i) b.raft.step(input::propose{{shared_bytes::copy_of("x")}}, b.now);
    b.drain();
    const auto appends = b.take<append_request>();
    REQUIRE(appends.size() == 2);
    CHECK(appends[0].second.entries.size() == 10);
    CHECK(b.writing->entries.size() == 10);
}

TEST_CASE("a leader whose disk hangs for an election timeout steps down") {
    bench b;
    b.lead_and_commit();
    b.propose("a");
    REQUIRE(b.writing);
    for (duration d{}; d < b.opts.election_timeout_max + b.opts.heartbeat_interval; d += b.opts.heartbeat_interval) {
        b.pass(b.opts.heartbeat_interval);
        for (const auto& [m, h] : b.take<heartbeat>())
            if (h.round != 0) b.from(m.to, m.term.value, heartbeat_reply{h.round});
    }
    CHECK(b.raft.state_role() == role::follower);
    b.time_out();
    CHECK(b.raft.state_role() == role::follower);
}

TEST_CASE("a leader steps down when no quorum answers") {
    bench b;
    b.lead_and_commit();
    for (int i = 0; i < 30; ++i) {
        b.pass(b.opts.heartbeat_interval);
        for (const auto& [m, h] : b.take<heartbeat>())
            if (h.round != 0 && m.to == second_node) b.from(m.to, m.term.value, heartbeat_reply{h.round});
        REQUIRE(b.raft.state_role() == role::leader);
    }
    for (int i = 0; i < 12; ++i) b.pass(b.opts.heartbeat_interval);
    CHECK(b.raft.state_role() != role::leader);
    CHECK(b.raft.leader() == no_node);
}

TEST_CASE("a non-voter receives entries but does not count in quorums") {
    bench b;
    b.step(input::peer_standing{second_node, false});
    b.time_out();
    b.from(second_node, 1, vote_reply{true, true});
    CHECK(b.raft.state_role() == role::pre_candidate);
    b.from(third_node, 1, vote_reply{true, true});
    b.finish_writes();
    b.from(third_node, 1, vote_reply{false, true});
    b.finish_writes();
    REQUIRE(b.raft.state_role() == role::leader);
    bool asked = false;
    for (const auto& [m, a] : b.take<append_request>()) asked = asked || m.to == second_node;
    CHECK(asked);
    b.acknowledge(second_node);
    CHECK(b.raft.commit_index() == log_index(0));
    b.step(input::read_barrier{1});
    b.from(second_node, 1, heartbeat_reply{2});
    CHECK(b.reads.empty());
    b.acknowledge(third_node);
    CHECK(b.raft.commit_index() == log_index(1));
    for (int i = 0; i < 12; ++i) {
        b.pass(b.opts.heartbeat_interval);
        for (const auto& [m, h] : b.take<heartbeat>())
            if (m.to == second_node && h.round != 0) b.from(second_node, 1, heartbeat_reply{h.round});
    }
    CHECK(b.raft.state_role() != role::leader);
}

TEST_CASE("a follower far behind gets entries from storage") {
    options o;
    o.append_bytes_max = 4 * entry_overhead_bytes;
    bench b(bench::with_log({{log_index(1), term(1)}}, 10, 1), o);
    b.lead();
    b.from(second_node, 2, append_reply{true, log_index(2), log_index(10), term(1)});
    b.sent.clear();
    b.from(second_node, 2, append_reply{false, log_index(2), {}, {}});
    REQUIRE(b.fetch);
    CHECK(b.fetch->from == log_index(3));
    b.step(input::fetched{make_run(3, 6, 1)});
    const auto appends = b.take<append_request>();
    REQUIRE(appends.size() == 1);
    CHECK(appends[0].second.prev_index == log_index(2));
    CHECK(appends[0].second.entries.size() == 4);
    CHECK(b.fetch->from == log_index(7));
}

TEST_CASE("a conflicting tail is found with one probe per term") {
    // The follower's log has the entries 1 to 1000 of term 1, then a thousand entries for each of the terms 2, 4, 6, 8
    // and 10. The leader's log has the same entries up to 1000, then those of the odd terms.
    const auto log_of = [](std::uint64_t first_term) {
        std::vector<term_run> runs{{log_index(1), term(1)}};
        for (std::uint64_t i = 0; i < 5; ++i) runs.push_back({log_index(1001 + 1000 * i), term(first_term + 2 * i)});
        return runs;
    };
    auto mine = bench::with_log(log_of(3), 6000, 11);
    bench leader(mine);
    auto theirs = bench::with_log(log_of(2), 6000, 11);
    theirs.self = second_node;
    core follower({}, theirs, leader.now);
    leader.lead();
    std::size_t probes = 0;
    const auto matched = [&] { return leader.raft.peers()[0].match == log_index(1000); };
    while (!matched() && probes < 100) {
        for (const auto& [m, a] : leader.take<append_request>()) {
            if (m.to != second_node) continue;
            ++probes;
            follower.step(m, leader.now);
        }
        auto out = follower.take_output();
        if (out.persist) {
            follower.step(input::persisted{out.persist->ticket}, leader.now);
            for (auto& m : out.persist->send_durable) out.send.push_back(m);
            for (auto& m : follower.take_output().send) out.send.push_back(m);
        }
        for (auto& m : out.send) leader.step(m);
    }
    CHECK(matched());
    CHECK(probes <= 12);
}

TEST_CASE("lost appends are detected by the next answered heartbeat") {
    bench b;
    b.lead_and_commit();
    b.propose("a");
    b.propose("b");
    b.finish_writes();
    b.sent.clear();  // the messages are lost
    b.pass(b.opts.heartbeat_interval);
    const auto round = b.take<heartbeat>().back().second.round;
    b.from(second_node, 1, heartbeat_reply{round});
    const auto asked = b.take<append_request>();
    REQUIRE(asked.size() == 1);
    CHECK(asked[0].second.entries.empty());
    CHECK(asked[0].second.prev_index == log_index(3));
    b.from(second_node, 1, append_reply{true, log_index(1), log_index(3), term(1)});
    const auto again = b.take<append_request>();
    REQUIRE(again.size() == 1);
    CHECK(again[0].second.entries.size() == 2);
}

TEST_CASE("an idle leader sends only heartbeats") {
    bench b;
    b.lead_and_commit();
    b.acknowledge(third_node);
    b.sent.clear();
    for (int i = 0; i < 100; ++i) {
        b.pass(b.opts.heartbeat_interval);
        for (const auto& [m, h] : b.take<heartbeat>()) b.from(m.to, m.term.value, heartbeat_reply{h.round});
        CHECK(b.sent.empty());
        CHECK(!b.writing);
    }
    CHECK(b.raft.last_index() == log_index(1));
}

// ---- proposals

TEST_CASE("a follower forwards proposals to the leader, or reports them as dropped") {
    bench b;
    b.propose("a");
    CHECK(b.count_events<proposal_dropped>() == 1);
    b.from(second_node, 2, heartbeat{{}, 1});
    b.propose("b");
    const auto forwarded = b.take<forwarded_proposal>();
    REQUIRE(forwarded.size() == 1);
    CHECK(forwarded[0].first.to == second_node);
    b.from(third_node, 0, forwarded_proposal{{shared_bytes::copy_of("c")}});
    CHECK(b.take<forwarded_proposal>().empty());
    CHECK(b.count_events<proposal_dropped>() == 2);
}

TEST_CASE("a leader with too many uncommitted bytes drops proposals and reports it") {
    options o;
    o.uncommitted_bytes_max = 1000;
    bench b(3, o);
    b.lead_and_commit();
    const auto command = shared_bytes::copy_of(std::string(400, 'x'));
    b.step(input::propose{{command, command, command, shared_bytes::copy_of("small")}});
    CHECK(b.raft.last_index() == log_index(3));
    REQUIRE(b.count_events<proposal_dropped>() == 1);
    CHECK(std::get<proposal_dropped>(b.events.back()).commands == 2);
    b.finish_writes();
    b.acknowledge(second_node);
    b.propose("room again");
    CHECK(b.raft.last_index() == log_index(4));
}

// ---- reads

TEST_CASE("a read waits for answers to a heartbeat round that started after it") {
    bench b;
    b.lead_and_commit();
    b.pass(b.opts.heartbeat_interval);
    const auto before = b.take<heartbeat>().back().second.round;
    b.step(input::read_barrier{5});
    const auto after = b.take<heartbeat>().back().second.round;
    CHECK(after > before);
    b.from(second_node, 1, heartbeat_reply{before});
    b.from(third_node, 1, heartbeat_reply{before});
    CHECK(b.reads.empty());
    b.from(third_node, 1, heartbeat_reply{after});
    REQUIRE(b.reads.size() == 1);
    CHECK(b.reads[0].ok);
    CHECK(b.reads[0].index == log_index(1));
}

TEST_CASE("a leader with constant reads still steps down without a quorum") {
    bench b;
    b.lead_and_commit();
    for (int i = 0; i < 60; ++i) {  // more often than the leader sends its own heartbeats
        b.now += b.opts.heartbeat_interval / 2;
        b.step(input::read_barrier{static_cast<std::uint64_t>(i)});
        b.step(input::wake{});
    }
    CHECK(b.raft.state_role() != role::leader);
}

// 1. a leads term 1, starts rounds 1 and 2, and crashes. It then leads term 2, where it starts round 1. 2. b is in term
// 2, gets the old heartbeat of term 1 and round 2, and answers in term 2. 3. c leads term 3 and commits an entry. 4. a
// does not know that yet, gets a read, and starts round 2. The answer of b must not prove this read.
TEST_CASE("answers to heartbeats of an older term prove no read") {
    bench b;
    b.from(second_node, 2, heartbeat{});
    b.finish_writes();
    b.sent.clear();
    b.from(third_node, 1, heartbeat{{}, 2});
    const auto told = b.take<heartbeat_reply>();
    REQUIRE(told.size() == 1);
    CHECK(told[0].first.term == term(2));
    CHECK(told[0].second.round == 0);
}

TEST_CASE("a read waits for a commit in the leader's own term") {
    bench b(bench::with_log({{log_index(1), term(1)}}, 3, 1));
    b.lead();
    b.step(input::read_barrier{5});
    b.from(second_node, 2, heartbeat_reply{2});
    CHECK(b.reads.empty());
    b.acknowledge(second_node);
    REQUIRE(b.reads.size() == 1);
    CHECK(b.reads[0].index == log_index(4));
}

TEST_CASE("a read on a follower asks the leader and always ends") {
    bench b;
    b.step(input::read_barrier{1});
    REQUIRE(b.reads.size() == 1);
    CHECK(!b.reads[0].ok);

    b.from(second_node, 2, heartbeat{{}, 1});
    for (const std::uint64_t id : {2u, 3u, 4u}) b.step(input::read_barrier{id});
    const auto asked = b.take<read_request>();
    REQUIRE(asked.size() == 3);
    b.from(third_node, 0, read_reply{asked[0].second.id, true, log_index(4)});  // not from the leader
    CHECK(b.reads.size() == 1);
    b.from(second_node, 0, read_reply{asked[0].second.id, true, log_index(4)});
    b.from(second_node, 0, read_reply{asked[0].second.id, true, log_index(4)});
    REQUIRE(b.reads.size() == 2);
    CHECK(b.reads[1].ok);
    CHECK(b.reads[1].index == log_index(4));
    b.from(second_node, 0, read_reply{asked[1].second.id, false, {}});
    REQUIRE(b.reads.size() == 3);
    CHECK(!b.reads[2].ok);
    b.from(third_node, 3, heartbeat{{}, 1});  // from another leader
    REQUIRE(b.reads.size() == 4);
    CHECK(!b.reads[3].ok);
    b.step(input::read_barrier{5});
    b.pass(b.opts.election_timeout_max);
    REQUIRE(b.reads.size() == 5);
    CHECK(!b.reads[4].ok);
}

TEST_CASE("a leader answers reads of followers, and refuses pending ones when it steps down") {
    bench b;
    b.lead_and_commit();
    b.from(third_node, 0, read_request{77});
    b.from(second_node, 1, heartbeat_reply{2});
    auto replies = b.take<read_reply>();
    REQUIRE(replies.size() == 1);
    CHECK(replies[0].second == read_reply{77, true, log_index(1)});
    b.from(third_node, 0, read_request{78});
    b.step(input::read_barrier{9});
    b.from(second_node, 5, heartbeat{{}, 1});
    replies = b.take<read_reply>();
    REQUIRE(replies.size() == 1);
    CHECK(replies[0].second == read_reply{78, false, {}});
    REQUIRE(b.reads.size() == 1);
    CHECK(!b.reads[0].ok);
}

// ---- leases

namespace {
options with_leases() {
    options o;
    o.lease_drift_ppm = 100'000;
    return o;
}
duration lease_of(const bench& b) { return lease_length(b.opts.election_timeout_min, b.opts.lease_drift_ppm); }
}  // namespace

TEST_CASE("a leader answers reads at once while its lease is valid") {
    bench b(3, with_leases());
    b.lead_and_commit();
    b.pass(b.opts.heartbeat_interval);
    const auto left = b.now;
    const auto round = b.take<heartbeat>().back().second.round;
    b.step(input::read_barrier{1});
    CHECK(b.reads.empty());  // no node has answered yet
    b.now += 50ms;
    b.from(second_node, 1, heartbeat_reply{round});
    b.reads.clear();
    b.sent.clear();
    b.now = left + lease_of(b) - 1ns;
    b.step(input::read_barrier{2});
    REQUIRE(b.reads.size() == 1);
    CHECK(b.reads[0].ok);
    CHECK(b.reads[0].index == b.raft.commit_index());
    CHECK(b.take<heartbeat>().empty());
    b.now = left + lease_of(b);
    b.step(input::read_barrier{3});
    CHECK(b.reads.size() == 1);
    CHECK_FALSE(b.take<heartbeat>().empty());
}

TEST_CASE("a lease allows no read before a commit in the leader's own term") {
    bench b(bench::with_log({{log_index(1), term(1)}}, 3, 1), with_leases());
    b.lead();
    b.from(second_node, 2, heartbeat_reply{b.take<heartbeat>().back().second.round});
    b.step(input::read_barrier{5});
    CHECK(b.reads.empty());
    b.acknowledge(second_node);
    b.step(input::read_barrier{6});
    CHECK_FALSE(b.reads.empty());
}

TEST_CASE("a lease ends when the leader steps down") {
    bench b(3, with_leases());
    b.lead_and_commit();
    b.pass(b.opts.heartbeat_interval);
    b.from(second_node, 1, heartbeat_reply{b.take<heartbeat>().back().second.round});
    b.step(input::yield_leadership{});
    b.reads.clear();
    b.step(input::read_barrier{5});
    REQUIRE(b.reads.size() == 1);
    CHECK_FALSE(b.reads[0].ok);
}

// A leader relies on this node's answer. Then a rejected pre-vote tells the node about a newer term, and a candidate of
// that term requests its vote. Voting would elect a second leader during the lease of the first.
TEST_CASE("with leases, a node that heard a leader elects no other for some time") {
    bench b(3, with_leases());
    b.time_out();
    b.from(second_node, 1, heartbeat{{}, 1});
    CHECK_FALSE(b.take<heartbeat_reply>().empty());
    b.from(third_node, 2, vote_reply{true, false});
    b.from(third_node, 2, vote_request{false, log_index(5), term(1)});
    b.finish_writes();
    CHECK(b.raft.voted_for() == no_node);
    for (const auto& [m, vote] : b.take<vote_reply>()) CHECK_FALSE(vote.granted);
    b.from(third_node, 3, vote_request{true, log_index(5), term(1)});
    for (const auto& [m, vote] : b.take<vote_reply>()) CHECK_FALSE(vote.granted);
    b.now += b.opts.election_timeout_min;
    b.from(third_node, 2, vote_request{false, log_index(5), term(1)});
    b.finish_writes();
    CHECK(b.raft.voted_for() == third_node);
}

TEST_CASE("with leases, a restarted node keeps its promise to the leader") {
    bench b(3, with_leases());
    b.from(third_node, 2, vote_request{false, log_index(5), term(1)});
    b.finish_writes();
    CHECK(b.raft.voted_for() == no_node);
    b.now += b.opts.election_timeout_min;
    b.from(third_node, 2, vote_request{false, log_index(5), term(1)});
    b.finish_writes();
    CHECK(b.raft.voted_for() == third_node);
}

// ---- snapshots

TEST_CASE("entries in a snapshot are dropped if they are durable and not kept for slow followers") {
    bench b;
    b.from(second_node, 2, append_request{{}, {}, log_index(6), make_run(1, 8, 2)});
    b.finish_writes();
    b.step(input::snapshot_saved{log_index(6), log_index(4)});  // not applied yet
    CHECK(b.drops.empty());
    b.step(input::applied{log_index(6)});
    b.step(input::snapshot_saved{log_index(6), log_index(4)});
    CHECK(b.drops == std::vector<log_position>{{log_index(4), term(2)}});
    CHECK(b.raft.base() == log_position{log_index(4), term(2)});
    CHECK(b.raft.snapshot() == log_position{log_index(6), term(2)});
    CHECK(b.raft.last_index() == log_index(8));
    b.step(input::snapshot_saved{log_index(6), log_index(9)});  // more than the log has
    CHECK(b.raft.base().index == log_index(6));
    CHECK(!b.writing);
}

TEST_CASE("after a start from a snapshot only later entries are applied") {
    auto s = bench::compacted({log_index(40), term(3)}, 4);
    s.runs = {{log_index(41), term(3)}, {log_index(44), term(4)}};
    s.last_index = log_index(45);
    s.snapshot = {log_index(42), term(3)};
    bench b(s);
    CHECK(b.raft.commit_index() == log_index(42));
    CHECK(b.raft.applied_index() == log_index(42));
    CHECK(!b.writing);
    b.from(second_node, 4, heartbeat{log_index(45), 1});
    REQUIRE(b.fetch);
    CHECK(b.fetch->from == log_index(43));
    b.step(input::fetched{{make(43, 3), make(44, 4), make(45, 4)}});
    CHECK(b.committed.size() == 3);
}

TEST_CASE("after a crash during an installation the first write restarts the log") {
    auto s = bench::with_log({{log_index(1), term(1)}}, 9, 2);
    for (const auto& at : {log_position{log_index(40), term(3)}, log_position{log_index(5), term(2)}}) {
        s.snapshot = at;
        bench b(s);
        CHECK(b.raft.base() == at);
        CHECK(b.raft.last_index() == at.index);
        CHECK(b.raft.current_term() == std::max(at.term, term(2)));
        REQUIRE(b.writing);
        CHECK(b.writing->begin_anew == at);
        CHECK(b.writing->entries.empty());
        b.finish_write();
        CHECK(!b.writing);
    }
    s.snapshot = {log_index(5), term(1)};  // the log contains the snapshot's position, so it stays
    bench b(s);
    CHECK(!b.writing);
    CHECK(b.raft.last_index() == log_index(9));
}

TEST_CASE("a follower that needs dropped entries is offered a snapshot until it acknowledges it") {
    auto s = bench::compacted({log_index(40), term(1)}, 1);
    bench b(s);
    b.lead();
    b.sent.clear();
    b.from(second_node, 2, append_reply{true, log_index(7), log_index(40), term(1)});
    auto offers = b.take<snapshot_offer>();
    REQUIRE(offers.size() == 1);
    CHECK(offers[0].first.to == second_node);
    CHECK(offers[0].second.at == log_position{log_index(40), term(1)});
    CHECK(b.raft.peers()[0].state == progress_state::snapshot);
    b.from(second_node, 2, append_reply{true, log_index(7), log_index(40), term(1)});  // a repeated message
    b.propose("a");
    CHECK(b.take<snapshot_offer>().empty());
    for (int i = 0; i < 3; ++i) {
        b.pass(b.opts.heartbeat_interval);
        for (const auto& [m, h] : b.take<heartbeat>())
            if (h.round != 0) b.from(m.to, 2, heartbeat_reply{h.round});
        CHECK(b.take<snapshot_offer>().size() == 1);
    }
    // The connection broke. The follower may have crashed or installed another leader's snapshot.
    b.step(input::peer_unreachable{second_node});
    CHECK(b.take<snapshot_offer>().empty());
    b.pass(b.opts.heartbeat_interval);
    b.from(second_node, 2, heartbeat_reply{b.take<heartbeat>().back().second.round});
    CHECK(b.take<snapshot_offer>().size() == 1);
    b.take<append_request>();
    b.from(second_node, 2, append_reply{false, log_index(40), {}, {}});
    CHECK(b.raft.peers()[0].state == progress_state::replicate);
    const auto appends = b.take<append_request>();
    REQUIRE(!appends.empty());
    CHECK(appends[0].second.prev_index == log_index(40));
    CHECK(appends[0].second.prev_term == term(1));
}

namespace {

/// Appends were sent to the second node, which has not acknowledged them.
bench compacted_past_second() {
    bench b;
    b.lead_and_commit();
    b.acknowledge(third_node);
    for (int i = 0; i < 5; ++i) b.propose("x");
    b.finish_writes();
    b.acknowledge(third_node);
    REQUIRE(b.raft.commit_index() == log_index(6));
    b.step(input::applied{log_index(6)});
    b.sent.clear();
    b.step(input::snapshot_saved{log_index(6), log_index(5)});
    return b;
}
const auto sixth = log_position{log_index(6), term(1)};

}  // namespace

TEST_CASE("a leader offers a snapshot to a follower whose next entries were compacted") {
    bench b = compacted_past_second();
    const auto offers = b.take<snapshot_offer>();
    REQUIRE(offers.size() == 1);
    CHECK(offers[0].second.at == sixth);
    CHECK(b.raft.peers()[0].state == progress_state::snapshot);
    CHECK(b.raft.peers()[1].state == progress_state::replicate);
    b.propose("y");
    for (const auto& [m, append] : b.take<append_request>()) CHECK(m.to == third_node);
}

TEST_CASE("a leader that yields becomes a candidate again only if no other leader is elected") {
    bench b;
    b.lead_and_commit();
    b.step(input::yield_leadership{});
    CHECK(b.raft.state_role() == role::follower);
    CHECK(b.raft.leader() == no_node);
    const auto first_try = b.raft.deadline();
    CHECK(first_try >= b.now + 4 * b.opts.election_timeout_max);
    b.step(input::yield_leadership{});  // not the leader
    CHECK(b.raft.deadline() == first_try);
    b.from(second_node, 2, heartbeat{{}, 1});
    CHECK(b.raft.leader() == second_node);
    CHECK(b.raft.deadline() <= b.now + b.opts.election_timeout_max);

    bench alone(1);
    alone.step(input::wake{});
    alone.finish_writes();
    REQUIRE(alone.raft.state_role() == role::leader);
    alone.step(input::yield_leadership{});
    CHECK(alone.raft.state_role() == role::leader);
}

TEST_CASE("an acknowledgement of a slow follower ends the snapshot offer") {
    bench b = compacted_past_second();
    b.acknowledge(second_node);
    CHECK(b.raft.peers()[0].state == progress_state::replicate);
    b.sent.clear();
    b.propose("y");
    CHECK(b.take<append_request>().size() == 2);
}

TEST_CASE("a follower that still lacks dropped entries is offered the snapshot again") {
    bench b = compacted_past_second();
    b.sent.clear();
    b.from(second_node, 1, append_reply{false, log_index(4), {}, {}});
    const auto offers = b.take<snapshot_offer>();
    REQUIRE(offers.size() == 1);
    CHECK(offers[0].second.at == sixth);
}

TEST_CASE("a follower requests an offered snapshot once, and again for a newer one or another leader") {
    bench b;
    const auto offer = [&](node_id from, std::uint64_t t, std::uint64_t index) {
        b.installs.clear();
        b.from(from, t, snapshot_offer{{log_index(index), term(2)}});
        return b.installs;
    };
    CHECK(offer(second_node, 2, 40) == std::vector<install_request>{{{log_index(40), term(2)}, second_node}});
    CHECK(offer(second_node, 2, 40).empty());
    CHECK(offer(second_node, 2, 50).size() == 1);
    CHECK(offer(second_node, 2, 40).empty());
    b.step(input::install_failed{{{log_index(40), term(2)}, second_node}});  // the failure of an earlier request
    CHECK(offer(second_node, 2, 50).empty());
    b.step(input::install_failed{{{log_index(50), term(2)}, second_node}});
    CHECK(b.installs.empty());
    CHECK(offer(second_node, 2, 50).size() == 1);
    CHECK(offer(third_node, 3, 30) == std::vector<install_request>{{{log_index(30), term(2)}, third_node}});
    CHECK(offer(second_node, 2, 60).empty());  // from an old leader, which is told about the new term
    CHECK(b.take<append_reply>().back().first.term == term(3));
}

TEST_CASE("an offered snapshot that the log already covers is acknowledged, not fetched") {
    bench b(bench::with_log({{log_index(1), term(1)}}, 9, 1));
    b.from(second_node, 1, snapshot_offer{{log_index(8), term(1)}});
    CHECK(b.installs.empty());
    CHECK(b.raft.commit_index() == log_index(8));
    const auto acks = b.take<append_reply>();
    REQUIRE(acks.size() == 1);
    CHECK(acks[0].second == append_reply{false, log_index(8), {}, {}});
    b.from(second_node, 1, snapshot_offer{{log_index(3), term(1)}});
    CHECK(b.take<append_reply>().size() == 1);
    CHECK(b.installs.empty());
}

TEST_CASE("installing a snapshot restarts the log and acknowledges its position") {
    bench b(bench::with_log({{log_index(1), term(1)}}, 9, 1));
    b.from(second_node, 2, snapshot_offer{{log_index(40), term(2)}});
    REQUIRE(b.installs.size() == 1);
    REQUIRE(b.writing);  // the write of the new term
    b.step(input::snapshot_installed{{log_index(40), term(2)}});
    CHECK(b.raft.base() == log_position{log_index(40), term(2)});
    CHECK(b.raft.applied_index() == log_index(40));
    CHECK(b.raft.commit_index() == log_index(40));
    CHECK(b.take<append_reply>().empty());
    b.finish_write();
    const auto acks = b.take<append_reply>();
    REQUIRE(acks.size() == 1);
    CHECK(acks[0].second == append_reply{false, log_index(40), {}, {}});
    REQUIRE(b.writing);
    CHECK(b.writing->begin_anew == log_position{log_index(40), term(2)});
    // Later entries go into the next write. An append from before the base acknowledges the base.
    b.from(second_node, 2, append_request{log_index(40), term(2), log_index(41), make_run(41, 42, 2)});
    b.from(second_node, 2, append_request{log_index(30), term(2), log_index(41), make_run(31, 35, 2)});
    b.finish_write();
    REQUIRE(b.writing);
    CHECK(!b.writing->begin_anew);
    CHECK(b.writing->entries.size() == 2);
    b.finish_write();
    CHECK(b.committed.size() == 1);
    CHECK(b.committed[0].index == log_index(41));
    CHECK(b.take<append_reply>().back().second.index == log_index(42));
}

TEST_CASE("an append that starts before the base is accepted from the base on") {
    bench b(bench::compacted({log_index(40), term(2)}, 2));
    b.from(second_node, 2, append_request{log_index(37), term(2), {}, make_run(38, 42, 2)});
    CHECK(b.raft.last_index() == log_index(42));
    b.finish_writes();
    CHECK(b.take<append_reply>().back().second == append_reply{false, log_index(42), {}, {}});
    b.from(second_node, 2, append_request{log_index(38), term(1), {}, make_run(39, 43, 1)});  // invalid
    CHECK(b.raft.last_index() == log_index(42));
}

TEST_CASE("entries covered by an installed snapshot are not applied again") {
    options o;
    o.apply_bytes_max = 2 * entry_overhead_bytes;
    bench b(3, o);
    b.from(second_node, 2, append_request{{}, {}, log_index(6), make_run(1, 6, 2)});
    b.finish_writes();
    REQUIRE(b.committed.size() == 2);
    b.step(input::snapshot_installed{{log_index(4), term(2)}});
    CHECK(!b.writing);  // the log already contains the snapshot's position
    CHECK(b.raft.applied_index() == log_index(4));
    REQUIRE(b.committed.size() == 4);
    CHECK(b.committed[2].index == log_index(5));
    b.step(input::applied{log_index(2)});  // a late message
    CHECK(b.raft.applied_index() == log_index(4));
    b.step(input::snapshot_installed{{log_index(3), term(2)}});  // an older snapshot: only causes an acknowledgement
    CHECK(b.raft.applied_index() == log_index(4));
    CHECK(b.raft.snapshot().index == log_index(4));
}

TEST_CASE("entries covered by an installed snapshot are written before they are dropped") {
    bench b;
    b.from(second_node, 2, append_request{{}, {}, {}, make_run(1, 3, 2)});
    b.from(second_node, 2, append_request{log_index(3), term(2), {}, make_run(4, 6, 2)});
    b.step(input::snapshot_installed{{log_index(5), term(2)}});
    b.step(input::snapshot_saved{log_index(5), log_index(5)});
    CHECK(b.drops.empty());
    b.finish_write();
    REQUIRE(b.writing);
    CHECK(b.writing->entries.size() == 3);
    b.finish_write();
    b.step(input::snapshot_saved{log_index(5), log_index(5)});
    CHECK(b.drops == std::vector<log_position>{{log_index(5), term(2)}});
    CHECK(b.raft.last_index() == log_index(6));
}

TEST_CASE("a write from before a snapshot was installed does not count for the new log") {
    bench b;
    b.from(second_node, 1, append_request{{}, {}, {}, make_run(1, 9, 1)});
    REQUIRE(b.writing);  // entries 1 to 9 of term 1
    b.from(third_node, 2, snapshot_offer{{log_index(5), term(2)}});
    b.step(input::snapshot_installed{{log_index(5), term(2)}});
    b.from(third_node, 2, append_request{log_index(5), term(2), {}, make_run(6, 12, 2)});
    b.finish_write();
    CHECK(b.raft.durable_index() == log_index(5));
    for (const auto& [m, a] : b.take<append_reply>()) CHECK((m.to == second_node || a.index <= log_index(5)));
    REQUIRE(b.writing);
    CHECK(b.writing->begin_anew);
    CHECK(b.writing->entries.size() == 7);
    b.finish_write();
    CHECK(b.take<append_reply>().back().second.index == log_index(12));
}

TEST_CASE("a candidate whose log is restarted gives up its candidacy") {
    bench b(bench::with_log({{log_index(1), term(3)}}, 9, 3));
    b.from(second_node, 4, snapshot_offer{{log_index(5), term(1)}});
    b.finish_writes();
    b.time_out();
    b.from(third_node, 5, vote_reply{true, true});
    REQUIRE(b.raft.state_role() == role::candidate);
    b.step(input::snapshot_installed{{log_index(5), term(1)}});
    CHECK(b.raft.state_role() == role::follower);
    b.finish_writes();
    b.from(third_node, 5, vote_reply{false, true});
    CHECK(b.raft.state_role() == role::follower);
}

TEST_CASE("a node does not vote for a log that ends before its own base") {
    bench b(bench::compacted({log_index(40), term(3)}, 3));
    b.from(second_node, 5, vote_request{false, log_index(39), term(3)});
    CHECK(!b.take<vote_reply>().back().second.granted);
    b.from(second_node, 6, vote_request{false, log_index(50), term(2)});
    CHECK(!b.take<vote_reply>().back().second.granted);
    b.from(second_node, 7, vote_request{false, log_index(40), term(3)});
    b.finish_writes();
    CHECK(b.take<vote_reply>().back().second.granted);
}

// ---- invalid input

TEST_CASE("invalid messages are ignored and change nothing") {
    bench b;
    b.from(second_node, 2, append_request{{}, {}, log_index(2), make_run(1, 4, 2)});
    b.finish_writes();
    b.step(input::applied{log_index(2)});
    b.step(input::snapshot_saved{log_index(2), log_index(1)});
    b.sent.clear();
    const auto before = b.raft.fingerprint();
    const log_index far(std::uint64_t(-1));
    const term late(std::uint64_t(-1));
    auto gap = make_run(5, 8, 2);
    gap.erase(gap.begin() + 1);
    auto falling = make_run(5, 6, 2);
    falling[1].term = term(1);
    auto zero = make_run(5, 6, 2);
    zero[0].term = term(0);
    auto ahead = make_run(5, 6, 3);
    const message_body bodies[] = {
        append_request{log_index(4), term(2), {}, gap},
        append_request{log_index(4), term(2), {}, falling},
        append_request{log_index(4), term(2), {}, zero},
        append_request{log_index(4), term(2), {}, ahead},
        append_request{log_index(3), term(2), {}, ahead},
        append_request{far, term(2), {}, {}},
        append_request{log_index(4), term(0), {}, {}},
        append_request{log_index(0), term(1), {}, {}},
        append_request{log_index(2), term(1), {}, {}},
        append_request{log_index(4), term(2), far, {}},
        append_request{log_index(0), {}, {}, make_run(1, 2, 1)},
        vote_request{false, far, term(1)},
        vote_request{false, log_index(3), term(2)},
        append_reply{false, far, {}, {}},
        append_reply{true, far, far, late},
        heartbeat_reply{99},
        vote_reply{false, true},
        vote_reply{true, true},
        read_reply{1, true, log_index(1)},
        snapshot_offer{{log_index(9), term(3)}},
        snapshot_offer{{far, term(2)}},
        snapshot_offer{{log_index(9), term(0)}},
        snapshot_offer{{log_index(2), term(1)}},
        snapshot_offer{},
    };
    for (const auto& body : bodies) {
        CAPTURE(body.index());
        b.from(second_node, 2, body);
        b.from(second_node, 0, body);
        CHECK(b.raft.fingerprint() == before);
    }
    for (const auto& body : bodies) b.from(second_node, std::uint64_t(-1), body);
    b.from(node_id(9), 3, heartbeat{{}, 1});
    b.from(no_node, 3, heartbeat{{}, 1});
    b.from(self, 3, heartbeat{{}, 1});
    b.from(third_node, 2, heartbeat{{}, 1});  // a second leader in the same term
    b.step(message{second_node, third_node, term(3), heartbeat{{}, 1}});
    b.step(input::persisted{99});
    b.step(input::applied{log_index(99)});
    b.step(input::fetched{make_run(1, 2, 7)});
    b.step(input::peer_unreachable{node_id(9)});
    b.step(input::peer_standing{node_id(9), false});
    b.step(input::propose{});
    b.step(input::snapshot_saved{log_index(3), log_index(3)});
    b.step(input::snapshot_saved{log_index(1), log_index(1)});
    b.step(input::install_failed{{{log_index(9), term(2)}, second_node}});
    CHECK(b.raft.fingerprint() == before);
    CHECK(b.installs.empty());
    CHECK(b.sent.empty());
}

TEST_CASE("random messages never break a core") {
    for (std::uint64_t seed = 0; seed < 60; ++seed) {
        random_generator random(seed);
        bench b;
        const auto small = [&] { return random.below(8); };
        const auto index = [&] { return log_index(random.one_in(20) ? random() : small()); };
        const auto any_term = [&] { return term(random.one_in(20) ? random() : small()); };
        for (int i = 0; i < 2000; ++i) {
            b.now += duration(random.below(200'000'000));
            const node_id peer(small() % 4);
            const std::uint64_t t = random.one_in(3) ? any_term().value : b.raft.current_term().value;
            const bool yes = random.one_in(2);
            switch (random.below(13)) {
                case 11: b.from(peer, t, snapshot_offer{{index(), any_term()}}); break;
                case 12: {
                    const auto at = b.raft.applied_index();
                    b.step(input::applied{b.raft.commit_index()});
                    b.step(input::snapshot_saved{b.raft.applied_index(), at});
                    break;
                }
                case 0: b.from(peer, t, vote_request{yes, index(), any_term()}); break;
                case 1: b.from(peer, t, vote_reply{yes, random.one_in(2)}); break;
                case 2: {
                    append_request a{index(), any_term(), index(), {}};
                    const std::uint64_t count = a.prev_index.value < 100 ? small() : 0;
                    for (std::uint64_t n = 1; n <= count; ++n)
                        a.entries.push_back(make(a.prev_index.value + n, random.between(1, t % 9 + 1)));
                    b.from(peer, t, a);
                    break;
                }
                case 3: b.from(peer, t, append_reply{yes, index(), index(), any_term()}); break;
                case 4: b.from(peer, t, heartbeat{log_index(0), small()}); break;
                case 5: b.from(peer, t, heartbeat_reply{small()}); break;
                case 6: b.from(peer, 0, read_request{small()}); break;
                case 7: b.from(peer, 0, read_reply{small(), yes, index()}); break;
                case 8: b.propose("x"); break;
                case 9: b.step(input::wake{}); break;
                default:
                    if (b.writing) b.finish_write();
                    break;
            }
        }
        CHECK(b.raft.commit_index() <= b.raft.last_index());
    }
}
