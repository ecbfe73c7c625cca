// Names and helpers for `.lockstep/staging`. New files are built there. Old files are moved there ("displaced") and
// checked before they are deleted, so that a user's write at the last moment is not lost.
#pragma once

#include <lockstep/base/parse_number.hpp>
#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>

namespace lockstep::sync {

inline constexpr std::string_view staged_prefix = "new-";     ///< a new file, or the old file that it replaced
inline constexpr std::string_view loosened_prefix = "mode-";  ///< a key of journal records, never a file name
inline constexpr std::string_view stray_prefix = "kept-";     ///< files of unknown origin, for an administrator
inline constexpr std::string_view parked_prefix = "parked-";  ///< an entry that was moved aside to free its path

/// The mode for renaming a file into staging. The new name is unique, so nothing is ever replaced. no_replace would be
/// unsafe on file systems that lack RENAME_NOREPLACE. It uses link and unlink there, and the unlink could delete a file
/// that was saved in between.
inline constexpr rename_mode to_staged_name = rename_mode::replace;

/// The permissions that the owner of a directory needs to add or remove names in it.
inline constexpr std::uint32_t loosened_bits = 0700;
/// Limits for the read buffer of hash_of(), which otherwise has the size of the file.
inline constexpr std::uint64_t hash_piece_bytes_min = 4096;
inline constexpr std::uint64_t hash_piece_bytes_max = 256 * 1024;

/// An id as a part of a name: NODE-SESSION-SEQUENCE.
inline std::string id_in_name(entry_id id) {
    return std::to_string(id.session.node.value) + "-" + std::to_string(id.session.number) + "-" +
           std::to_string(id.sequence);
}

inline std::string parked_name(entry_id id) { return std::string(parked_prefix) + id_in_name(id); }

/// The name in staging for the old file that `staged` replaces, on file systems without RENAME_EXCHANGE.
inline std::string replaced_name(const std::string& staged) { return staged + "-old"; }

/// The inverse of parked_name(). Returns nothing for other names.
inline std::optional<entry_id> entry_of_parked(std::string_view name) {
    if (!name.starts_with(parked_prefix)) return std::nullopt;
    entry_id id;
    std::string_view rest = name.substr(parked_prefix.size());
    for (std::uint64_t* number : {&id.session.node.value, &id.session.number, &id.sequence}) {
        const auto end = std::min(rest.find('-'), rest.size());
        if (!parse_into(rest.substr(0, end), *number)) return std::nullopt;
        rest.remove_prefix(std::min(end + 1, rest.size()));
    }
    return parked_name(id) == name ? std::optional(id) : std::nullopt;
}

inline std::string temporary_name_end(entry_id id) { return ".lockstep-" + id_in_name(id); }
/// A hidden name, `.NAME.lockstep-ID`, for an entry whose real name is still taken, or whose files are still arriving.
/// NAME is cut to 200 bytes, to leave room for the suffix within the limit of 255.
inline std::string temporary_name(std::string_view name, entry_id id) {
    return "." + std::string(name.substr(0, 200)) + temporary_name_end(id);
}
/// Whether `name` is a temporary name that was made up for a command, and not for a rename on the disk. The suffix
/// tells them apart: the first kind has the id of a command, the second kind the id of `entry` itself.
inline bool is_name_of_command(std::string_view name, entry_id entry) {
    return name.starts_with('.') && name.contains(".lockstep-") && !name.ends_with(temporary_name_end(entry));
}

/// The original name within a temporary_name(), or nothing for other names.
inline std::optional<std::string> name_before_temporary(std::string_view name) {
    static constexpr std::string_view mark = ".lockstep-";
    const auto end = name.rfind(mark);
    if (!name.starts_with('.') || end == name.npos || end < 2) return std::nullopt;
    const std::string_view id = name.substr(end + mark.size());
    const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
    const bool is_id = !id.empty() && std::ranges::count(id, '-') == 2 && !id.contains("--") && is_digit(id.front()) &&
                       is_digit(id.back()) && std::ranges::all_of(id, [&](char c) { return c == '-' || is_digit(c); });
    if (!is_id) return std::nullopt;
    return std::string(name.substr(1, end - 1));
}

/// Whether readdir returns exactly this name. A stat cannot tell: if the file system ignores case, `a` also finds `A`.
/// If the directory cannot be listed, the name is assumed to be there.
template <file_system FileSystem>
bool lists_name(FileSystem& fs, typename FileSystem::directory& directory, std::string_view name) {
    const auto items = fs.list(directory);
    return !items || std::ranges::any_of(*items, [&](const directory_item& item) { return item.name == name; });
}

/// Moves the file or directory `parked` from staging into `root` as `returned-ID`, where a scan finds it as a new one.
/// Appends a counter if that name is taken. Returns the new name.
template <file_system FileSystem>
result<std::string> return_to_root(FileSystem& fs, typename FileSystem::directory& staging,
                                   typename FileSystem::directory& root, const std::string& parked) {
    const std::string stem = "returned-" + parked.substr(parked_prefix.size());
    for (std::uint64_t counter = 0;; ++counter) {
        std::string name = counter == 0 ? stem : stem + "-" + std::to_string(counter);
        auto moved = fs.rename(staging, parked, root, name, rename_mode::no_replace);
        if (moved) return name;
        if (moved.error() != errc::already_exists) return moved.error();
    }
}

/// A path below the root, split into its directory and its last name.
struct split_path {
    std::string parent;
    std::string name;
    explicit split_path(const std::string& path) { std::tie(parent, name) = folder::split_last(path); }
};

/// Whether `path` is one of `tops`, or below one. The root does not count as a top.
inline bool lies_in_any(std::string_view path, const std::set<std::string>& tops) {
    for (; !tops.empty() && !path.empty(); path = folder::split_last(path).first)
        if (tops.contains(std::string(path))) return true;
    return false;
}

/// Whether the error means that a path does not exist, as opposed to being inaccessible.
inline bool is_missing_path(error_code why) {
    return why == errc::not_found || why == errc::not_a_directory || why == errc::symlink_in_path;
}

/// Whether some file system may treat two names as the same. ASCII names are compared without case. Any other name
/// gives true, since file systems differ in Unicode normalisation and case folding.
inline bool may_be_one_name(std::string_view a, std::string_view b) noexcept {
    const auto is_beyond_ascii = [](char c) { return static_cast<unsigned char>(c) >= 0x80; };
    if (std::ranges::any_of(a, is_beyond_ascii) || std::ranges::any_of(b, is_beyond_ascii)) return true;
    const auto folded = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; };
    return std::ranges::equal(a, b, {}, folded, folded);
}

