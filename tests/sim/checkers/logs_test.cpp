// Tests the checkers of logs, appends and acknowledgements, each with valid and invalid sequences of events.
#include <tests/sim/checkers/consensus_bench.hpp>

#include <sim/checkers/ack_durability.hpp>
#include <sim/checkers/append_shape.hpp>
#include <sim/checkers/append_window.hpp>
#include <sim/checkers/committed_stays.hpp>
#include <sim/checkers/entry_provenance.hpp>
#include <sim/checkers/log_matching.hpp>
#include <sim/checkers/match_progress.hpp>
#include <sim/checkers/probe_economy.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

raft::append_request append(std::uint64_t prev, std::uint64_t prev_term, std::vector<raft::entry> entries,
                            std::uint64_t commit = 0) {
    return {log_index(prev), term(prev_term), log_index(commit), std::move(entries)};
}
raft::append_reply accepted(std::uint64_t index) { return {false, log_index(index), {}, {}}; }
raft::append_reply rejected(std::uint64_t prev, std::uint64_t hint, std::uint64_t hint_term) {
    return {true, log_index(hint), log_index(prev), term(hint_term)};
}

}  // namespace

TEST_CASE("durable_log keeps marks by index and term, and returns those that a write truncated") {
    durable_log log;
    CHECK(log.last() == log_index(0));
    const entry_mark a{term(1), 11}, b{term(1), 12}, c{term(2), 13}, d{term(3), 14};
    CHECK(log.apply({term(1), n1, log_index(1), {a, b}, std::nullopt, false}).marks.empty());
    CHECK(log.apply({term(2), n2, log_index(3), {c}, std::nullopt, false}).marks.empty());
    CHECK(log.last() == log_index(3));
    CHECK(log.term_at(log_index(2)) == term(1));

    const auto cut = log.apply({term(3), n2, log_index(2), {d}, std::nullopt, false});
    CHECK(cut.from == log_index(2));
    CHECK(cut.marks == std::vector{b, c});
    CHECK(log.last() == log_index(2));
    CHECK(log.last_term() == term(3));

    CHECK(log.apply({term(3), n2, {}, {}, log_position{log_index(1), term(1)}, false}).marks.empty());
    CHECK(log.base() == log_position{log_index(1), term(1)});
    CHECK(log.at(log_index(1)) == nullptr);
    CHECK(log.term_at(log_index(1)) == term(1));
    CHECK(log.last() == log_index(2));

    const auto anew = log.apply({term(4), n2, {}, {}, log_position{log_index(9), term(4)}, true});
    CHECK(anew.marks.empty());  // only entries after the new base would count as truncated
    CHECK(log.last() == log_index(9));
    CHECK(log.last_term() == term(4));
    CHECK(log.holds({log_index(5), term(7)}));
}

TEST_CASE("raft_record finds the winner of a term and its committed entries") {
    raft_record record({n1, n2, n3});
    const auto write = [&](node_id n, std::uint64_t t, node_id vote, std::uint64_t first, std::size_t count) {
        (void)record.persisted(
            n, {term(t), vote, log_index(first), std::vector(count, entry_mark{term(t), 1}), std::nullopt, false});
    };
    write(n1, 1, n1, 0, 0);
    CHECK(record.winner(term(1)) == no_node);
    write(n2, 1, n1, 0, 0);
    CHECK(record.winner(term(1)) == n1);
    write(n1, 1, n1, 1, 3);
    CHECK(record.committed() == log_position{});
    write(n2, 1, n1, 1, 2);
    CHECK(record.committed() == log_position{log_index(2), term(1)});
    REQUIRE(record.committed_at(log_index(2)) != nullptr);
    CHECK(record.committed_at(log_index(3)) == nullptr);
}

TEST_CASE("entries of an older term are committed by an entry of the newer term, not by counting replicas") {
    raft_record record({n1, n2, n3});
    const entry_mark old{term(1), 1}, other{term(2), 2}, mine{term(3), 3};
    (void)record.persisted(n1, {term(1), n1, log_index(1), {old}, std::nullopt, false});
    (void)record.persisted(n3, {term(2), n3, log_index(1), {other}, std::nullopt, false});
    (void)record.persisted(n1, {term(3), n1, log_index(2), {mine}, std::nullopt, false});
    CHECK(record.committed() == log_position{});
    (void)record.persisted(n2, {term(3), n1, log_index(1), {old, mine}, std::nullopt, false});
    CHECK(record.committed() == log_position{log_index(2), term(3)});
    CHECK(*record.committed_at(log_index(1)) == old);
}

