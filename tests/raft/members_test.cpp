// The rules of a single core for members that change. Numbers are rows of docs/internals/traps.md.
#include <tests/raft/member_bench.hpp>

#include <tests/catch.hpp>

#include <set>

using namespace lockstep;
using namespace lockstep::raft;
using namespace lockstep::raft::test;
using namespace std::chrono_literals;

// ---- writing configurations

TEST_CASE("a configuration is in force once it is in the log, and is reported again once it is committed") {
    member_bench b(state_of(three));
    b.settle({2});
    CHECK(!b.reconfigured);
    b.change(three_and_learners);
    CHECK(std::exchange(b.reconfigured, false));
    CHECK(b.raft.configuration() == configuration_at{log_index(3), three_and_learners});
    CHECK(b.raft.committed_configuration().value == three);
    CHECK(b.receivers<append_request>().contains(fifth_node));

    b.replicate({4, 5});
    CHECK(b.raft.commit_index() == log_index(2));  // learners do not count
    b.replicate({2});
    CHECK(std::exchange(b.reconfigured, false));
    CHECK(b.raft.committed_configuration() == b.raft.configuration());
    b.propose("x");
    b.replicate({2});
    CHECK(!b.reconfigured);
}

TEST_CASE("a change waits for a commit in the leader's term, and for the previous change") {  // 25
    member_bench b(state_of(three));
    b.change(three_and_learners);
    b.elect({2});
    b.change(three_and_learners);
    CHECK(b.members() == three);
    b.replicate({2});
    b.change(three_and_learners);
    b.change(moved);
    CHECK(b.members() == three_and_learners);
    b.replicate({2});
    b.change(three);  // illegal: the highest id would fall
    CHECK(b.members() == three_and_learners);
    b.change(moved);
    CHECK(b.members() == moving);
}

TEST_CASE("fixed members do not change") {
    bench b;
    b.lead_and_commit();
    b.step(input::change_configuration{three_and_learners});
    CHECK(!b.raft.may_change_configuration());
    CHECK(b.raft.last_index() == log_index(1));
}

TEST_CASE("a joint configuration commits with both majorities, and the leader then ends it") {  // 29
    options tight;
    tight.uncommitted_bytes_max = 1;
    member_bench b(state_of(three_and_learners), tight);
    b.settle({2});
    b.change(moved);
    const append_reply has_joint{.index = b.raft.last_index()};
    b.propose("fills the limit");
    const bool old_first = GENERATE(true, false);
    b.from(old_first ? second_node : fourth_node, 2, has_joint);
    b.from(old_first ? third_node : fifth_node, 2, has_joint);
    CHECK(b.members() == moving);
    CHECK(b.raft.commit_index() == log_index(2));
    b.from(old_first ? fourth_node : second_node, 2, has_joint);
    CHECK(b.raft.committed_configuration().value == moving);
    CHECK(b.members() == moved);
    b.finish_writes();
    b.replicate({5});
    CHECK(b.raft.committed_configuration().value == moved);
}

TEST_CASE("a new leader ends a joint configuration only after a commit in its own term") {  // camunda #60086
    member_bench b(state_of(three_and_learners, {moving}));
    b.from(second_node, 1, heartbeat{log_index(2), 1});
    REQUIRE(b.raft.committed_configuration().value == moving);
    b.elect({2, 4});
    CHECK(b.members() == moving);
    b.replicate({2, 4});
    CHECK(b.members() == moved);
}

TEST_CASE("the end of a joint configuration commits and confirms what only the new voters have answered") {
    member_bench b(state_of(three_and_learners));
    b.settle({2});
    b.change(moved);
    const append_reply has_joint{.index = b.raft.last_index()};
    b.propose("x");
    b.finish_writes();
    b.step(input::read_barrier{7});
    b.from(fourth_node, 2, heartbeat_reply{b.take<heartbeat>().back().second.round});
    b.replicate({4});
    CHECK(b.reads.empty());
    b.from(second_node, 2, has_joint);
    CHECK(b.raft.commit_index() == has_joint.index + 1);
    REQUIRE(b.reads.size() == 1);
    CHECK(b.reads[0].ok);
}

