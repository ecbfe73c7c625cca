// Says whose work a committed change is, so that the writer can serve its users in turn.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/tree/tree.hpp>

namespace lockstep::sync {

struct write_flow {
    node_id author = no_node;   ///< unknown after a start or a snapshot
    entry_id top = root_entry;  ///< a top-level directory, or the root for the files directly in it
    friend bool operator==(const write_flow&, const write_flow&) = default;
};

/// The top-level directory of an entry: in the committed tree, or else on the disk.
inline entry_id top_directory_of(entry_id id, const folder::tree& committed, const local_tree& local) {
    entry_id top = root_entry;
    for (const folder::entry* e = committed.find(id); e; e = committed.find(e->where.parent))
        if (e->type == folder::entry_type::directory) top = e->id;
    if (committed.find(id)) return top;
    for (known_record r = local.find(id); r && !r->parked; r = local.find(r->where.parent))
        if (r->type == folder::entry_type::directory) top = r->id;
    return top;
}

}  // namespace lockstep::sync
