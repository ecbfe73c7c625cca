// Tests the checkers of commits, applied entries and reads, each with valid and invalid sequences of events.
#include <tests/sim/checkers/consensus_bench.hpp>

#include <sim/checkers/apply_order.hpp>
#include <sim/checkers/commit_on_majority.hpp>
#include <sim/checkers/commit_order.hpp>
#include <sim/checkers/follower_commit.hpp>
#include <sim/checkers/read_freshness.hpp>
#include <sim/checkers/state_machine_safety.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

raft::append_reply accepted(std::uint64_t index) { return {false, log_index(index), {}, {}}; }

template <class Bench>
void apply(Bench& b, node_id node, const raft::entry& e, std::uint64_t state = 0) {
    b.seen.applied(node, e, state);
}

}  // namespace

TEST_CASE("entries on a majority may be committed and applied, even if the leader's disk lacks them") {
    consensus_bench<commit_on_majority> b;
    b.elect(n1, 1);
    b.replicate({n2, n3}, 1, 2, 1);
    b.say(n1, n2, 1, raft::heartbeat{log_index(2), 1});
    apply(b, n2, entry_at(2, 1));
    CHECK(b.verdict().empty());
}

TEST_CASE("announcing a commit that only one of three disks holds is detected") {
    consensus_bench<commit_on_majority> b;
    b.elect(n1, 1);
    b.replicate({n1}, 1, 2, 1);
    b.replicate({n2}, 1, 1, 1);
    b.say(n1, n2, 1, raft::append_request{{}, {}, log_index(2), {}});
    CHECK(b.verdict() == "node 1 announces commit index 2, but the durable logs justify a commit up to 1 only");
    CHECK(b.failed_checker() == "commit_on_majority");
}

TEST_CASE("an entry of an older term is not committed merely because a majority holds it") {
    consensus_bench<commit_on_majority> b;  // figure 8 of the paper
    b.elect(n1, 2);
    b.replicate({n1}, 1, 1, 2);
    b.elect(n3, 3);
    b.write(n3, 3, n3, {entry_at(1, 3)});
    b.write(n1, 4, n1);
    b.write(n2, 4, n1, {entry_at(1, 2)});
    b.say(n1, n2, 4, raft::heartbeat{log_index(1), 1});
    CHECK(b.verdict() == "node 1 announces commit index 1, but the durable logs justify a commit up to 0 only");
}

TEST_CASE("an entry of an older term is committed together with a later entry of the leader's term") {
    consensus_bench<commit_on_majority> b;
    b.elect(n1, 2);
    b.replicate({n1}, 1, 1, 2);
    b.write(n1, 4, n1, {entry_at(2, 4)});
    b.write(n2, 4, n1, {entry_at(1, 2), entry_at(2, 4)});
    b.say(n1, n2, 4, raft::heartbeat{log_index(2), 1});
    CHECK(b.verdict().empty());
}

TEST_CASE("the leader's late write can commit an entry after its follower has moved to the next term") {
    consensus_bench<commit_on_majority> b;  // the leader's disk stalls while an acknowledgement is in flight
    b.elect(n1, 1);
    b.replicate({n1, n3}, 1, 1, 1);
    b.replicate({n3}, 2, 2, 1);
    b.elect(n3, 2);
    b.write(n3, 2, n3, {entry_at(3, 2)});
    b.write(n1, 1, n1, {entry_at(2, 1)});
    apply(b, n1, entry_at(2, 1));
    CHECK(b.verdict().empty());
}

TEST_CASE("a truncated entry no longer counts towards a majority") {
    consensus_bench<commit_on_majority> b;
    b.elect(n1, 1);
    b.replicate({n2}, 1, 2, 1);
    b.elect(n3, 2);
    b.write(n2, 2, n3, {entry_at(1, 2)});
    b.replicate({n1}, 1, 2, 1);
    apply(b, n1, entry_at(2, 1));
    CHECK(b.verdict() == "node 1 applied an entry that is not durable on a majority at index 2");
}

