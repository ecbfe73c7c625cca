// How the local tree differs from the committed tree.
#pragma once

#include <lockstep/folder/tree.hpp>
#include <lockstep/mirror/local/local_tree.hpp>

#include <set>
#include <string>
#include <vector>

namespace lockstep::sync {

/// An entry whose name or parent differs between the committed tree and the local tree.
struct committed_move {
    entry_id entry;
    folder::placement where;
    folder::version placement_version;
    std::string path;
    bool maybe_done = false;  ///< the move was in this node's log before the restart, so it may be done on the disk
};

/// The entries of the local tree that the cluster has moved, removed or written. The lists are unordered.
struct committed_changes {
    std::vector<committed_move> moved;
    std::vector<entry_id> removed;
    std::vector<entry_id> written;  ///< files and links whose committed content differs
    std::set<entry_id> own_edits;   ///< files with a committed write by this node that the local tree lacks
    folder::tree now;
    bool is_reader = false;  ///< see mirror_options
};

/// Complexity: linear in the size of `recorded`.
inline committed_changes changed_since(const local_tree& recorded, const folder::tree& committed) {
    committed_changes changes{{}, {}, {}, {}, committed};
    recorded.for_each([&](const local_record& r) {
        const folder::entry* now = committed.find(r.id);
        if (!now) changes.removed.push_back(r.id);
        if (now && now->where != r.where)
            changes.moved.push_back({r.id, now->where, now->placement_version, *committed.path_of(r.id)});
        if (now && r.type != folder::entry_type::directory && now->content_version != r.content_version &&
            now->hash != r.hash)
            changes.written.push_back(r.id);
    });
    return changes;
}

}  // namespace lockstep::sync
