// Finds the directories that were closed before a scan read a file in them. After `chmod 700 d; echo secret > d/f`, the
// scan of `d/f` can come first, for example because it was queued for an earlier save. Blocking: a part of the scanner.
#pragma once

#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/scan/scan_handles.hpp>

#include <set>
#include <string>
#include <vector>

namespace lockstep::sync {

/// The directories above the edits in `findings` that have lost permissions or got another group or ACL, and that no
/// earlier finding reports. Call after the files were read. Costs one stat for each directory.
template <file_system FileSystem>
std::set<std::string> closed_ancestors(FileSystem& fs, scan_handles<FileSystem>& handles, const local_tree& local,
                                       const std::vector<finding>& findings) {
    using enum finding::kind;
    std::set<std::string> seen, closed;
    const auto is_closed = [&](const std::string& path) {
        const known_record known = local.find_path(path);
        if (!known || (known->disk.mode & 077) == 0) return false;
        const split_path at(path);
        const auto parent = handles.open(at.parent);
        if (!parent) return false;
        const auto now = fs.status_at(**parent, at.name);
        if (!now || !same_inode(*now, known->disk)) return false;
        return (known->disk.mode & ~now->mode & 077) != 0 || now->accounts != known->disk.accounts;
    };
    for (const finding& found : findings) {
        if (found.what != appeared && found.what != changed && found.what != moved && found.what != large) continue;
        for (std::string above = split_path(found.path).parent; !above.empty() && seen.insert(above).second;
             above = split_path(above).parent)
            if (is_closed(above)) closed.insert(above);
        if (found.disk.type == file_type::directory) seen.insert(found.path);
    }
    return closed;
}

}  // namespace lockstep::sync
