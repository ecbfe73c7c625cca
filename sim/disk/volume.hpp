// One file system of a simulated machine: its sizes, the grain of its time stamps, its inode numbers, and what of it a loss of
// power leaves.
#pragma once

#include <cstdint>
#include <set>

namespace lockstep::sim {

/// What a loss of power leaves of a file system.
enum class durability : std::uint8_t {
    of_what_was_synced,  ///< unsynced changes are lost, kept or torn
    of_everything,       ///< it is mounted with `sync`
    of_nothing,          ///< it is in memory, and empty after a boot
};

struct disk_options {
    std::uint64_t capacity_bytes = std::uint64_t{1} << 32;
    std::int64_t clock_grain_ns = 4'000'000;  ///< the clock that stamps files goes in such steps, as Linux's does
    std::int64_t stamp_grain_ns = 1;  ///< stored stamps, those that users set too, are cut to this: FAT keeps 2 s
    durability keeps = durability::of_what_was_synced;
    std::uint64_t leases_refused_one_in = 0;  ///< files of which nobody is told whether they are open; 0: none, 1: all
    bool tells_case = true;                   ///< `a` and `A` are two names: not on FAT, and where ext4 folds names
    bool exchanges = true;                    ///< two names change places in one step: not on FUSE and NFS
    bool shared = false;  ///< a network file system: its users are other clients, whose changes cause no events
    bool ignores_rename_flags = false;  ///< exchange and no_replace report success, and replace the target
};

struct volume {
    std::uint64_t available_bytes() const noexcept {
        return options.capacity_bytes > used_bytes ? options.capacity_bytes - used_bytes : 0;
    }
    std::int64_t stored(std::int64_t ns) const noexcept {
        const std::int64_t past = ns % options.stamp_grain_ns;
        return ns - (past < 0 ? past + options.stamp_grain_ns : past);
    }
    /// How a change at that time of the machine's clock is stamped.
    std::int64_t stamp(std::int64_t wall_ns) const noexcept {
        return stored(wall_ns - wall_ns % options.clock_grain_ns +
                      1);  // no tick of a real clock falls on a whole second
    }

    disk_options options;
    std::uint64_t device = 0;  ///< another one after each boot, where a machine has several file systems
    std::set<std::uint64_t>
        free;  ///< inode numbers, lowest first: one comes back as soon as nothing refers to the inode that had it
    std::uint64_t next = 2;
    std::uint64_t used_bytes = 0;   ///< of all contents
    std::uint64_t descriptors = 0;  ///< open on it
    bool detached = false;          ///< unmounted while descriptors were open: it ends with the last of them
};

}  // namespace lockstep::sim
