#include <lockstep/cluster/member/changes/grant.hpp>
#include <lockstep/cluster/member/changes/next_move.hpp>

#include <tests/catch.hpp>

#include <cstdint>
#include <string>
#include <vector>

using namespace lockstep;

namespace {

using ids = std::vector<std::uint64_t>;

/// A configuration with keys, whose members are all healthy until the test says otherwise.
struct moves {
    explicit moves(const ids& voters, const ids& learners = {}) {
        c.keyed = true;
        for (const std::uint64_t id : voters) c.voters[add(id)] = disk_id::from(id, 1);
        for (const std::uint64_t id : learners) add(id);
    }
    node_id add(std::uint64_t id) {
        c.members[node_id(id)] = {"host" + std::to_string(id), key_of(id), false, no_node, {}};
        c.highest = std::max(c.highest, node_id(id));
        progress[node_id(id)] = {true, disk_id::from(id, 1), {}, true, {{}, true, true, true, true}, /*stored=*/true};
        return node_id(id);
    }
    static public_key key_of(std::uint64_t id) { return {{static_cast<std::uint8_t>(id)}}; }

    raft::member_record& record(std::uint64_t id) { return c.members.at(node_id(id)); }
    member_progress& of(std::uint64_t id) { return progress.at(node_id(id)); }
    void down(std::uint64_t id) { progress.erase(node_id(id)); }
    void links(std::uint64_t id, const ids& peers) {
        member_standing& standing = of(id).standing.emplace();
        for (const std::uint64_t peer : peers) standing.linked.emplace_back(peer);
    }

    /// Returns the refusal.
    std::string ask(const change_request& request) {
        granted_request granted = grant(c, request, progress);
        if (granted.next) c = *granted.next;
        return granted.refusal;
    }
    /// Returns the refusal. The newcomer is healthy.
    std::string join(newcomer_role role, std::uint64_t replaces = 0) {
        const std::uint64_t id = c.highest.value + 1;
        const public_key key{{static_cast<std::uint8_t>(id), static_cast<std::uint8_t>(id >> 8)}};
        progress[node_id(id)] = {true, disk_id::from(id, 1), {}, true, {{}, true, true, true, true}, /*stored=*/true};
        return ask({.node = node_id(replaces),
                    .seen = c.highest,
                    .key = key,
                    .address = "host" + std::to_string(id),
                    .role = role});
    }
    std::string remove(std::uint64_t id, bool force = false) {
        return ask({.kind = change_request::what::remove, .node = node_id(id), .force = force});
    }
    /// Makes all moves that are possible, and returns what the next one waits for.
    std::string settle() {
        for (;; ++made) {
            const member_move move = next_move(c, progress);
            if (!move.next) return move.waits_for;
            REQUIRE(made < 20);
            REQUIRE(raft::is_valid(*move.next));
            c = *move.next;
        }
    }
    template <class Map>
    static ids ids_of(const Map& map) {
        ids all;
        for (const auto& each : map) all.push_back(each.first.value);
        return all;
    }
    ids voters() const { return ids_of(c.voters); }
    ids members() const { return ids_of(c.members); }

    raft::configuration c;
    progress_map progress;
    int made = 0;
};

}  // namespace

TEST_CASE("learners become voters only to make three or five, and in one step") {
    const auto [voters, learners, expected] = GENERATE(table<ids, ids, ids>({
        {{1}, {2}, {1}},
        {{1}, {2, 3}, {1, 2, 3}},
        {{1}, {2, 3, 4}, {1, 2, 3}},
        {{1, 2}, {3}, {1, 2, 3}},
        {{1, 2, 3}, {4}, {1, 2, 3}},
        {{1, 2, 3}, {4, 5, 6}, {1, 2, 3, 4, 5}},
        {{1, 2, 3, 4, 5}, {6, 7}, {1, 2, 3, 4, 5}},
    }));
    moves m(voters, learners);
    CHECK(m.settle().empty());
    CHECK(m.voters() == expected);
    CHECK(m.made == (voters == expected ? 0 : 1));
}

