// Members that join, are replaced and leave. The names of the machines are not their node ids.
#include <tests/node/changing_cluster.hpp>

#include <deque>
#include <filesystem>
#include <string>
#include <vector>

using namespace replicated_test;

TEST_CASE("the second node is a learner, and the third makes three voters that survive the founder") {
    keyed_cluster c(1);
    REQUIRE(commits(c, 1));
    REQUIRE_FALSE(c.run(2, c.invite(1)).code);
    CHECK(becomes(c, 2, "1 (2)"));
    CHECK(c.at(1).node->members().may_fail == 0);
    REQUIRE_FALSE(c.run(3, c.invite(2)).code);
    REQUIRE(becomes(c, 3, "1 2 3"));
    CHECK(c.at(3).node->id() == node_id(3));
    c.rt.advance(2s);
    CHECK(c.at(3).node->members().may_fail == 1);
    c.members.erase(1);
    CHECK(commits(c, 3));
    CHECK(c.at(3).machine.commands.size() == 2);
}

TEST_CASE("members keep their roles when all restart, with or without the invitation") {
    keyed_cluster c(2);
    const std::string invitation = c.invite(1);
    REQUIRE_FALSE(c.run(3, invitation).code);
    REQUIRE(becomes(c, 1, "1 2 3"));
    c.rt.advance(1s);
    c.members.clear();
    REQUIRE_FALSE(c.run(1).code);
    c.rt.advance(10s);
    CHECK(c.at(1).node->leader() == no_node);
    c.members.erase(1);
    REQUIRE_FALSE(c.run(2).code);
    REQUIRE_FALSE(c.run(3, invitation).code);
    CHECK(commits(c, 2));
}

TEST_CASE("a dead machine is replaced at its own address, and the cluster survives another failure") {
    keyed_cluster c(3);
    REQUIRE(commits(c, 2));
    c.members.erase(2);
    c.rt.advance(5s);
    REQUIRE_FALSE(c.run(4, c.invite(3, node_id(2)), "node2").code);
    REQUIRE(becomes(c, 4, "1 3 4"));
    c.members.erase(1);
    CHECK(commits(c, 4));
    CHECK(c.at(4).machine.commands.size() == 2);
}

TEST_CASE("a wrong, used or expired invitation is named, and leaves no state behind") {
    keyed_cluster c(1);
    std::string invitation = c.invite(1);
    std::string expected;
    SECTION("a wrong secret") {
        invitation[invitation.size() - 5] = invitation[invitation.size() - 5] == 'a' ? 'b' : 'a';
        expected = "the invitation is wrong: the node at node1 did not give it";
    }
    SECTION("a wrong key") {
        invitation[8] = invitation[8] == 'a' ? 'b' : 'a';
        expected = "the invitation is wrong: the node at node1 has another key";
    }
    SECTION("cut short") {
        invitation.pop_back();
        expected = "52 letters and digits";
    }
    SECTION("used") {
        REQUIRE_FALSE(c.run(2, invitation).code);
        expected = "was used";
    }
    SECTION("expired") {
        c.rt.advance(1h);
        expected = "has expired";
    }
    CHECK(says(c.run(3, invitation), expected));
    CHECK_FALSE(std::filesystem::exists(c.directory(3)));
}

TEST_CASE("a newcomer that lost the answer joins again with its key, and is listed once") {
    keyed_cluster c(1);
    const std::string invitation = c.invite(1);
    REQUIRE_FALSE(c.run(2, invitation).code);
    c.members.erase(2);
    for (const char* name : {"identity", "members", "wal"}) std::filesystem::remove_all(c.directory(2) + "/" + name);
    REQUIRE_FALSE(c.run(2, invitation).code);
    CHECK(commits(c, 2));
    CHECK(roles(c, 1) == "1 (2)");
}

TEST_CASE("a newcomer that was told to try again founds no cluster without its invitation") {
    keyed_cluster c(3);
    const std::string invitation = c.invite(1);
    for (const std::uint64_t machine : {2u, 3u}) c.members.erase(machine);
    REQUIRE(says(c.run(4, invitation), "Try again with the same invitation"));
    CHECK(says(c.run(4), "this node has begun to join a cluster"));
    REQUIRE_FALSE(c.run(2).code);
    CHECK_FALSE(c.run(4, invitation).code);
}

