// Log matching: entries with the same index and term are identical on every disk and in every append, and so are all
// earlier entries. By induction, it is enough to compare each entry and the term of its predecessor.
// Source: Ongaro and Ousterhout, figure 3.
#pragma once

#include <sim/checkers/onlooker.hpp>

#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep::sim {

class log_matching final : public onlooker {
public:
    explicit log_matching(world& w) : onlooker(w) {}

    void persisted(const seen_write& w) override {
        if (w.what.entries.empty()) return;
        std::optional<lockstep::term> before = w.log.term_at(w.what.first - 1);
        log_index at = w.what.first;
        for (const entry_mark& mark : w.what.entries) {
            see(w.node, at, mark, before, "holds");
            before = mark.term;
            ++at;
        }
    }
    void said(const seen_message& m) override {
        const auto* append = m.get<raft::append_request>();
        if (!append) return;
        lockstep::term before = append->prev_term;
        for (std::size_t i = 0; i < m.marks.size(); ++i) {
            see(m.what.from, append->entries[i].index, m.marks[i], before, "sends");
            before = m.marks[i].term;
        }
    }

private:
    struct known {
        entry_mark mark;
        std::optional<lockstep::term> before;  ///< the term of the entry before it; none: not seen yet
    };

    void see(node_id node, log_index at, entry_mark mark, std::optional<lockstep::term> before, const char* does) {
        if (at.value == 0) return wrong(node, std::string(does) + " an entry with index 0");
        if (at.value >= first_.size()) first_.resize(at.value + 1);
        known& first = first_[at.value];
        if (first.mark.term.value == 0) first = {mark, before};
        known& k = first.mark.term == mark.term
                       ? first
                       : others_.try_emplace({at, mark.term}, known{mark, before}).first->second;
        world_.judged(checker_id::log_matching);
        if (k.mark.digest != mark.digest)
            wrong(node, std::string(does) + " a conflicting entry of term " + std::to_string(mark.term.value), at);
        if (!k.before) k.before = before;
        if (before && k.before != before)
            wrong(node,
                  std::string(does) + " an entry of term " + std::to_string(mark.term.value) +
                      " whose predecessor has term " + std::to_string(before->value) + ", but term " +
                      std::to_string(k.before->value) + " elsewhere,",
                  at);
    }

    std::vector<known> first_;  ///< by index: the entry that was seen first there
    std::map<std::pair<log_index, lockstep::term>, known> others_;
};

}  // namespace lockstep::sim
