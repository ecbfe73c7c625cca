// Which lasting problems reach a node's log, and that each is logged once when it begins and once when it is over.
#include <tests/catch.hpp>

#include <lockstep/folder/node/report/status_changes.hpp>

#include <string>
#include <vector>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

/// Passes one status a second to status_changes. The cluster is healthy at first.
struct log_of_a_node {
    log_of_a_node() {
        status.set_state(node_state::ready);
        for (const std::uint64_t id : {2u, 3u}) {
            peer_status peer;
            peer.id = node_id(id);
            peer.address = "127.0.0.1:800" + std::to_string(id);
            peer.connected = true;
            status.peers.push_back(peer);
        }
    }

    /// Advances time, and returns the lines that are logged meanwhile.
    std::vector<std::string> pass(int seconds) {
        std::vector<std::string> lines;
        for (int i = 0; i < seconds; ++i) {
            now += 1s;
            for (const report& r : changes.update(status, now)) lines.push_back(r.text);
        }
        return lines;
    }

    node_status status;
    status_changes changes;
    time_point now = time_point(1h);
};

using lines = std::vector<std::string>;

}  // namespace

TEST_CASE("nothing is logged while all is well") {
    log_of_a_node node;
    CHECK(node.pass(100).empty());
}

TEST_CASE("an unreachable node is logged once, and once when it is back") {
    log_of_a_node node;
    node.status.peers[1].connected = false;
    CHECK(node.pass(60) == lines{"node 3 (127.0.0.1:8003) is unreachable"});
    node.status.peers[1].connected = true;
    CHECK(node.pass(60) == lines{"node 3 is reachable again"});
}

TEST_CASE("a learner that cannot be reached is logged as away") {
    log_of_a_node node;
    node.status.members.list.emplace_back().id = node_id(3);
    node.status.peers[1].connected = false;
    CHECK(node.pass(60) == lines{"node 3 is away"});
    node.status.peers[1].connected = true;
    CHECK(node.pass(60) == lines{"node 3 is back"});
}

TEST_CASE("an unreachable node that is removed is not logged as back") {
    log_of_a_node node;
    node.status.peers[1].connected = false;
    CHECK(node.pass(60).size() == 1);
    node.status.peers.pop_back();
    CHECK(node.pass(60).empty());
}

TEST_CASE("a node that is connected and silent is unreachable") {
    log_of_a_node node;
    node.status.peers[0].silent = 10s;
    CHECK(node.pass(10) == lines{"node 2 (127.0.0.1:8002) is unreachable"});
}

TEST_CASE("a connection that is lost for a moment is not logged") {
    log_of_a_node node;
    node.status.peers[0].connected = false;
    CHECK(node.pass(1).empty());
    node.status.peers[0].connected = true;
    CHECK(node.pass(10).empty());
}

TEST_CASE("an unreadable file is logged once, although each scan briefly clears it from the status") {
    log_of_a_node node;
    const named_paths none;
    named_paths unreadable;
    unreadable.add("secret", "cannot be read");
    lines all;
    for (int look = 0; look < 10; ++look) {
        node.status.skipped = unreadable;
        for (auto& line : node.pass(9)) all.push_back(line);
        node.status.skipped = none;
        for (auto& line : node.pass(1)) all.push_back(line);
    }
    CHECK(all == lines{"secret is not replicated: cannot be read"});
    CHECK(node.pass(10) == lines{"secret is no longer skipped: it can be replicated, or was removed"});
}

TEST_CASE("only the end of a write failure is logged, because the node reports its beginning itself") {
    log_of_a_node node;
    node.status.unwritable.add("a", "permission denied");
    CHECK(node.pass(10).empty());
    node.status.unwritable = {};
    CHECK(node.pass(10) == lines{"a is no longer unwritable: it was written or removed"});
}

TEST_CASE("held files, which the node reports itself, are not logged as skipped") {
    log_of_a_node node;
    node.status.held.add("gone", "it is missing here");
    node.status.skipped.add("gone", "it is missing here");
    CHECK(node.pass(10).empty());
}

TEST_CASE("a slow barrier is logged with the reason for its wait, and again when it ends") {
    log_of_a_node node;
    node.status.barrier = waiting_barrier{1s, "node 3 is not in sync yet"};
    CHECK(node.pass(1).empty());
    node.status.barrier->age = 5s;
    CHECK(node.pass(20) == lines{"a barrier is still waiting: node 3 is not in sync yet"});
    node.status.barrier = std::nullopt;
    CHECK(node.pass(20) == lines{"the waiting barrier has ended"});
}

TEST_CASE("the end of a short failure to write is logged, because the node has logged its beginning") {
    log_of_a_node node;
    node.status.unwritable.add("a", "permission denied");
    CHECK(node.pass(1).empty());
    node.status.unwritable = {};
    CHECK(node.pass(10) == lines{"a is no longer unwritable: it was written or removed"});
}

TEST_CASE("the end of a conflict is logged when its copy is gone, but not when it only moves or gets old") {
    log_of_a_node node;
    node.status.conflict_copies = {{"d/a.conflict-n2-7", node_id(2), log_index(7), 1s}};
    CHECK(node.pass(10).empty());
    SECTION("removed") {
        node.status.conflict_copies.clear();
        CHECK(node.pass(10) == lines{"the conflict copy d/a.conflict-n2-7 was renamed or removed"});
    }
    SECTION("its directory is moved") {
        node.status.conflict_copies[0].path = "e/a.conflict-n2-7";
        CHECK(node.pass(10).empty());
    }
    SECTION("a day old") {
        node.status.conflict_copies[0].age = 24h - 1s;
        CHECK(node.pass(1).empty());
        node.status.conflict_copies.clear();
        CHECK(node.pass(10).empty());
    }
}