TEST_CASE("applying an entry that differs from the committed one is detected") {
    consensus_bench<commit_on_majority> b;
    b.elect(n1, 1);
    b.replicate({n1, n2}, 1, 1, 1);
    apply(b, n3, entry_at(1, 1, "y"));
    CHECK(b.verdict() == "node 3 applied a different entry from the committed one at index 1");
}

TEST_CASE("an applied entry that no majority holds is detected") {
    consensus_bench<commit_on_majority> b;
    b.replicate({n1}, 1, 1, 1);
    apply(b, n1, entry_at(1, 1));
    CHECK(b.verdict() == "node 1 applied an entry that is not durable on a majority at index 1");
}

TEST_CASE("a follower may apply entries only up to the commit index that it received") {
    consensus_bench<follower_commit> b;
    b.seen.started(n2, {});
    b.elect(n1, 1);
    b.replicate({n2}, 1, 3, 1);
    b.hear(n2, n1, 1, accepted(3));
    b.carry(n1, n2, 1, raft::heartbeat{log_index(2), 1});
    apply(b, n2, entry_at(2, 1));
    CHECK(b.verdict().empty());
    if (GENERATE(false, true)) {
        b.seen.started(n2, {});
        apply(b, n2, entry_at(2, 1));
    }
    apply(b, n2, entry_at(3, 1));
    CHECK(b.verdict() == "node 2 applied beyond its known commit index 2, at index 3");
    CHECK(b.failed_checker() == "follower_commit");
}

TEST_CASE("a restarted leader may apply what was committed, and no more") {
    consensus_bench<follower_commit> b;
    b.seen.started(n1, {});
    b.elect(n1, 1);
    b.replicate({n1, n2}, 1, 2, 1);
    b.replicate({n1}, 3, 3, 1);
    b.carry(n1, n2, 1, raft::heartbeat{log_index(0), 1});
    b.write(n1, 2, n3);
    b.seen.started(n1, {});
    apply(b, n1, entry_at(2, 1));
    CHECK(b.verdict().empty());
    apply(b, n1, entry_at(3, 1));
    CHECK(b.verdict() == "node 1 applied beyond its known commit index 2, at index 3");
}

TEST_CASE("a restored follower may apply only what it knew as committed at the time of the backup") {
    consensus_bench<follower_commit> b;
    b.replicate({n2}, 1, 3, 1);
    b.hear(n1, n2, 1, raft::heartbeat{log_index(2), 1});
    const log_index known = b.checker.known_to(n2);
    b.hear(n1, n2, 1, raft::heartbeat{log_index(3), 2});
    b.seen.wiped(n2);
    b.replicate({n2}, 1, 3, 1);
    b.checker.restored(n2, known);
    b.seen.started(n2, {});
    apply(b, n2, entry_at(2, 1));
    apply(b, n2, entry_at(3, 1));
    CHECK(b.verdict() == "node 2 applied beyond its known commit index 2, at index 3");
}

TEST_CASE("an append commits no further than this term's appends reached") {
    consensus_bench<follower_commit> b;
    b.seen.started(n2, {});
    b.replicate({n2}, 1, 3, 1);
    b.hear(n1, n2, 1, raft::append_request{log_index(3), term(1), {}, {}});
    b.hear(n1, n2, 2, raft::append_request{log_index(1), term(1), log_index(3), {}});
    apply(b, n2, entry_at(2, 1));
    CHECK(b.verdict() == "node 2 applied beyond its known commit index 1, at index 2");
}

TEST_CASE("a late acknowledgement of an earlier term does not lower the match index") {
    consensus_bench<follower_commit> b;
    b.hear(n2, n1, 2, raft::append_reply{false, log_index(3), {}, {}});
    b.hear(n2, n1, 1, raft::append_reply{false, log_index(1), {}, {}});
    b.say(n1, n2, 2, raft::heartbeat{log_index(3), 1});
    CHECK(b.verdict().empty());
}

