// Lists the log segments and the packs in a state directory, and compares such lists. The node never uses one of these
// names twice. So a name with another inode was replaced by another program, as `sed -i` does. Blocking.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/storage/pack_format.hpp>
#include <lockstep/storage/wal_format.hpp>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace lockstep {

inline constexpr std::string_view log_directory_name = "wal";
inline constexpr std::string_view chunks_directory_name = "chunks";
inline constexpr std::string_view journal_file_name = "synced";
inline constexpr std::string_view boot_file_name = "boot";
inline constexpr std::string_view snapshot_file_name = "snapshot";
inline constexpr std::string_view ignore_rules_file_name = "ignore";

/// Files by name, and so in the order in which they were created.
using state_files = std::map<std::string, file_status>;

namespace detail {

/// Calls `add(directory, item, files)` for each name in the subdirectory `name`. A missing one counts as empty.
template <file_system FileSystem, class Add>
result<state_files> list_state_files(FileSystem& fs, typename FileSystem::directory& state, std::string_view name,
                                     Add add) {
    state_files files;
    auto place = fs.open_directory_at(state, name);
    const auto items = place ? fs.list(*place) : result<std::vector<directory_item>>(place.error());
    if (!items && items.error() == errc::not_found) return files;
    if (!items) return items.error();
    for (const directory_item& item : *items) LOCKSTEP_TRY(add(*place, item, files));
    // A network file system may renumber the inodes of closed files.
    if (!with_defaults(fs).sharing(*place).empty())
        for (auto& [unused, file] : files) file = {.size = file.size};
    return files;
}

}  // namespace detail

template <file_system FileSystem>
result<state_files> list_segments(FileSystem& fs, typename FileSystem::directory& state) {
    const auto add = [&fs](auto& place, const directory_item& item, state_files& files) -> result<> {
        if (!storage::wal_format::sequence_of(item.name)) return {};
        const auto status = fs.status_at(place, item.name);
        if (status) files[item.name] = *status;
        else if (status.error() != errc::not_found) return status.error();
        return {};
    };
    return detail::list_state_files(fs, state, log_directory_name, add);
}

/// Gives only inode numbers: there may be too many packs to call stat on each.
template <file_system FileSystem>
result<state_files> list_packs(FileSystem& fs, typename FileSystem::directory& state) {
    const auto add = [](auto&, const directory_item& item, state_files& files) -> result<> {
        if (storage::pack_format::number_of_pack(item.name)) files[item.name].inode = item.inode;
        return {};
    };
    return detail::list_state_files(fs, state, chunks_directory_name, add);
}

/// The name of a file that has another inode in `now`. Empty if there is none.
inline std::string replaced_file(const state_files& before, const state_files& now) {
    for (const auto& [name, file] : now) {
        const auto known = before.find(name);
        if (known != before.end() && (known->second.inode != file.inode || known->second.birth_ns != file.birth_ns))
            return name;
    }
    return {};
}

inline std::uint64_t total_size(const state_files& files) {
    std::uint64_t bytes = 0;
    for (const auto& [name, file] : files) bytes += file.size;
    return bytes;
}

/// A text that changes when a file is added, removed, replaced or resized.
inline std::string describe_files(const state_files& files) {
    std::string text;
    for (const auto& [name, file] : files)
        text += name + " " + std::to_string(file.inode) + " " + std::to_string(file.birth_ns) + " " +
                std::to_string(file.size) + "\n";
    return text;
}

}  // namespace lockstep
