// Decides when a file's timestamps can be trusted, which means that any further write will change them. File systems
// round timestamps to steps of between a nanosecond and two seconds, so two writes within one step look like one. The
// step is guessed from each timestamp, since file systems do not report it, and each volume may have another.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/concepts/file_system.hpp>

#include <algorithm>
#include <cstdint>
#include <limits>

namespace lockstep::sync {

/// The coarsest timestamp resolution: FAT's two seconds. ext2, ext3, HFS+ and ext4 with small inodes have one second.
inline constexpr std::int64_t coarse_step_ns = 2'000'000'000;

/// Whether the timestamp has no fraction of a second, which suggests a file system that stores only whole seconds. A
/// wrong guess is rare and harmless: the file is scanned once more.
inline bool may_be_coarse(std::int64_t time_ns) noexcept { return time_ns % 1'000'000'000 == 0; }

/// Whether `time_ns` is more than `span_ns` away from now, in either direction. A file can have a timestamp in the
/// future, after `touch -d` or after the clock was set back. A write now would change that timestamp just like an old
/// one, so there is no need to wait for it.
inline bool is_far_from_now(std::int64_t time_ns, std::int64_t now_ns, std::int64_t span_ns) noexcept {
    return time_ns < now_ns - span_ns || time_ns > now_ns + span_ns;
}

/// How long until a write is certain to get a timestamp other than `time_ns`; 0 if that is already so. `grain_ns` is
/// the resolution of the clock.
inline std::int64_t until_time_tells(std::int64_t time_ns, std::int64_t now_ns, std::int64_t grain_ns) noexcept {
    const std::int64_t span_ns = grain_ns + (may_be_coarse(time_ns) ? coarse_step_ns : 0);
    return is_far_from_now(time_ns, now_ns, span_ns) ? 0 : time_ns + span_ns - now_ns + 1;
}

/// How long until a write is certain to change both the ctime and the mtime in `disk`; 0 if that is already so.
inline std::int64_t until_stamps_reveal_writes(const file_status& disk, std::int64_t now_ns,
                                               std::int64_t grain_ns) noexcept {
    return std::max(until_time_tells(disk.ctime_ns, now_ns, grain_ns),
                    until_time_tells(disk.mtime_ns, now_ns, grain_ns));
}

/// Whether a write at `now_ns` is certain to change the file's ctime and mtime from their values in `disk`.
inline bool stamps_reveal_writes(const file_status& disk, std::int64_t now_ns, std::int64_t grain_ns) noexcept {
    return until_stamps_reveal_writes(disk, now_ns, grain_ns) == 0;
}

/// The delay before the next scan of a file whose timestamps can be trusted in `until_ns`. The minimum delay, `racy`,
/// covers the clock's resolution (50 ms, as in scan_request::racy_ns). Longer waits get a margin of 10 ms.
inline duration rescan_delay(std::int64_t until_ns, duration racy) noexcept {
    constexpr std::int64_t clock_steps_ns = 50'000'001, margin_ns = 10'000'000;
    return until_ns <= clock_steps_ns ? racy : std::max(racy, duration(until_ns + margin_ns));
}

/// Whether the mtime in `disk` is `wanted_ns`, perhaps rounded down by the file system. Such rounding must not look
/// like a user's edit. A resolution is considered only if the ctime is a multiple of it too.
inline bool keeps_mtime(const file_status& disk, std::int64_t wanted_ns) noexcept {
    if (disk.mtime_ns == wanted_ns) return true;
    if (disk.mtime_ns > wanted_ns) return false;
    // Subtract as unsigned: the difference of two distant times can overflow int64.
    const std::uint64_t lost_ns = static_cast<std::uint64_t>(wanted_ns) - static_cast<std::uint64_t>(disk.mtime_ns);
    if (lost_ns >= static_cast<std::uint64_t>(coarse_step_ns)) return false;
    constexpr std::int64_t steps_ns[] = {100, 1'000, 10'000'000, 1'000'000'000,
                                         coarse_step_ns};  // NTFS, UDF, exFAT, ext3, FAT
    return std::ranges::any_of(steps_ns, [&](std::int64_t step) {
        return lost_ns < static_cast<std::uint64_t>(step) && disk.mtime_ns % step == 0 && disk.ctime_ns % step == 0;
    });
}

/// Whether the mtime in `disk` shows no edit: it matches the previous stat result `known`, or the replicated mtime
/// `known_ns`. Those two can differ, because a file system may round an mtime, or clamp it to a year such as 2038.
inline bool has_known_mtime(const file_status& disk, const file_status& known, std::int64_t known_ns) noexcept {
    if (disk.mtime_ns == known.mtime_ns) return true;
    // A disk with whole seconds has already rounded `known`, and does not round it again.
    const bool was_rounded = disk.inode == known.inode && may_be_coarse(known.ctime_ns) && keeps_mtime(known, known_ns);
    const bool is_set_back = was_rounded && disk.mtime_ns < known.mtime_ns;
    return !is_set_back && keeps_mtime(disk, known_ns);
}

/// The mtime to replicate for an edited file: normally the one in `disk`. The exception is a file system that could not
/// store the replicated mtime `known_ns` exactly, and still shows the same mtime as before the edit (`known`):
/// - If the ctime differs from the mtime, a user restored the mtime on purpose. Returns `known_ns`.
/// - Otherwise the edit came within the same timestamp step. Returns `known_ns + 1`, so other nodes see a later mtime.
inline std::int64_t mtime_of_edit(const file_status& disk, const file_status& known, std::int64_t known_ns) noexcept {
    if (disk.mtime_ns != known.mtime_ns || disk.mtime_ns == known_ns) return disk.mtime_ns;
    const bool was_just_written =
        disk.ctime_ns == disk.mtime_ns && known_ns != std::numeric_limits<std::int64_t>::max();
    return was_just_written ? known_ns + 1 : known_ns;
}

}  // namespace lockstep::sync