TEST_CASE("a late heartbeat of a former leader does not undo the current leader's appends") {
    consensus_bench<follower_commit> b;
    b.seen.started(n2, {});
    b.replicate({n2}, 1, 3, 2);
    b.hear(n1, n2, 2, raft::append_request{log_index(3), term(2), {}, {}});
    b.hear(n3, n2, 1, raft::heartbeat{log_index(1), 1});
    b.hear(n1, n2, 2, raft::append_request{log_index(1), term(2), log_index(3), {}});
    apply(b, n2, entry_at(3, 2));
    CHECK(b.verdict().empty());
}

TEST_CASE("applying an entry that is not on the node's own disk is detected") {
    consensus_bench<follower_commit> b;
    b.hear(n1, n2, 1, raft::heartbeat{log_index(2), 1});
    apply(b, n2, entry_at(1, 1));
    CHECK(b.verdict() == "node 2 applied an entry that is not on its own disk at index 1");
}

TEST_CASE("a heartbeat's commit index must not exceed the index acknowledged in its term") {
    consensus_bench<follower_commit> b;
    b.hear(n2, n1, 1, accepted(3));
    b.say(n1, n2, 1, raft::heartbeat{log_index(3), 1});
    CHECK(b.verdict().empty());
    b.say(n1, n2, 2, raft::heartbeat{log_index(3), 1});
    CHECK(b.verdict() == "node 1 tells node 2 that index 3 is committed, but that node acknowledged only 0 in term 2");
}

TEST_CASE("a process applies each entry once, starting after its initial or installed snapshot") {
    consensus_bench<apply_order> b;
    b.seen.snapshot_kept(n1, {log_index(4), term(1)});
    b.seen.started(n1, {log_index(4), term(1)});
    apply(b, n1, entry_at(5, 1));
    b.seen.snapshot_kept(n1, {log_index(9), term(1)});
    b.seen.installed(n1, {log_index(9), term(1)}, 0);
    apply(b, n1, entry_at(10, 1));
    CHECK(b.verdict().empty());
    apply(b, n1, entry_at(10, 1));
    CHECK(b.verdict() == "node 1 applied out of order: index 10 was followed by the entry at index 10");
    CHECK(b.failed_checker() == "apply_order");
}

TEST_CASE("a snapshot must be durable before it is installed") {
    consensus_bench<apply_order> b;
    b.seen.started(n1, {});
    b.seen.installed(n1, {log_index(9), term(1)}, 0);
    CHECK(b.verdict() == "node 1 installed a snapshot that is not on its disk at index 9");
}

TEST_CASE("a gap between snapshot and log is detected at compaction and at a start") {
    const durable_write drop{term(1), n1, {}, {}, log_position{log_index(3), term(1)}, false};
    consensus_bench<apply_order> b;
    b.replicate({n1}, 1, 4, 1);
    b.seen.snapshot_kept(n1, {log_index(2), term(1)});
    b.seen.persisted(n1, drop);
    CHECK(b.verdict() == "node 1 compacted its log beyond its durable snapshot of index 2, at index 3");

    consensus_bench<apply_order> c;
    c.replicate({n1}, 1, 4, 1);
    c.seen.snapshot_kept(n1, {log_index(3), term(1)});
    c.seen.persisted(n1, drop);
    c.seen.started(n1, {log_index(2), term(1)});
    CHECK(c.verdict() == "node 1 starts from a snapshot at index 2, but its log has its base at index 3");
}

