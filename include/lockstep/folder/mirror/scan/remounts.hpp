// A volume that was pulled out, or has failed, loses its unsynced writes as in a power failure. So once it is mounted
// again, its files are doubted as after a boot (recovery/unchanged_files.hpp). Blocking: a part of the scanner.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/scan/scan_handles.hpp>

#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync::detail {

/// The records of the files and links on the volume whose top directory is `top`, with their new doubts.
template <file_system FileSystem>
std::vector<local_record> doubted_records(FileSystem& fs, scan_handles<FileSystem>& handles, const local_tree& local,
                                          entry_id top) {
    std::vector<local_record> records;
    for (std::vector<entry_id> todo{top}; !todo.empty();) {
        const entry_id above = todo.back();
        todo.pop_back();
        auto opened = handles.checked(fs.open_directory_at(*handles.root(), local.path_of(above).value_or("")));
        local.for_each_child(above, [&](local_record record) {
            if (record.disk.mount == mount_point::yes) return;
            if (record.type == folder::entry_type::directory) return todo.push_back(record.id);
            const auto now = opened ? fs.status_at(*opened, record.where.name) : result<file_status>(opened.error());
            const bool is_unchanged = now && rules_out_writes(record, *now);
            record.unverified = is_unchanged && record.type == folder::entry_type::file && record.size != 0;
            record.stamps_trusted = is_unchanged;
            record.doubted = !is_unchanged;
            records.push_back(std::move(record));
        });
    }
    return records;
}

/// Call before `top`, the top directory of the volume at `path`, is listed. Sets `out.mount_ids` and `out.doubted`.
template <file_system FileSystem, class Directory>
void check_mount(FileSystem& fs, scan_handles<FileSystem>& handles, const Directory& top, const std::string& path,
                 const scan_request& request, scan_result<Directory>& out) {
    const auto id = request.local.resolve(path);
    const std::string now = with_defaults(fs).mount_id(top);
    if (!id || now.empty() || !out.mount_ids.emplace(*id, now).second) return;
    // The start has checked the volumes that were there (node/state/volume_mounts.hpp).
    const auto before = request.mount_ids.find(*id);
    if (before == request.mount_ids.end() ? request.first_pass : before->second == now) return;
    for (local_record& record : doubted_records(fs, handles, request.local, *id))
        out.doubted.push_back(std::move(record));
}

}  // namespace lockstep::sync::detail
