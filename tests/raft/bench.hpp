// A single core whose inputs a test writes by hand.
#pragma once

#include <lockstep/raft/core.hpp>

#include <tests/catch.hpp>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::raft::test {

inline constexpr node_id self(1), second_node(2), third_node(3);

inline entry make(std::uint64_t index, std::uint64_t t, std::string text = {}) {
    return {log_index(index), term(t), entry_kind::command, shared_bytes::copy_of(text)};
}
inline std::vector<entry> make_run(std::uint64_t first, std::uint64_t last, std::uint64_t t) {
    std::vector<entry> entries;
    for (std::uint64_t i = first; i <= last; ++i) entries.push_back(make(i, t));
    return entries;
}

/// A single core, controlled by the test. Outputs are collected until the test takes them.
struct bench {
    explicit bench(initial_state s, options o = {}) : opts(o), raft(o, s, now) { drain(); }
    explicit bench(std::size_t voters = 3, options o = {}) : bench(fresh(voters), o) {}

    static initial_state fresh(std::size_t voters) {
        initial_state s;
        s.self = self;
        for (std::size_t i = 1; i <= voters; ++i) s.voters.insert(node_id(i));
        return s;
    }
    static initial_state with_log(std::vector<term_run> runs, std::uint64_t last, std::uint64_t t) {
        auto s = fresh(3);
        s.runs = std::move(runs);
        s.last_index = log_index(last);
        s.hard = {term(t), no_node};
        return s;
    }

    void drain() {
        auto out = raft.take_output(notices);
        notices_held = out.notices_held;
        for (auto& m : out.send) sent.push_back(std::move(m));
        if (out.persist) {
            REQUIRE(!writing);
            writing = std::move(out.persist);
        }
        for (auto& e : out.commit) committed.push_back(std::move(e));
        for (auto& r : out.reads) reads.push_back(r);
        for (auto& e : out.events) events.push_back(std::move(e));
        if (out.fetch) fetch = out.fetch;
        if (out.install) installs.push_back(*out.install);
        if (out.drop) drops.push_back(*out.drop);
        reconfigured = reconfigured || out.reconfigured;
    }
    void step(input_value in) {
        raft.step(std::move(in), now);
        drain();
    }
    void from(node_id peer, std::uint64_t t, message_body body) { step(message{peer, self, term(t), std::move(body)}); }
    void pass(duration d) {
        now += d;
        step(input::wake{});
    }
    /// Completes the current write, and sends the messages that waited for it.
    void finish_write() {
        REQUIRE(writing);
        const auto done = std::move(*writing);
        writing.reset();
        for (const auto& m : done.send_durable) sent.push_back(m);
        step(input::persisted{done.ticket});
    }
    void finish_writes() {
        while (writing) finish_write();
    }
    template <class Body>
    std::vector<std::pair<message, Body>> take() {
        std::vector<std::pair<message, Body>> found;
        for (const auto& m : sent)
            if (const auto* body = std::get_if<Body>(&m.body)) found.emplace_back(m, *body);
        std::erase_if(sent, [](const message& m) { return std::holds_alternative<Body>(m.body); });
        return found;
    }
    template <class Event>
    std::size_t count_events() const {
        return static_cast<std::size_t>(std::count_if(events.begin(), events.end(),
                                                      [](const event& e) { return std::holds_alternative<Event>(e); }));
    }
    void time_out() { pass(opts.election_timeout_max); }
    /// A log that was compacted up to `base`, where it has a snapshot, and that has no later entries.
    static initial_state compacted(log_position base, std::uint64_t t) {
        auto s = fresh(3);
        s.base = s.snapshot = base;
        s.last_index = base.index;
        s.hard = {term(t), no_node};
        return s;
    }
    /// Makes the node leader. Its first entry is durable only on itself.
    void lead() {
        time_out();
        const auto t = raft.current_term().value;
        if (raft.voters().size() > 1) from(second_node, t + 1, vote_reply{true, true});
        finish_writes();
        if (raft.voters().size() > 1) from(second_node, t + 1, vote_reply{false, true});
        REQUIRE(raft.state_role() == role::leader);
        finish_writes();
    }
    /// Makes the node leader and commits its first entry.
    void lead_and_commit() {
        lead();
        acknowledge(second_node);
        REQUIRE(raft.commit_index() == raft.last_index());
        sent.clear();
    }
    void acknowledge(node_id peer) {
        from(peer, raft.current_term().value, append_reply{false, raft.last_index(), {}, {}});
    }
    void propose(const std::string& text) { step(input::propose{{shared_bytes::copy_of(text)}}); }

    options opts;
    time_point now{};
    core raft;
    std::vector<message> sent;
    std::optional<persist_request> writing;
    std::vector<entry> committed;
    std::vector<read_result> reads;
    std::vector<event> events;
    std::optional<fetch_request> fetch;
    std::vector<install_request> installs;
    std::vector<log_position> drops;
    bool reconfigured = false;
    commit_notices notices = commit_notices::at_once;
    bool notices_held = false;  ///< in the last output
};

}  // namespace lockstep::raft::test