TEST_CASE("a node of another cluster does not join, and does not use up the invitation") {
    keyed_cluster c(1);
    REQUIRE_FALSE(c.run(2).code);
    const std::string invitation = c.invite(1);
    CHECK(says(c.run(2, invitation), "belongs to another cluster"));
    CHECK_FALSE(c.run(3, invitation).code);
}

TEST_CASE("a removed node stops, also if it leads or asked for it itself") {
    keyed_cluster c(3);
    const std::uint64_t asker = GENERATE(1u, 2u);
    REQUIRE(c.leader() == 1);
    CHECK(remove(c, asker, 1).outcome == change_result::what::done);
    REQUIRE(c.rt.run_until([&] { return c.at(1).node->failed(); }));
    CHECK(c.at(1).observer.tell("node 1 was removed from the cluster"));
    CHECK(commits(c, 3));
    CHECK(remove(c, 3, 1).outcome == change_result::what::done);
    CHECK(remove(c, 3, 9).text == "node 9 is not a member");
}

TEST_CASE("a node that was removed while it was down learns so from a refusal") {
    keyed_cluster c(3);
    c.members.erase(3);
    REQUIRE(remove(c, 2, 3).outcome == change_result::what::done);
    REQUIRE_FALSE(c.run(3).code);
    REQUIRE(c.rt.run_until([&] { return c.at(3).node->failed(); }));
    CHECK(c.at(3).observer.tell("node 3 was removed from the cluster"));
}

TEST_CASE("a node that was away comes back through the one member that it still knows") {
    keyed_cluster c(3);
    c.members.erase(3);
    REQUIRE_FALSE(c.run(4, c.invite(1, node_id(2))).code);
    REQUIRE(becomes(c, 4, "1 3 4"));
    c.members.erase(2);
    REQUIRE(change(c, 1, member_change::what::transfer, 4).outcome == change_result::what::done);
    REQUIRE_FALSE(c.run(3).code);
    CHECK(commits(c, 3));
}

TEST_CASE("members that have moved find each other through one that has not") {
    keyed_cluster c(3);
    c.members.clear();
    REQUIRE_FALSE(c.run(3).code);
    REQUIRE_FALSE(c.run(1, {}, "moved1").code);
    REQUIRE_FALSE(c.run(2, {}, "moved2").code);
    CHECK(commits(c, 1));
    CHECK(c.rt.run_until([&] { return c.at(1).node->members().list.at(1).address == "moved2"; }, 1min));
    CHECK(commits(c, 2));
}

TEST_CASE("a leader hands over faster than an election") {
    keyed_cluster c(3);
    bool done = false;
    const time_point begun = c.rt.now();
    c.at(1).node->hand_over([&] { done = true; });
    REQUIRE(c.rt.run_until([&] { return done; }));
    c.members.erase(1);
    CHECK(commits(c, 2));
    CHECK(c.rt.now() - begun < 500ms);
}

TEST_CASE("a restored founder does not vote, and one from before the first invitation is another cluster") {
    keyed_cluster c(1);
    REQUIRE(commits(c, 1));
    c.copy(1, "alone");
    for (const std::uint64_t machine : {2u, 3u}) REQUIRE_FALSE(c.run(machine, c.invite(1)).code);
    REQUIRE(becomes(c, 1, "1 2 3"));
    c.rt.advance(1s);
    c.members.erase(1);
    c.copy(1, "member");
    SECTION("a later backup") {
        c.put_back(1, "member");
        REQUIRE_FALSE(c.run(1).code);
        CHECK(commits(c, 1));
        c.members.erase(3);
        CHECK_FALSE(commits(c, 2));
    }
    SECTION("a backup that lists only itself") {
        c.put_back(1, "alone");
        REQUIRE_FALSE(c.run(1).code);
        for (const std::uint64_t machine : {4u, 5u}) REQUIRE_FALSE(c.run(machine, c.invite(1)).code);
        REQUIRE(remove(c, 1, 3).outcome == change_result::what::done);  // its own node 3, on machine 5
        c.rt.advance(10s);
        CHECK_FALSE(c.at(3).node->failed());
        CHECK(commits(c, 3));
    }
}