TEST_CASE("a leader steps down if it does not hear a majority of each set") {
    member_bench b(state_of(three_and_learners, {moving}));
    b.elect({2, 4});
    const node_id heard = GENERATE(second_node, fourth_node);
    b.pass(600ms);
    b.from(heard, 2, heartbeat_reply{1});
    b.pass(600ms);
    CHECK(b.raft.state_role() == role::follower);
}

// ---- the log and snapshots

TEST_CASE("a truncated configuration is no longer in force") {  // 30
    member_bench b(state_of(three_and_learners));
    const configuration demoting = configuration_of(5, {4}, {1, 2, 3});
    b.from(second_node, 1, append_request{log_index(1), term(1), {}, {entry_of(2, 1, demoting)}});
    CHECK(b.raft.voters() == std::set{fourth_node});
    b.reconfigured = false;
    b.from(third_node, 2, append_request{log_index(1), term(1), {}, {make(2, 2)}});
    CHECK(b.reconfigured);
    CHECK(b.raft.configurations() == std::vector<configuration_at>{{{}, three_and_learners}});
    CHECK(b.raft.voters() == std::set{self, second_node, third_node});
}

TEST_CASE("after a restart the newest configuration of the log is in force") {  // camunda #58304
    member_bench b(state_of(configuration_of(3, {1}), {configuration_of(3, {1, 2, 3}, {1}), three}));
    CHECK(!b.reconfigured);
    CHECK(b.raft.configuration_of(log_index(1)).index == log_index(0));
    CHECK(b.raft.configuration_of(log_index(2)).value.is_joint());
    b.time_out();
    CHECK(b.raft.state_role() == role::pre_candidate);  // alone it would be a candidate already
    CHECK(b.receivers<vote_request>() == std::set{second_node, third_node});
}

TEST_CASE("a snapshot is offered with the configuration at its index, not the newest") {  // canonical/raft #250
    member_bench b(state_of(three_and_learners, {moving, moved}));
    b.settle({4});
    b.step(input::fetched{{make(1, 1), entry_of(2, 1, moving), entry_of(3, 1, moved)}});
    b.step(input::applied{log_index(3)});
    const log_index at(GENERATE(1u, 2u));
    b.step(input::snapshot_saved{at, at});
    b.pass(100ms);
    b.from(fifth_node, 2, heartbeat_reply{2});
    const auto offers = b.take<snapshot_offer>();
    REQUIRE(!offers.empty());
    if (at == log_index(1)) CHECK(!offers.back().second.configuration);
    else CHECK(offers.back().second.configuration == configuration_at{at, moving});
    CHECK(b.raft.configurations().size() == 4 - at.value);
}

TEST_CASE("an installed snapshot replaces the configurations of a log that lacks its position") {  // 30
    member_bench b(state_of(three, {configuration_of(4, {1, 2, 3})}));
    const log_position at{log_index(9), term(2)};
    std::optional<configuration_at> offered;
    if (GENERATE(true, false)) offered = {log_index(7), moving};
    b.from(second_node, 2, snapshot_offer{at, offered});
    REQUIRE(b.installs == std::vector<install_request>{{at, second_node, offered}});
    b.step(input::snapshot_installed{at, offered});
    CHECK(b.reconfigured);
    CHECK(b.raft.configurations() == std::vector{offered.value_or(configuration_at{{}, three})});
}

TEST_CASE("a start with a snapshot that the log lacks forgets the configurations of that log") {
    initial_state s = state_of(three, {three, three_and_learners});
    s.later_configurations.erase(s.later_configurations.begin());
    s.snapshot = {log_index(2), term(2)};
    CHECK(member_bench(s).members() == three);
}