TEST_CASE("nodes that apply different entries or reach different states are detected") {
    consensus_bench<state_machine_safety> b;
    apply(b, n1, entry_at(1, 1), 7);
    apply(b, n2, entry_at(1, 1), 7);
    CHECK(b.verdict().empty());
    b.seen.installed(n3, {log_index(1), term(1)}, 8);
    CHECK(b.verdict() == "node 3 reached a different state from other nodes at index 1");
    CHECK(b.failed_checker() == "state_machine_safety");

    consensus_bench<state_machine_safety> c;
    apply(c, n1, entry_at(1, 1), 7);
    apply(c, n2, entry_at(1, 2), 7);
    CHECK(c.verdict() == "node 2 applied a different entry from other nodes at index 1");
}

TEST_CASE("a forwarded read must reflect every entry applied before it was requested") {
    consensus_bench<read_freshness> b;
    apply(b, n3, entry_at(7, 1));
    b.say(n2, n1, 0, raft::read_request{42});
    apply(b, n3, entry_at(8, 1));
    b.say(n1, n2, 0, raft::read_reply{42, true, log_index(7)});
    b.say(n2, n1, 0, raft::read_request{43});
    b.say(n1, n2, 0, raft::read_reply{43, false, {}});
    CHECK(b.verdict().empty());
    b.say(n1, n2, 0, raft::read_reply{43, true, log_index(7)});
    CHECK(b.verdict() ==
          "node 1 serves a stale read: index 8 was applied before the request, but the read is at index 7");
    CHECK(b.failed_checker() == "read_freshness");
}

TEST_CASE("the commit index may grow, and may fall back to the snapshot after a restart") {
    consensus_bench<commit_order> b;
    b.say(n1, n2, 1, raft::append_request{{}, {}, log_index(4), {}});
    apply(b, n1, entry_at(5, 1));
    b.say(n1, n3, 1, raft::append_request{{}, {}, log_index(5), {}});
    b.say(n1, n2, 1, raft::heartbeat{log_index(3), 1});  // node 2 has no later entries yet
    b.say(n1, n3, 1, raft::heartbeat{log_index(5), 2});
    b.say(n1, n3, 3, raft::heartbeat{log_index(2), 1});  // a new term resets the match indexes
    b.seen.started(n1, {log_index(2), term(1)});
    b.say(n1, n2, 3, raft::append_request{{}, {}, log_index(2), {}});
    b.say(n1, n3, 3, raft::heartbeat{log_index(0), 1});
    CHECK(b.verdict().empty());
}

TEST_CASE("a decreasing commit index is detected when it is sent") {
    consensus_bench<commit_order> b;
    b.say(n1, n2, 1, raft::append_request{{}, {}, log_index(4), {}});
    b.say(n1, n3, 2, raft::append_request{{}, {}, log_index(3), {}});
    CHECK(b.verdict() == "node 1 sends commit index 3, down from 4");
    CHECK(b.failed_checker() == "commit_order");
}

TEST_CASE("a commit index below the applied index or the initial snapshot is detected") {
    for (const bool start : {true, false}) {
        consensus_bench<commit_order> b;
        if (start) b.seen.started(n1, {log_index(7), term(1)});
        else apply(b, n1, entry_at(7, 1));
        b.say(n1, n2, 1, raft::append_request{{}, {}, log_index(6), {}});
        CHECK(b.verdict() == "node 1 sends commit index 6, down from 7");
    }
}

TEST_CASE("sending a peer a lower commit index in the same term is detected, unless it was wiped in that term") {
    for (const bool wiped : {true, false}) {
        consensus_bench<commit_order> b;
        b.say(n1, n2, 1, raft::heartbeat{log_index(3), 1});
        if (wiped) b.seen.wiped(n2);
        b.say(n1, n2, 1, raft::heartbeat{log_index(0), 2});
        CHECK(b.verdict() == (wiped ? "" : "node 1 sends commit index 0 to node 2, down from 3"));
        b.say(n1, n2, 2, raft::heartbeat{log_index(3), 1});
        b.say(n1, n2, 2, raft::heartbeat{log_index(0), 2});
        CHECK(b.failed_checker() == "commit_order");
    }
}
