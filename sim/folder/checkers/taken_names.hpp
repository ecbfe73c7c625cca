// Support for case-insensitive disks, on which a file's committed name may collide with the name of another file. Such
// a disk is compared with the others by the committed names.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/folder/node/status.hpp>

#include <algorithm>
#include <string>

namespace lockstep::sim {

inline bool is_taken(const skipped_path& p) { return p.why == make_error_code(errc::name_taken).message(); }

/// Whether the node reports unwritable paths, and all of them are name collisions.
inline bool lacks_names_only(const node_status& s) {
    return !s.unwritable.first.empty() && std::ranges::all_of(s.unwritable.first, is_taken);
}

/// The committed path of the file that the node's disk has at `path`. It differs from `path` only if the node reports
/// that its disk cannot have the committed name.
template <class Node>
std::string committed_path(const Node& node, const named_paths& unwritable, const std::string& path) {
    const auto entry = node.sync() ? node.sync()->tracker().local().resolve(path) : std::nullopt;
    const auto wanted = entry ? node.committed().path_of(*entry) : std::nullopt;
    if (!wanted || *wanted == path) return path;
    const bool is_named = std::ranges::any_of(unwritable.first, [&](const skipped_path& p) {
        return is_taken(p) && (*wanted + "/").starts_with(p.path + "/");
    });
    // Excuse: "A disk that ignores case keeps only one of two names that differ only in case."
    return is_named ? *wanted : path;
}

}  // namespace lockstep::sim
