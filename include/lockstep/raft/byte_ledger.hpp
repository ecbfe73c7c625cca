// Counts items and bytes that are outstanding, each up to a log index. Used for appends in flight, uncommitted
// proposals and unapplied entries.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/raft/entry.hpp>

#include <cstddef>
#include <deque>

namespace lockstep::raft {

/// The size of an entry for all limits: its data plus a fixed overhead, so that the number of tiny
/// entries is limited too.
inline constexpr std::size_t entry_overhead_bytes = 64;
inline std::size_t weight(const entry& e) noexcept { return e.data.size() + entry_overhead_bytes; }

class byte_ledger {
public:
    /// Precondition: `last` is greater than that of all items in the ledger.
    void add(log_index last, std::size_t bytes) {
        LOCKSTEP_ASSERT(items_.empty() || items_.back().last < last);
        items_.push_back({last, bytes});
        bytes_ += bytes;
    }
    /// Removes all items that end at or before `index`.
    void release(log_index index) {
        while (!items_.empty() && items_.front().last <= index) {
            bytes_ -= items_.front().bytes;
            items_.pop_front();
        }
    }
    void clear() noexcept {
        items_.clear();
        bytes_ = 0;
    }
    bool empty() const noexcept { return items_.empty(); }
    std::size_t count() const noexcept { return items_.size(); }
    std::size_t bytes() const noexcept { return bytes_; }

    template <class Sink>
    void fingerprint_into(Sink& sink) const {
        sink.number(items_.size());
        for (const item& i : items_) {
            sink.number(i.last.value);
            sink.number(i.bytes);
        }
    }

    void check_invariants() const {
        std::size_t bytes = 0;
        for (const item& i : items_) bytes += i.bytes;
        LOCKSTEP_ASSERT(bytes == bytes_);
    }

private:
    struct item {
        log_index last;
        std::size_t bytes;
    };
    std::deque<item> items_;
    std::size_t bytes_ = 0;
};

}  // namespace lockstep::raft
