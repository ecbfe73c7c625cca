// A disk that was pulled out, or has failed, loses its unsynced writes as in a power failure. So a start that finds a
// volume mounted anew counts as one after a boot. Blocking.
#pragma once

#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/node/state/boot_note.hpp>

#include <algorithm>
#include <set>
#include <string>

namespace lockstep::detail {

/// False if the note has no mounts, as that of version 0.6.
inline bool is_new_mount(const boot_note& note, const std::string& id) {
    return !id.empty() && !note.mounts.empty() && (" " + note.mounts).find(" " + id + " ") == std::string::npos;
}

/// Puts the present mounts of the state and of all volumes into `note`. If one is new, the note forgets its boots.
template <file_system FileSystem>
void note_mounts(FileSystem& fs, typename FileSystem::directory& root, typename FileSystem::directory& state,
                 const sync::local_tree& records, boot_note& note) {
    std::set<std::string> ids{with_defaults(fs).mount_id(root), with_defaults(fs).mount_id(state)};
    records.for_each_mount_or_held([&](const sync::local_record& record, const std::string& path) {
        if (record.disk.mount != mount_point::yes) return;
        if (const auto top = fs.open_directory_at(root, path)) ids.insert(with_defaults(fs).mount_id(*top));
    });
    ids.erase(std::string());
    const bool has_new_mount = std::ranges::any_of(ids, [&](const std::string& id) { return is_new_mount(note, id); });
    note.mounts.clear();
    for (const std::string& id : ids) note.mounts += id + " ";
    if (!has_new_mount) return;
    note.recovered_in.clear();
    if (!note.running_in.empty()) note.running_in = boot_note::unknown_boot;
}

}  // namespace lockstep::detail