TEST_CASE("an open cluster removes a member, and then starts with its old or its new list of peers") {
    test_cluster c;
    c.start_all();
    REQUIRE(commits(c, 1));
    CHECK(c.at(1).node->invite().refusal == "only a cluster with keys takes invitations");
    c.members.erase(3);
    REQUIRE(remove(c, 1, 3).outcome == change_result::what::done);
    c.rt.advance(1s);
    c.members.clear();
    REQUIRE_FALSE(c.start(1).started->code);
    replicated_options shorter = c.options(2);
    shorter.peers.pop_back();
    REQUIRE_FALSE(c.start(2, shorter).started->code);
    CHECK(commits(c, 2));
    CHECK(roles(c, 2) == "1 2");
    REQUIRE_FALSE(c.start(3).started->code);
    CHECK(c.rt.run_until([&] { return c.at(3).node->failed(); }));
}

TEST_CASE("a learner stops if the only voter returns with an older state") {
    keyed_cluster c(2);
    REQUIRE(commits(c, 2));
    c.rt.advance(1s);
    c.members.erase(1);
    c.copy(1, "backup");
    REQUIRE_FALSE(c.run(1).code);
    REQUIRE(commits(c, 2));
    c.members.erase(1);
    c.put_back(1, "backup");
    c.adjust = [](replicated_options& o) { o.state_moved = true; };
    REQUIRE_FALSE(c.run(1).code);
    REQUIRE(c.rt.run_until([&] { return c.at(2).node->failed(); }, 1min));
    CHECK(c.at(2).observer.tell("the cluster has lost commits that this node has"));
}

TEST_CASE("the only voter can move with its state") {
    keyed_cluster c(2);
    REQUIRE(commits(c, 2));
    c.members.erase(1);
    c.copy(1, "moved");
    c.put_back(1, "moved");
    c.adjust = [](replicated_options& o) { o.state_moved = true; };
    REQUIRE_FALSE(c.run(1).code);
    CHECK(commits(c, 2));
}

TEST_CASE("a restored learner that became a voter keeps its vote when its state is declared up to date") {
    keyed_cluster c(2);
    REQUIRE(commits(c, 2));
    c.members.erase(2);
    c.copy(2, "backup");
    c.put_back(2, "backup");
    REQUIRE_FALSE(c.run(2).code);
    REQUIRE_FALSE(c.run(3, c.invite(1)).code);
    REQUIRE(becomes(c, 2, "1 2 3"));
    c.rt.advance(1s);
    c.adjust = [](replicated_options& o) { o.state_moved = true; };
    REQUIRE_FALSE(c.run(2).code);
    c.members.erase(3);
    CHECK(commits(c, 2));
}

TEST_CASE("members that have all moved find each other if each is told one address") {
    keyed_cluster c(3);
    c.members.clear();
    REQUIRE_FALSE(c.run(1, {}, "moved1").code);
    for (const std::uint64_t machine : {2u, 3u}) {
        c.adjust = [](replicated_options& o) { o.peers = {{node_id(1), "moved1"}}; };
        REQUIRE_FALSE(c.run(machine, {}, "moved" + std::to_string(machine)).code);
    }
    c.rt.advance(10s);
    c.members.erase(1);
    CHECK(commits(c, 2));
}

TEST_CASE("a member that starts without an address uses its stored one, and can invite") {
    keyed_cluster c(2);
    c.rt.advance(1s);
    c.adjust = [](replicated_options& o) { o.listen.clear(); };
    REQUIRE_FALSE(c.run(1).code);
    CHECK_FALSE(c.run(3, c.invite(1)).code);
}