TEST_CASE("a learner is promoted only if it would not hold up commits") {
    moves m({1}, {2, 3});
    std::string expected;
    SECTION("it is down") {
        m.down(3);
        expected = "node 3 to answer";
    }
    SECTION("its first copy is not complete") {
        m.record(3).joining = true;
        m.of(3).report.in_sync = false;
        expected = "node 3 to complete its first copy";
    }
    SECTION("its log is behind") {
        m.of(3).follows = false;
        expected = "node 3 to catch up";
    }
    SECTION("its disk is full") {
        m.of(3).report.has_room = false;
        expected = "node 3 to have free disk space";
    }
    CHECK(m.settle() == expected);
    CHECK(m.voters() == ids{1});
}

TEST_CASE("an addition says that the newcomer does not answer, as with a wrong address") {
    moves m({1, 2, 3}, {4});
    m.record(4).joining = true;
    m.of(4).report.in_sync = false;
    CHECK(m.settle() == "node 4 to complete its first copy");
    m.down(4);
    CHECK(m.settle() == "node 4 to answer");
}

TEST_CASE("nobody is promoted unasked while a voter is away") {
    moves m({1, 2, 3}, {4, 5});
    m.down(2);
    CHECK(m.settle() == "node 2 to answer and vote");
    CHECK(m.voters() == ids{1, 2, 3});
}

TEST_CASE("a newcomer swaps places with a dead voter in one step, and the dead one is dropped") {
    moves m({1, 2, 3}, {4});
    m.record(4).replaces = node_id(2);
    m.down(2);
    m.c = *next_move(m.c, m.progress).next;
    CHECK(m.voters() == ids{1, 3, 4});
    CHECK(m.c.voters.at(node_id(4)) == m.of(4).disk);
    CHECK(m.settle().empty());
    CHECK(m.members() == ids{1, 3, 4});
}

TEST_CASE("voters change only if both sets have a majority that answers with its listed disks") {
    moves m({1, 2, 3});
    REQUIRE(m.remove(2).empty());
    if (GENERATE(true, false)) m.down(3);
    else m.of(3).disk = disk_id::from(3, 2);
    CHECK(m.settle() == "node 3 to answer and vote");
    CHECK(m.voters() == ids{1, 2, 3});
}

TEST_CASE("a joint step waits for the disks that it needs, and the sick voter can be replaced meanwhile") {
    moves m({1, 2, 3});
    m.of(2).stored = false;
    const auto kind = GENERATE(change_request::what::remove, change_request::what::demote);
    REQUIRE(m.ask({.kind = kind, .node = node_id(3)}).empty());
    CHECK(m.settle() == "node 2 to store the change on disk");
    CHECK(m.voters() == ids{1, 2, 3});
    m.add(4);
    m.record(4).replaces = node_id(2);
    CHECK(m.settle().empty());
    CHECK(m.voters() == ids{1, 4});
}

TEST_CASE("a voter that reports a hanging disk is not counted on, and is dropped without its last edits") {
    moves m({1, 2, 3});
    m.of(2).standing = member_standing{.disk_hangs = true};
    m.of(2).report.flushed = false;
    CHECK(m.remove(3) == "without node 3, the voters would need node 2 to answer and vote");
    REQUIRE(m.remove(2).empty());
    CHECK(m.settle().empty());
    CHECK(m.members() == ids{1, 3});
}

TEST_CASE("only learners that reach all future voters are promoted unasked") {
    moves m({1}, {2, 3, 4});
    for (const std::uint64_t id : ids{2, 3, 4}) m.links(id, {1});
    CHECK(m.settle().empty());
    CHECK(m.voters() == ids{1});
    SECTION("two of them connect") {
        m.links(3, {1, 4});
        m.links(4, {1, 3});
        m.settle();
        CHECK(m.voters() == ids{1, 3, 4});
    }
    SECTION("one is promoted on request") {
        REQUIRE(m.ask({.kind = change_request::what::promote, .node = node_id(2)}).empty());
        m.of(2).follows = false;
        m.settle();
        CHECK(m.voters() == ids{1});
        m.of(2).follows = true;
        m.settle();
        CHECK(m.voters() == ids{1, 2});
    }
}

