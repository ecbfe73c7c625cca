// Implements check_directory(): finds the files of a node or of a group on the real disk, and rehearses its start.
#pragma once

#include <lockstep/cluster/embed/log_replays.hpp>
#include <lockstep/cluster/embed/start_rehearsal.hpp>
#include <lockstep/cluster/groups/group_entries.hpp>
#include <lockstep/os/reading_file_system.hpp>

#include <exception>
#include <memory>
#include <optional>
#include <string>

namespace lockstep::detail {

template <class FileSystem>
std::optional<std::string> find_start_failure(const std::string& path, std::optional<group_id> group,
                                              const machine_kind& kind) {
    FileSystem fs;
    const auto place = fs.open_directory(path);
    if (!place) return path + ": " + place.error().message();
    const auto lock = fs.share_lock(*place, "lock");
    if (lock.error() == errc::busy) return path + " belongs to a running node, check a copy of it";
    if (!lock) return path + "/lock: " + lock.error().message();

    std::unique_ptr<stored_entries> entries;
    if (group) entries = std::make_unique<group_entries<FileSystem>>(fs, path, *group);
    else entries = std::make_unique<wal_entries<FileSystem>>(fs, path + "/" + std::string(log_directory_name));
    try {
        const storage_error failure =
            start_rehearsal<FileSystem>(fs, group ? group_path(path, *group) : path, *entries, kind).run();
        return failure.code ? std::optional(failure.detail) : std::nullopt;
    } catch (const std::exception& e) {
        return path + " cannot be checked: " + e.what();
    }
}

}  // namespace lockstep::detail
