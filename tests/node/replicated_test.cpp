// A custom state machine on three nodes.
#include <tests/node/replicated_cluster.hpp>

#include <algorithm>
#include <filesystem>
#include <map>

using namespace replicated_test;
using namespace std::chrono_literals;

static_assert(member_policies<test_policies>);

TEST_CASE("commands of three nodes are applied on all of them, once, in one order") {
    test_cluster c;
    c.start_all();
    for (int i = 0; i < 20; ++i)
        for (std::uint64_t id : {1u, 2u, 3u}) REQUIRE(c.propose(id, std::to_string(id) + ":" + std::to_string(i)));
    REQUIRE(c.all_have(60));
    REQUIRE(c.rt.run_until([&] { return c.applied == 60; }));
    CHECK(c.at(1).machine.commands.size() == 60);
    CHECK(c.at(2).machine.commands == c.at(1).machine.commands);
    CHECK(c.at(3).machine.commands == c.at(1).machine.commands);
    CHECK(c.at(1).node->waiting_for().empty());
}

TEST_CASE("each node's commands are applied once and in order despite lost frames and broken connections") {
    test_cluster c;
    c.start_all();
    std::map<std::uint64_t, std::vector<std::string>> said;
    for (std::uint64_t id : {1u, 2u, 3u}) {
        said[id].push_back(std::to_string(id) + ":first");
        REQUIRE(c.propose(id, said[id].back()));
    }
    REQUIRE(c.all_have(3));  // the sessions are open, so later commands are sent at once
    lossy_transport::lose_one_in = 5;
    random_generator random(5);
    for (int i = 0; i < 150; ++i) {
        const std::uint64_t id = 1 + random.below(3);
        said[id].push_back(std::to_string(id) + ":" + std::to_string(i));
        REQUIRE(c.propose(id, said[id].back()));
        if (random.below(20) == 0) c.net.cut();
        if (random.below(50) == 0) {
            c.net.stall(true);
            c.rt.advance(2s);
            c.net.stall(false);
        }
        c.rt.advance(std::chrono::milliseconds(random.below(40)));
    }
    lossy_transport::lose_one_in = 0;
    REQUIRE(c.all_have(153));
    c.rt.advance(10s);
    CHECK(c.applied == 153);
    for (std::uint64_t id : {1u, 2u, 3u}) {
        CHECK(c.at(id).machine.commands == c.at(1).machine.commands);
        std::vector<std::string> of_id;
        for (const auto& command : c.at(1).machine.commands)
            if (command.front() == char('0' + id)) of_id.push_back(command);
        CHECK(of_id == said[id]);
    }
}

TEST_CASE("a command proposed while there is no leader waits for one") {
    test_cluster c;
    c.start(1);
    REQUIRE(c.propose(1, "early"));
    bool read = false;
    REQUIRE(c.at(1).node->read_barrier([&] { read = true; }));
    c.rt.advance(5s);
    CHECK(c.applied == 0);
    CHECK_FALSE(read);
    CHECK(c.at(1).node->waiting_for() == "an answer from nodes 2 and 3");
    c.start(2);
    c.start(3);
    CHECK(c.all_have(1));
    CHECK(c.rt.run_until([&] { return c.applied == 1 && read; }));
}

TEST_CASE("a read barrier on any node sees all commands that another node applied before it began") {
    test_cluster c;
    c.start_all();
    for (int i = 0; i < 10; ++i) {
        REQUIRE(c.propose(1 + std::uint64_t(i) % 3, std::to_string(i)));
        REQUIRE(c.rt.run_until([&] { return c.applied == std::size_t(i) + 1; }));
        for (std::uint64_t id : {1u, 2u, 3u}) {
            std::optional<std::size_t> seen;
            REQUIRE(c.at(id).node->read_barrier([&, id] { seen = c.at(id).machine.commands.size(); }));
            REQUIRE(c.rt.run_until([&] { return seen.has_value(); }));
            CHECK(*seen == std::size_t(i) + 1);
        }
    }
}

