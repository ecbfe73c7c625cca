// Counts and times the calls and the applied commands of a machine_node.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/machine/command_calls.hpp>
#include <lockstep/cluster/machine/read_calls.hpp>
#include <lockstep/cluster/node/cluster_metrics.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

namespace lockstep {

/// Reads no clock: callers pass the time in. The handlers that it returns must not outlive it, and are called once.
class machine_meter {
public:
    /// `done` waits in a slot, so that the result is small and a command costs no allocation.
    answer_handler count_command(answer_handler done, time_point now) {
        if (free_slots_.empty()) add_slot();
        command_slot* const slot = free_slots_.back();
        free_slots_.pop_back();
        *slot = {std::move(done), now};
        ++counted_.calls_pending;
        return [this, slot](error_code error, machine_answer answer) {
            call_ended(error);
            if (!error) counted_.commit_time.add(batch_end_ - slot->called);
            const answer_handler then = std::move(slot->done);
            free_slots_.push_back(slot);
            then(error, std::move(answer));
        };
    }
    read_handler count_read(read_handler done) {
        ++counted_.calls_pending;
        return [this, then = std::move(done)](error_code error) {
            call_ended(error);
            then(error);
        };
    }

    void batch_begins(time_point now) noexcept { batch_begin_ = now; }
    /// Call before the commands of the batch are answered.
    void batch_applied(const applied_batch& batch, time_point now) {
        batch_end_ = now;
        counted_.apply_time.add(now - batch_begin_);
        counted_.commands_applied += batch.commands;
    }
    void leader_came() noexcept { ++counted_.leader_changes; }

    /// Lacks the sizes, the times of the log and the status.
    const cluster_metrics& counted() const noexcept { return counted_; }

private:
    struct command_slot {
        answer_handler done;
        time_point called;
    };

    void add_slot() {
        slots_.push_back({});
        free_slots_.push_back(&slots_.back());
    }
    void call_ended(error_code error) noexcept {
        --counted_.calls_pending;
        if (error) ++(error == errc::outcome_unknown ? counted_.calls_unknown : counted_.calls_failed);
    }

    cluster_metrics counted_;
    std::deque<command_slot> slots_;  ///< at most one more than cluster_options::proposals_max
    std::deque<command_slot*> free_slots_;
    time_point batch_begin_{};
    time_point batch_end_{};
};

}  // namespace lockstep