TEST_CASE("a message with a configuration that is not valid is ignored") {
    member_bench b(state_of(three));
    const entry junk{log_index(2), term(2), entry_kind::configuration, shared_bytes::copy_of("junk")};
    const log_position at{log_index(9), term(2)};
    b.from(second_node, 2, append_request{log_index(1), term(1), {}, {junk}});
    b.from(second_node, 2, snapshot_offer{at, configuration_at{log_index(7), {}}});
    b.from(second_node, 2, snapshot_offer{at, configuration_at{log_index(10), three}});
    b.from(second_node, 2, snapshot_offer{at, configuration_at{{}, three}});
    CHECK(b.raft.current_term() == term(1));
    CHECK(b.sent.empty());
}

// ---- who is heard, and who counts

TEST_CASE("a node votes for and follows a node that it does not know, whatever its own role") {  // 26
    initial_state s = state_of(three);
    SECTION("a voter") {}
    SECTION("a learner") { s = state_of(configuration_of(3, {2, 3})); }
    SECTION("a demoted founder with a new disk") {
        s = state_of(three, {configuration_of(3, {2, 3}, {1, 2, 3})});
        s.disk = new_disk;
    }
    member_bench b(s);
    b.from(fifth_node, 2, vote_request{true, log_index(9), term(1)});
    b.from(fifth_node, 2, vote_request{false, log_index(9), term(1)});
    b.finish_writes();
    const auto votes = b.take<vote_reply>();
    REQUIRE(votes.size() == 2);
    CHECK((votes[0].second.granted && votes[1].second.granted));
    b.from(fifth_node, 2, heartbeat{{}, 1});
    CHECK(b.raft.leader() == fifth_node);
}

TEST_CASE("a node that joins replays configurations that do not list it, and never stands") {  // vault #32099
    initial_state s = state_of(three);
    s.self = fifth_node;
    s.disk = first_disk(fifth_node);
    bench b(s);
    const append_request old{log_index(1), term(1), log_index(2), {entry_of(2, 1, configuration_of(4, {1, 2, 3}))}};
    b.step(message{second_node, fifth_node, term(1), old});
    b.finish_writes();
    CHECK(b.raft.commit_index() == log_index(2));
    CHECK(!b.raft.committed_configuration().value.has_removed(fifth_node));
    b.time_out();
    CHECK(b.raft.state_role() == role::follower);
}

TEST_CASE("a dropped member gets no messages, and its own change nothing") {  // 8
    member_bench b(state_of(three_and_learners));
    b.settle({2});
    configuration dropped = three_and_learners;
    dropped.members.erase(fifth_node);
    b.change(dropped);
    b.pass(100ms);
    CHECK(b.receivers<heartbeat>() == std::set{second_node, third_node, fourth_node});
    b.from(fifth_node, 9, heartbeat_reply{});
    b.from(fifth_node, 9, append_reply{.rejected = true});
    b.from(fifth_node, 9, vote_request{false, log_index(9), term(2)});
    b.from(fifth_node, 0, forwarded_proposal{{shared_bytes::copy_of("x")}});
    CHECK(b.raft.state_role() == role::leader);
    CHECK(b.raft.last_index() == log_index(3));
}

TEST_CASE("only the listed disk of a voter counts") {  // 31
    bench unconnected(state_of(three));
    unconnected.time_out();
    unconnected.from(second_node, 2, vote_reply{true, true});
    CHECK(unconnected.raft.state_role() == role::pre_candidate);

    member_bench b(state_of(three));
    b.connect(second_node, new_disk);
    b.time_out();
    b.grant({2}, /*pre=*/true);
    CHECK(b.raft.state_role() == role::pre_candidate);
    b.elect({3});
    b.replicate({2});
    CHECK(b.raft.commit_index() == log_index(0));
    b.connect(second_node, first_disk(second_node));  // the other disk's acknowledgement is void
    b.propose("x");
    b.finish_writes();
    CHECK(b.raft.commit_index() == log_index(0));
    b.replicate({2});
    CHECK(b.raft.commit_index() == log_index(3));
}