TEST_CASE("a removal that would leave no majority is refused, and does not come back later") {
    moves m({1, 2, 3});
    m.down(3);
    CHECK(m.remove(2) == "without node 2, the voters would need node 3 to answer and vote");
    REQUIRE(m.remove(3).empty());
    CHECK(m.settle().empty());
    CHECK(m.members() == ids{1, 2});
}

TEST_CASE("a member is dropped only after a majority holds every content, and it has sent its edits") {
    moves m({1, 2, 3});
    m.of(2).report.audited = false;
    m.of(3).report.flushed = false;
    REQUIRE(m.remove(3).empty());
    CHECK(m.settle() == "node 2 to hold every content");
    CHECK(m.voters() == ids{1, 2});
    m.of(2).report.index = log_index(1);
    m.of(2).report.has_room = false;
    CHECK(m.settle().ends_with("no room for contents or their spares on node 2"));
    m.of(2).report.audited = true;
    CHECK(m.settle() == "node 3 to send its last edits");
    CHECK_FALSE(is_fulfilled(m.c, {.kind = change_request::what::remove, .node = node_id(3)}));
    if (GENERATE(true, false)) m.of(3).report.flushed = true;
    else REQUIRE(m.remove(3, /*force=*/true).empty());
    CHECK(m.settle().empty());
    CHECK(is_fulfilled(m.c, {.kind = change_request::what::remove, .node = node_id(3)}));
}

TEST_CASE("force does not skip the joint step") {
    moves m({1, 2, 3});
    REQUIRE(m.remove(3, /*force=*/true).empty());
    CHECK(m.voters() == ids{1, 2, 3});
}

TEST_CASE("the last voter and a stranger cannot be removed, and a removal can be repeated") {
    moves m({1, 2}, {3});
    CHECK(m.remove(9) == "node 9 is not a member");
    CHECK(m.remove(3).empty());
    CHECK(m.remove(1).empty());
    CHECK(m.remove(2) == "node 2 is the last voter");
    CHECK(m.settle().empty());
    CHECK(m.remove(1).empty());
    CHECK(m.members() == ids{2});
}

TEST_CASE("a key is added once, under an id that no member ever had") {
    moves m({1, 2, 3});
    const change_request add{.seen = node_id(3), .key = moves::key_of(4), .address = "new"};
    REQUIRE(m.ask(add).empty());
    REQUIRE(m.ask(add).empty());
    CHECK(m.members() == ids{1, 2, 3, 4});
    CHECK(m.record(4).joining);

    REQUIRE(m.remove(4, /*force=*/true).empty());
    REQUIRE(m.ask(add).empty());  // a late copy of the request
    CHECK(m.members() == ids{1, 2, 3});
    REQUIRE(m.ask({.seen = node_id(4), .key = moves::key_of(5), .address = "new"}).empty());
    CHECK(m.members() == ids{1, 2, 3, 5});
}

TEST_CASE("a newcomer may take the address of a member only if that does not answer") {
    moves m({1, 2, 3});
    const change_request add{.seen = node_id(3), .key = moves::key_of(4), .address = "host2"};
    CHECK(m.ask(add) == "host2 is the address of node 2");
    m.down(2);
    CHECK(m.ask(add).empty());
}

TEST_CASE("the leader writes the address that a member gives") {
    moves m({1, 2, 3});
    m.of(2).address = "moved";
    CHECK(m.settle().empty());
    CHECK(m.record(2).address == "moved");
}

TEST_CASE("a voter with another disk is demoted, and promoted once it holds that entry") {
    moves m({1, 2, 3}, {4});
    m.of(3).disk = disk_id::from(3, 2);
    m.of(3).report.in_sync = false;
    CHECK(m.settle().empty());
    REQUIRE(m.ask({.kind = change_request::what::promote, .node = node_id(3)}).empty());
    CHECK(m.settle() == "node 3 to catch up");
    CHECK(m.voters() == ids{1, 2});  // node 4 does not take its place
    m.of(3).report.in_sync = true;
    CHECK(m.settle().empty());
    CHECK(m.voters() == ids{1, 2, 3});
    CHECK(m.c.voters.at(node_id(3)) == disk_id::from(3, 2));

    m.of(3).disk = disk_id::from(3, 3);  // a second loss needs a second request
    CHECK(m.settle().empty());
    CHECK(m.c.voters.at(node_id(3)) == disk_id::from(3, 2));
}

