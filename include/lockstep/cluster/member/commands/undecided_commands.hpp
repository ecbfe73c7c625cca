// Tells a leader which commands are in its log and not applied yet, so that it does not append them again. Nodes resend
// commands after a timeout. In a slow cluster, the duplicates would otherwise fill most of the log.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/checksum.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/raft/entry.hpp>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

namespace lockstep {

/// Compares commands by a checksum of their length and their first bytes, which hold their numbers. A collision only
/// delays the second command: a resend succeeds once the first command is applied.
class undecided_commands {
public:
    /// Call after an append: the log now ends with these entries.
    void appended(const std::vector<raft::entry>& entries) {
        if (entries.empty()) return;
        while (!known_.empty() && known_.back().index >= entries.front().index) {
            newest_[known_.back().sum % bucket_count] = known_.back().earlier;
            known_.pop_back();
        }
        for (const raft::entry& e : entries) {
            if (e.kind != raft::entry_kind::command) continue;
            const std::uint64_t sum = sum_of(e.data);
            known_.push_back({e.index, sum, std::exchange(newest_[sum % bucket_count], first_ + known_.size())});
        }
    }
    void applied(log_index up_to) {
        for (; !known_.empty() && known_.front().index <= up_to; ++first_) known_.pop_front();
    }
    bool contains(const shared_bytes& command) const {
        const std::uint64_t sum = sum_of(command);
        for (std::uint64_t at = newest_[sum % bucket_count]; at >= first_; at = known_[at - first_].earlier)
            if (known_[at - first_].sum == sum) return true;
        return false;
    }

private:
    static constexpr std::size_t bucket_count = 1024;
    static constexpr std::size_t compared_bytes_max = 128;

    struct logged {
        log_index index;
        std::uint64_t sum = 0;
        std::uint64_t earlier = 0;  ///< the place of the previous command in the same bucket
    };
    static std::uint64_t sum_of(const shared_bytes& command) {
        return checksum(command.view().first(std::min(command.size(), compared_bytes_max)), command.size());
    }

    // A hash table that allocates nothing for a command. A chain ends at a place below `first_`.
    std::deque<logged> known_;                                                      ///< in the order of the log
    std::uint64_t first_ = 1;                                                       ///< the place of known_.front()
    std::vector<std::uint64_t> newest_ = std::vector<std::uint64_t>(bucket_count);  ///< a place for each bucket
};

}  // namespace lockstep
