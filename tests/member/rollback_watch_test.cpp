#include <lockstep/cluster/member/rollback_watch.hpp>

#include <tests/catch.hpp>

using namespace lockstep;

TEST_CASE("a follower that repeatedly rejects an index that it had acknowledged has lost entries") {
    rollback_watch watch;
    raft::progress known(node_id(2));
    known.match = log_index(9);
    const raft::append_reply refusal{true, log_index(4), log_index(9), {}},
        earlier{true, log_index(4), log_index(8), {}};
    const raft::append_reply accepted{false, log_index(9), {}, {}};
    SECTION("the loss is reported once") {
        CHECK(!watch.lost_entries(node_id(2), refusal, known));
        CHECK(!watch.lost_entries(node_id(2), refusal, known));
        CHECK(watch.lost_entries(node_id(2), refusal, known));
        CHECK(!watch.lost_entries(node_id(2), refusal, known));
        CHECK(watch.lost_entries(node_id(2)));
        CHECK(!watch.lost_entries(node_id(2), accepted, known));
        CHECK(!watch.lost_entries(node_id(2)));
    }
    SECTION("stale rejections and non-voting followers are ignored") {
        for (int i = 0; i < 9; ++i) {
            CHECK(!watch.lost_entries(node_id(2), earlier, known));
            CHECK(!watch.lost_entries(node_id(2), refusal, known));
            CHECK(!watch.lost_entries(node_id(2), accepted, known));
        }
        known.counts = false;
        for (int i = 0; i < 9; ++i) CHECK(!watch.lost_entries(node_id(2), refusal, known));
    }
}

TEST_CASE("only a session or an acknowledged entry that this disk lacks proves a rollback") {
    node_identity identity;
    identity.disk = disk_id::from(1, 1);
    identity.session = 4;
    raft::initial_state start;
    start.self = node_id(1);
    start.voters = {node_id(1), node_id(2)};
    start.hard = {term(3), no_node};
    start.runs = {{log_index(1), term(2)}};
    start.last_index = log_index(9);
    const raft::core core({}, start, {});
    const auto proves = [&](const stored_promises& known) { return proves_rollback(known, identity, core); };
    CHECK_FALSE(proves({identity.disk, 4, {log_index(9), term(2)}, term(3)}));
    CHECK(proves({identity.disk, 5}));
    CHECK_FALSE(proves({disk_id::from(2, 2), 5}));
    CHECK(proves({identity.disk, 4, {log_index(10), term(3)}, term(3)}));
    CHECK(proves({identity.disk, 4, {log_index(9), term(3)}, term(3)}));
    CHECK_FALSE(proves({identity.disk, 4, {log_index(10), term(2)}, term(2)}));  // a later leader may have removed it
}
