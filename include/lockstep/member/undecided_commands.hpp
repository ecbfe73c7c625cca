// Tells a leader which commands are in its log and not applied yet, so that it does not append them again. Nodes resend
// commands after a timeout. In a slow cluster, the duplicates would otherwise fill most of the log.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/checksum.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/raft/entry.hpp>

#include <cstdint>
#include <deque>
#include <set>
#include <vector>

namespace lockstep {

/// Compares commands by checksum. A collision only delays the second command: a resend succeeds once the first command
/// is applied. Only a leader asks, so the set of checksums is filled on demand.
class undecided_commands {
public:
    /// Call after an append: the log now ends with these entries.
    void appended(const std::vector<raft::entry>& entries) {
        if (entries.empty()) return;
        while (!known_.empty() && known_.back().index >= entries.front().index) {
            if (known_.size() == in_set_) forget(known_.back());
            known_.pop_back();
        }
        for (const raft::entry& e : entries)
            if (e.kind == raft::entry_kind::command) known_.push_back({e.index, checksum(e.data.view())});
    }
    void applied(log_index up_to) {
        while (!known_.empty() && known_.front().index <= up_to) {
            if (in_set_ != 0) forget(known_.front());
            known_.pop_front();
        }
    }
    bool contains(const shared_bytes& command) {
        while (in_set_ < known_.size()) sums_.insert(known_[in_set_++].sum);
        return !sums_.empty() && sums_.contains(checksum(command.view()));
    }

private:
    struct logged {
        log_index index;
        std::uint64_t sum = 0;
    };
    void forget(const logged& command) {
        sums_.erase(sums_.find(command.sum));
        --in_set_;
    }

    std::deque<logged> known_;  ///< in the order of the log
    std::size_t in_set_ = 0;    ///< `sums_` has this many of them, from the front
    std::multiset<std::uint64_t> sums_;
};

}  // namespace lockstep
