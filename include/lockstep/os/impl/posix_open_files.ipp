// posix_file_system: the files that /proc shows open, through descriptors and shared mappings.
#pragma once

#include <lockstep/base/parse_number.hpp>
#include <lockstep/os/impl/posix_calls.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <unistd.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::os {

namespace detail {

/// The result for a part of /proc that cannot be read. It is no error if the process has ended, or is hidden from this
/// one. Any other failure could conceal an open file.
inline result<> skip_in_proc(int error) {
    if (error == ENOENT || error == ESRCH || error == EACCES || error == EPERM) return {};
    return file_error(error);
}

/// Calls `visit(directory, name)` for each name in the directory `path` that is a number.
template <class Visit>
result<> for_each_number_in(const std::string& path, Visit visit) {
    const auto close_stream = [](DIR* opened) { ::closedir(opened); };
    const std::unique_ptr<DIR, decltype(close_stream)> stream(::opendir(path.c_str()), close_stream);
    if (!stream) return skip_in_proc(errno);
    for (;;) {
        errno = 0;
        const dirent* const next = ::readdir(stream.get());
        if (next == nullptr) return errno == 0 ? result<>() : skip_in_proc(errno);
        if (next->d_name[0] >= '0' && next->d_name[0] <= '9') LOCKSTEP_TRY(visit(::dirfd(stream.get()), next->d_name));
    }
}

inline result<> add_descriptors(const std::string& process, std::vector<open_inode>& files) {
    return for_each_number_in(process + "/fd", [&](int dir, const char* number) {
        // AT_STATX_DONT_SYNC: another program's file on a server that does not answer must not block this call.
        struct statx found{};
        const bool is_known = ::statx(dir, number, AT_STATX_DONT_SYNC, STATX_TYPE | STATX_INO, &found) == 0;
        if (is_known && S_ISREG(found.stx_mode))
            files.push_back({makedev(found.stx_dev_major, found.stx_dev_minor), found.stx_ino});
        return result<>();
    });
}

/// `line` is a line of /proc/PID/maps: addresses, permissions, offset, device, inode and path. The device is left out,
/// because on Btrfs and overlayfs it differs from the one that stat reports.
inline void add_if_shared(std::string_view line, std::vector<open_inode>& files) {
    std::array<std::string_view, 5> fields;
    for (std::string_view& field : fields) {
        field = line.substr(0, line.find(' '));
        line.remove_prefix(std::min(line.size(), field.size() + 1));
    }
    const std::string_view permissions = fields[1];
    const std::uint64_t inode = parse_number<std::uint64_t>(fields[4]).value_or(0);
    if (permissions.ends_with('s') && inode != 0) files.push_back({open_inode::any_device, inode});
}

inline result<> add_mappings(const std::string& process, std::vector<open_inode>& files) {
    const std::string path = process + "/maps";
    const descriptor maps(retry_interrupted([&] { return ::open(path.c_str(), O_RDONLY | O_CLOEXEC); }));
    if (!maps) return skip_in_proc(errno);
    std::string text;
    std::array<char, 4096> piece{};
    for (;;) {
        const ssize_t got = retry_interrupted([&] { return ::read(maps.get(), piece.data(), piece.size()); });
        if (got <= 0) return got == 0 ? result<>() : skip_in_proc(errno);
        text.append(piece.data(), static_cast<std::size_t>(got));
        for (auto end = text.find('\n'); end != text.npos; end = text.find('\n')) {
            add_if_shared(std::string_view(text).substr(0, end), files);
            text.erase(0, end + 1);
        }
    }
}

}  // namespace detail

LOCKSTEP_DECL result<std::vector<open_inode>> posix_file_system::open_files() const {
    std::vector<open_inode> files;
    const auto listed = detail::for_each_number_in("/proc", [&](int, const char* number) -> result<> {
        const std::string process = std::string("/proc/") + number;
        // Descriptors come first: a program maps a file before it closes the descriptor.
        LOCKSTEP_TRY(detail::add_descriptors(process, files));
        return detail::add_mappings(process, files);
    });
    if (!listed) return listed.error();
    return files;
}

}  // namespace lockstep::os
