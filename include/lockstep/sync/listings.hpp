// Decides whether the listing of a directory can later serve as evidence of a removal (removal_evidence.hpp). Blocking:
// a part of the scanner.
#pragma once

#include <lockstep/sync/scan_types.hpp>
#include <lockstep/sync/time_grain.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

namespace lockstep::sync {

/// Whether something else has the name of a recorded directory. The files of that directory are then gone, although
/// all names in `parent` are there. `items` are sorted by name.
template <file_system FileSystem>
bool was_replaced(FileSystem& fs, typename FileSystem::directory& parent, const std::vector<directory_item>& items,
                  const local_record& known) {
    if (known.type != folder::entry_type::directory) return false;
    const auto at = std::lower_bound(items.begin(), items.end(), known.where.name,
                                     [](const directory_item& a, const std::string& name) { return a.name < name; });
    if (at == items.end() || at->name != known.where.name) return false;
    if (at->type != file_type::directory) return true;
    if (at->inode == known.disk.inode || known.disk.mount == mount_point::yes) return false;
    const auto now = fs.status_at(parent, at->name);  // some file systems list other inode numbers
    return now && !same_inode(*now, known.disk);
}

/// Whether to record that all known names were found in a directory. If one is missing later, a changed mtime proves
/// that it was removed. An mtime that is too fresh cannot prove this yet.
template <file_system FileSystem>
bool is_new_listing(FileSystem& fs, const scan_request& request, entry_id id, const file_status& disk) {
    const local_record* const known = request.local.find(id);
    const std::int64_t before = id == root_entry ? request.local.root().listed_ns : known->listed_ns;
    const bool is_known = id == root_entry || same_inode(known->disk, disk);
    return is_known && before != disk.mtime_ns && is_past(disk.mtime_ns, fs.clock_ns(), request.racy_ns);
}

}  // namespace lockstep::sync
