// posix_file_system: one sync and one watch for many files.
#pragma once

#include <lockstep/os/impl/posix_calls.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <poll.h>
#include <sys/inotify.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <fstream>
#include <optional>
#include <string>
#include <utility>

namespace lockstep::os {
namespace detail {

/// Whether syncfs() reaches the device and reports each error. Linux before 5.17 drops errors, and FUSE and network
/// file systems need not pass the call on.
inline bool is_syncfs_reliable(int fd) {
    static const bool reports_errors = [] {
        std::pair<int, int> version;
        char dot = 0;
        std::ifstream("/proc/sys/kernel/osrelease") >> version.first >> dot >> version.second;
        return version >= std::pair(5, 17);
    }();
    struct statfs found{};
    if (!reports_errors || ::fstatfs(fd, &found) != 0) return false;
    const auto type = static_cast<std::uint32_t>(found.f_type);
    return type == ext4_type || type == xfs_type || type == btrfs_type;
}

/// The bytes that the page cache has yet to write, for all programs and devices.
inline std::optional<std::uint64_t> unwritten_bytes() {
    std::ifstream counters("/proc/meminfo");
    std::optional<std::uint64_t> bytes;
    std::uint64_t kib = 0;
    for (std::string word; counters >> word;)
        if ((word == "Dirty:" || word == "Writeback:") && counters >> kib) bytes = bytes.value_or(0) + kib * 1024;
    return bytes;
}

}  // namespace detail

LOCKSTEP_DECL bool posix_file_system::prefers_volume_sync(const directory& dir, std::size_t files) const {
    constexpr std::size_t files_min = 16;
    constexpr std::uint64_t bytes_per_fsync = 1 << 20;  // about what a disk writes in the time of one fsync
    if (files < files_min || volume_sync_failed_ || !detail::is_syncfs_reliable(dir.native_handle())) return false;
    const auto waiting = detail::unwritten_bytes();
    return waiting && *waiting / bytes_per_fsync < files;
}

LOCKSTEP_DECL result<> posix_file_system::sync_volume(const directory& dir) {
    const int fd = dir.native_handle();
    result<> synced = detail::done(detail::retry_interrupted([fd] { return ::syncfs(fd); }));
    // On an ext4 without a journal, syncfs() writes the last metadata after it has flushed the device's cache.
    if (synced) synced = detail::sync(fd, detail::sync_scope::all);
    if (!synced) volume_sync_failed_ = true;
    return synced;
}

LOCKSTEP_DECL result<posix_file_system::files_watch>
posix_file_system::watch_files(const directory& dir, std::span<const std::string> names) const {
    constexpr std::size_t files_min = 32;  // closing an inotify instance takes milliseconds
    if (names.size() < files_min || !sharing(dir).empty()) return make_error_code(errc::unsupported);
    descriptor events(::inotify_init1(IN_CLOEXEC));
    if (!events) return file_error(errno);
    for (const std::string& name : names) {
        const detail::c_name checked(name);
        if (!checked) return checked.error();
        const std::string path = detail::path_through_proc(dir.native_handle(), checked.get());
        // The event of an open is queued before the program can write, also through a mapping.
        if (::inotify_add_watch(events.get(), path.c_str(), IN_OPEN | IN_MODIFY | IN_ATTRIB | IN_DONT_FOLLOW) < 0)
            return file_error(errno);
    }
    return files_watch{std::move(events)};
}

LOCKSTEP_DECL result<> posix_file_system::check_untouched(const files_watch& watch, std::int64_t ctime_ns) const {
    LOCKSTEP_TRY(wait_for_tick_after(ctime_ns));
    pollfd events{watch.events.get(), POLLIN, 0};
    if (::poll(&events, 1, 0) != 0) return make_error_code(errc::busy);
    return {};
}

}  // namespace lockstep::os
