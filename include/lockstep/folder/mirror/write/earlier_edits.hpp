// Tells the planner which directories still shield something on this disk: a file that the cluster has since replaced,
// removed, closed or moved away. Such a directory must not let more people in yet. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/write/backlog.hpp>
#include <lockstep/folder/tree/move_order.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace lockstep::sync {

class earlier_edits {
public:
    /// Lifetime: all arguments must outlive this object.
    earlier_edits(const folder::tree& committed, const edit_tracker& tracker, const backlog& behind,
                  const folder::metadata_scope& scope)
        : committed_(committed), tracker_(tracker), behind_(behind), scope_(scope) {}

    /// Call for each entry that the command at `index` has changed, or that differs after a start or a snapshot.
    void changed(entry_id id, log_index index, node_id author) {
        const folder::entry* const e = committed_.find(id);
        // This disk may have a late edit of its own with a wider mode, or under the original's name.
        const bool may_be_late = e && author == tracker_.session().node && (e->mode & 0007) == 0;
        if (may_be_late) until_ = std::max(until_, index);
        if (!e || e->type != folder::entry_type::directory) return;
        // A new directory opens nothing, unless this disk is going to reuse the one that has its name.
        if (e->content_version != index || local_.contains(id) || local_.child(e->where.parent, e->where.name))
            until_ = std::max(until_, index);
    }

    /// Complexity: linear in the backlog if that is short, and otherwise in the entries below the directory. Constant
    /// while the edit that the last call has found is still missing.
    bool lie_below(entry_id directory) const {
        if (!local_.has_children(directory)) return false;
        const auto counts = [&](entry_id id) { return is_outdated(id) && is_below(id, directory); };
        if (counts(last_found_)) return true;
        return behind_.size() <= short_backlog_max ? behind_.any_up_to(until_, counts) : has_outdated(directory);
    }

private:
    static constexpr std::size_t short_backlog_max = 256;

    bool has_outdated(entry_id directory) const {
        return std::ranges::any_of(local_.children(directory), [&](entry_id id) {
            return (is_outdated(id) && is_below(id, directory)) || has_outdated(id);
        });
    }

    bool is_below(entry_id id, entry_id directory) const {
        for (known_record at = local_.find(id); at && !at->parked; at = local_.find(at->where.parent)) {
            if (at->where.parent != directory) continue;
            last_found_ = id;
            return true;
        }
        return false;
    }

    /// A held entry is not on the disk, and the path of a blocked one has a file that the cluster has never had. But what
    /// this node cannot read may still be the old version, and others may be able to read it.
    bool is_out_of_sight(entry_id id, std::uint32_t mode) const {
        if (tracker_.held().contains(id)) return true;
        const auto blocked = tracker_.blocked().find(id);
        if (blocked == tracker_.blocked().end()) return false;
        const auto skipped = tracker_.skipped().find(blocked->second);
        return skipped == tracker_.skipped().end() || skipped->second != skip_reason::unreadable || (mode & 0555) == 0;
    }

    /// Whether the entry shows on this disk what an earlier edit has taken away.
    bool is_outdated(entry_id id) const {
        const auto since = behind_.since(id);
        const known_record here = since && *since <= until_ ? local_.find(id) : std::nullopt;
        if (!here || is_out_of_sight(id, here->mode)) return false;
        const folder::entry* const wanted = committed_.find(id);
        if (!wanted) return here->type != folder::entry_type::directory;
        if (wanted->where.parent != here->where.parent || wanted->hash != here->hash) return true;
        const bool has_other_accounts = (scope_.outdated(here->metadata, wanted->metadata) & ~xattrs_part) != 0;
        return here->type != folder::entry_type::symlink &&
               folder::detail::access_by_rights(here->mode, wanted->mode, has_other_accounts).shuts_out;
    }

    const folder::tree& committed_;
    const edit_tracker& tracker_;
    const local_tree& local_ = tracker_.local();
    const backlog& behind_;
    const folder::metadata_scope& scope_;
    /// The latest change of any directory. Later edits do not count, or a file that is saved all the time would keep its
    /// directory closed. A directory's own index would be too early: it is also opened by a chmod of its future parent.
    log_index until_{1};
    mutable entry_id last_found_;  ///< only speeds up lie_below()
};

}  // namespace lockstep::sync
