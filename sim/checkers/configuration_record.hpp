// The configuration in force at each log position, built from the entries that reach any disk. A position names one
// whole log (log matching), so the answer holds for every node, whatever it has truncated or compacted since.
#pragma once

#include <sim/checkers/durable_log.hpp>

#include <lockstep/raft/configuration.hpp>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <iterator>
#include <map>
#include <vector>

namespace lockstep::sim {

/// Returned references stay valid as long as the history.
class configuration_record {
public:
    /// The founders' disk ids are unknown, and stay empty.
    explicit configuration_record(const std::vector<node_id>& founders) {
        for (const node_id id : founders) {
            founding_.value.voters[id] = {};
            founding_.value.members[id] = {};
            founding_.value.highest = std::max(founding_.value.highest, id);
        }
    }

    /// Takes note of a write. `log` is the log after it.
    void persisted(const durable_log& log, const durable_write& w) {
        log_position before{w.first - 1, w.entries.empty() ? term{} : log.term_at(w.first - 1).value_or(term{})};
        for (const entry_mark& mark : w.entries) {
            const log_index index = before.index + 1;
            if (!terms_.contains(mark.term)) {
                const raft::configuration_at& inherited = at(before);
                terms_[mark.term].push_back(inherited);
            }
            if (const auto entry = w.configurations.find(index); entry != w.configurations.end()) {
                auto& known = terms_[mark.term];
                if (known.back().index < index) {
                    known.push_back({index, entry->second});
                    ++size_;
                }
            }
            before = {index, mark.term};
        }
    }

    /// The number of configuration entries so far, committed or not.
    std::size_t size() const noexcept { return size_; }
    /// Whether an entry of this term has reached a disk.
    bool knows(term t) const { return terms_.contains(t); }

    /// The last configuration in a log that ends at `end`.
    const raft::configuration_at& at(log_position end) const {
        const auto known = terms_.find(end.term);
        if (known == terms_.end()) return founding_;
        auto last = known->second.rbegin();
        while (last->index > end.index && std::next(last) != known->second.rend()) ++last;
        return *last;
    }
    /// The last configuration of the leader of `t` that has reached a disk.
    const raft::configuration_at& newest_in(term t) const { return at({log_index(~std::uint64_t{0}), t}); }

private:
    raft::configuration_at founding_;
    std::size_t size_ = 0;
    /// For each term, the configuration with which its leader began, and then those that the leader wrote.
    std::map<term, std::deque<raft::configuration_at>> terms_;
};

/// Whether `is_in` holds for more than half of `voters`. An empty set asks for nothing.
template <class Predicate>
bool is_majority_of(const raft::voter_set& voters, Predicate is_in) {
    std::size_t count = 0;
    for (const auto& [node, disk] : voters) count += is_in(node) ? 1U : 0U;
    return voters.empty() || 2 * count > voters.size();
}
/// Whether `is_in` holds for a majority of each set of voters.
template <class Predicate>
bool is_quorum_of(const raft::configuration& c, Predicate is_in) {
    return is_majority_of(c.voters, is_in) && is_majority_of(c.outgoing, is_in);
}

}  // namespace lockstep::sim
