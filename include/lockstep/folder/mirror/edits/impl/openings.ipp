// Orders this node's proposals by whom they let in. Whatever lets more people in comes last (opening.hpp), and a move
// into a closed directory comes before the edits below it.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/edits/metadata_edits.hpp>
#include <lockstep/folder/mirror/local/missing_accounts.hpp>
#include <lockstep/folder/tree/late_edits.hpp>
#include <lockstep/folder/tree/move_order.hpp>

#include <algorithm>

namespace lockstep::sync {

namespace detail {

/// The local tree without the moves that are not proposed yet.
struct proposed_places {
    const local_tree& local;
    const delayed_moves& delayed;

    known_record find(entry_id id) const {
        known_record record = local.find(id);
        if (record && delayed.contains(id)) record->where = delayed.place(id);
        return record;
    }

    /// Whether the cluster would refuse the move of `moved` now, since it still has the new parent below that directory.
    bool would_move_into_itself(const local_record& moved) const {
        known_record above = find(moved.where.parent);
        for (std::size_t depth = 0; above && depth <= folder::depth_max; ++depth, above = find(above->where.parent))
            if (above->id == moved.id) return true;
        return false;
    }
};

inline bool has_empty_mask(const file_metadata& value) {
    return value.acls && rights_of(value.acls->access, acl_tag::mask) == 0;
}

}  // namespace detail

/// How the move of a known entry to `where` changes who can reach it on other nodes.
LOCKSTEP_DECL folder::detail::access_change edit_tracker::access_by_move(entry_id entry,
                                                                         const folder::placement& where) const {
    const detail::proposed_places proposed{local_, delayed_};
    return folder::detail::access_by_move(proposed, proposed.find(entry)->where.parent, local_, where.parent);
}

LOCKSTEP_DECL folder::detail::access_change edit_tracker::access_by_rights(const finding& found,
                                                                           const local_record& old) {
    const bool has_new_mode = !has_recorded_mode(found, old) || found.metadata.fit ||
                              (old.type == folder::entry_type::directory && has_other_mode(found, old));
    return folder::detail::access_by_rights(old.mode, has_new_mode ? found.mode() : old.mode,
                                            detail::changes_since(old, found.metadata).sets != 0);
}

/// Whether other nodes may have something below the directory.
LOCKSTEP_DECL bool edit_tracker::has_entries(entry_id directory) const {
    return local_.has_children(directory) || !delayed_.leaving_from(directory).empty();
}

/// Calls f(entry, opening&) for the openings of `directory` and of those above it.
template <class F>
void edit_tracker::for_openings_above(entry_id directory, F f) {
    if (openings_.empty()) return;
    for (known_record above = local_.find(directory); above; above = local_.find(above->where.parent))
        if (const auto at = openings_.find(above->id); at != openings_.end()) f(at->first, at->second);
}

/// Starts the wait anew if the entry has one already. Precondition: the local tree has the entry at its new path.
LOCKSTEP_DECL void edit_tracker::begin_opening(const finding& found, bool shuts_out, std::uint64_t generation) {
    const auto [at, is_new] = openings_.try_emplace(found.entry);
    opening& o = at->second;
    o.ctime_ns = found.disk.ctime_ns;
    o.mode = found.mode();
    o.seen = found.metadata.seen;
    o.generation = is_new ? generation : std::min(o.generation, generation);
    o.shuts_out = o.shuts_out || shuts_out;
    visit_anew(found.entry, o);
}

LOCKSTEP_DECL void edit_tracker::visit_anew(entry_id entry, opening& o) {
    o.unvisited = {entry};
    o.awaited = {};
    o.stalled_at = {};
    o.moved_out.clear();
    o.is_clear = false;
    const bool is_directory = local_.find(entry)->type == folder::entry_type::directory;
    if (auto path = local_.path_of(entry))
        scan_again({.path = std::move(*path), .inside = is_directory, .deep = is_directory}, {}, o.generation);
}

LOCKSTEP_DECL void edit_tracker::end_opening(entry_id entry) {
    const auto ended = openings_.extract(entry);
    if (!ended) return;
    for (const auto& [path, generation] : ended.mapped().later_scans) scan_again({.path = path}, {}, generation);
}

LOCKSTEP_DECL void edit_tracker::found_unopened(const std::string& directory) {
    const auto entry = local_.resolve(directory);
    if (entry && !delayed_.contains(*entry)) end_opening(*entry);
}

/// Call when the local tree has a user's move. The scans that were requested below the old path will find nothing.
LOCKSTEP_DECL void edit_tracker::revisit_moved(const local_record& moved) {
    for_openings_above(moved.where.parent, [&](entry_id, opening& o) {
        o.unvisited.push_back(moved.id);
        o.is_clear = false;
    });
    const auto path = moved.type == folder::entry_type::directory ? local_.path_of(moved.id) : std::nullopt;
    if (!path) return;
    for (auto& [entry, o] : openings_)
        if (lies_in(local_.path_of(entry).value_or(""), *path)) visit_anew(entry, o);
}

/// Call for the new rights of a directory. Returns true if they must not be proposed yet.
LOCKSTEP_DECL bool edit_tracker::waits_to_open(const finding& found, const local_record& old,
                                               std::uint64_t generation) {
    const folder::detail::access_change access = access_by_rights(found, old);
    const auto at = openings_.find(old.id);
    if (at == openings_.end() && (!access.lets_in || !has_entries(old.id))) return false;
    if (at == openings_.end() || !at->second.has_rights_of(found) || !same_inode(old.disk, found.disk)) {
        // If only the mode shuts people out, narrow_first() does all of that, and later saves need not wait.
        begin_opening(found, /*shuts_out=*/detail::changes_since(old, found.metadata).sets != 0, generation);
    } else if (at->second.is_clear) {
        end_opening(old.id);
        return false;
    } else {
        at->second.generation = std::min(at->second.generation, generation);
    }
    if (access.lets_in && !same_inode(old.disk, found.disk)) {
        // After `rm -r d; mkdir d`, the findings below `d` count only once its record has the new inode.
        local_record record = old;
        record.disk = found.disk;
        record.disk.mode = old.disk.mode;
        record.disk.accounts = old.disk.accounts;
        record.volume = 0;
        local_.put(record);
        drifted_.insert(old.id);
        openings_.at(old.id).is_made_anew = true;
    }
    if (access.lets_in) narrow_first(found, generation);
    return access.lets_in;
}

/// Call for a directory whose new rights have to wait. Proposes at once the part of its mode that shuts people out, as
/// after `chmod 700 d; chown ann d`. No timestamp can prove that a write below it came before that.
LOCKSTEP_DECL void edit_tracker::narrow_first(const finding& found, std::uint64_t generation) {
    local_record record = *local_.find(found.entry);
    const std::uint32_t lost_bits = folder::detail::wider_for_others(record.mode, found.mode());
    if (lost_bits == 0) return;
    const bool had_empty_mask = detail::has_empty_mask(*record.metadata);
    record.mode ^= lost_bits;
    record.metadata = folder::edited(record.metadata, record.mode);
    // Linux ignores an ACL whose mask is empty, so an account that it shuts out would get the others' rights.
    if (!had_empty_mask && detail::has_empty_mask(*record.metadata)) record.mode &= ~007u;
    folder::command command = describe(found, folder::operation::set_attributes);
    command.entry = record.id;
    command.where = record.where;
    command.mode = record.mode;
    record.users_mode.reset();
    put(record);
    syncs_.add({found.path, found.disk, found.sync});
    propose(std::move(command), generation);
}

/// Whether the committed version of a saved file can be closed until the save follows. The save must not undo another
/// node's edit, and a fitted file does not show its mode.
LOCKSTEP_DECL bool edit_tracker::can_close_replaced(const finding& found, const folder::tree& committed) const {
    const known_record record = local_.find(found.entry);
    const folder::entry* const old = committed.find(found.entry);
    return old && old->type == folder::entry_type::file && old->hash == record->hash && old->mode == record->mode &&
           (old->metadata->differences(*record->metadata) & acls_part) == 0 && record->mode == found.mode() &&
           !record->fit;
}

/// Call for a save that has to follow an opening. It may hide a redaction from before the opening, so the committed version
/// gets a mode that keeps it as private as it is. The save then brings the mode on the disk back.
LOCKSTEP_DECL void edit_tracker::close_replaced(const finding& found, const folder::tree& committed,
                                                std::uint64_t generation) {
    local_record record = *local_.find(found.entry);
    const folder::entry* const old = committed.find(record.id);
    if (!old || old->type != folder::entry_type::file) return;
    if (!can_close_replaced(found, committed)) return close_winner(record.id, committed, generation);
    const auto way = folder::detail::modes_above(committed, old->where.parent, *committed.path_of(record.id));
    const bool has_acl = std::ranges::any_of(way, folder::detail::has_acl, &folder::detail::parent_mode::metadata);
    const std::uint32_t lost_bits = record.mode & (has_acl ? 0077u : ~folder::detail::mode_within(way, *old));
    if (lost_bits == 0) return;
    record.mode &= ~lost_bits;
    record.disk.mode &= ~lost_bits;  // so that the next scan reports a chmod
    record.metadata = folder::edited(record.metadata, record.mode);
    folder::command command = move_to(record.where, record);
    command.what = folder::operation::set_attributes;
    command.path = found.path;
    command.mode = record.mode;
    command.sets_mtime = false;
    put(record);
    propose(std::move(command), generation);
}

/// Ensures that each directory above the finding shuts people out on other nodes before they get this edit. Returns true
/// if the finding must wait for that. Its path is then scanned again.
LOCKSTEP_DECL bool edit_tracker::waits_for_closing(const finding& found, const folder::tree& committed,
                                                   std::uint64_t generation) {
    using enum finding::kind;
    if (delayed_.empty() && openings_.empty()) return false;
    if (found.what != appeared && found.what != changed && found.what != moved) return false;
    const auto where = placement_of(found.path);
    if (!where) return false;
    const bool is_file = found.disk.type == file_type::regular;
    for (known_record above = local_.find(where->parent); above; above = local_.find(above->where.parent)) {
        if (const auto at = openings_.find(above->id); at != openings_.end()) {
            opening& o = at->second;
            const bool is_written_later =
                found.content_changed && found.disk.mtime_ns > o.ctime_ns && found.disk.mtime_ns <= found.disk.ctime_ns;
            // An earlier save would arrive at the place before the move, and be kept private there for good.
            const bool follows_move = found.what == changed && found.content_changed &&
                                      (o.later_scans.contains(found.path) ||
                                       (delayed_.contains(above->id) && can_close_replaced(found, committed)));
            if (!o.shuts_out || !is_file || (found.what != appeared && !is_written_later && !follows_move)) continue;
            std::uint64_t& oldest = o.later_scans.try_emplace(found.path, generation).first->second;
            oldest = std::min(oldest, generation);
            o.generation = std::min(o.generation, generation);
            if (found.what == changed) close_replaced(found, committed, generation);
            return true;
        }
        if (!delayed_.contains(above->id) || !access_by_move(above->id, above->where).shuts_out) continue;
        if (by_entry_.contains(above->id)) {
            scan_when_decided(above->id, found.path, generation);
            return true;
        }
        // A refused move would count as made, and wider rights would follow it. Until the move, this is a late edit.
        if (detail::proposed_places{local_, delayed_}.would_move_into_itself(*above)) continue;
        // Under a temporary name, the directory can still wait for its files.
        propose_delayed({above->id, /*is_last=*/false, generation});
    }
    return false;
}

/// The cluster still has an entry whose move is delayed at its old place, so it must leave before that place opens.
/// Returns the openings that wait for such a move.
LOCKSTEP_DECL std::set<entry_id> edit_tracker::move_out_of_openings() {
    std::set<entry_id> waiting;
    for (const entry_id id : delayed_.entries()) {
        const entry_id from = delayed_.place(id).parent;
        if (from == local_.find(id)->where.parent) continue;
        bool has_left = false;
        for_openings_above(from, [&](entry_id directory, opening& o) {
            if (openings_.contains(id) && access_by_move(id, local_.find(id)->where).lets_in) {
                // It is to be opened as well, so only its edits have to come first.
                if (!o.moved_out.insert(id).second) return;
                o.unvisited.push_back(id);
                o.is_clear = false;
            } else if (!has_left && by_entry_.contains(id)) {
                waiting.insert(directory);
            } else if (!std::exchange(has_left, true)) {
                propose_delayed({id, /*is_last=*/false, o.generation});
            }
        });
    }
    return waiting;
}

/// A new entry waits until a moved directory has left its name. But that move may wait for a file which goes into the new
/// entry. So the directory frees the name first, without leaving its old parent.
LOCKSTEP_DECL void edit_tracker::free_names_of_openings() {
    for (const entry_id id : delayed_.entries()) {
        const auto scans = waiting_.find(id);
        if (scans == waiting_.end() || by_entry_.contains(id) || !is_in_opening(id)) continue;
        const local_record record = *local_.find(id);
        const folder::placement from = delayed_.place(id);
        const auto path = local_.path_of(from);
        const auto is_successor = [&](const requested_scan& scan) { return scan.target.path == path; };
        const auto successor = std::ranges::find_if(scans->second, is_successor);
        if (record.type != folder::entry_type::directory || record.where == from || successor == scans->second.end())
            continue;
        const folder::placement aside{from.parent, temporary_name(from.name, next_id())};
        sync_names_in(from.parent);
        sync_names_in(record.where.parent);
        delayed_.passed_to(id, aside);
        propose(move_to(aside, record), successor->generation);
    }
}

/// The paths whose scans wait in this tracker. A moved directory that waits for its own move is not among them.
LOCKSTEP_DECL edit_tracker::postponed_paths edit_tracker::list_postponed() const {
    postponed_paths paths;
    for (const auto& [entry, scans] : waiting_) {
        const bool is_undecided = by_entry_.contains(entry);
        const auto own = is_undecided ? std::nullopt : local_.path_of(entry);
        for (const requested_scan& scan : scans)
            if (scan.target.path != own) (is_undecided ? paths.for_decision : paths.for_move).insert(scan.target.path);
    }
    return paths;
}

LOCKSTEP_DECL opening_progress edit_tracker::advance_openings(time_point now, const pending_reads& pending) {
    free_names_of_openings();
    const std::set<entry_id> waiting = move_out_of_openings();
    const postponed_paths postponed = list_postponed();
    // A directory on the way may have been renamed, so that the scans below it have found nothing.
    const auto is_unscanned = [&](std::string path) {
        for (; !path.empty(); path = split_path(path).parent) {
            const bool is_pending = pending.of_name(path) || postponed.for_decision.contains(path);
            if (is_pending && !is_out_of_reach(local_.resolve(path).value_or(root_entry), path)) return true;
        }
        return false;
    };
    opening_progress progress{.listed = openings_.size() + delayed_.entries().size() + postponed.for_decision.size()};
    const auto may_lose = std::ranges::find_if(undecided_, [](const auto& edit) {
        const folder::operation what = edit.second.command.what;
        return what == folder::operation::write || what == folder::operation::remove;
    });
    std::vector<entry_id> ended;
    for (auto& [entry, o] : openings_) {
        if (!o.unvisited.empty()) o.next_sequence = 0;
        while (!o.unvisited.empty() && !progress.has_more() && visit_next(entry, o, now, pending, postponed))
            ++progress.visits;
        if (!o.unvisited.empty() || waiting.contains(entry)) continue;
        const auto path = local_.path_of(entry);
        const bool is_directory = local_.find(entry)->type == folder::entry_type::directory;
        if (path && is_directory && !o.is_clear) {
            if (o.next_sequence == 0) o.next_sequence = next_sequence_;
            if (may_lose != undecided_.end() && may_lose->first < o.next_sequence) continue;
            o.is_clear = true;
            scan_again({.path = *path}, {}, o.generation);  // proposes the new rights
        } else if (!path || !is_unscanned(is_directory ? *path : split_path(*path).parent)) {
            ended.push_back(entry);
        }
    }
    for (const entry_id entry : ended) end_opening(entry);
    return progress;
}

/// Whether the entry's edits cannot be read until a person acts, and an opening passes it all the same. Its scans are
/// repeated without end. A file is awaited instead, unless nobody may read its old version. So is a directory with files
/// that others can enter, unless its own mode keeps this node out: a user means that to last.
LOCKSTEP_DECL bool edit_tracker::is_out_of_reach(entry_id entry, const std::string& path) const {
    if (held_.contains(entry)) return true;
    const auto skipped = skipped_.find(path);
    if (!blocked_.contains(entry) && (skipped == skipped_.end() || skipped->second != skip_reason::unreadable))
        return false;
    const known_record record = local_.find(entry);
    if (!record || record->type == folder::entry_type::symlink) return true;
    if (record->type == folder::entry_type::file) return (record->mode & 0444) == 0;
    const std::uint32_t mode = openings_.contains(entry) ? openings_.at(entry).mode : record->mode;
    const bool is_unreadable = skipped != skipped_.end() && skipped->second == skip_reason::unreadable;
    return !is_unreadable || !local_.has_children(entry) || (mode & 0011) == 0 || (mode & 0500) != 0500;
}

/// Whether an edit of the file may stay unsent for long, perhaps until a person acts.
LOCKSTEP_DECL bool edit_tracker::hides_edit(entry_id file, const std::string& path) const {
    const auto skipped = skipped_.find(path);
    if (skipped == skipped_.end()) return false;
    if (skipped->second == skip_reason::awaits_account || skipped->second == skip_reason::rules_unknown) return true;
    if (is_out_of_reach(file, path)) return false;
    return skipped->second == skip_reason::unreadable ||
           (skipped->second == skip_reason::too_large && blocked_.contains(file));
}

LOCKSTEP_DECL std::optional<held_opening> edit_tracker::held_opening_of(entry_id entry) const {
    const auto at = openings_.find(entry);
    if (at == openings_.end() || at->second.unvisited.empty()) return std::nullopt;
    const entry_id awaited = at->second.unvisited.back();
    if (skipped_.empty()) return std::nullopt;
    const auto file = local_.path_of(awaited), path = local_.path_of(entry);
    const auto former = delayed_.contains(entry) ? local_.path_of(delayed_.place(entry)) : path;
    if (!file || !path || !former || !hides_edit(awaited, *file)) return std::nullopt;
    return held_opening{*path, *former, *file, skipped_.at(*file)};
}

LOCKSTEP_DECL std::map<entry_id, held_opening> edit_tracker::held_openings() const {
    std::map<entry_id, held_opening> all;
    for (const auto& [entry, o] : openings_)
        if (auto held = held_opening_of(entry)) all.emplace(entry, std::move(*held));
    return all;
}

/// Passes the next entry of the opening of `top`. Returns false instead if the entry may still have an earlier edit.
LOCKSTEP_DECL bool edit_tracker::visit_next(entry_id top, opening& o, time_point now, const pending_reads& pending,
                                            const postponed_paths& postponed) {
    const entry_id id = o.unvisited.back();
    const known_record record = local_.find(id);
    const auto path = record ? local_.path_of(id) : std::nullopt;
    const bool is_directory = record && record->type == folder::entry_type::directory;
    // A file that is saved all the time is never at rest. One version from after the opening is enough. It must also be
    // read during the wait, since an older one has a later ctime if the clock has gone back.
    const bool is_read_since = record && !is_directory && id == o.awaited &&
                               record->disk.ctime_ns != o.awaited_ctime_ns && record->disk.ctime_ns > o.ctime_ns;
    const bool counts = path && !is_read_since && !is_out_of_reach(id, *path);
    if (counts) {
        const auto inner = id == top ? openings_.end() : openings_.find(id);
        const bool closes_inside = inner != openings_.end() && inner->second.shuts_out &&
                                   lies_in(*path, local_.path_of(top).value_or(*path + "/"));
        const bool is_unread = pending.of_name(*path) || postponed.for_decision.contains(*path) ||
                               pending.of_listing(is_directory ? *path : split_path(*path).parent);
        if (closes_inside || is_unread || hides_edit(id, *path)) {
            sometimes(probe::opening_waited_for_edit, id != top || !is_directory);
            if (id != o.stalled_at) o.stalled_since = never;  // or each full scan would begin the limit anew
            if (std::exchange(o.awaited, id) != id) o.awaited_ctime_ns = record->disk.ctime_ns;
            return false;
        }
        // The other move may be one that waits for this opening in turn, so this wait alone has a limit.
        // An entry with a made-up name has lost its place to another, and its own move or removal is still to be found.
        if (postponed.for_move.contains(*path) || made_up_.contains(id) || (pending.is_searching && is_missing(id))) {
            o.stalled_at = id;
            o.stalled_since = std::min(o.stalled_since, now);
            if (now - o.stalled_since < publication_wait::total_max) return false;
        }
    }
    o.unvisited.pop_back();
    if (counts && is_directory)
        for (const entry_id child : local_.children(id)) o.unvisited.push_back(child);
    return true;
}

LOCKSTEP_DECL bool edit_tracker::is_in_opening(entry_id entry) const {
    if (openings_.empty()) return false;
    for (known_record above = local_.find(entry); above; above = local_.find(above->where.parent))
        if (openings_.contains(above->id)) return true;
    return false;
}

LOCKSTEP_DECL bool edit_tracker::has_opening_in(const std::string& directory) const {
    return std::ranges::any_of(openings_, [&](const auto& o) {
        const auto path = local_.path_of(o.first);
        return path && lies_in(*path, directory);
    });
}

}  // namespace lockstep::sync
