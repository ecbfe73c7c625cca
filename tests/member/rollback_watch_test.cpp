#include <lockstep/member/rollback_watch.hpp>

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
