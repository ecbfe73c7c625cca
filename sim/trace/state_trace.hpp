// Traces changes of node state: role, term, vote, log, the durable, commit and applied indexes, and the workload's
// counters. It polls a node after each event, and before any other event of that node is recorded.
#pragma once

#include <sim/core/checker.hpp>
#include <sim/core/node_clock.hpp>
#include <sim/trace/recorder.hpp>

#include <lockstep/raft/core.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// A node's current state.
struct standing {
    const raft::core* core = nullptr;  ///< null if the node is down or still starting
    std::uint64_t synced = 0;
    std::uint64_t conflicts = 0;
    const node_clock* clock = nullptr;  ///< without it, the election timer is not traced
};

inline std::string_view to_string(raft::role r) {
    switch (r) {
        case raft::role::follower: return "follower";
        case raft::role::pre_candidate: return "pre-candidate";
        case raft::role::candidate: return "candidate";
        case raft::role::leader: return "leader";
    }
    return "?";
}

/// The terms of a log. "1-4:1 5-5:3" has four entries of term 1, and one of term 3.
inline std::string terms_in_ranges(const raft::core& core) {
    std::string text;
    for (log_index first = core.base().index + 1; first <= core.last_index();) {
        const lockstep::term its_term = *core.term_at(first);
        log_index last = core.term_at(core.last_index()) == its_term ? core.last_index() : first;
        while (core.term_at(last + 1) == its_term) last = last + 1;
        if (!text.empty()) text += ' ';
        text += std::to_string(first.value) + "-" + std::to_string(last.value) + ":" + std::to_string(its_term.value);
        first = last + 1;
    }
    return text;
}

/// This object, and everything that its `look` function uses, must live until the world's last step.
class state_trace final : public checker {
public:
    using look = std::function<standing(node_id)>;

    state_trace(trace_recorder& r, std::vector<node_id> nodes, look l)
        : recorder_(r), nodes_(std::move(nodes)), look_(std::move(l)) {
        recorder_.set_look([this](node_id node) { changes_of(node); });
    }

    void after_event(world&) override {
        for (const node_id node : nodes_) changes_of(node);
    }
    /// Notes an applied entry whose trace event the caller records.
    void applied(node_id node, log_index index) { known_[node].applied = index.value; }

private:
    struct known_role {
        raft::role role = raft::role::follower;
        std::uint64_t term = 0, vote = 0, leader = 0;
    };
    struct known : known_role {
        std::uint64_t last = 0, durable = 0, commit = 0, applied = 0, synced = 0, conflicts = 0;
        log_index log_base;
        log_position log_end;
        bool votes = false;
        std::set<node_id> voters;
        time_point times_out{};
    };

    void changes_of(node_id node) {
        // Prevent recursion: recording an event makes the recorder call this function again.
        if (std::exchange(telling_, true)) return;
        look_at(node);
        telling_ = false;
    }

    void look_at(node_id node) {
        const standing s = look_(node);
        // Forget a stopped node, so that its next process is traced from scratch.
        if (!s.core) return void(known_.erase(node));
        known& k = known_[node];
        role(node, k, *s.core);
        if (recorder_.wants(traced::voters)) voters(node, k, *s.core);
        if (recorder_.wants(traced::timer) && s.clock) timer(node, k, *s.core, *s.clock);
        if (recorder_.wants(traced::log)) entries(node, k, *s.core);
        const std::uint64_t durable = s.core->durable_index().value, last = s.core->last_index().value;
        if (std::pair(durable, last) != std::pair(k.durable, k.last)) {
            k.durable = durable, k.last = last;
            tell(node, traced::durable, "durable up to " + std::to_string(durable) + " of " + std::to_string(last),
                 trace_values().add("durable", durable).add("last", last));
        }
        number(node, k.commit, s.core->commit_index().value, traced::commit, "commit");
        // applied() runs before the core counts an entry, so a higher index in the core means that it
        // loaded a snapshot.
        if (s.core->applied_index().value > k.applied)
            number(node, k.applied, s.core->applied_index().value, traced::install, "applied");
        number(node, k.synced, s.synced, traced::sync, "synced");
        number(node, k.conflicts, s.conflicts, traced::conflict, "conflicts");
    }

    void role(node_id node, known_role& k, const raft::core& core) {
        known_role now;
        now.role = core.state_role();
        now.term = core.current_term().value;
        now.vote = core.voted_for().value;
        now.leader = core.leader().value;
        if (std::tie(now.role, now.term, now.vote, now.leader) == std::tie(k.role, k.term, k.vote, k.leader)) return;
        std::string text;
        if (now.role != k.role || now.term != k.term)
            text = std::string(to_string(now.role)) + " in term " + std::to_string(now.term);
        if (now.vote != k.vote && now.vote != 0)
            text += (text.empty() ? "" : ", ") + std::string("votes for node ") + std::to_string(now.vote);
        if (now.leader != k.leader && now.role != raft::role::leader)
            text += (text.empty() ? "" : ", ") +
                    (now.leader ? "follows node " + std::to_string(now.leader) : std::string("knows no leader"));
        if (text.empty()) text = "no vote in term " + std::to_string(now.term);
        k = now;
        tell(node, traced::role, std::move(text),
             trace_values()
                 .add("role", std::string(to_string(k.role)))
                 .add("term", k.term)
                 .add("vote", k.vote)
                 .add("leader", k.leader));
    }

    /// A node that has lost its disk is listed among the voters, but does not vote.
    void voters(node_id node, known& k, const raft::core& core) {
        if (k.votes == core.is_voter() && k.voters == core.voters()) return;
        k.votes = core.is_voter();
        k.voters = core.voters();
        std::string ids;
        for (const node_id id : k.voters) ids += (ids.empty() ? "" : " ") + std::to_string(id.value);
        tell(node, traced::voters, "voters " + ids + (k.votes ? "" : "; it does not vote"),
             trace_values().add("voters", ids).add("votes", std::uint64_t{k.votes}));
    }

    void timer(node_id node, known& k, const raft::core& core, const node_clock& clock) {
        if (k.role == raft::role::leader || !core.is_voter() || core.deadline() <= clock.now()) return;
        const time_point end = clock.when(core.deadline());
        if (end == k.times_out) return;
        k.times_out = end;
        tell(node, traced::timer, "sets its election timer",
             trace_values().add("times_out", static_cast<std::uint64_t>(end.time_since_epoch().count())));
    }

    /// Two logs that end at the same index and term have the same entries.
    void entries(node_id node, known& k, const raft::core& core) {
        const log_position end{core.last_index(), *core.term_at(core.last_index())};
        if (k.log_base == core.base().index && k.log_end == end) return;
        k.log_base = core.base().index;
        k.log_end = end;
        const std::string terms = terms_in_ranges(core);
        tell(node, traced::log, "log " + (terms.empty() ? "empty" : terms), trace_values().add("log", terms));
    }

    void number(node_id node, std::uint64_t& before, std::uint64_t now, traced what, std::string_view name) {
        if (before == now) return;
        before = now;
        std::string text = std::string(name) + " " + std::to_string(now);
        if (what == traced::install) text = "takes over the state at " + std::to_string(now);
        tell(node, what, std::move(text), trace_values().add(name, now));
    }

    void tell(node_id node, traced what, std::string text, trace_values state) {
        recorder_.record(trace_lane::of(node), what, std::move(text), {}, std::move(state));
    }

    trace_recorder& recorder_;
    std::vector<node_id> nodes_;
    look look_;
    std::map<node_id, known> known_;
    bool telling_ = false;
};

}  // namespace lockstep::sim