TEST_CASE("a node stops with wrong_node when another process opens a session under its id") {
    test_cluster c;
    c.start_all();
    const std::uint64_t follower = c.leader() % 3 + 1;
    history_node& node = *c.at(follower).node;
    log_index session;
    node.on_applied = [&](const raft::entry& e) {
        const auto command = decode_numbered(e.data);
        if (command && command->origin == node.id()) session = command->session;
    };
    REQUIRE(c.propose(follower, "first"));
    REQUIRE(c.all_have(1));

    lossy_transport::replaces_next_proposal = {numbered_command::what::open, node.id(), session, 77, {}};
    REQUIRE(c.propose(follower, "second"));
    REQUIRE(c.rt.run_until([&] { return node.failed(); }));
    CHECK(node.failure() == errc::wrong_node);
    CHECK(c.at(follower).observer.tell("another process has started with this node's id"));
}

TEST_CASE("a restarted node replays the log and proposes in a new session") {
    test_cluster c;
    c.start_all();
    for (int run = 0; run < 3; ++run) {
        for (std::uint64_t id : {1u, 2u, 3u}) REQUIRE(c.propose(id, std::to_string(run)));
        REQUIRE(c.all_have(3 * (std::size_t(run) + 1)));
        const std::uint64_t again = 1 + std::uint64_t(run);
        const auto before = c.at(again).machine.commands;
        REQUIRE_FALSE(c.start(again).started->code);
        REQUIRE(c.all_have(before.size()));
        CHECK(c.at(again).machine.commands == before);
    }
    c.members.clear();
    c.start_all();
    REQUIRE(c.propose(2, "last"));
    REQUIRE(c.all_have(10));
    CHECK(c.at(1).machine.commands.size() == 10);
    CHECK(c.at(1).machine.commands.back() == "last");
}

TEST_CASE("the cluster continues without its leader, which catches up when it returns") {
    test_cluster c;
    c.start_all();
    REQUIRE(c.propose(1, "a"));
    REQUIRE(c.all_have(1));
    const auto leader = c.leader();
    c.members.erase(leader);
    const auto other = c.members.begin()->first;
    REQUIRE(c.propose(other, "b"));
    REQUIRE(c.all_have(2));
    c.start(leader);
    REQUIRE(c.all_have(2));
    CHECK(c.at(leader).machine.commands == std::vector<std::string>{"a", "b"});
}

TEST_CASE("a node whose disk was wiped follows without voting") {
    test_cluster c;
    c.start_all();
    REQUIRE(c.propose(1, "a"));
    REQUIRE(c.all_have(1));
    c.members.erase(3);
    std::filesystem::remove_all(c.directory(3));
    std::filesystem::create_directory(c.directory(3));
    REQUIRE_FALSE(c.start(3).started->code);
    REQUIRE(c.all_have(1));
    CHECK(c.at(3).observer.tell("node 3 replicates but does not vote"));

    // Node 3 proposes and applies commands, but does not count towards a majority.
    REQUIRE(c.propose(3, "b"));
    REQUIRE(c.all_have(2));
    c.members.erase(2);
    REQUIRE(c.propose(1, "c"));
    c.rt.advance(20s);
    CHECK(c.at(1).machine.commands.size() == 2);
    c.start(2);
    CHECK(c.all_have(3));
}

TEST_CASE("a node whose state differs from the majority's stops and says so") {
    test_cluster c;
    c.start_all();
    c.at(2).machine.astray = true;
    for (int i = 0; i < 8; ++i) REQUIRE(c.propose(2, std::to_string(i)));
    REQUIRE(c.rt.run_until([&] { return c.at(2).node->failed(); }));
    CHECK(c.at(2).observer.tell("differs from that of the majority"));
    CHECK(c.at(2).node->propose({}).error() == errc::halted);
    CHECK_FALSE(c.at(1).node->failed());
    CHECK_FALSE(c.at(3).node->failed());
}

