// Names and helpers of the staging directory. They serve to take files out of the replicated directory without losing
// what a user writes at the same moment.
#pragma once

#include <lockstep/sync/disk_types.hpp>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace lockstep::sync {

inline constexpr std::string_view staged_prefix = "new-";     ///< a file being built; worthless without an intent
inline constexpr std::string_view loosened_prefix = "mode-";  ///< used only as a key of records, not as a file name
inline constexpr std::string_view kept_prefix = "kept-";      ///< files of unknown origin, for an administrator
inline constexpr std::string_view parked_prefix = "parked-";  ///< an entry that was moved aside to free its path

/// How a file is renamed to a staged name, which is unique. Without RENAME_NOREPLACE, no_replace takes a link and an
/// unlink, and the unlink could remove a file that a user has saved in between.
inline constexpr rename_mode to_staged_name = rename_mode::replace;

/// The rights that the owner of a directory needs to change its entries.
inline constexpr std::uint32_t loosened_bits = 0700;
/// Files are hashed in pieces of their own size, within these limits.
inline constexpr std::uint64_t hash_piece_bytes_min = 4096;
inline constexpr std::uint64_t hash_piece_bytes_max = 256 * 1024;

inline std::string parked_name(entry_id id) {
    return std::string(parked_prefix) + std::to_string(id.session.node.value) + "-" +
           std::to_string(id.session.number) + "-" + std::to_string(id.sequence);
}

/// The name of the old file while the new one, `staged`, takes its place, if that needs two steps.
inline std::string replaced_name(const std::string& staged) { return staged + "-old"; }

/// The entry whose parked_name() this is, or nothing for other names.
inline std::optional<entry_id> entry_of_parked(std::string_view name) {
    if (!name.starts_with(parked_prefix)) return std::nullopt;
    entry_id id;
    std::string_view rest = name.substr(parked_prefix.size());
    for (std::uint64_t* number : {&id.session.node.value, &id.session.number, &id.sequence}) {
        const auto end = std::min(rest.find('-'), rest.size());
        const auto [stop, error] = std::from_chars(rest.data(), rest.data() + end, *number);
        if (error != std::errc{} || stop != rest.data() + end) return std::nullopt;
        rest.remove_prefix(std::min(end + 1, rest.size()));
    }
    return parked_name(id) == name ? std::optional(id) : std::nullopt;
}

inline std::string temporary_name_end(entry_id id) {
    return ".lockstep-" + std::to_string(id.session.node.value) + "-" + std::to_string(id.session.number) + "-" +
           std::to_string(id.sequence);
}
/// A temporary name for an entry whose own name is still taken, or whose files are still arriving. Users do not create
/// such names.
inline std::string temporary_name(std::string_view name, entry_id id) {
    return "." + std::string(name.substr(0, 200)) + temporary_name_end(id);
}
/// Whether a temporary name exists only in the cluster. Such a name ends with the id of a command. A temporary name on
/// the disk ends with the entry's own id.
inline bool is_name_of_command(std::string_view name, entry_id entry) {
    return name.starts_with('.') && name.find(".lockstep-") != name.npos && !name.ends_with(temporary_name_end(entry));
}

/// The name from which temporary_name() made a temporary one, or nothing for other names.
inline std::optional<std::string> name_before_temporary(std::string_view name) {
    static constexpr std::string_view mark = ".lockstep-";
    const auto end = name.rfind(mark);
    if (!name.starts_with('.') || end == name.npos || end < 2) return std::nullopt;
    const std::string_view id = name.substr(end + mark.size());
    const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
    const bool is_id = !id.empty() && std::ranges::count(id, '-') == 2 && id.find("--") == id.npos &&
                       is_digit(id.front()) && is_digit(id.back()) &&
                       std::ranges::all_of(id, [&](char c) { return c == '-' || is_digit(c); });
    if (!is_id) return std::nullopt;
    return std::string(name.substr(1, end - 1));
}

/// Whether a directory lists exactly this name. Some file systems treat other names as equal, such as `a` and `A`.
/// Returns true if the directory cannot be listed.
template <file_system FileSystem>
bool lists_name(FileSystem& fs, typename FileSystem::directory& directory, std::string_view name) {
    const auto items = fs.list(directory);
    return !items || std::ranges::any_of(*items, [&](const directory_item& item) { return item.name == name; });
}

/// Moves a parked file or directory to the top of the root, where a scan finds it as a new one. Returns its new name,
/// which has a counter if the name is taken.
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
    explicit split_path(const std::string& path) {
        const auto slash = path.rfind('/');
        if (slash != std::string::npos) parent = path.substr(0, slash);
        name = slash == std::string::npos ? path : path.substr(slash + 1);
    }
};

/// Whether some file system may treat two names as the same. Characters beyond ASCII have several encodings.
inline bool may_be_one_name(std::string_view a, std::string_view b) noexcept {
    const auto is_beyond_ascii = [](char c) { return static_cast<unsigned char>(c) >= 0x80; };
    if (std::ranges::any_of(a, is_beyond_ascii) || std::ranges::any_of(b, is_beyond_ascii)) return true;
    const auto folded = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; };
    return std::ranges::equal(a, b, {}, folded, folded);
}

/// The state of a displaced file or directory.
enum class displaced_state : std::uint8_t {
    expected,           ///< as recorded, without a user's edit
    maybe_open,         ///< as recorded, but the kernel does not say whether a program can still write to it
    edited,             ///< edited by a user, and no program can write to it any more
    edited_maybe_open,  ///< edited by a user, and a program may still write to it
    written,            ///< a program can still write to it: check it again later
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

/// Checks a file that an exchange moved to staging. Its ctime may differ from the record, because a rename sets it.
/// `closed`: no program can have the file open any more, whatever the kernel reports.
template <file_system FileSystem>
displaced_state check_displaced(FileSystem& fs, typename FileSystem::directory& staging, const std::string& staged,
                                const local_record& expected, bool closed = false) {
    auto status = fs.status_at(staging, staged);
    if (!status) return status.error() == errc::not_found ? displaced_state::gone : displaced_state::unknown;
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
    // The recorded mtime may come from another node whose clock is ahead. Once this node's clock reaches that time, a
    // write could leave the same mtime.
    const bool stamps_suffice = expected.stamps_trusted && expected.disk.mtime_ns <= expected.disk.ctime_ns;
    if (stamps_suffice && same_state_but_ctime(*status, expected.disk)) return same;
    if (status->size != expected.size) return edited;
    auto hash = hash_of(fs, staging, staged, *status);
    if (!hash) return displaced_state::unknown;
    return *hash == expected.hash ? same : edited;
}

}  // namespace lockstep::sync
