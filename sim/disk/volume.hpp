// One file system of a simulated machine: its capacity, timestamp resolution, inode numbers and durability.
#pragma once

#include <cstdint>
#include <set>

namespace lockstep::sim {

/// Which data of a file system survives a power failure.
enum class durability : std::uint8_t {
    of_what_was_synced,  ///< unsynced changes are lost, kept or torn
    of_everything,       ///< a file system mounted with `sync`
    of_nothing,          ///< an in-memory file system, empty after a boot
};

struct disk_options {
    std::uint64_t capacity_bytes = std::uint64_t{1} << 32;
    std::int64_t clock_grain_ns = 4'000'000;  ///< tick of the clock used for file timestamps, as on Linux
    std::int64_t stamp_grain_ns = 1;          ///< resolution of stored timestamps, even explicit ones; 2 s on FAT
    durability keeps = durability::of_what_was_synced;
    std::uint64_t leases_refused_one_in = 0;  ///< odds that a file's writers cannot be detected; 0: never, 1: always
    bool tells_case = true;                   ///< names are case-sensitive; false for FAT and ext4 with casefold
    bool exchanges = true;                    ///< two names can be exchanged atomically; false for FUSE and NFS
    bool shared = false;  ///< a network file system: its users are other clients, whose changes cause no events
    bool ignores_rename_flags = false;  ///< exchange and no_replace report success, and replace the target
    bool clones = true;                 ///< it has reflinks
    std::uint64_t many_files = 16;      ///< from this many on, files share one sync and one watch
    bool stamps_mappings = true;        ///< a write through a mapping changes the timestamps; false for tmpfs
    std::int64_t close_ns_max = 0;      ///< how long a user may still count as a writer after the event of a close
};

struct volume {
    std::uint64_t available_bytes() const noexcept {
        return options.capacity_bytes > used_bytes ? options.capacity_bytes - used_bytes : 0;
    }
    std::int64_t stored(std::int64_t ns) const noexcept {
        const std::int64_t past = ns % options.stamp_grain_ns;
        return ns - (past < 0 ? past + options.stamp_grain_ns : past);
    }
    /// Returns the timestamp of a change made at wall-clock time `wall_ns`.
    std::int64_t stamp(std::int64_t wall_ns) const noexcept {
        const std::int64_t tick = tick_of(wall_ns);
        return stored(tick == waited_tick ? tick + waits : tick);
    }
    /// No tick of a real clock falls on a whole second.
    std::int64_t tick_of(std::int64_t wall_ns) const noexcept { return wall_ns - wall_ns % options.clock_grain_ns + 1; }
    /// Stands for a wait until the next tick, since no time passes within a job: later changes get a later timestamp.
    void wait_for_tick(std::int64_t wall_ns) noexcept {
        waits = tick_of(wall_ns) == waited_tick ? waits + 1 : 1;
        waited_tick = tick_of(wall_ns);
    }

    disk_options options;
    std::uint64_t device = 0;  ///< changes at each boot if the machine has several file systems
    /// Free inode numbers, reused lowest first; a number is freed as soon as its inode is unreferenced.
    std::set<std::uint64_t> free;
    /// No machine boots within one tick of its clock. So an inode that was born in this tick keeps its number for itself.
    std::int64_t power_lost_ns = -1;
    std::uint64_t next = 2;
    std::uint64_t used_bytes = 0;   ///< total size of all contents
    std::uint64_t descriptors = 0;  ///< number of open descriptors
    bool detached = false;          ///< unmounted with open descriptors; the volume closes with the last of them
    std::int64_t waited_tick = 0;
    std::int64_t waits = 0;  ///< calls of wait_for_tick() during that tick
};

}  // namespace lockstep::sim