TEST_CASE("a node that the founders omit waits quietly, is added on any node, and votes after a promotion") {
    founded_cluster c;
    REQUIRE_FALSE(c.run(4).code);
    c.rt.advance(1min);
    CHECK(c.at(4).node->waiting_for() == "a member to add it, since the founders do not include node 4");
    CHECK(c.at(4).observer.text.empty());
    const std::uint64_t asker = GENERATE(1u, 2u, 4u);
    REQUIRE(c.add(asker == 4 ? 3 : asker, 4) == "done");
    CHECK(c.at(4).machine.commands.size() == 1);
    CHECK(c.add(asker, 4) == "done");
    CHECK(roles(c, asker) == "1 2 3 (4)");
    REQUIRE(c.promote(asker, 4) == "done");
    CHECK(roles(c, asker) == "1 2 3 4");
    CHECK(c.promote(3, 4) == "done");
    for (const auto& [id, m] : c.members)
        for (const char* warning : {"refused", "does not"}) CHECK_FALSE(m->observer.tell(warning));

    REQUIRE(remove(c, 4, 1).outcome == change_result::what::done);
    REQUIRE(c.rt.run_until([&] { return c.at(1).node->failed(); }));
    CHECK(c.at(1).node->failure() == errc::removed);
    REQUIRE_FALSE(c.run(4).code);
    c.members.erase(2);
    CHECK(commits(c, 3));
}

TEST_CASE("a node is added after all founders have gone, and again finds its cluster after a wipe") {
    founded_cluster c(1);
    REQUIRE_FALSE(c.run(2).code);
    REQUIRE(c.ask(1, {member_change::what::replace, node_id(2), false, "node2", node_id(1)}) == "done");
    c.members.erase(1);
    REQUIRE_FALSE(c.run(3).code);
    REQUIRE(c.add(2, 3) == "done");
    CHECK(roles(c, 2) == "2 (3)");
    c.wipe(3);
    REQUIRE_FALSE(c.run(3).code);
    CHECK(commits(c, 3));
}

TEST_CASE("a dead member of an open cluster is replaced at its address") {
    founded_cluster c;
    c.members.erase(2);
    REQUIRE_FALSE(c.run(4, [](replicated_options& o) { o.listen = "node2"; }).code);
    CHECK(c.add(3, 4, "node2") == "node2 is the address of node 2");
    const member_change swap{member_change::what::replace, node_id(4), false, "node2", node_id(2)};
    REQUIRE(c.ask(3, swap) == "done");
    CHECK(roles(c, 3) == "1 3 4");
    CHECK(c.ask(4, swap) == "done");
    c.members.erase(1);
    CHECK(commits(c, 4));
}

