// Computes since when a node must keep a file at a path. `visible_files` uses this to detect wrongful removals.
#pragma once

#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <string_view>

namespace lockstep::sim {

/// The log index at which the committed file at `path` got that path. Returns 0 if there is no such file, or if another
/// local entry must make way for it first. `local` is the node's record of its disk.
inline log_index stands_since(const folder::tree& committed, const sync::local_tree& local, std::string_view path) {
    const auto found = committed.resolve(path);
    const folder::entry* e = found ? committed.find(*found) : nullptr;
    if (!e || e->type != folder::entry_type::file) return {};
    // An earlier batch put an older entry with the same content at this path. A reader's edit is no such entry.
    const sync::known_record known = local.find_path(path);
    if (known && known->id != e->id && !sync::is_local_version(*known)) return {};
    // The local parent directory is not the committed one. The file can return only after that directory is replaced.
    const sync::known_record here = local.find(e->id);
    if (here && here->where.parent != e->where.parent) return {};
    if (known && known->where.parent != e->where.parent) return {};
    // The path dates from the latest placement of the file or of any of its ancestors.
    log_index since = e->placement_version;
    while ((e = committed.find(e->where.parent))) since = std::max(since, e->placement_version);
    return since;
}

}  // namespace lockstep::sim
