// Small files that are replaced atomically and checked with a checksum: after a crash, the file has either the old or
// the new content. Used for the identity file, among others. Format: docs/internals/formats/journal.md.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/endian.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/storage/file_head.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace lockstep::storage {

namespace durable_file_format {
inline constexpr std::string_view magic = "LSTEPREC";
inline constexpr std::uint32_t version = 1;
inline constexpr std::size_t header_size = 24;
inline constexpr std::size_t content_max = std::size_t{1} << 20;
inline constexpr std::size_t first_read = 4096;
}  // namespace durable_file_format

/// Reads a file that replace_file_durably wrote. Blocking. Errors: not_found; corrupt (another kind of file, damaged,
/// or truncated); newer_format; and errors of the file system.
template <file_system FileSystem>
result<byte_buffer> read_file(FileSystem& fs, typename FileSystem::directory& dir, std::string_view name) {
    namespace format = durable_file_format;
    auto file = fs.open_file(dir, name, open_mode::read, 0);
    if (!file) return file.error();
    // Most files are small, so start with a small buffer.
    byte_buffer bytes(format::first_read);
    for (std::size_t have = 0;;) {
        const auto read = fs.read_at(*file, have, std::span<std::byte>(bytes).subspan(have));
        if (!read) return read.error();
        have += *read;
        if (have < bytes.size() || have == format::header_size + format::content_max) {
            bytes.resize(have);
            break;
        }
        bytes.resize(format::header_size + format::content_max);
    }
    if (bytes.size() < format::header_size) return make_error_code(errc::corrupt);
    LOCKSTEP_TRY(file_head::read(bytes, format::magic, format::version));
    if (load_le<std::uint32_t>(bytes.data() + 20) != bytes.size() - format::header_size) {
        return make_error_code(errc::corrupt);
    }
    bytes.erase(bytes.begin(), bytes.begin() + format::header_size);
    return bytes;
}

namespace detail {

/// For a caller that goes on without an unreadable file. A single I/O error is no proof of damage.
template <file_system FileSystem>
result<byte_buffer> read_file_retrying(FileSystem& fs, typename FileSystem::directory& dir, std::string_view name) {
    auto bytes = read_file(fs, dir, name);
    if (bytes.error() == errc::io_error) return read_file(fs, dir, name);
    return bytes;
}

inline byte_buffer framed(byte_view content) {
    namespace format = durable_file_format;
    byte_buffer bytes(format::header_size + content.size());
    store_le(bytes.data() + 20, static_cast<std::uint32_t>(content.size()));
    std::copy(content.begin(), content.end(), bytes.begin() + format::header_size);
    file_head::write(bytes, format::magic, format::version);
    return bytes;
}

/// Chooses the mtime of the file that will replace `name`. It must be at least a second after the old file's mtime, so
/// that rsync can tell the two apart. Returns nothing if the new file can keep its own mtime, `now_ns`.
template <file_system FileSystem>
std::optional<std::int64_t> distinct_mtime(FileSystem& fs, typename FileSystem::directory& dir, std::string_view name,
                                           std::int64_t now_ns) {
    constexpr std::int64_t second_ns = 1'000'000'000;
    constexpr std::int64_t ahead_ns_max = 600 * second_ns;  // an mtime further ahead means the clock was set back
    const auto old = fs.status_at(dir, name);
    if (!old || old->mtime_ns <= now_ns - second_ns || old->mtime_ns > now_ns + ahead_ns_max) return std::nullopt;
    return old->mtime_ns + second_ns;
}

/// Replaces `name` atomically and durably with a new file, which `write(file)` fills.
template <file_system FileSystem, class Write>
result<> replace_durably(FileSystem& fs, typename FileSystem::directory& dir, std::string_view name, Write write) {
    const std::string unfinished = std::string(name) + ".new";
    if (auto removed = fs.remove_file(dir, unfinished); !removed && removed.error() != errc::not_found) {
        return removed.error();
    }
    {
        auto file = fs.open_file(dir, unfinished, open_mode::create_new, 0600);
        if (!file) return file.error();
        LOCKSTEP_TRY(write(*file));
        LOCKSTEP_TRY(fs.sync_file(*file));
    }
    LOCKSTEP_TRY(fs.rename(dir, unfinished, dir, name, rename_mode::replace));
    return fs.sync_directory(dir);
}

}  // namespace detail

/// Replaces the content of `name` atomically and durably. Blocking. Uses the temporary file `name`.new.
///
/// Errors: too_large if the content is larger than content_max; and errors of the file system. After an error the file
/// has the old or the new content, and it may not be durable.
template <file_system FileSystem>
result<> replace_file_durably(FileSystem& fs, typename FileSystem::directory& dir, std::string_view name,
                              byte_view content) {
    if (content.size() > durable_file_format::content_max) return make_error_code(errc::too_large);
    return detail::replace_durably(
        fs, dir, name, [&](typename FileSystem::file& file) { return fs.write_at(file, 0, detail::framed(content)); });
}

/// Overwrites `name` in place, for content whose size never changes. Blocking. A power failure may leave a file that
/// read_file() rejects, unless the last write was synced.
template <file_system FileSystem>
result<> overwrite_file(FileSystem& fs, typename FileSystem::directory& dir, std::string_view name, byte_view content,
                        bool syncs) {
    auto file = fs.open_file(dir, name, open_mode::create_or_open, 0600);
    if (!file) return file.error();
    const byte_buffer bytes = detail::framed(content);
    LOCKSTEP_TRY(fs.write_at(*file, 0, bytes));
    if (!syncs) return {};
    LOCKSTEP_TRY(fs.resize(*file, bytes.size()));  // a damaged file may be longer
    LOCKSTEP_TRY(fs.sync_data(*file));
    return fs.sync_directory(dir);
}

/// Like replace_file_durably(), for content that depends on the new file itself, such as its inode number.
/// `content_of(file, status)` returns the bytes.
///
/// A file that stores its own inode number reveals a restore from a backup, because the restored copy has a new inode.
/// That works only if the restore replaces the file. rsync skips a file whose size and mtime in seconds are unchanged,
/// so each version gets an mtime in a different second.
template <file_system FileSystem, class ContentOf>
result<> replace_file_durably_with(FileSystem& fs, typename FileSystem::directory& dir, std::string_view name,
                                   ContentOf content_of) {
    return detail::replace_durably(fs, dir, name, [&](typename FileSystem::file& file) -> result<> {
        const auto status = fs.status(file);
        if (!status) return status.error();
        const auto content = content_of(file, *status);
        if (content.size() > durable_file_format::content_max) return make_error_code(errc::too_large);
        LOCKSTEP_TRY(fs.write_at(file, 0, detail::framed(content.view())));
        if (const auto mtime_ns = detail::distinct_mtime(fs, dir, name, status->mtime_ns))
            (void)fs.set_mtime(file, *mtime_ns);
        return {};
    });
}

}  // namespace lockstep::storage
