// Decides whether the listing of a directory can later serve as evidence of a removal (removal_evidence.hpp). Blocking:
// a part of the scanner.
#pragma once

#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/time_grain.hpp>

#include <algorithm>
#include <cstdint>
#include <vector>

namespace lockstep::sync {

/// Whether the directory `known` was replaced by a file or another directory, as after `rm -r d; mkdir d`. The files in
/// `known` are then gone, although `parent` still lists the name. `items` is the sorted listing of `parent`.
template <file_system FileSystem>
bool was_replaced(FileSystem& fs, typename FileSystem::directory& parent, const std::vector<directory_item>& items,
                  const local_record& known) {
    if (known.type != folder::entry_type::directory) return false;
    const auto at = std::ranges::lower_bound(items, known.where.name, {}, &directory_item::name);
    if (at == items.end() || at->name != known.where.name) return false;
    if (at->type != file_type::directory) return true;
    if (at->inode == known.disk.inode || known.disk.mount == mount_point::yes) return false;
    // On some file systems, readdir and stat give different inode numbers. The local record has the one from stat.
    const auto now = fs.status_at(parent, at->name);
    return now && !same_inode(*now, known.disk);
}

/// Call when a scan found all known names in the directory `id`. Returns whether to store the directory's mtime as its
/// new `listed_ns`. If a name is missing later, a different mtime is the evidence of a removal. A very recent mtime is
/// not stored, since a removal in the same clock tick would not change it.
template <file_system FileSystem>
bool is_new_listing(FileSystem& fs, const scan_request& request, entry_id id, const file_status& disk) {
    const known_record known = request.local.find(id);
    const std::int64_t before = id == root_entry ? request.local.root().listed_ns : known->listed_ns;
    const bool is_known = id == root_entry || same_inode(known->disk, disk);
    return is_known && before != disk.mtime_ns && is_far_from_now(disk.mtime_ns, fs.clock_ns(), request.racy_ns);
}

}  // namespace lockstep::sync