TEST_CASE("promotions that are not yet made count against the limit of voters") {
    moves m({1, 2, 3, 4, 5, 6, 7, 8}, {9, 10});
    REQUIRE(m.ask({.kind = change_request::what::promote, .node = node_id(9)}).empty());
    CHECK(m.ask({.kind = change_request::what::promote, .node = node_id(10)}) == "a cluster has at most 9 voters");
}

TEST_CASE("an open cluster takes no removed id again, and no more members than its limit") {
    moves m({1});
    m.c.keyed = false;
    const auto add = [&](std::uint64_t id) {
        return m.ask({.kind = change_request::what::add_named, .node = node_id(id), .address = std::to_string(id)});
    };
    REQUIRE(add(2).empty());
    REQUIRE(m.remove(2, /*force=*/true).empty());
    CHECK(add(2).starts_with("node 2 cannot be added"));
    for (std::uint64_t id = 3; m.c.members.size() < raft::members_max; ++id) REQUIRE(add(id).empty());
    CHECK(add(100) == "a cluster has at most 64 members");
}

TEST_CASE("a witness gets a vote only if the data members are too few") {
    moves m({1}, {2});
    REQUIRE(m.join(newcomer_role::witness).empty());
    CHECK(m.join(newcomer_role::witness) == "a cluster has at most one witness, and node 3 is one");
    REQUIRE(m.join(newcomer_role::member).empty());
    m.settle();
    CHECK(m.voters() == ids{1, 2, 4});
    REQUIRE(m.remove(4).empty());
    m.settle();
    CHECK(m.voters() == ids{1, 2, 3});
    REQUIRE(m.remove(2).empty());
    CHECK(m.remove(1) == "node 1 is the last voter with data");
    m.settle();
    CHECK(m.voters() == ids{1});
    CHECK_FALSE(m.ask({.kind = change_request::what::promote, .node = node_id(3)}).empty());
}

TEST_CASE("beside a witness, a drop needs the audits of both data voters") {
    moves m({1, 2});
    REQUIRE(m.join(newcomer_role::witness).empty());
    REQUIRE(m.join(newcomer_role::learner).empty());
    m.settle();
    m.of(2).report.audited = false;
    REQUIRE(m.remove(4).empty());
    CHECK(m.settle() == "node 2 to hold every content");
}

TEST_CASE("a replacement has the role of the old member") {
    const auto role = GENERATE(newcomer_role::learner, newcomer_role::reader, newcomer_role::witness);
    moves m({1, 2});
    REQUIRE(m.join(role).empty());
    m.settle();
    m.down(3);
    REQUIRE(m.join(newcomer_role::member, 3).empty());
    CHECK(m.settle().empty());
    CHECK(m.members() == ids{1, 2, 4});
    CHECK(m.record(4).kind == kind_for(role));
    CHECK(m.c.is_voter(node_id(4)) == (role == newcomer_role::witness));
}

TEST_CASE("at the limit, a new reader displaces only one that has long been silent") {
    moves m({1});
    for (std::size_t i = 0; i < raft::readers_max; ++i) REQUIRE(m.join(newcomer_role::reader).empty());
    m.of(7) = {.silent_for = reader_silence_max / 2};
    CHECK(m.join(newcomer_role::reader) == "a cluster has at most 256 readers");
    m.of(8) = {.silent_for = 3 * reader_silence_max};
    m.of(9) = {.silent_for = 2 * reader_silence_max};
    REQUIRE(m.join(newcomer_role::reader).empty());
    CHECK(m.c.has_removed(node_id(8)));
    CHECK(m.join(newcomer_role::member).empty());
    CHECK(m.settle().empty());  // although readers 7 and 9 never complete their first copy
    CHECK(m.voters() == ids{1});
}
