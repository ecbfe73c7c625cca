// What a core saves on the way of a commit: separate commit notices, and memory for entries that everybody has.
#include <tests/raft/bench.hpp>

#include <tests/catch.hpp>

#include <string>

using namespace lockstep;
using namespace lockstep::raft;
using namespace lockstep::raft::test;

namespace {

/// A leader whose newest entry needs one more acknowledgement.
bench about_to_commit() {
    bench b;
    b.lead_and_commit();
    b.acknowledge(third_node);
    b.propose("first");
    b.finish_writes();
    b.sent.clear();
    b.notices = commit_notices::after_applying;
    return b;
}

const std::string large(core::delivered_bytes_max / 4, 'x');

}  // namespace

TEST_CASE("a held commit notice is sent with the next output, unless an append tells the index") {
    bench b = about_to_commit();
    b.acknowledge(second_node);
    REQUIRE(b.committed.back().index == b.raft.last_index());
    CHECK(b.notices_held);
    CHECK(b.sent.empty());
    b.notices = commit_notices::at_once;
    if (GENERATE(false, true)) {
        b.propose("second");
        CHECK(b.take<append_request>().at(0).second.commit == b.raft.commit_index());
    } else {
        b.drain();
        CHECK(b.take<heartbeat>().at(0).second.commit == b.raft.commit_index());
    }
    CHECK_FALSE(b.notices_held);
    CHECK(b.sent.empty());
}

TEST_CASE("a commit notice is not held if the leader has nothing to apply") {
    bench b = about_to_commit();
    b.acknowledge(second_node);
    b.acknowledge(third_node);
    CHECK_FALSE(b.notices_held);
    CHECK(b.take<heartbeat>().size() == 2);
}

TEST_CASE("a commit notice is not held while the leader hands over") {
    bench b = about_to_commit();
    b.step(input::transfer_leadership{second_node});
    REQUIRE(b.raft.transferee() == second_node);
    b.acknowledge(second_node);
    CHECK_FALSE(b.notices_held);
    CHECK(b.take<heartbeat>().at(0).second.commit == b.raft.last_index());
}

TEST_CASE("a leader keeps entries in memory until its slowest follower has them") {
    bench b;
    b.lead_and_commit();
    for (int i = 0; i < 8; ++i) {
        b.propose(large);
        b.finish_writes();
        b.acknowledge(second_node);
    }
    CHECK(b.raft.window_bytes() > 8 * large.size());
    b.from(third_node, b.raft.current_term().value, append_reply{.index = log_index(1)});
    b.acknowledge(third_node);
    CHECK_FALSE(b.fetch);
    CHECK(b.raft.window_bytes() <= core::delivered_bytes_max);
    CHECK(b.raft.window_bytes() > large.size());
}

TEST_CASE("a follower keeps entries in memory until they are committed") {
    bench b;
    append_request append{log_index(0), term(0), log_index(0), {}};
    for (std::uint64_t i = 1; i <= 8; ++i) append.entries.push_back(make(i, 1, large));
    b.from(second_node, 1, append);
    b.finish_writes();
    CHECK(b.raft.window_bytes() > 8 * large.size());
    b.from(second_node, 1, heartbeat{log_index(8), 0});
    CHECK(b.committed.size() == 8);
    CHECK_FALSE(b.fetch);
    CHECK(b.raft.window_bytes() <= core::delivered_bytes_max);
}

TEST_CASE("a start hands out the entries that are known to be committed, if the log holds the last of them") {
    const auto handed_out = [](std::uint64_t index, std::uint64_t t) {
        auto state = bench::with_log({{log_index(1), term(1)}}, 3, 2);
        state.committed = {log_index(index), term(t)};
        bench b(state);
        if (b.fetch) b.step(input::fetched{make_run(1, 3, 1)});
        return b.committed.size();
    };
    CHECK(handed_out(2, 1) == 2);
    CHECK(handed_out(2, 2) == 0);
    CHECK(handed_out(4, 1) == 0);
}