TEST_CASE("entries written to a disk after a wipe do not count towards a majority") {
    raft_record record({n1, n2, n3});
    const entry_mark mark{term(1), 1};
    (void)record.persisted(n2, {term(1), n1, {}, {}, std::nullopt, false});
    record.wiped(n2);
    (void)record.persisted(n1, {term(1), n1, log_index(1), {mark}, std::nullopt, false});
    (void)record.persisted(n2, {term(1), no_node, log_index(1), {mark}, std::nullopt, false});
    CHECK(record.committed() == log_position{});
    (void)record.persisted(n3, {term(1), n1, log_index(1), {mark}, std::nullopt, false});
    CHECK(record.committed() == log_position{log_index(1), term(1)});
}

TEST_CASE("entries written to a disk before a wipe still count towards a majority") {
    raft_record record({n1, n2, n3});
    const entry_mark mark{term(1), 1};
    (void)record.persisted(n2, {term(1), n1, log_index(1), {mark}, std::nullopt, false});
    record.wiped(n2);
    CHECK(record.committed() == log_position{});
    (void)record.persisted(n1, {term(1), n1, log_index(1), {mark, mark}, std::nullopt, false});
    CHECK(record.committed() == log_position{log_index(1), term(1)});  // and not the second
}

TEST_CASE("logs that satisfy log matching pass") {
    consensus_bench<log_matching> b;
    b.say(n1, n2, 2, append(0, 0, {entry_at(1, 1, "a"), entry_at(2, 2, "b")}));
    b.write(n2, 2, no_node, {entry_at(1, 1, "a"), entry_at(2, 2, "b")});
    b.write(n3, 2, no_node, {entry_at(1, 2, "c")});
    CHECK(b.verdict().empty());
}

TEST_CASE("two different entries with the same index and term are detected") {
    consensus_bench<log_matching> b;
    b.write(n1, 2, no_node, {entry_at(1, 1, "a")});
    b.say(n3, n2, 2, append(0, 0, {entry_at(1, 1, "b")}));
    CHECK(b.verdict() == "node 3 sends a conflicting entry of term 1 at index 1");
    CHECK(b.failed_checker() == "log_matching");
}

TEST_CASE("an entry with different predecessors on two nodes is detected") {
    consensus_bench<log_matching> b;
    b.write(n1, 3, no_node, {entry_at(1, 1), entry_at(2, 3)});
    b.write(n2, 3, no_node, {entry_at(1, 2), entry_at(2, 3)});
    CHECK(b.verdict() ==
          "node 2 holds an entry of term 3 whose predecessor has term 2, but term 1 elsewhere, at index 2");
}

TEST_CASE("entries may appear on any node after they appeared on the leader of their term") {
    consensus_bench<entry_provenance> b;
    b.elect(n1, 1);
    b.say(n1, n2, 1, append(0, 0, {entry_at(1, 1)}));
    b.write(n2, 1, n1, {entry_at(1, 1)});
    b.write(n1, 1, n1, {entry_at(1, 1), entry_at(2, 1)});
    CHECK(b.verdict().empty());
}

TEST_CASE("an entry that first appears on a node that did not win its term is detected") {
    consensus_bench<entry_provenance> b;
    b.elect(n1, 1);
    b.say(n1, n2, 1, append(0, 0, {entry_at(1, 1)}));
    b.write(n2, 1, n1, {entry_at(1, 1), entry_at(2, 1)});
    CHECK(b.verdict() == "node 2 holds a previously unseen entry of term 1, which it did not win, at index 2");
    CHECK(b.failed_checker() == "entry_provenance");
}

TEST_CASE("an append with a gap, decreasing terms or future terms is detected") {
    const auto verdict_on = [](raft::append_request a) {
        consensus_bench<append_shape> b;
        b.say(n1, n2, 3, std::move(a));
        return b.verdict();
    };
    CHECK(verdict_on(append(4, 2, {entry_at(5, 2), entry_at(6, 3)})).empty());
    CHECK(verdict_on(append(4, 2, {entry_at(6, 2)})) == "node 1 sends an append with index 6 directly after index 4");
    CHECK(verdict_on(append(4, 2, {entry_at(5, 2), entry_at(7, 2)})) ==
          "node 1 sends an append with index 7 directly after index 5");
    CHECK(verdict_on(append(4, 2, {entry_at(5, 1)})) ==
          "node 1 sends an entry of term 1 after one of term 2 in term 3 at index 5");
    CHECK(verdict_on(append(4, 2, {entry_at(5, 4)})) ==
          "node 1 sends an entry of term 4 after one of term 2 in term 3 at index 5");
    CHECK(verdict_on(append(4, 4, {})) == "node 1 sends an append that follows an entry of a future term at index 4");
}