TEST_CASE("proposals and reads beyond the configured limits are refused") {
    test_cluster c;
    auto options = c.options(1);
    options.proposals_max = 3;
    options.proposal_bytes_max = 100;
    options.command_bytes_max = 60;
    options.reads_max = 1;
    auto& node = *c.start(1, options).node;
    CHECK(node.propose(shared_bytes::copy_of(std::string(61, 'x'))).error() == errc::too_large);
    CHECK(node.propose(shared_bytes::copy_of(std::string(60, 'x'))));
    CHECK(node.propose(shared_bytes::copy_of(std::string(41, 'x'))).error() == errc::would_block);
    CHECK(node.propose({}));
    CHECK(node.propose({}));
    CHECK(node.propose({}).error() == errc::would_block);
    CHECK(node.read_barrier([] {}));
    CHECK(node.read_barrier([] {}).error() == errc::would_block);
    // Decided commands and answered reads no longer count towards the limits.
    c.start(2);
    c.start(3);
    REQUIRE(c.all_have(3));
    CHECK(node.propose(shared_bytes::copy_of(std::string(60, 'x'))));
    c.rt.advance(1s);
    CHECK(node.read_barrier([] {}));
}

TEST_CASE("a read counts towards reads_max until its callback runs") {
    test_cluster c(1);
    auto o = c.options(1);
    o.reads_max = 2;
    auto& node = *c.start(1, o).node;
    c.rt.run_until([&] { return node.leader() == node_id(1); });
    std::size_t waiting = 0, most = 0, answered = 0, refused = 0;
    for (int asked = 0; asked < 1000; ++asked) {
        if (node.read_barrier([&] { --waiting, ++answered; })) most = std::max(most, ++waiting);
        else ++refused;
        if (!c.rt.run_one()) c.rt.advance(1ms);
    }
    CHECK(answered > 100);
    CHECK(refused > 0);
    CHECK(most == 2);
}

TEST_CASE("a start is refused if the state directory is in use, or belongs to another node or cluster") {
    test_cluster c;
    c.start_all();
    REQUIRE(c.propose(1, "a"));
    REQUIRE(c.all_have(1));

    test_cluster::member second(c.net);
    const auto refused = [&](replicated_options o) {
        std::optional<start_result> result;
        second.node.emplace(std::move(o), second.machine, c.rt, c.fs, second.streams, second.observer);
        second.node->start([&](start_result r) { result = std::move(r); });
        REQUIRE(c.rt.run_until([&] { return result.has_value(); }));
        CHECK(second.node->failed());
        return *result;
    };
    auto options = c.options(1);
    CHECK(refused(options).code == errc::busy);
    c.members.erase(1);
    options.id = node_id(4);
    auto result = refused(options);
    CHECK(result.code == errc::wrong_node);
    CHECK(result.text == c.directory(1) + " belongs to node 1, not to node 4");
    options = c.options(1);
    options.peers.pop_back();
    result = refused(options);
    CHECK(result.code == errc::wrong_cluster);
    CHECK(result.text.find("configured for a cluster of nodes 1 and 2, but the state in") != std::string::npos);
    options.directory = c.directory(7);
    CHECK(refused(options).code == errc::not_found);
    options = c.options(1);
    options.listen = "node2";
    CHECK(refused(options).code == errc::address_in_use);
    // The refused starts do not prevent a correct one.
    CHECK_FALSE(c.start(1).started->code);
    CHECK(c.all_have(1));
}

TEST_CASE("a member whose state vanishes after its enrolment does not begin a new one") {
    test_cluster c(1);
    const state_request request{node_id(1), disk_id::from(1, 2), /*enrolled=*/true,
                                [](const node_identity&) { return start_result{}; }};
    const auto opened = member_state<os::posix_file_system>::open(c.fs, c.options(1), request, /*is_of_machine=*/false);
    CHECK(opened.failure.code == errc::not_found);
    CHECK_FALSE(std::filesystem::exists(c.directory(1) + "/identity"));
}

TEST_CASE("both ends of a connection report by its kind that one does not list the other") {
    test_cluster c;
    auto without_3 = c.options(1);
    without_3.peers.pop_back();
    c.start(1, without_3);
    c.start(3);
    c.rt.advance(5s);
    for (const std::uint64_t id : {1u, 3u}) CHECK(c.at(id).observer.kinds.contains(report_kind::unknown_peer));
}

