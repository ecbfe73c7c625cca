// Checks that no disk drops a committed entry, except by moving the start of its log past the entry. A disk that has
// not reached the committing term is exempt, because it is not part of the committing majority. Such a disk may have
// stalled, and be late with a truncation that an earlier leader caused.
// Source: Ongaro 3.6.1; docs/internals/traps.md 15 (redpanda #25018).
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

namespace lockstep::sim {

class committed_stays final : public onlooker {
public:
    committed_stays(world& w, const raft_record& record) : onlooker(w), record_(record) {}

    void persisted(const seen_write& w) override {
        log_index at = w.gone.from;
        for (const entry_mark& gone : w.gone.marks) {
            world_.judged(checker_id::committed_stays);
            const entry_mark* committed = record_.committed_at(at);
            const entry_mark* now = w.log.at(at);
            const bool stays = at <= w.log.base().index || (now && *now == gone);
            const bool late = committed && w.gone.before < record_.committed_in(at);
            if (committed && *committed == gone && !stays && !late)
                return wrong(w.node, "truncated a committed entry", at);
            ++at;
        }
    }

private:
    const raft_record& record_;
};

}  // namespace lockstep::sim
