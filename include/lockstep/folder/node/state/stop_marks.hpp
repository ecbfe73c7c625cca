// A clean stop writes one random number onto each volume of the directory, and into the state. If the next start finds
// them equal, no volume was rolled back. An earlier ctime then comes from a clock that was behind. A volume with
// another number, or with none, is an older copy. Blocking.
#pragma once

#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/mounts.hpp>
#include <lockstep/folder/node/state/control_files.hpp>

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

namespace lockstep::detail {

inline constexpr std::string_view stop_mark_name = "stopped";

/// Whether `holds(directory&)` is true for the `.lockstep` of the root and of each volume below it.
template <file_system FileSystem, class F>
bool on_all_volumes(FileSystem& fs, typename FileSystem::directory& root, const sync::local_tree& records, F holds) {
    const auto on = [&](const std::string& volume) {
        auto control = fs.open_directory_at(root, folder::join(volume, sync::control_directory));
        return control && holds(*control);
    };
    bool all = on("");
    records.for_each_mount_or_held([&](const sync::local_record& record, const std::string& path) {
        if (record.disk.mount == mount_point::yes) all = all && record.held == sync::hold::none && on(path);
    });
    return all;
}

template <file_system FileSystem>
bool write_stop_marks(FileSystem& fs, typename FileSystem::directory& root, const sync::local_tree& records,
                      std::uint64_t mark) {
    return on_all_volumes(fs, root, records, [&](auto& control) {
        return sync::write_small_file(fs, control, stop_mark_name, std::to_string(mark) + "\n").has_value();
    });
}

template <file_system FileSystem>
bool has_stop_marks(FileSystem& fs, typename FileSystem::directory& root, const sync::local_tree& records,
                    std::uint64_t mark) {
    return mark != 0 && on_all_volumes(fs, root, records, [&](auto& control) {
               return file_has_text(fs, control, stop_mark_name, std::to_string(mark) + "\n");
           });
}

/// The top directories of the recorded volumes that are mounted, and certainly lack `mark`.
template <file_system FileSystem>
std::set<entry_id> without_stop_mark(FileSystem& fs, typename FileSystem::directory& root,
                                     const sync::local_tree& records, std::uint64_t mark) {
    const auto lacks_mark = [&](const std::string& volume) {
        auto control = fs.open_directory_at(root, folder::join(volume, sync::control_directory));
        if (!control) return false;
        const auto there = sync::read_small_file(fs, *control, stop_mark_name, sync::marker_bytes_max);
        return there ? as_text(byte_view(*there)) != std::to_string(mark) + "\n" : there.error() == errc::not_found;
    };
    std::set<entry_id> tops;
    if (lacks_mark("")) tops.insert(root_entry);
    records.for_each_mount_or_held([&](const sync::local_record& record, const std::string& path) {
        if (record.volume != 0 && sync::mount_away(fs, root, path, record) == sync::hold::none && lacks_mark(path))
            tops.insert(record.id);
    });
    return tops;
}

}  // namespace lockstep::detail
