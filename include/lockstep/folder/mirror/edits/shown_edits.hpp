// Tells whether the committed tree already has the result of an edit. After a crash, a scan may find a change again that
// this node has proposed or written. A second command could undo what another node commits meanwhile. Pure.
#pragma once

#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

namespace lockstep::sync::detail {

inline bool shows_attributes(const folder::entry& e, const folder::command& edit) {
    if (edit.sets_mode && (edit.mode & folder::mode_bits_of(e.type)) != e.mode) return false;
    if (edit.sets_mtime && e.type != folder::entry_type::directory && edit.mtime_ns != e.mtime_ns) return false;
    return folder::edited(e.metadata, e.mode, edit.changes, *edit.metadata) == e.metadata;
}

/// A write gives even equal bytes a new version, which keeps another node's removal from taking them. So it counts only
/// if a version after its base has its bytes and its mtime, and so is the same save.
inline bool shows_save(const folder::entry& e, const folder::command& save) {
    const bool has_bytes = e.hash == save.hash && e.size == save.size;
    return has_bytes && e.content_version > save.content_base && shows_attributes(e, save);
}

inline bool shows_edit(const folder::tree& committed, const folder::command& edit) {
    const folder::entry* const e = committed.find(edit.entry);
    if (!e) return edit.what == folder::operation::remove;
    if (e->type != edit.type) return false;
    switch (edit.what) {
        case folder::operation::move: return e->where == edit.where;
        case folder::operation::set_attributes: return shows_attributes(*e, edit);
        case folder::operation::write: return shows_save(*e, edit);
        default: return false;  // the cluster merges a new entry with an equal one
    }
}

}  // namespace lockstep::sync::detail
