// Checks that each command of a session takes effect once and in order, and never after a later session has fenced it.
// After each entry, a node's session table must match the checker's own model, and an ignored entry must change
// nothing. A session number must be durable before it is used, so that no two runs of a node share one.
// Source: Ongaro 6.3; docs/internals/formats/commands.md; docs/internals/traps.md 40.
#pragma once

#include <sim/checkers/onlooker.hpp>

#include <map>
#include <string>

namespace lockstep::sim {

/// A command's log index, session and sequence number.
struct numbered_entry {
    log_index index;
    session_id session;
    std::uint64_t sequence = 0;
    bool opens = false;  ///< the command opens the session
};

/// A node's current session, and the sequence number of its last command that took effect.
struct session_mark {
    std::uint64_t number = 0;
    std::uint64_t last = 0;
    friend bool operator==(const session_mark&, const session_mark&) = default;
};

class exactly_once final : public onlooker {
public:
    using onlooker::onlooker;

    /// Call after `node` has applied `e`. `kept` is its resulting session record for the command's author. `before` and
    /// `after` are digests of its state.
    void applied(node_id node, const numbered_entry& e, session_mark kept, std::uint64_t before, std::uint64_t after) {
        const verdict v = judge(e);
        const std::string what = "session " + std::to_string(e.session.number) + " of " + node_name(e.session.node);
        world_.judged(checker_id::exactly_once);
        if (kept != v.after)
            wrong(node,
                  "has " + std::to_string(kept.last) + " as the last command of session " +
                      std::to_string(kept.number) + " of " + node_name(e.session.node) + ", but should have " +
                      std::to_string(v.after.last) + " of session " + std::to_string(v.after.number) + ",",
                  e.index);
        if (!v.counts && before != after)
            wrong(node,
                  "changed its state by command " + std::to_string(e.sequence) + " of " + what +
                      ", which should have been ignored,",
                  e.index);
    }
    using onlooker::applied;

    /// Call when a node applies the opening of its own session. `durable` is the session number on its disk.
    void opened(node_id node, std::uint64_t number, std::uint64_t durable) {
        if (durable < number)
            wrong(node, "uses session " + std::to_string(number) + ", but its durable session number is " +
                            std::to_string(durable));
    }

private:
    struct verdict {
        session_mark after;
        bool counts = false;
    };

    /// Computes the expected result when the first node applies an index, and reuses it for the other nodes.
    const verdict& judge(const numbered_entry& e) {
        const auto [known, is_new] = verdicts_.try_emplace(e.index);
        verdict& v = known->second;
        if (!is_new) return v;
        session_mark& now = sessions_[e.session.node];
        if (e.opens) {
            v.counts = e.session.number > now.number;
            if (v.counts) now = {e.session.number, 0};
        } else {
            v.counts = e.session.number == now.number && e.sequence == now.last + 1;
            if (v.counts) ++now.last;
        }
        v.after = now;
        return v;
    }

    std::map<node_id, session_mark> sessions_;
    std::map<log_index, verdict> verdicts_;
};

}  // namespace lockstep::sim