TEST_CASE("a member whose log is gone does not start with an empty one") {
    test_cluster c;
    c.start_all();
    REQUIRE(c.propose(1, "a"));
    REQUIRE(c.all_have(1));
    c.members.erase(1);
    std::filesystem::remove_all(c.directory(1) + "/wal");
    const auto& started = *c.start(1).started;
    CHECK(started.code == errc::corrupt);
    CHECK(started.text.find("the Raft log in " + c.directory(1) + " is missing") == 0);
}

TEST_CASE("a member whose log comes back empty counts neither in elections nor in commits") {
    test_cluster c;
    c.start_all();
    REQUIRE(c.propose(1, "a"));
    REQUIRE(c.all_have(1));
    c.members.erase(3);
    REQUIRE(c.propose(1, "only on nodes 1 and 2"));
    REQUIRE(c.all_have(2));
    c.members.clear();
    c.empty_log(1);
    auto options = c.options(1);
    options.state_moved = GENERATE(false, true);
    REQUIRE_FALSE(c.start(1, options).started->code);
    CHECK(c.at(1).observer.tell("is empty, although this node wrote to it"));
    c.start(3);
    c.rt.advance(10s);
    REQUIRE(c.at(3).node->leader() == no_node);
    c.start(2);
    REQUIRE(c.all_have(2));

    // Its log has entries again, but it still does not count after a restart.
    c.start(1);
    c.members.erase(c.at(2).node->leader() == node_id(2) ? 3 : 2);
    REQUIRE(c.propose(1, "without a majority"));
    c.rt.advance(10s);
    CHECK(c.at(1).machine.commands.size() <= 2);
}

TEST_CASE("the only member of a cluster does not start if its log comes back empty") {
    test_cluster c(1);
    c.start_all();
    REQUIRE(c.propose(1, "a"));
    REQUIRE(c.all_have(1));
    c.members.clear();
    c.empty_log(1);
    CHECK(c.start(1).started->code == errc::corrupt);
}

TEST_CASE("members that stop before their first election keep their votes") {
    test_cluster c;
    c.start_all();
    REQUIRE(c.rt.run_until([&] {
        return std::ranges::all_of(c.members, [](const auto& m) { return m.second->node->core() != nullptr; });
    }));
    REQUIRE(c.at(1).node->core()->current_term() == term{});
    c.members.clear();
    c.start_all();
    REQUIRE(c.propose(1, "a"));
    CHECK(c.all_have(1));
}

TEST_CASE("a member restored from a backup catches up, but does not vote until it starts with state_moved") {
    test_cluster c;
    c.start_all();
    REQUIRE(c.propose(1, "in the backup"));
    REQUIRE(c.all_have(1));
    c.members.erase(3);
    c.copy(3, "backup");
    REQUIRE_FALSE(c.start(3).started->code);
    REQUIRE(c.propose(1, "agreed since"));
    REQUIRE(c.all_have(2));
    c.members.erase(3);
    c.put_back(3, "backup");
    REQUIRE_FALSE(c.start(3).started->code);
    CHECK(c.at(3).observer.tell(
        "was restored from a backup or copied: node 3 catches up with the other nodes and does not vote any more"));
    CHECK(c.at(3).observer.kinds.contains(report_kind::lost_vote));
    REQUIRE(c.propose(3, "said by the restored one"));
    REQUIRE(c.all_have(3));

    // A majority needs both remaining voters, also after node 3 restarts again.
    for (const bool again : {false, true}) {
        if (again) REQUIRE_FALSE(c.start(3).started->code);
        CHECK(c.at(3).observer.tell("was restored") != again);
        c.members.erase(1);
        c.rt.advance(30s);
        CHECK(c.at(2).node->leader() == no_node);
        REQUIRE_FALSE(c.start(1).started->code);
        REQUIRE(c.all_have(3));
    }

    auto options = c.options(3);
    options.state_moved = true;
    REQUIRE_FALSE(c.start(3, options).started->code);
    CHECK(c.at(3).observer.tell("treats this state directory as up to date"));
    c.members.erase(1);
    REQUIRE(c.propose(2, "decided by nodes 2 and 3"));
    CHECK(c.all_have(4));
}