TEST_CASE("an append whose previous term contradicts its sender's disk is detected") {
    consensus_bench<append_shape> b;
    b.elect(n1, 2);
    b.replicate({n1, n2}, 1, 2, 2);
    b.say(n1, n3, 2, append(2, 2, {}));
    CHECK(b.verdict().empty());
    b.say(n1, n3, 2, append(2, 1, {}));
    CHECK(b.verdict() == "node 1 sends previous term 1 in an append, but its disk holds term 2 at index 2");
    CHECK(b.failed_checker() == "append_shape");
}

TEST_CASE("the number of appends in flight is bounded, and the count restarts after a loss") {
    raft::options few;
    few.inflight_messages_max = 2;
    consensus_bench<append_window> b(few);
    b.say(n1, n2, 1, append(0, 0, {entry_at(1, 1)}));
    b.say(n1, n3, 1, append(0, 0, {entry_at(1, 1)}));
    b.say(n1, n2, 1, append(1, 1, {entry_at(2, 1)}));
    b.say(n1, n2, 1, append(2, 1, {}));  // an empty append does not count
    b.hear(n2, n1, 1, accepted(1));
    b.say(n1, n2, 1, append(2, 1, {entry_at(3, 1)}));
    b.say(n1, n2, 1, append(1, 1, {entry_at(2, 1)}));  // the appends in flight are considered lost
    b.say(n1, n2, 1, append(2, 1, {entry_at(3, 1)}));
    b.say(n1, n2, 2, append(3, 1, {entry_at(4, 2)}));  // re-elected
    b.say(n1, n2, 2, append(4, 2, {entry_at(5, 2)}));
    b.hear(n2, n1, 2, rejected(6, 4, 2));  // node 2 has the first of the two
    b.say(n1, n2, 2, append(5, 2, {entry_at(6, 2)}));
    b.refuse(n1, n2, 2, append(4, 2, {entry_at(5, 2), entry_at(6, 2)}));  // the transport refuses this resend
    b.say(n1, n2, 2, append(6, 2, {entry_at(7, 2)}));
    b.say(n1, n2, 2, append(7, 2, {entry_at(8, 2)}));
    CHECK(b.verdict().empty());
    b.hear(n2, n1, 1, accepted(8));  // a reply from the previous term
    b.hear(n2, n1, 2, rejected(4, 3, 1));
    b.say(n1, n2, 2, append(8, 2, {entry_at(9, 2)}));
    CHECK(b.verdict() ==
          "node 1 overruns its window to node 2, with 2 appends of 130 bytes already unacknowledged, at index 9");
    CHECK(b.failed_checker() == "append_window");
}

TEST_CASE("the bytes in flight and the size of each append are bounded") {
    const auto verdict_on = [](auto change, const std::vector<raft::append_request>& appends) {
        raft::options o;
        change(o);
        consensus_bench<append_window> b(o);
        for (const auto& a : appends) b.say(n1, n2, 1, a);
        return b.verdict();
    };
    const auto bytes = [](raft::options& o) { o.inflight_bytes_max = 66; };
    const std::vector<raft::append_request> two{append(0, 0, {entry_at(1, 1)}), append(1, 1, {entry_at(2, 1)})};
    CHECK(verdict_on(bytes, two).empty());
    CHECK(verdict_on(bytes, {two[0], two[1], append(2, 1, {entry_at(3, 1)})}) ==
          "node 1 overruns its window to node 2, with 2 appends of 130 bytes already unacknowledged, at index 3");
    const auto small = [](raft::options& o) { o.append_bytes_max = 1; };
    CHECK(verdict_on(small, two).empty());  // a single entry may exceed the limit
    CHECK(verdict_on(small, {append(0, 0, {entry_at(1, 1), entry_at(2, 1)})}) ==
          "node 1 sends 130 bytes in one append, above the limit of 1, at index 1");
    const auto one = [](raft::options& o) { o.append_entries_max = 1; };
    CHECK(verdict_on(one, {append(0, 0, {entry_at(1, 1), entry_at(2, 1)})}) ==
          "node 1 sends 2 entries in one append, above the limit of 1, at index 1");
}

TEST_CASE("an acknowledgement of durable entries passes") {
    consensus_bench<ack_durability> b;
    b.elect(n1, 2);
    b.say(n1, n2, 2, append(0, 0, {entry_at(1, 2), entry_at(2, 2)}));
    b.write(n2, 2, n1, {entry_at(1, 2), entry_at(2, 2)});
    b.say(n2, n1, 2, accepted(2));
    CHECK(b.verdict().empty());
}

TEST_CASE("an acknowledgement of entries that are not durable is detected") {
    consensus_bench<ack_durability> b;
    b.elect(n1, 2);
    b.write(n2, 2, n1, {entry_at(1, 2)});
    b.say(n2, n1, 2, accepted(2));
    CHECK(b.verdict() == "node 2 acknowledges index 2 in term 2, but its disk holds entries up to 1 only");
    CHECK(b.failed_checker() == "ack_durability");
}

