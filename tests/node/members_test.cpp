// Members that join, are replaced and leave. The names of the machines are not their node ids.
#include <tests/node/replicated_cluster.hpp>

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <utility>

using namespace replicated_test;
using namespace std::chrono_literals;

namespace {

/// The members as a machine sees them, with learners in brackets: "1 2 3 (4)".
std::string roles(cluster& c, std::uint64_t machine) {
    std::string text;
    for (const member_status& m : c.at(machine).node->members().list) {
        const std::string id = std::to_string(m.id.value);
        text += (text.empty() ? "" : " ") + (m.voter ? id : "(" + id + ")");
    }
    return text;
}

bool becomes(cluster& c, std::uint64_t machine, const std::string& expected) {
    const auto is_settled = [&] {
        const raft::core* core = c.at(machine).node->core();
        return core && !core->configuration().value.is_joint() && core->configuration().index <= core->commit_index();
    };
    c.rt.run_until([&] { return roles(c, machine) == expected && is_settled(); }, 1min);
    UNSCOPED_INFO(roles(c, machine) + "\n" + c.at(machine).observer.text);
    return roles(c, machine) == expected;
}

struct keyed_cluster : cluster {
    /// Founds a cluster on machine 1, and lets the machines up to `size` join it.
    explicit keyed_cluster(std::uint64_t size) : cluster(0) {
        REQUIRE_FALSE(run(1).code);
        for (std::uint64_t machine = 2; machine <= size; ++machine) REQUIRE_FALSE(run(machine, invite(1)).code);
        if (size == 3) REQUIRE(becomes(*this, 1, "1 2 3"));
    }

    start_result run(std::uint64_t machine, const std::string& join = {}, const std::string& listen = {}) {
        replicated_options o = options(machine);
        o.id = no_node;
        o.join = join;
        if (!listen.empty()) o.listen = listen;
        if (adjust) std::exchange(adjust, {})(o);
        return *start(machine, std::move(o)).started;
    }
    std::string invite(std::uint64_t machine, node_id replaces = no_node) {
        REQUIRE(rt.run_until([&] { return at(machine).node->leader() != no_node; }));
        return at(machine).node->invite(replaces).invitation;
    }

    std::function<void(replicated_options&)> adjust;  ///< changes the options of the next start
};

change_result change(cluster& c, std::uint64_t machine, member_change::what kind, std::uint64_t node) {
    std::optional<change_result> outcome;
    c.at(machine).node->change_members({kind, node_id(node)}, 20s, [&](change_result r) { outcome = std::move(r); });
    REQUIRE(c.rt.run_until([&] { return outcome.has_value(); }));
    return *outcome;
}
change_result remove(cluster& c, std::uint64_t machine, std::uint64_t node) {
    return change(c, machine, member_change::what::remove, node);
}

bool commits(cluster& c, std::uint64_t machine) {
    const std::size_t before = c.applied;
    return c.propose(machine, "command") && c.rt.run_until([&] { return c.applied > before; }, 1min);
}

bool says(const start_result& result, const std::string& text) {
    UNSCOPED_INFO(result.text);
    return result.code && result.text.find(text) != std::string::npos;
}

}  // namespace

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
    cluster c;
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
    CHECK(c.at(2).observer.tell("node 1 was restored from a backup, and lacks edits that this node has"));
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