/// The state of a displaced file: an old version that a step moved to staging.
enum class displaced_state : std::uint8_t {
    expected,           ///< matches its local record, and no program can write to it
    maybe_open,         ///< matches its local record, but the kernel does not say whether it is open
    edited,             ///< edited by a user, and no program can write to it any more
    edited_maybe_open,  ///< edited by a user, and a program may still write to it
    written,            ///< a program has it open for writing: check it again later
    gone,
    unknown,  ///< could not be read
};

/// Hashes a regular file or link. Returns an error if it cannot be read.
template <file_system FileSystem>
result<content_hash> hash_of(FileSystem& fs, typename FileSystem::directory& directory, std::string_view name,
                             const file_status& status) {
    if (status.type == file_type::symlink) {
        auto target = fs.read_symlink(directory, name);
        if (!target) return target.error();
        return sha256(as_bytes(*target));
    }
    auto file = fs.open_file(directory, name, open_mode::read, 0);
    if (!file) return file.error();
    sha256_hasher hasher;
    byte_buffer piece(static_cast<std::size_t>(std::clamp(status.size, hash_piece_bytes_min, hash_piece_bytes_max)));
    for (std::uint64_t at = 0;;) {
        auto got = fs.read_at(*file, at, std::span<std::byte>(piece));
        if (!got) return got.error();
        if (*got == 0) break;
        hasher.update(byte_view(piece).first(*got));
        at += *got;
    }
    return hasher.finish();
}

/// Checks whether an old file that was moved to staging still matches `expected`. Ignores the ctime, which the rename
/// changed. `closed`: assume that the file is closed if the kernel cannot tell.
template <file_system FileSystem>
displaced_state check_displaced(FileSystem& fs, typename FileSystem::directory& staging, const std::string& staged,
                                const local_record& expected, bool closed = false) {
    auto status = fs.status_at(staging, staged);
    if (!status) return status.error() == errc::not_found ? displaced_state::gone : displaced_state::unknown;
    if (is_local_version(expected)) return displaced_state::edited;
    bool maybe_open = false;
    if (status->type == file_type::regular) {
        auto file = fs.open_file(staging, staged, open_mode::read, 0);
        if (!file) return displaced_state::unknown;
        const auto writers = fs.has_writers(*file);
        if (writers && *writers) return displaced_state::written;
        maybe_open = !writers && !closed;
        status = fs.status(*file);
        if (!status) return displaced_state::unknown;
    }
    const auto same = maybe_open ? displaced_state::maybe_open : displaced_state::expected;
    const auto edited = maybe_open ? displaced_state::edited_maybe_open : displaced_state::edited;
    if (status->type != expected.disk.type) return edited;
    // An mtime later than the ctime may come from a node whose clock is ahead. A local write at just that time would
    // not change the mtime. So such a file must be hashed.
    const bool stamps_suffice = expected.stamps_trusted && !expected.unverified &&
                                expected.disk.mtime_ns <= expected.disk.ctime_ns &&
                                with_defaults(fs).mapped_writes_in(staging) != mapped_writes::unstamped;
    if (stamps_suffice && same_state_but_ctime(*status, expected.disk)) return same;
    if (status->size != expected.size) return edited;
    auto hash = hash_of(fs, staging, staged, *status);
    if (!hash) return displaced_state::unknown;
    return *hash == expected.hash ? same : edited;
}

}  // namespace lockstep::sync