TEST_CASE("an acknowledgement in a term that is not durable is detected") {
    consensus_bench<ack_durability> b;
    b.write(n2, 1, n1, {entry_at(1, 1)});
    b.say(n2, n1, 2, accepted(1));
    CHECK(b.verdict() == "node 2 acknowledges index 1 in term 2, but its durable term is 1");
}

TEST_CASE("an acknowledgement of a tail that another leader wrote is detected") {
    consensus_bench<ack_durability> b;
    b.elect(n1, 3);
    b.say(n1, n2, 3, append(0, 0, {entry_at(1, 3)}));
    b.write(n2, 3, n1, {entry_at(1, 2)});
    b.say(n2, n1, 3, accepted(1));
    CHECK(b.verdict() ==
          "node 2 acknowledges index 1 in term 3 to node 1, whose entry has term 3, but its own entry has term 2");
}

TEST_CASE("acknowledged entries must not be truncated in the same term") {
    consensus_bench<ack_durability> b;
    b.elect(n1, 2);
    b.write(n2, 2, n1, {entry_at(1, 2), entry_at(2, 2)});
    b.say(n2, n1, 2, accepted(2));
    b.write(n2, 2, n1, {entry_at(1, 2)});
    CHECK(b.verdict() == "node 2 truncated an entry that it had acknowledged in the same term 2 at index 2");
}

TEST_CASE("acknowledged entries may be truncated for a later leader") {
    consensus_bench<ack_durability> b;
    b.elect(n1, 2);
    b.write(n2, 2, n1, {entry_at(1, 2), entry_at(2, 2)});
    b.say(n2, n1, 2, accepted(2));
    b.write(n2, 3, n3, {entry_at(2, 3)});
    CHECK(b.verdict().empty());
}

TEST_CASE("a committed entry must stay on each disk that holds it") {
    consensus_bench<committed_stays> b;
    b.elect(n1, 1);
    b.replicate({n1, n2}, 1, 2, 1);
    b.replicate({n1}, 3, 3, 1);
    b.write(n1, 2, n2, {entry_at(3, 2)});  // truncates an entry that only this disk held
    CHECK(b.verdict().empty());
    b.write(n1, 2, n2, {entry_at(2, 2)});
    CHECK(b.verdict() == "node 1 truncated a committed entry at index 2");
    CHECK(b.failed_checker() == "committed_stays");
}

// A node's disk can stall while a later term begins and commits entries.
TEST_CASE("a disk may drop a committed entry only if it has not reached the term that committed it") {
    for (const bool came : {false, true}) {
        consensus_bench<committed_stays> b;
        b.elect(n1, 1);
        b.replicate({n1, n2, n3}, 1, 1, 1);
        b.write(n3, 1, n1, {entry_at(2, 1)});  // no other node holds this entry yet
        b.elect(n1, 3);
        for (const node_id n : {n1, n2}) b.write(n, 3, n1, {entry_at(2, 1), entry_at(3, 3)});
        CHECK(b.verdict().empty());
        if (came) b.write(n3, 3, no_node);
        b.write(n3, 3, no_node, {entry_at(2, 2)});
        CHECK(b.verdict() == (came ? "node 3 truncated a committed entry at index 2" : ""));
    }
}

TEST_CASE("a leader must not resend entries that the follower has acknowledged") {
    consensus_bench<match_progress> b;
    b.elect(n1, 2);
    b.hear(n2, n1, 2, accepted(5));
    b.say(n1, n2, 2, append(5, 2, {}));
    b.say(n1, n3, 2, append(1, 2, {}));
    CHECK(b.verdict().empty());
    b.say(n1, n2, 2, append(4, 2, {}));
    CHECK(b.verdict() == "node 1 sends an append after index 4 to node 2, which already acknowledged 5 in term 2");
    CHECK(b.failed_checker() == "match_progress");
}

TEST_CASE("probing a diverged log term by term passes, and entry by entry fails") {
    for (const std::uint64_t step : {10u, 1u}) {
        consensus_bench<probe_economy> b;
        for (std::uint64_t t = 1; t <= 4; ++t) b.replicate({n2}, 10 * t - 9, 10 * t, t);
        b.replicate({n1}, 1, 40, 1);
        b.elect(n1, 9);
        for (std::uint64_t at = 40; at > 1 && at >= step; at -= step) b.say(n2, n1, 9, rejected(at, at - step, 1));
        if (step == 10) CHECK(b.verdict().empty());
        else
            CHECK(b.verdict() == "node 2 lowered its rejection hint 12 times in term 9, although the two logs have "
                                 "only 7 terms in all, at index 27");
        if (b.verdict().empty()) continue;
        CHECK(b.failed_checker() == "probe_economy");
    }
}