TEST_CASE("a start with wrong options leaves a restored member unchanged, and does not give it a vote") {
    test_cluster c;
    c.start_all();
    REQUIRE(c.propose(1, "a"));
    REQUIRE(c.all_have(1));
    c.members.erase(3);
    c.copy(3, "backup");
    c.put_back(3, "backup");
    const auto identity = [&] {
        auto state = c.fs.open_directory(c.directory(3));
        return storage::read_file(c.fs, *state, identity_file_name).value();
    };
    const byte_buffer before = identity();

    auto options = c.options(3);
    options.state_moved = GENERATE(false, true);
    if (GENERATE(false, true)) options.peers.clear();
    else options.listen = "node2";
    REQUIRE(c.start(3, options).started->code);
    CHECK(identity() == before);
    REQUIRE_FALSE(c.start(3).started->code);
    CHECK(c.at(3).observer.tell("does not vote any more"));
}

TEST_CASE("members that are restored together say that no leader can be elected, and go on with state_moved") {
    test_cluster c;
    c.start_all();
    REQUIRE(c.propose(1, "a"));
    REQUIRE(c.all_have(1));
    c.members.clear();
    for (std::uint64_t id : {1u, 2u, 3u}) {
        c.copy(id, "backup" + std::to_string(id));
        c.put_back(id, "backup" + std::to_string(id));
    }
    c.start_all();
    const std::string_view why = "a voting majority: no leader can be elected, because nodes 1, 2 and 3 cannot vote";
    CHECK(c.rt.run_until([&] { return c.at(1).observer.tell(why); }));
    CHECK(c.at(1).node->waiting_for().starts_with(why));
    for (std::uint64_t id : {1u, 2u, 3u}) {
        auto options = c.options(id);
        options.state_moved = true;
        REQUIRE_FALSE(c.start(id, options).started->code);
    }
    REQUIRE(c.propose(2, "b"));
    CHECK(c.all_have(2));
}

TEST_CASE("a callback may destroy the node that calls it") {
    test_cluster c(1);
    c.start_all();
    bool applied = false;
    REQUIRE(c.at(1).node->propose(shared_bytes::copy_of("a"), [&](log_index) {
        c.at(1).node.reset();
        applied = true;
    }));
    REQUIRE(c.rt.run_until([&] { return applied; }));
    c.rt.advance(5s);
    CHECK(c.at(1).machine.commands.size() == 1);
}

TEST_CASE("a node stops at a command that only a newer program can read, and names its entry") {
    test_cluster c(1);
    c.start_all();
    REQUIRE(c.propose(1, "a"));
    REQUIRE(c.all_have(1));
    c.members.clear();

    small_wal log(c.rt, c.fs, c.directory(1));
    std::optional<recovered_log> found;
    log.open([&](recovered_log recovered, const storage_error&) { found = std::move(recovered); });
    REQUIRE(c.rt.run_until([&] { return found.has_value(); }));
    const log_index newer = found->last_index + 1;
    const auto command = static_cast<std::uint8_t>(raft::entry_kind::command);
    const shared_bytes of_next_version(byte_buffer{static_cast<std::byte>(numbered_command_version + 1)});
    bool written = false;
    log.append({found->term, found->voted_for, {{newer, found->term, command, of_next_version}}},
               [&](const storage_error& error) { written = !error.code; });
    REQUIRE(c.rt.run_until([&] { return written; }));
    log.close();

    c.start(1);
    REQUIRE(c.rt.run_until([&] { return c.at(1).node->failed(); }));
    CHECK(c.at(1).observer.tell("entry " + std::to_string(newer.value) + " of the Raft log has a newer format"));
    CHECK(c.at(1).machine.commands == std::vector<std::string>{"a"});
}
