// The core's view of its log: the base, the term of every index, a bounded window of recent entries, and one block of
// older entries read back from storage. It does not track which entries are durable or committed.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/raft/byte_ledger.hpp>
#include <lockstep/raft/fingerprint.hpp>
#include <lockstep/raft/io.hpp>

#include <cstddef>
#include <deque>
#include <optional>
#include <vector>

namespace lockstep::raft {

class log_view {
public:
    /// The window starts empty. Precondition: the runs are in ascending order and start just after the base. There are
    /// none if the log is empty.
    LOCKSTEP_DECL log_view(log_position base, std::vector<term_run> runs, log_index last);

    /// The position before the first entry. Its term is known, its entry is not.
    const log_position& base() const noexcept { return base_; }
    log_index last_index() const noexcept { return last_; }
    lockstep::term last_term() const noexcept { return runs_.empty() ? base_.term : runs_.back().term; }
    const std::vector<term_run>& runs() const noexcept { return runs_; }
    /// The first entry in the window; last_index() + 1 if it is empty.
    log_index window_first() const noexcept { return last_ + 1 - window_.size(); }
    std::size_t window_bytes() const noexcept { return window_bytes_; }
    /// Bytes of the entries in the window up to `to`. Linear in their number.
    LOCKSTEP_DECL std::size_t window_bytes_to(log_index to) const noexcept;

    /// The term at `index`; empty if it is before the base or after the end. Logarithmic in the number of runs.
    LOCKSTEP_DECL std::optional<lockstep::term> term_at(log_index index) const;
    bool has(const log_position& at) const { return term_at(at.index) == at.term; }
    /// The largest index at or below `bound` whose term is at most `t`; empty if that is before the base. Leaders and
    /// followers use it to skip a whole term per probe when their logs differ.
    LOCKSTEP_DECL std::optional<log_index> last_at_most(log_index bound, lockstep::term t) const;

    /// Precondition: `e` has the next index, and a term that is not lower than the last one.
    LOCKSTEP_DECL void append(entry e);
    /// Removes `from` and all later entries. Precondition: `from` is after the base.
    LOCKSTEP_DECL void truncate(log_index from);
    /// Removes all entries up to `to`, which becomes the base. Precondition: base <= to <= last.
    LOCKSTEP_DECL void drop(log_index to);
    /// Removes all entries. The log then starts after `base`.
    LOCKSTEP_DECL void restart(log_position base);
    /// Removes the oldest entries from the window until it holds at most `bytes_max`. Keeps all entries after
    /// `keep_above`: they are not durable, so they could not be read back.
    LOCKSTEP_DECL void trim(std::size_t bytes_max, log_index keep_above);

    bool holds(log_index index) const noexcept { return find(index) != nullptr; }
    /// Returns entries of from..to that are in memory, up to the first gap. Stops at `bytes_max` and `entries_max`, but
    /// returns at least one entry if `from` is in memory.
    LOCKSTEP_DECL std::vector<entry> slice(log_index from, log_index to, std::size_t bytes_max,
                                           std::size_t entries_max) const;

    /// Caches entries that were read back from storage, replacing the previous block. Skips entries up to the base.
    /// Returns false if the entries do not match the log: it may have been truncated during the read.
    LOCKSTEP_DECL bool keep_block(std::vector<entry> block);
    void drop_block() noexcept { block_.clear(); }

    template <class Sink>
    void fingerprint_into(Sink& sink) const {
        raft::fingerprint_into(sink, base_);
        sink.number(last_.value);
        sink.number(runs_.size());
        for (const term_run& run : runs_) {
            sink.number(run.first.value);
            sink.number(run.term.value);
        }
        raft::fingerprint_into(sink, window_);
        raft::fingerprint_into(sink, block_);
    }

private:
    LOCKSTEP_DECL const entry* find(log_index index) const noexcept;

    log_position base_;
    std::vector<term_run> runs_;
    log_index last_;
    std::deque<entry> window_;  // always ends at last_
    std::size_t window_bytes_ = 0;
    std::vector<entry> block_;
};

}  // namespace lockstep::raft

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/raft/impl/log_view.ipp>
#endif
