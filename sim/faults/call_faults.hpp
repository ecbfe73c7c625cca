// Makes file-system calls of any kind fail, or crashes the node in them. A step (rare_steps.hpp) is a kind of call, on a
// class of file, after a certain change in the same job. A crash follows most failures, since only that shows their harm.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/faults/awaited_steps.hpp>
#include <sim/faults/fault_log.hpp>
#include <sim/faults/fault_spacing.hpp>
#include <sim/faults/rare_steps.hpp>
#include <sim/faults/struck_faults.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::sim {

/// The argument of `fail-calls`.
enum class failing_calls : std::uint8_t {
    syncs,            ///< with EIO
    changes,          ///< all other calls that change the disk, with EIO
    allocations,      ///< the calls that may need room, with ENOSPC
    lookups,          ///< opens with EMFILE; reads, listings and stats with ENOMEM, since EIO would mean damage
    lookups_on_loop,  ///< like `lookups`, but only on the event loop, where a node sets its watches
    // These are few calls, so they fail again and again, at each visit with the same odds.
    zeroings,         ///< writes of zeros, which erase the old bytes of a log's segment, with EIO
    history_lookups,  ///< like `lookups`, but only in the history
    users_syncs,      ///< syncs of users' files, or of those in a machine's new checkpoint, with EIO
    log_reads,        ///< reads of a log, with ENOMEM
    all_opens,        ///< each open fails with EMFILE, as in a process that has reached its limit
    history_syncs,    ///< each sync of the history's records fails with EIO
};

/// The path without its numbers and hashes. All files of users have the empty class. Without a `state`, there are none.
LOCKSTEP_DECL std::string class_of_file(std::string_view path, std::string_view state);

/// Lifetime: outlives the events of the world.
class call_faults {
public:
    /// `inject` carries out a crash at once.
    call_faults(world& w, fault_log& log, const fault_spacing& spacing, struck_faults& struck,
                std::function<void(const fault&)> inject)
        : world_(w), log_(log), spacing_(spacing), struck_(struck), inject_(std::move(inject)),
          random_(w.fork("call faults")), steps_(random_.fork()), cues_(random_.fork()) {}
    call_faults(const call_faults&) = delete;
    call_faults& operator=(const call_faults&) = delete;

    /// Counts the machine's steps from now until `end`.
    LOCKSTEP_DECL void watch(machine& m, time_point end);
    /// Takes fail_calls and crash_in_calls. Precondition: the node is watched.
    LOCKSTEP_DECL void begin(const fault& f, node_id node);
    /// Takes a crash or a failure with a step. Precondition: its node is watched.
    void await(const fault& f) { awaited_.add(f); }
    /// Writes down a crash that the machine itself has aimed at `call`.
    LOCKSTEP_DECL void note_armed_crash(machine& m, crash_kind how, const pending_call& call);

    /// Whether a node has changed its disk since the last call.
    bool take_call() noexcept { return std::exchange(has_call_, false); }
    /// Whether a node has taken a rare step since the last call.
    bool take_rare_call() noexcept { return std::exchange(has_rare_call_, false); }
    std::uint64_t failures() const noexcept { return failures_; }
    std::uint64_t crashes() const noexcept { return crashes_; }

private:
    struct target {
        std::map<failing_calls, time_point> fails_until;
        time_point crashes_until{};
        std::uint64_t unsynced = 0;  ///< the power fails before the next sync of the inode with this serial number
    };

    struct call_step {
        std::uint64_t id = 0;
        bool is_everyday = false;
    };

    LOCKSTEP_DECL error_code before(machine& m, const pending_call& call);
    LOCKSTEP_DECL std::optional<fault> count_call(machine& m, const pending_call& call);
    LOCKSTEP_DECL error_code draw_fault(machine& m, const pending_call& call);
    LOCKSTEP_DECL std::optional<failing_calls> fails_in_history(machine& m, const pending_call& call);
    LOCKSTEP_DECL bool fails_on_loop(machine& m, const pending_call& call);
    LOCKSTEP_DECL std::optional<failing_calls> fails_again(machine& m, const pending_call& call);
    LOCKSTEP_DECL call_step note_step(machine& m, const pending_call& call);
    LOCKSTEP_DECL error_code fail(machine& m, const pending_call& call, failing_calls which);
    LOCKSTEP_DECL error_code fail_as(machine& m, const pending_call& call, const fault& f);
    LOCKSTEP_DECL void plan_crash(machine& m, const pending_call& failed);
    LOCKSTEP_DECL void crash_soon(machine& m, crash_kind how);
    LOCKSTEP_DECL void crash(machine& m, crash_kind how, bool is_in_call);
    LOCKSTEP_DECL void crash_as(machine& m, const fault& f, bool is_in_call);

    world& world_;
    fault_log& log_;
    const fault_spacing& spacing_;
    struck_faults& struck_;
    awaited_steps awaited_;
    std::function<void(const fault&)> inject_;
    random_generator random_;
    rare_steps steps_, cues_;
    time_point end_{};
    std::map<node_id, target> targets_;
    std::uint64_t event_ = 0;        ///< the number of the event that made the last call
    std::uint64_t last_change_ = 0;  ///< in that event; a failed call counts as one
    bool has_call_ = false, has_rare_call_ = false;
    bool is_after_everyday_ = true;  ///< last_change_ was of a file that nearly every run uses
    std::uint64_t failures_ = 0, crashes_ = 0;
};

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/faults/impl/call_faults.ipp>
#endif
