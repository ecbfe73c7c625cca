// Checks that only the elected leader of a term creates entries of that term. Each entry must first appear on that
// leader's disk or in one of its appends.
// Source: hashicorp/raft #695; docs/internals/traps.md 23.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <map>

namespace lockstep::sim {

class entry_provenance final : public onlooker {
public:
    entry_provenance(world& w, const raft_record& record) : onlooker(w), record_(record) {}

    void persisted(const seen_write& w) override {
        log_index at = w.what.first;
        for (const entry_mark& mark : w.what.entries) {
            see(w.node, at, mark.term, "holds");
            ++at;
        }
    }
    void said(const seen_message& m) override {
        const auto* append = m.get<raft::append_request>();
        if (!append) return;
        for (const raft::entry& e : append->entries) see(m.what.from, e.index, e.term, "sends");
    }

private:
    void see(node_id node, log_index at, lockstep::term t, const char* does) {
        if (t != term_) end_ = &ends_[t], term_ = t;
        if (at <= *end_) return;
        *end_ = at;
        world_.judged(checker_id::entry_provenance);
        if (record_.won(node, t)) return;
        wrong(node,
              std::string(does) + " a previously unseen entry of term " + std::to_string(t.value) +
                  ", which it did not win,",
              at);
    }

    const raft_record& record_;
    std::map<lockstep::term, log_index> ends_;  ///< the highest index seen for each term
    lockstep::term term_{~std::uint64_t{0}};
    log_index* end_ = nullptr;
};

}  // namespace lockstep::sim
