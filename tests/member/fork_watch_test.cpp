#include <lockstep/cluster/member/fork_watch.hpp>

#include <tests/catch.hpp>

#include <cstdint>
#include <utility>
#include <vector>

using namespace lockstep;

namespace {

term_span span(std::uint64_t of_term, std::uint64_t first, std::uint64_t last, std::uint64_t nonce = 0) {
    return {term(of_term), log_index(first), log_index(last), nonce};
}

/// Node 1 of three has just started. It had applied its whole log: 1 to 4 of term 1, and 5 to 9 of term 3.
struct restarted {
    restarted() { watch.open({span(1, 1, 4), span(3, 5, 9, 77)}, 1); }

    static raft::initial_state stored() {
        raft::initial_state s;
        s.self = node_id(1);
        s.voters = {node_id(1), node_id(2), node_id(3)};
        s.hard = {term(4), no_node};
        s.runs = {{log_index(1), term(1)}, {log_index(5), term(3)}};
        s.last_index = log_index(9);
        return s;
    }
    fork_verdict gets(std::uint64_t in_term, raft::message_body body) {
        return watch.judge(core, {node_id(2), node_id(1), term(in_term), std::move(body)});
    }
    /// One entry of `in_term` behind a position.
    fork_verdict gets_append(std::uint64_t in_term, log_position previous, std::uint64_t commit) {
        const raft::entry next{previous.index + 1, term(in_term), raft::entry_kind::empty, {}};
        return gets(in_term, raft::append_request{previous.index, previous.term, log_index(commit), {next}});
    }

    raft::core core{{}, stored(), {}};
    fork_watch watch;
};

}  // namespace

TEST_CASE("committed terms contradict each other if no log can hold both") {
    const auto [other, expected] = GENERATE(table<term_span, bool>({
        {span(3, 5, 20), false},      // the term went on
        {span(3, 5, 6, 77), false},   // its leader is the same
        {span(3, 5, 6, 78), true},    // it had a second leader
        {span(4, 10, 12), false},     // the next term
        {span(4, 9, 12), true},       // it has replaced the last entry
        {span(2, 3, 4), false},       // nothing is known of these entries
        {span(2, 3, 5), true},        // an earlier term has gone on
        {span(9, 900, 1000), false},  // a gap proves nothing
    }));
    committed_terms known;
    known.add(span(3, 5, 9, 77));
    CHECK(known.contradicts(other) == expected);
}

TEST_CASE("only the newest committed terms are kept") {
    committed_terms known;
    for (std::uint64_t t = 1; t <= term_spans_max + 1; ++t) CHECK(known.add(span(t, t, t)));
    CHECK_FALSE(known.add(span(1, 1, 1)));
    CHECK(known.spans().size() == term_spans_max);
    CHECK(known.spans().front().term == term(2));
}

TEST_CASE("no append replaces an applied entry, and one that has committed another stops the member") {
    restarted node;
    CHECK(node.gets_append(5, {log_index(9), term(3)}, 10) == fork_verdict::none);
    CHECK(node.gets_append(5, {log_index(7), term(3)}, 7) == fork_verdict::ignore);
    CHECK(node.gets_append(5, {log_index(7), term(3)}, 8) == fork_verdict::stop);
    CHECK(node.gets_append(2, {log_index(4), term(1)}, 4) == fork_verdict::none);  // a deposed leader
}

TEST_CASE("a snapshot that ends in another term than the applied entries stops the member") {
    restarted node;
    CHECK(node.gets(5, raft::snapshot_offer{{log_index(8), term(5)}}) == fork_verdict::stop);
    CHECK(node.gets(5, raft::snapshot_offer{{log_index(50), term(2)}}) == fork_verdict::stop);
    CHECK(node.gets(5, raft::snapshot_offer{{log_index(50), term(5)}}) == fork_verdict::none);
}

TEST_CASE("a peer whose terms show a fork gets no vote, and stops the member if it leads") {
    restarted node;
    node.watch.hear(node_id(2), {GENERATE(span(5, 8, 50), span(3, 5, 50, 78))}, no_node);
    CHECK(node.gets(6, raft::vote_request{false, log_index(50), term(5)}) == fork_verdict::ignore);
    CHECK(node.gets(5, raft::snapshot_offer{{log_index(50), term(5)}}) == fork_verdict::stop);
    CHECK(node.gets(3, raft::heartbeat{}) == fork_verdict::stop);

    node.core.step(raft::message{node_id(3), node_id(1), term(4), raft::heartbeat{}}, {});
    CHECK(node.gets(5, raft::heartbeat{}) == fork_verdict::ignore);  // the majority is on this side
}

TEST_CASE("a member takes from its leader's terms only what it has committed itself") {
    restarted node;
    node.core.step(raft::message{node_id(2), node_id(1), term(5), raft::heartbeat{log_index(9)}}, {});
    node.watch.hear(node_id(2), {span(1, 1, 4, 11), span(3, 5, 12), span(5, 13, 20, 55)}, node_id(2));
    node.watch.follow(node.core);
    CHECK(node.watch.terms() == std::vector{span(1, 1, 4, 11), span(3, 5, 9, 77)});
}
