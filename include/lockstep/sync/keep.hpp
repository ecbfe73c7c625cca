// Replaced files that a program may still have open. They are kept in staging until nobody can write to them, because
// the kernel gives no lease that would show whether they are open. This file defines what memory and journal hold of a
// kept file.
#pragma once

#include <lockstep/sync/journal_records.hpp>
#include <lockstep/sync/staging.hpp>

#include <algorithm>
#include <cstdint>
#include <utility>

namespace lockstep::sync {

/// Two writes within this time may leave the same stamps, since some file systems store whole seconds.
inline constexpr std::int64_t kept_grain_ns = 2'000'000'000;

/// Updates the record of a file that a check found unchanged. From then on, the file's status shows whether somebody
/// wrote to it. `item.expected` is the record that the check compared with.
template <file_system FileSystem>
displaced_item keep_unchanged(FileSystem& fs, typename FileSystem::directory& staging, displaced_item item) {
    const auto now = fs.status_at(staging, item.staged);
    if (!now) return item;
    local_record& known = item.expected;
    // If the file was written since the check, the current stamps belong to unread content. The next check must read
    // it.
    const bool same = same_state_but_ctime(*now, known.disk);
    known.stamps_trusted = known.stamps_trusted && same && is_past(now->mtime_ns, fs.clock_ns(), kept_grain_ns);
    known.doubted = false;
    known.disk = *now;
    item.kept = true;
    return item;
}

/// The bytes that the file takes on the disk. Holes do not count, and hard links share the size.
template <file_system FileSystem>
std::uint64_t disk_bytes(FileSystem& fs, typename FileSystem::directory& staging, const std::string& staged,
                         const file_status& status) {
    std::uint64_t bytes = status.size;
    if constexpr (requires { fs.allocated_bytes_at(staging, staged); }) {
        if (const auto allocated = fs.allocated_bytes_at(staging, staged)) bytes = *allocated;
    }
    return bytes / std::max<std::uint64_t>(1, status.links);
}

/// The journal record of a displaced file that needs no other recovery. It names no entry, because the entry that took
/// the path has records of its own.
inline intent_record displaced_intent(const displaced_item& item) {
    intent_record intent;
    intent.staged = item.staged;
    intent.path = item.path;
    intent.removal = true;
    intent.expected = item.expected;
    return intent;
}
inline bool is_displaced_intent(const intent_record& intent) {
    return intent.removal && intent.record.id == root_entry && intent.expected.has_value();
}

}  // namespace lockstep::sync