TEST_CASE("a wrong addition is refused with its reason, and a waiting node goes on waiting") {
    founded_cluster c;
    for (const std::uint64_t id : {4u, 5u}) REQUIRE_FALSE(c.run(id).code);
    REQUIRE(c.add(2, 5) == "done");
    CHECK(c.add(2, 4) ==
          "node 4 cannot be added: a new member needs an id above 5, the highest that this cluster has used");
    CHECK(c.add(2, 0) == "0 is no node id");
    CHECK(c.add(2, 5, "elsewhere") == "node 5 is already a member, at node5");
    for (const std::string& address : {std::string("two\nlines"), std::string(100'000, 'a')})
        CHECK(c.add(2, 6, address) == "the address of node 6 is not a HOST:PORT that other nodes can reach");
    CHECK(c.ask(2, {member_change::what::replace, node_id(6), false, "node6", node_id(9)}) == "node 9 is not a member");
    CHECK(roles(c, 2) == "1 2 3 (5)");
    CHECK(c.at(4).observer.text.empty());

    keyed_cluster keyed(1);
    CHECK(change(keyed, 1, {member_change::what::add, node_id(2), false, "node2"}).text ==
          "this cluster has keys: a new node joins it with an invitation");
}

TEST_CASE("a voter whose disk was wiped or restored votes again after a promotion") {
    founded_cluster c;
    c.members.erase(3);
    c.copy(3, "backup");
    if (GENERATE(true, false)) c.wipe(3);
    else c.put_back(3, "backup");
    REQUIRE_FALSE(c.run(3).code);
    REQUIRE(c.promote(1, 3) == "done");
    c.rt.advance(1s);
    REQUIRE_FALSE(c.run(3).code);
    c.members.erase(1);
    CHECK(commits(c, 3));
    CHECK(c.promote(3, 1) == "done");  // a voter that is merely down
    // Only a node that has given up its vote may start without its log.
    c.members.erase(3);
    std::filesystem::remove_all(c.directory(3) + "/wal");
    CHECK(says(c.run(3), "is missing"));
}

TEST_CASE("a demoted member stays a learner, also the leader of a cluster with keys") {
    keyed_cluster c(3);
    REQUIRE(change(c, 1, member_change::what::demote, 1).outcome == change_result::what::done);
    c.rt.advance(10s);
    CHECK(roles(c, 1) == "(1) 2 3");
    CHECK(commits(c, 1));
    REQUIRE(change(c, 1, member_change::what::promote, 1).outcome == change_result::what::done);
    CHECK(roles(c, 1) == "1 2 3");
}

TEST_CASE("a demotion is refused if it loses the majority or the last voter") {
    founded_cluster c;
    c.members.erase(3);
    c.rt.advance(5s);
    CHECK(c.demote(1, 2) == "without node 2, the voters would need node 3 to answer and vote");
    REQUIRE(c.demote(1, 3) == "done");
    REQUIRE(c.demote(1, 2) == "done");
    CHECK(c.demote(2, 1) == "node 1 is the last voter");
    CHECK(c.demote(2, 7) == "node 7 is not a member");
}

TEST_CASE("the list of founders counts only for an empty state directory") {
    founded_cluster c;
    c.members.clear();
    c.founders = {{node_id(1), "wrong"}, {node_id(7), "wrong"}};
    REQUIRE_FALSE(c.run(2).code);
    CHECK(says(c.run(4), "wrong is listed twice"));
    c.founders.clear();
    REQUIRE_FALSE(c.run(1).code);
    CHECK(commits(c, 2));
    CHECK(c.at(2).node->members().list.at(0).address == "node1");
}

TEST_CASE("a cluster that was formed from lists of peers takes a new member") {
    test_cluster c;
    c.start_all();
    std::filesystem::create_directory(c.directory(4));
    replicated_options o = c.options(4);
    o.founders = std::exchange(o.peers, {});
    REQUIRE_FALSE(c.start(4, o).started->code);
    REQUIRE(change(c, 3, {member_change::what::add, node_id(4), false, "node4"}).outcome == change_result::what::done);
    CHECK(commits(c, 4));
}

TEST_CASE("the survivor of a lost majority founds a new cluster once, which the old members cannot enter") {
    founded_cluster c;
    REQUIRE(c.all_have(1));
    c.members.clear();
    const auto anew = [](replicated_options& o) { o.found_anew = "after the fire"; };
    REQUIRE_FALSE(c.run(2, anew).code);
    REQUIRE(commits(c, 2));
    CHECK(c.at(2).machine.commands.size() == 2);
    CHECK(c.add(2, 3).starts_with("node 3 cannot be added"));
    for (const std::uint64_t id : {1u, 3u, 4u}) REQUIRE_FALSE(c.run(id).code);
    REQUIRE(c.add(2, 4) == "done");
    for (const std::uint64_t id : {1u, 3u}) {
        REQUIRE(c.rt.run_until([&] { return c.at(id).node->failed(); }));
        CHECK(c.at(id).observer.tell("has a successor"));
    }
    for (const std::uint64_t id : {2u, 4u}) REQUIRE_FALSE(c.run(id, anew).code);
    REQUIRE(commits(c, 4));
    CHECK(roles(c, 4) == "2 (4)");
    CHECK(c.at(4).machine.commands.size() == 3);

    const auto again = [](replicated_options& o) { o.found_anew = "after the flood"; };
    CHECK(says(c.run(4, again), "the cluster is alive"));
    c.members.erase(2);
    REQUIRE_FALSE(c.run(4, again).code);
    CHECK(roles(c, 4) == "4");
    CHECK(c.run(5, anew).option == start_option::found_anew);
}

TEST_CASE("an earlier name founds nothing again, not even on a member that has joined later") {
    founded_cluster c;
    REQUIRE(c.all_have(1));
    c.members.clear();
    const auto named = [](const char* name) { return [name](replicated_options& o) { o.found_anew = name; }; };
    for (const char* name : {"first", "second"}) REQUIRE_FALSE(c.run(2, named(name)).code);
    REQUIRE_FALSE(c.run(4).code);
    REQUIRE(c.add(2, 4) == "done");
    REQUIRE(commits(c, 4));
    for (const std::uint64_t id : {2u, 4u}) REQUIRE_FALSE(c.run(id, named("first")).code);
    REQUIRE(commits(c, 4));
    CHECK(roles(c, 4) == "2 (4)");

    REQUIRE_FALSE(c.run(1).code);
    CHECK(c.rt.run_until([&] { return c.at(1).node->failed(); }));  // two rescues later
    CHECK(says(c.run(3, named("first")), "already founded anew"));
}

TEST_CASE("two members that found anew at the same time are both refused") {
    founded_cluster c;
    REQUIRE(c.all_have(1));
    c.members.clear();
    std::deque<test_cluster::member> both;
    std::vector<start_result> results;
    for (const std::uint64_t id : {1u, 2u}) {
        replicated_options o = c.options(id);
        o.found_anew = "shared";
        test_cluster::member& m = both.emplace_back(c.net);
        m.node.emplace(o, m.machine, c.rt, c.fs, m.streams, m.observer);
        m.node->start([&](const start_result& why) { results.push_back(why); });
    }
    REQUIRE(c.rt.run_until([&] { return results.size() == 2; }));
    for (const start_result& why : results) CHECK(says(why, "on one node only"));
}

TEST_CASE("the former members of a cluster with keys stop when they reach its successor") {
    keyed_cluster c(3);
    REQUIRE(commits(c, 3));
    c.members.clear();
    c.adjust = [](replicated_options& o) { o.found_anew = "rescue"; };
    REQUIRE_FALSE(c.run(3).code);
    REQUIRE_FALSE(c.run(1).code);
    REQUIRE(c.rt.run_until([&] { return c.at(1).node->failed(); }));
    CHECK(c.at(1).observer.tell("has a successor"));

    c.members.clear();  // the stop has destroyed nothing
    for (const std::uint64_t id : {1u, 2u}) REQUIRE_FALSE(c.run(id).code);
    CHECK(commits(c, 1));
}

TEST_CASE("a backup of a member with a key founds a cluster beside the original, and invites") {
    keyed_cluster c(3);
    REQUIRE(commits(c, 3));
    c.members.erase(3);
    c.copy(3, "7");
    REQUIRE_FALSE(c.run(3).code);
    const auto anew = [](replicated_options& o) { o.found_anew = "rehearsal"; };
    c.adjust = anew;
    CHECK(says(c.run(7, c.invite(1)), "takes no invitation"));
    c.adjust = anew;
    CHECK(says(c.run(8), "belongs to no cluster"));
    c.adjust = anew;
    REQUIRE_FALSE(c.run(7).code);
    CHECK_FALSE(c.at(7).observer.tell("does not vote"));
    REQUIRE_FALSE(c.run(8, c.invite(7)).code);
    REQUIRE(commits(c, 8));
    CHECK(c.at(8).machine.commands.size() == 2);
    CHECK(roles(c, 8) == "3 (4)");
    CHECK(commits(c, 3));
    CHECK(roles(c, 3) == "1 2 3");
}

TEST_CASE("a founding anew that is interrupted at any step ends at the next start") {
    test_cluster c;
    c.start_all();
    REQUIRE(commits(c, 2));
    c.members.clear();
    c.copy(2, "before");
    replicated_options o = c.options(2);
    o.peers.clear();
    o.found_anew = "again";
    for (int steps = 1, done = 0; done == 0; ++steps) {
        c.put_back(2, "before");
        {
            test_cluster::member m(c.net);
            m.node.emplace(o, m.machine, c.rt, c.fs, m.streams, m.observer);
            m.node->start([&](const start_result&) { done = steps; });
            int left = steps;
            c.rt.run_until([&] { return left-- == 0; });
        }
        c.rt.run_until_idle();
        REQUIRE_FALSE(c.start(2, o).started->code);
        REQUIRE(commits(c, 2));
        CHECK(c.at(2).machine.commands.size() == 2);
        CHECK(roles(c, 2) == "2");
        c.members.clear();
        c.rt.run_until_idle();
    }
}
