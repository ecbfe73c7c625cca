// Decides when the time stamps of a file can be trusted: from then on, any write leaves other stamps. File systems
// store times in steps between a nanosecond and two seconds. Several file systems may be mounted below one directory,
// and none reports its step.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/concepts/file_system.hpp>

#include <algorithm>
#include <cstdint>
#include <limits>

namespace lockstep::sync {

/// The longest step: FAT stores only even seconds. ext2, ext3, HFS+ and ext4 with small inodes store whole seconds.
inline constexpr std::int64_t coarse_step_ns = 2'000'000'000;

/// Whether a stamp may come from a file system with whole seconds, because it has no fraction. On other file systems
/// such stamps are rare, and cost only one more scan.
inline bool may_be_coarse(std::int64_t time_ns) noexcept { return time_ns % 1'000'000'000 == 0; }

/// Whether the time is not within `span_ns` of now. A time in the future counts as past too: users set such times, and
/// clocks that were set back leave them.
inline bool is_past(std::int64_t time_ns, std::int64_t now_ns, std::int64_t span_ns) noexcept {
    return time_ns < now_ns - span_ns || time_ns > now_ns + span_ns;
}

/// How long to wait until a write is certain to leave another time than this one. Returns 0 if a write made now would.
/// `grain_ns` is the step of the clock.
inline std::int64_t until_time_tells(std::int64_t time_ns, std::int64_t now_ns, std::int64_t grain_ns) noexcept {
    const std::int64_t span_ns = grain_ns + (may_be_coarse(time_ns) ? coarse_step_ns : 0);
    return is_past(time_ns, now_ns, span_ns) ? 0 : time_ns + span_ns - now_ns + 1;
}

/// Like until_time_tells(), for both the ctime and the mtime of a file.
inline std::int64_t until_stamps_reveal_writes(const file_status& disk, std::int64_t now_ns,
                                               std::int64_t grain_ns) noexcept {
    return std::max(until_time_tells(disk.ctime_ns, now_ns, grain_ns),
                    until_time_tells(disk.mtime_ns, now_ns, grain_ns));
}

/// Whether a write made now would leave other stamps than these.
inline bool stamps_reveal_writes(const file_status& disk, std::int64_t now_ns, std::int64_t grain_ns) noexcept {
    return until_stamps_reveal_writes(disk, now_ns, grain_ns) == 0;
}

/// The delay before the next scan of a file whose stamps can be trusted after `until_ns`. The minimum, `racy`, is long
/// enough to cover the clock's resolution.
inline duration rescan_delay(std::int64_t until_ns, duration racy) noexcept {
    constexpr std::int64_t clock_steps_ns = 50'000'001, margin_ns = 10'000'000;
    return until_ns <= clock_steps_ns ? racy : std::max(racy, duration(until_ns + margin_ns));
}

/// Whether the mtime on the disk is `wanted_ns`, rounded down to the step of the file system. The ctime must be a
/// multiple of the same step. Without this check, files that the node wrote to such a disk would look like users'
/// edits.
inline bool keeps_mtime(const file_status& disk, std::int64_t wanted_ns) noexcept {
    if (disk.mtime_ns == wanted_ns) return true;
    if (disk.mtime_ns > wanted_ns) return false;
    // Distant times may differ by more than 63 bits.
    const std::uint64_t lost_ns = static_cast<std::uint64_t>(wanted_ns) - static_cast<std::uint64_t>(disk.mtime_ns);
    if (lost_ns >= static_cast<std::uint64_t>(coarse_step_ns)) return false;
    constexpr std::int64_t steps_ns[] = {100, 1'000, 10'000'000, 1'000'000'000,
                                         coarse_step_ns};  // NTFS, UDF, exFAT, ext3, FAT
    return std::ranges::any_of(steps_ns, [&](std::int64_t step) {
        return lost_ns < static_cast<std::uint64_t>(step) && disk.mtime_ns % step == 0 && disk.ctime_ns % step == 0;
    });
}

/// Whether nobody has changed the mtime of a file since its record. `known` is the recorded status, and `known_ns` the
/// replicated mtime. The disk may store only whole seconds of that time, or not support its year.
inline bool has_known_mtime(const file_status& disk, const file_status& known, std::int64_t known_ns) noexcept {
    return disk.mtime_ns == known.mtime_ns || keeps_mtime(disk, known_ns);
}

/// The mtime to replicate with an edited content. If the disk shows the same mtime as before the edit, there are two
/// reasons. Either a user set it back on purpose, and the old time stays. Or the edit came within the same step of the
/// disk's clock, and the mtime becomes one nanosecond later than before.
inline std::int64_t mtime_of_edit(const file_status& disk, const file_status& known, std::int64_t known_ns) noexcept {
    if (disk.mtime_ns != known.mtime_ns || disk.mtime_ns == known_ns) return disk.mtime_ns;
    const bool was_just_written =
        disk.ctime_ns == disk.mtime_ns && known_ns != std::numeric_limits<std::int64_t>::max();
    return was_just_written ? known_ns + 1 : known_ns;
}

}  // namespace lockstep::sync
