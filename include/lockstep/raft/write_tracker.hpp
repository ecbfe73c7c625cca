// Tracks which part of the log and hard state is durable, which is being written, and which is not written yet. Only
// one write is outstanding at a time; later changes go into the next one.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/raft/entry.hpp>
#include <lockstep/raft/fingerprint.hpp>

#include <algorithm>
#include <cstdint>

namespace lockstep::raft {

class write_tracker {
public:
    write_tracker(const hard_state& hard, log_index last) noexcept : hard_(hard), durable_(last), handed_(last) {}

    bool outstanding() const noexcept { return outstanding_; }
    time_point started() const noexcept { return started_; }
    const hard_state& durable_hard() const noexcept { return hard_; }
    log_index durable() const noexcept { return durable_; }
    /// Entries after this index are not part of any write yet.
    log_index handed() const noexcept { return handed_; }

    /// Starts a write of `hard` and of the entries after handed() up to `last`. Returns its ticket.
    std::uint64_t begin(const hard_state& hard, log_index last, time_point now) {
        LOCKSTEP_ASSERT(!outstanding_ && last >= handed_);
        outstanding_ = true;
        writing_hard_ = hard;
        writing_last_ = handed_ = last;
        started_ = now;
        return ++ticket_;
    }

    /// The log was truncated: `from` and all later entries are gone. A write in progress must not count for their
    /// replacements. Example: entry 5 of term 2 is being written; it is truncated, and an entry 5 of term 3 is
    /// appended. When the first write completes, the new entry 5 is not durable yet.
    void truncate(log_index from) noexcept {
        durable_ = std::min(durable_, from - 1);
        handed_ = std::min(handed_, from - 1);
        if (outstanding_) writing_last_ = std::min(writing_last_, from - 1);
    }

    /// The log was cleared and starts after `base`. Everything up to `base` is already durable in a snapshot. A write
    /// in progress belongs to the old log.
    void restart(log_index base) noexcept {
        durable_ = handed_ = base;
        writing_last_ = {};
    }

    /// Returns false if `ticket` is not the outstanding write.
    bool complete(std::uint64_t ticket) noexcept {
        if (!outstanding_ || ticket != ticket_) return false;
        outstanding_ = false;
        hard_ = writing_hard_;
        durable_ = std::max(durable_, writing_last_);
        return true;
    }

    /// Hashes the state without the start time, and without the ticket, which only identifies the write in progress.
    template <class Sink>
    void fingerprint_into(Sink& sink) const {
        raft::fingerprint_into(sink, hard_);
        sink.number(durable_.value);
        sink.number(handed_.value);
        sink.number(outstanding_);
        if (!outstanding_) return;
        raft::fingerprint_into(sink, writing_hard_);
        sink.number(writing_last_.value);
    }

private:
    hard_state hard_;
    log_index durable_;
    log_index handed_;
    bool outstanding_ = false;
    std::uint64_t ticket_ = 0;
    hard_state writing_hard_;
    log_index writing_last_;
    time_point started_;
};

}  // namespace lockstep::raft
