// Keeps a directory closed while a node takes the cluster's files. Its local mode may be all that protects the files
// that were there before, so it gets a wider one only after they have left, or have their own new modes. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/tree/move_order.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>

namespace lockstep::sync::detail {

/// Whether others could use something below the directory that the committed tree does not give them.
inline bool shields_files(entry_id directory, const local_tree& local, const folder::tree& committed) {
    return std::ranges::any_of(local.children(directory), [&](entry_id id) {
        const local_record here = *local.find(id);
        const folder::entry* const wanted = committed.find(id);
        const bool is_directory = here.type == folder::entry_type::directory;
        if (!wanted) return !is_directory || shields_files(id, local, committed);
        if (is_local_version(here)) return true;
        if (here.type == folder::entry_type::symlink) return false;
        return folder::detail::wider_for_others(here.mode, wanted->mode) != 0 ||
               (is_directory && shields_files(id, local, committed));
    });
}

inline bool opens_too_early(const disk_action& step, const local_tree& local, const folder::tree& committed) {
    return step.what == disk_action::kind::set_attributes && step.record.type == folder::entry_type::directory &&
           step.expected && folder::detail::wider_for_others(step.record.mode, step.expected->mode) != 0 &&
           shields_files(step.entry, local, committed);
}

}  // namespace lockstep::sync::detail
