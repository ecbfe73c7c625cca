// Kept files: old versions that the node replaced or removed, and that a program may still have open. If the kernel
// grants no lease, the node cannot tell whether a file is open. So the file stays in staging, where a late write can
// still be found. These functions build the local record and the journal record of a kept file.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/journal_records.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>

#include <algorithm>
#include <cstdint>

namespace lockstep::sync {

/// Two writes within this time may give a file the same timestamps, since FAT stores only even seconds.
inline constexpr std::int64_t kept_grain_ns = 2'000'000'000;

/// Turns `item` into a kept file. Call after check_displaced() found that the file matches `item.expected`. Stores the
/// current file status in `item.expected`, so that later checks can detect a write without reading the file.
template <file_system FileSystem>
displaced_item keep_unchanged(FileSystem& fs, typename FileSystem::directory& staging, displaced_item item) {
    const auto now = fs.status_at(staging, item.staged);
    if (!now) return item;
    local_record& known = item.expected;
    // A program may have written to the file between check_displaced() and the stat above. The new timestamps would
    // then describe content that was never read. In that case distrust them, so that the next check reads the file.
    const bool same = same_state_but_ctime(*now, known.disk);
    known.stamps_trusted = known.stamps_trusted && same && is_far_from_now(now->mtime_ns, fs.clock_ns(), kept_grain_ns);
    known.suspect = known.suspect && same;
    known.doubted = false;
    known.disk = *now;
    item.kept = true;
    return item;
}

/// The disk space that the file takes, without its holes, divided by its number of hard links.
template <file_system FileSystem>
std::uint64_t disk_bytes(FileSystem& fs, typename FileSystem::directory& staging, const std::string& staged,
                         const file_status& status) {
    const auto allocated = with_defaults(fs).allocated_bytes_at(staging, staged);
    return (allocated ? *allocated : status.size) / std::max<std::uint64_t>(1, status.links);
}

/// The journal record that tells recovery about a displaced file (an old version that was moved to staging).
/// `record.id` stays unset, so that recovery does not change the local record of the file that is now at the path.
inline intent_record displaced_intent(const displaced_item& item) {
    intent_record intent;
    intent.staged = item.staged;
    intent.path = item.path;
    intent.removal = true;
    intent.expected = item.expected;
    intent.parent_modes = item.parent_modes;
    return intent;
}
inline bool is_displaced_intent(const intent_record& intent) {
    return intent.removal && intent.record.id == root_entry && intent.expected.has_value();
}

}  // namespace lockstep::sync