TEST_CASE("a node with a new disk counts again once it was demoted and promoted") {  // 31
    member_bench b(state_of(three));
    b.settle({3});
    b.connect(second_node, new_disk);
    configuration next = configuration_of(3, {1, 3});
    for (int step = 0; step < 2; ++step) {
        b.change(next);
        b.replicate({3});
        b.replicate({3});
        next.voters[second_node] = new_disk;
    }
    b.propose("x");
    b.finish_writes();
    b.replicate({2});
    CHECK(b.raft.commit_index() == b.raft.last_index());
}

TEST_CASE("a flood of strangers makes a core forget only the disks of strangers") {
    member_bench b(state_of(three));
    for (std::uint64_t i = 0; i < core::known_disks_max; ++i) b.connect(node_id(100 + i), new_disk);
    b.settle({2});
    b.change(moved);
    b.replicate({2, 4});
    CHECK(b.members() == moving);
    b.connect(fourth_node, first_disk(fourth_node));
    b.replicate({4});
    CHECK(b.members() == moved);
}

// ---- who stands

TEST_CASE("a learner and a node with an unlisted disk never stand") {
    initial_state s = state_of(configuration_of(2, {2}));
    if (GENERATE(true, false)) {
        s = state_of(configuration_of(1, {1}));
        s.disk = new_disk;
    }
    member_bench b(s);
    b.time_out();
    CHECK(!b.raft.is_voter());
    CHECK(b.raft.state_role() == role::follower);
}

TEST_CASE("a candidate asks the voters of both sets, and counts itself only where it is listed") {  // 27
    member_bench b(state_of(three_and_learners, {configuration_of(5, {2, 4}, {1, 2, 3})}));
    b.time_out();
    CHECK(b.receivers<vote_request>() == std::set{second_node, third_node, fourth_node});
    b.grant({2, 5}, /*pre=*/true);
    CHECK(b.raft.state_role() == role::pre_candidate);
    b.grant({4}, /*pre=*/true);
    CHECK(b.raft.state_role() == role::candidate);
}

TEST_CASE("a demoted node stands until it knows that its demotion is committed") {  // scylladb #10618
    const configuration others = configuration_of(3, {2, 3});
    member_bench b(state_of(three, {configuration_of(3, {2, 3}, {1, 2, 3}), others}));
    b.time_out();
    b.grant({2}, /*pre=*/true);
    CHECK(b.raft.state_role() == role::pre_candidate);  // its own vote does not count
    b.elect({2, 3});
    b.replicate({2, 3});
    CHECK(b.raft.state_role() == role::follower);
    b.time_out();
    CHECK(b.raft.state_role() == role::follower);
}

TEST_CASE("the only voter stands at once, unless a demoted leader may hold a lease") {
    CHECK(member_bench(state_of(configuration_of(3, {1}))).raft.deadline() == time_point{});
    options leased;
    leased.lease_drift_ppm = 1000;
    const initial_state heir =
        state_of(configuration_of(2, {2}), {configuration_of(2, {1}, {2}), configuration_of(2, {1})});
    CHECK(member_bench(heir).raft.deadline() == time_point{});
    CHECK(member_bench(heir, leased).raft.deadline() >= time_point{} + leased.election_timeout_min);
}

TEST_CASE("a demoted leader does not count itself, and hands over once the new voters have committed") {  // 28
    member_bench b(state_of(three));
    b.settle({2});
    b.change(configuration_of(3, {2, 3}));
    b.replicate({2, 3});
    REQUIRE(!b.raft.is_voter());
    b.replicate({2});
    CHECK(b.raft.state_role() == role::leader);
    CHECK(b.raft.committed_configuration().value.is_joint());
    b.propose("x");
    b.sent.clear();
    b.replicate({3});
    CHECK(b.raft.state_role() == role::follower);
    CHECK(b.receivers<heartbeat>() == std::set{second_node, third_node});  // they learn of the commit
    CHECK(b.receivers<timeout_now>() == std::set{third_node});
}
