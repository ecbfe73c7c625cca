// Faults as values. They are drawn from a seed (draw_faults.hpp) or read from a scenario (scenario.hpp). The shrinker
// removes unneeded ones, and the fault_plan injects them.
#pragma once

#include <sim/disk/fs_call.hpp>
#include <sim/disk/sim_disk.hpp>
#include <sim/faults/cue.hpp>

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim {

enum class fault_kind : std::uint8_t {
    crash,           ///< a machine's process ends, or its power fails; it is started again after `lasts`
    cut,             ///< the network is partitioned between two sides for `lasts`
    reset,           ///< a connection breaks in both directions
    cut_frame,       ///< a connection breaks in mid-transfer, after some of the bytes have arrived
    stall,           ///< one direction of a connection delivers nothing for `lasts`
    lose_events,     ///< the next kernel event is lost, as are all later ones until the queue is read
    full,            ///< a disk has no more than `by` bytes left, for `lasts`
    crash_loop,      ///< a process ends `by` times, each time within `lasts` of its start
    pause,           ///< as SIGSTOP, and SIGCONT after `lasts`
    slow,            ///< everything on a machine takes `by` times as long, for `lasts`
    drift,           ///< a machine's clock drift is set to `by` ppm; negative values slow the clocks
    stall_clock,     ///< a machine's clocks stop for `lasts`, as if it were suspended
    step_clock,      ///< a machine's wall clock jumps by `by` nanoseconds, forward or back
    campaign,        ///< a node's clock jumps ahead to its election timeout
    deny,            ///< the node is denied access to the `by`-th entry of its directory for `lasts`
    root_gone,       ///< the directory is missing for `lasts`; `by` selects the stand_in (directory_faults.hpp)
    rot,             ///< a stored bit in a state file flips; `by` selects the bit
    rot_reads,       ///< for `lasts`, one in `by` reads of state files returns a flipped bit; the disk is intact
    bad_sector,      ///< a sector of a state file is unreadable until rewritten; `by` selects the sector
    misdirect,       ///< an upcoming chunk write lands in another state file; `by` selects the write and the place
    fail_write,      ///< the `by`-th following write fails with EIO and has no effect
    fail_sync,       ///< the `by`-th following sync fails with EIO and may lose data; the next sync reports success
    slow_disk,       ///< disk operations take `by` times as long, for `lasts`
    stall_disk,      ///< no disk operation completes for `lasts`
    wipe,            ///< a node stops, and restarts after `lasts` with its state wiped; the users' files stay
    older,           ///< a node stops, and restarts after `lasts` with its log in an older format
    rot_last_write,  ///< a node stops once its log is at rest, and restarts after `lasts` with a bit of its end flipped
    unmount,         ///< the `by`-th disk mounted below the directory is unmounted for `lasts`
    cover,           ///< an empty disk is mounted over the `by`-th directory that has files in it, for `lasts`
    stop_proposing,  ///< a process crashes at its `by`-th file-system call with an undecided edit; down for `lasts`
    restore,         ///< a node is restored from a backup of age `lasts`; `by` selects the parts (restore_faults.hpp)
    remove_control,  ///< a user removes `.lockstep` from the directory of a node whose state is elsewhere
    start_copy,      ///< a copy of a running node starts beside it; if `by` is 1, it cannot tell that it is one
    fail_calls,      ///< for `lasts`, some file-system calls fail; `by` selects their kinds (call_faults.hpp)
    crash_in_calls,  ///< for `lasts`, a machine crashes in some calls that change its disk
    break_links,     ///< for `lasts`, connections break in some deliveries (link_faults.hpp)
    invite,          ///< the next spare machine is invited, or added to an open cluster
    replace,         ///< the next spare machine replaces a member
    remove,          ///< a member is removed
    transfer,        ///< the leader is asked to give its role to this node, or to any
    hand_over,       ///< a node stops as on SIGTERM, and is down for `lasts`
    destroy,         ///< a machine is lost for good, with its disks
    intrude,         ///< a spare machine tries a bad invitation; `by` selects the kind (members/strangers.hpp)
    come_back,       ///< the removed nodes start again
    crash_changing,  ///< power fails when the `by`-th new configuration first reaches any disk; down for `lasts`
    promote,         ///< a member is made a voter
    demote,          ///< a member is made a learner; not drawn for folders
    secure,          ///< an open cluster gets keys; not drawn
    cut_changing,    ///< nodes are cut off for `lasts` when a leader first sends the `by`-th new configuration
    hang_disk,       ///< a disk hangs for good; after `lasts` its member is removed, or replaced if `by` is 1
    kill_disk,       ///< the same with a disk whose writes all fail
    readdress,       ///< all nodes of a user's machine end, and start at new addresses within `lasts`
    lose_store,      ///< after `lasts`, a node loses its machine on disk (`by` 1: its changes; 2: its chunks)
    stop_group,      ///< a host stops its member of group `by` for `lasts`; 0 is the group that has worked last
    stall_group,     ///< the machine of that member hangs for `lasts`
    fail_group,      ///< that member throws an exception, and is started again
    move_group,      ///< a newcomer on another host replaces that member, which is then erased
    erase_group,     ///< all hosts erase group `by`, and found it again after `lasts`
    desert_group,    ///< a host stops its member of group `by`, until all other members have moved
    wipe_host,       ///< a host stops, and starts with an empty directory
    restore_host,    ///< a host is restored from a backup of age `lasts`; if `by` is 1, only its log is
    copy_host,       ///< a host or a node of a machine stops, and goes on with a copy of its directory
    damage_host,     ///< a stored bit of a host's log flips; `by` selects the bit
    fill_host,       ///< a disk has `by` bytes left; after `lasts`, the operator erases groups to make room
    unlist_host,     ///< a host drops host `by` from its list for `lasts`
};

/// Whether this kind of fault is aimed at a step of a change of members (change_faults.hpp).
inline bool waits_for_change(fault_kind kind) noexcept {
    return kind == fault_kind::crash_changing || kind == fault_kind::cut_changing;
}
/// Whether this kind of fault waits for a change, or is carried out by the administrator (members/administrator.hpp).
inline bool is_of_members(fault_kind kind) noexcept { return kind >= fault_kind::invite; }
inline bool needs_keys(fault_kind kind) noexcept { return kind == fault_kind::intrude; }
/// Whether this kind of fault needs the shipped transport.
inline bool needs_connections(fault_kind kind) noexcept {
    return kind == fault_kind::start_copy || kind == fault_kind::readdress || kind == fault_kind::break_links;
}
inline bool needs_spares(fault_kind kind) noexcept { return kind == fault_kind::invite || kind == fault_kind::replace; }

/// Whether this kind of fault chooses its own moments while it lasts (rare_steps.hpp).
inline bool hits_rare_steps(fault_kind kind) noexcept {
    return kind >= fault_kind::fail_calls && kind <= fault_kind::break_links;
}

inline bool is_of_disks(fault_kind kind) noexcept {
    return kind >= fault_kind::rot && kind <= fault_kind::rot_last_write;
}
/// Whether this kind of fault destroys or corrupts a node's state.
inline bool damages(fault_kind kind) noexcept {
    return (kind >= fault_kind::rot && kind <= fault_kind::misdirect) || kind == fault_kind::wipe ||
           kind == fault_kind::rot_last_write;
}

/// Whether this kind of fault hides a part of the replicated directory from its node while it lasts.
inline bool hides_files(fault_kind kind) noexcept {
    return kind == fault_kind::deny || kind == fault_kind::root_gone || kind == fault_kind::unmount ||
           kind == fault_kind::cover;
}
/// Whether this kind of fault can end a node's process, or disturb its recovery. Faults of networks and clocks cannot.
inline bool upsets_recovery(fault_kind kind) noexcept {
    using enum fault_kind;
    constexpr fault_kind others[] = {crash,          crash_loop, full,          fail_write,     fail_sync,
                                     older,          restore,    hand_over,     stop_proposing, remove_control,
                                     crash_changing, fail_calls, crash_in_calls};
    return damages(kind) || hides_files(kind) || std::ranges::contains(others, kind);
}

/// Whether this kind of fault is unavailable in the consensus workload.
inline bool is_of_folders(fault_kind kind) noexcept {
    return damages(kind) || kind == fault_kind::older || kind == fault_kind::lose_events || kind == fault_kind::deny ||
           kind == fault_kind::root_gone || kind == fault_kind::unmount || kind == fault_kind::cover ||
           kind == fault_kind::stop_proposing || kind == fault_kind::restore || kind == fault_kind::remove_control ||
           kind == fault_kind::start_copy || is_of_members(kind);
}

/// Whether this kind of fault applies to the machine workload.
inline bool is_of_machines(fault_kind kind) noexcept {
    if (kind == fault_kind::rot_last_write) return false;
    return !is_of_folders(kind) || damages(kind) || (kind >= fault_kind::invite && kind <= fault_kind::hand_over) ||
           kind == fault_kind::promote || kind == fault_kind::demote || kind == fault_kind::readdress ||
           kind == fault_kind::lose_store || kind == fault_kind::restore || kind == fault_kind::copy_host ||
           waits_for_change(kind);
}

inline bool is_of_groups(fault_kind kind) noexcept { return kind >= fault_kind::stop_group; }
/// Whether this kind of fault applies to the workload `groups`.
inline bool is_of_hosts(fault_kind kind) noexcept {
    return !is_of_folders(kind) || is_of_groups(kind) || kind == fault_kind::hand_over;
}

/// The syntax of a fault in a scenario: its keyword, and its arguments other than the target nodes.
struct fault_grammar {
    std::string_view name;
    bool by = false;       ///< takes "by NUMBER"
    bool lasts = false;    ///< takes "for DURATION"
    bool anybody = false;  ///< the target nodes are optional
    std::int64_t low = 0;  ///< `by` must be in [low, high]; other values are ineffective or meaningless
    std::int64_t high = 0;
};
/// In ppm: clocks run at 0.5 to 1.5 times their nominal speed.
inline constexpr std::int64_t drift_max = 500'000;
inline constexpr std::int64_t any_number = std::numeric_limits<std::int64_t>::max();
inline constexpr std::int64_t day_ns = 86'400'000'000'000;
inline constexpr fault_grammar fault_grammars[] = {
    {.name = "crash"},
    {.name = "cut"},
    {.name = "reset", .anybody = true},
    {.name = "cut-frame", .anybody = true},
    {.name = "stall", .lasts = true, .anybody = true},
    {.name = "lose-events"},
    {.name = "full", .by = true, .lasts = true, .low = 0, .high = std::int64_t{1} << 32},
    {.name = "crash-loop", .by = true, .lasts = true, .low = 1, .high = 100},
    {.name = "pause", .lasts = true},
    {.name = "slow", .by = true, .lasts = true, .low = 2, .high = 1000},
    {.name = "drift", .by = true, .low = -drift_max, .high = drift_max},
    {.name = "stall-clock", .lasts = true},
    {.name = "step-clock", .by = true, .low = -366 * day_ns, .high = 366 * day_ns},
    {.name = "campaign"},
    {.name = "deny", .by = true, .lasts = true, .low = 0, .high = any_number},
    {.name = "root-gone", .by = true, .lasts = true, .low = 0, .high = 1},
    {.name = "rot", .by = true, .low = 1, .high = any_number},
    {.name = "rot-reads", .by = true, .lasts = true, .low = 1, .high = 1'000'000},
    {.name = "bad-sector", .by = true, .low = 1, .high = any_number},
    {.name = "misdirect", .by = true, .low = 1, .high = any_number},
    {.name = "fail-write", .by = true, .low = 1, .high = 1'000'000},
    {.name = "fail-sync", .by = true, .low = 1, .high = 1'000'000},
    {.name = "slow-disk", .by = true, .lasts = true, .low = 2, .high = 1000},
    {.name = "stall-disk", .lasts = true},
    {.name = "wipe", .lasts = true},
    {.name = "older", .lasts = true},
    {.name = "rot-last-write", .by = true, .lasts = true, .low = 1, .high = any_number},
    {.name = "unmount", .by = true, .lasts = true, .low = 0, .high = any_number},
    {.name = "cover", .by = true, .lasts = true, .low = 0, .high = any_number},
    {.name = "stop-proposing", .by = true, .lasts = true, .low = 1, .high = 1'000'000},
    {.name = "restore", .by = true, .lasts = true, .low = 0, .high = 3},
    {.name = "remove-control"},
    {.name = "start-copy", .by = true, .low = 0, .high = 1},
    {.name = "fail-calls", .by = true, .lasts = true, .anybody = true, .low = 0, .high = 10},
    {.name = "crash-in-calls", .lasts = true, .anybody = true},
    {.name = "break-links", .lasts = true, .anybody = true},
    {.name = "invite", .anybody = true},
    {.name = "replace"},
    {.name = "remove"},
    {.name = "transfer", .anybody = true},
    {.name = "hand-over", .lasts = true},
    {.name = "destroy"},
    {.name = "intrude", .by = true, .anybody = true, .low = 0, .high = 3},
    {.name = "come-back", .anybody = true},
    {.name = "crash-changing", .by = true, .lasts = true, .low = 1, .high = 100},
    {.name = "promote"},
    {.name = "demote"},
    {.name = "secure", .anybody = true},
    {.name = "cut-changing", .by = true, .lasts = true, .low = 1, .high = 100},
    {.name = "hang-disk", .by = true, .lasts = true, .low = 0, .high = 1},
    {.name = "kill-disk", .by = true, .lasts = true, .low = 0, .high = 1},
    {.name = "readdress", .lasts = true, .anybody = true},
    {.name = "lose-store", .by = true, .lasts = true, .low = 0, .high = 2},
    {.name = "stop-group", .by = true, .lasts = true, .low = 0, .high = 9},
    {.name = "stall-group", .by = true, .lasts = true, .low = 2, .high = 9},
    {.name = "fail-group", .by = true, .low = 0, .high = 9},
    {.name = "move-group", .by = true, .low = 2, .high = 9},
    {.name = "erase-group", .by = true, .lasts = true, .anybody = true, .low = 2, .high = 9},
    {.name = "desert-group", .by = true, .low = 2, .high = 9},
    {.name = "wipe-host"},
    {.name = "restore-host", .by = true, .lasts = true, .low = 0, .high = 1},
    {.name = "copy-host"},
    {.name = "damage-host", .by = true, .low = 1, .high = any_number},
    {.name = "fill-host", .by = true, .lasts = true, .low = 0, .high = std::int64_t{1} << 32},
    {.name = "unlist-host", .by = true, .lasts = true, .low = 1, .high = 9},
};
inline constexpr std::size_t fault_kind_count = std::size(fault_grammars);

/// A selection of nodes. All but `ids` are resolved when the fault is injected.
struct some_nodes {
    std::set<node_id> ids;
    bool leader = false;
    bool next = false;    ///< the likely next leader (next_leader.hpp)
    bool others = false;  ///< all nodes that are not on the opposite side of the cut
    bool it = false;      ///< the node of the cue
    friend bool operator==(const some_nodes&, const some_nodes&) = default;
};

/// A kind of file-system call on a class of file, or the deliveries of about one size.
struct step_kind {
    fs_call call{};
    std::string file{};       ///< see class_of_file(); `users_files` stands for the empty class
    std::uint64_t bytes = 0;  ///< of a delivery, rounded down to a power of two
    friend auto operator<=>(const step_kind&, const step_kind&) = default;
};
inline constexpr std::string_view users_files = "users";
/// The values of `by` in a fault with a step: the error of `fail-call`, and the link_break::kind of `break-link`.
inline constexpr std::string_view call_error_names[] = {"EIO", "ENOSPC", "EMFILE", "ENOMEM"};
inline constexpr std::string_view link_break_names[] = {"in-frame", "at-sender", "at-receiver", "hanging"};

struct fault {
    duration at{};  ///< since the run began
    fault_kind kind = fault_kind::crash;
    some_nodes who;        ///< the targets; for a connection fault, one end of it, or empty for any connection
    some_nodes from_whom;  ///< for a cut: the other side; for a connection fault: the other end
    bool one_way = false;  ///< for a cut: drop only the traffic from `who` to the other side
    crash_kind how = crash_kind::process;
    std::uint64_t call = 0;  ///< for a crash: defer it to the n-th following file-system call; 0: crash at once
    bool at_sync = false;    ///< `call` counts only syncs
    std::int64_t by = 0;     ///< numeric argument; see fault_kind
    duration lasts{};
    std::optional<cue> when{};   ///< the fault waits for this from `at` on
    some_nodes cue_from{};       ///< if it has an id, only that node gives the cue
    bool keeps_nothing = false;  ///< for a power failure: no unsynced change survives
    /// For crash, fail_calls and break_links: the fault strikes once, in the `call`-th such step from `at` on.
    std::optional<step_kind> step{};
    std::optional<std::uint64_t> written{};  ///< for a write that fails in a step: the bytes that it still writes
    friend bool operator==(const fault&, const fault&) = default;
};

/// Sorts stably by the member `at`.
template <class Timed>
void order_by_time(std::vector<Timed>& list) {
    std::multimap<duration, Timed> ordered;
    for (Timed& item : list) ordered.emplace(item.at, std::move(item));
    list.clear();
    for (auto& [at, item] : ordered) list.push_back(std::move(item));
}

}  // namespace lockstep::sim
