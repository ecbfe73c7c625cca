// Knows how many bytes of files the log has brought since each index, so that a leader can tell a node that is behind
// how much lies ahead of it. Does no I/O.
#pragma once

#include <lockstep/base/ids.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

namespace lockstep::detail {

class content_ledger {
public:
    static constexpr std::uint64_t step_bytes = 64 << 10;  ///< an answer may be too small by this much
    static constexpr std::size_t marks_max = 16'384;

    /// Call for each applied command, in order, with the size of its file.
    void add(log_index index, std::uint64_t bytes) {
        if (!since_) since_ = index - 1;
        if (marks_.empty() || total_ + bytes - marks_.back().before >= step_bytes) marks_.push_back({index, total_});
        total_ += bytes;
        if (marks_.size() > marks_max) forget_up_to(marks_.front().index);
    }
    void forget_up_to(log_index index) {
        while (!marks_.empty() && marks_.front().index <= index) marks_.pop_front();
        if (since_) since_ = std::max(*since_, index);
    }

    /// Whether bytes_after() covers all commands after `index`.
    bool reaches(log_index index) const noexcept { return since_ && *since_ <= index; }
    std::uint64_t bytes_after(log_index index) const {
        const auto next = std::ranges::upper_bound(marks_, index, {}, &mark::index);
        return next == marks_.end() ? 0 : total_ - next->before;
    }

private:
    struct mark {
        log_index index;
        std::uint64_t before = 0;  ///< `total_` without the command at `index`
    };

    std::deque<mark> marks_;
    std::optional<log_index> since_;
    std::uint64_t total_ = 0;
};

}  // namespace lockstep::detail
