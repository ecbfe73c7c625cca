// Handles a file or directory that a scan has found at another path.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/edits/metadata_edits.hpp>
#include <lockstep/folder/tree/move_order.hpp>

namespace lockstep::sync {

namespace detail {
inline std::vector<entry_id> entries_below(const local_tree& local, entry_id directory) {
    std::vector<entry_id> all = local.children(directory);
    for (std::size_t next = 0; next != all.size(); ++next) all.append_range(local.children(all[next]));
    return all;
}
}  // namespace detail

LOCKSTEP_DECL void edit_tracker::find_moved(const finding& found, std::uint64_t generation,
                                            const folder::tree& committed) {
    const local_record old = *local_.find(found.entry);
    if (old.type != folder::entry_type::directory) {
        absence& gone = missing_[old.id];
        gone.elsewhere = true;
        gone.seen_at = found.path;
        ++gone.times;
        if (!has_left_its_path(found, gone))
            return scan_again({.path = found.path, .grace_over = true}, options_.settle, generation);
    }
    const bool is_directory = old.type == folder::entry_type::directory;
    const auto where = placement_of(found.path);
    if (!where) return scan_when_parent_known(found.path, generation);
    // A directory cannot move into itself. If it seems to, the local tree has missed another move: scan everything.
    for (entry_id above = where->parent; above != root_entry; above = local_.find(above)->where.parent)
        if (above == old.id) return scan_again(whole_directory(), options_.settle, generation);
    const auto leaving = delayed_.leaving(*where);
    if (leaving && !is_directory) return scan_when_decided(*leaving, found.path, generation);
    const folder::detail::access_change move = access_by_move(old.id, *where), rights = access_by_rights(found, old);
    const bool is_file = old.type == folder::entry_type::file;
    if (is_file && move.lets_in && leave_winner_behind(old, found.path, committed, generation)) return;
    if (is_file && move.lets_in && move.shuts_out &&
        (old.disk.size != found.disk.size || old.disk.mtime_ns != found.disk.mtime_ns)) {
        // The write may have come before the move or after it, so neither content may show at the other's place.
        remove_leaf(old.id, local_.path_of(old.id).value_or(""), generation);
        return scan_again({.path = found.path}, {}, generation);
    }
    const bool has_rights_first =
        is_file && old.where.parent != where->parent && folder::detail::changes_before_move(move, rights, false);
    // Only a read shows that no earlier edit has to precede a step that lets people in.
    const bool is_read_first = is_file && (move.lets_in || (has_rights_first && rights.lets_in));
    if (has_rights_first && !rights.lets_in) return propose_rights_first(found, old, generation);
    if (!clear_the_place(found, *where, old.id, is_directory, generation)) return;
    folder::command command = move_to(*where, old);
    local_record record = old;
    record.where = *where;
    record.parked = false;
    // After `mv a b; mkdir a`, a scan may have mistaken the new a for the moved directory. Scan the old path again.
    if (const auto before = local_.path_of(old.id); before && is_directory)
        scan_again({.path = *before, .deep = true}, {}, generation);
    missing_.erase(old.id);
    if (is_directory) {
        record.disk = found.disk;
    } else {
        // rename() updates the ctime. If an earlier edit preserved size and mtime, only the hash can reveal that edit.
        const bool same = same_state_but_ctime(old.disk, found.disk);
        if (same) record.disk = found.disk;
        else scan_again({.path = found.path}, {}, generation);  // for note_read(), since the move may wait for long
        drifted_.insert(old.id);                                // the new ctime may also hide a chmod and its reversal
        demand_read(record);
        scan_target there{.path = found.path, .grace_over = true};
        // If the file was moved by link() and unlink(), a program may have it open under its old name.
        there.by_other_name = true;
        if (is_read_first) scan_again(std::move(there), {}, generation);
        else scan_when_decided(old.id, std::move(there), generation);
    }
    if (is_directory && found.metadata.needs_scan) scan_when_decided(old.id, found.path, generation);
    record.disk.accounts = old.disk.accounts;  // so that the next scan reports a chgrp or setfacl
    if (is_directory && !has_recorded_mode(found, old)) {
        record.disk.mode = old.disk.mode;  // keep the old mode, so that the next scan reports the chmod
        scan_when_decided(old.id, found.path, generation);
    }
    put(record);
    revisit_moved(record);
    // If find_new() created the directory under a temporary name, the files in it are still to be scanned.
    const bool incomplete = found.incomplete || is_name_of_command(old.where.name, old.id);
    sometimes(probe::directory_move_delayed, is_directory && incomplete);
    if (is_directory || is_read_first) {
        delayed_.add(old.id, old.where, generation, incomplete);
        if (is_directory) order_move_and_rights(found, record, generation);
        else begin_opening(found, /*shuts_out=*/false, generation);
        // On a busy node, a save below the directory may have lost before this scan, and unknown to its user.
        if (is_directory && openings_.contains(old.id))
            for (const entry_id id : detail::entries_below(local_, old.id))
                if (bases_.copy_of(id) != root_entry) close_winner(id, committed, generation);
        return;
    }
    sync_names_in(delayed_.contains(old.id) ? delayed_.place(old.id).parent : old.where.parent);
    sync_names_in(where->parent);
    end_opening(old.id);
    delayed_.erase(old.id);  // clear_the_place() may have meant to move the file out of a directory's way
    propose(std::move(command), generation);
}

/// Call for a directory whose move has just been delayed. `old` has its new place, but still its old rights.
LOCKSTEP_DECL void edit_tracker::order_move_and_rights(const finding& found, const local_record& old,
                                                       std::uint64_t generation) {
    const folder::detail::access_change move = access_by_move(old.id, old.where), rights = access_by_rights(found, old);
    const bool has_rights_first = folder::detail::changes_before_move(move, rights, /*has_new_content=*/false);
    const bool rights_wait = has_rights_first && rights.lets_in && has_entries(old.id);
    if (has_rights_first && !rights_wait) propose_rights_first(found, old, generation);
    if (rights_wait || (move.lets_in && has_entries(old.id))) {
        begin_opening(found, rights_wait || move.shuts_out, generation);
        if (rights_wait) narrow_first(found, generation);
    } else if (move.shuts_out) {
        end_opening(old.id);  // of a chmod, which a scan finds again after the move
    }
}

/// Proposes only the rights, as if a scan had come between the chmod and the move. No content was read, so the record
/// keeps its times and its doubts.
LOCKSTEP_DECL void edit_tracker::propose_rights_first(const finding& found, const local_record& old,
                                                      std::uint64_t generation) {
    sometimes(probe::rights_proposed_before_move);
    local_record record = old;
    if (!has_recorded_mode(found, old) || found.metadata.fit) folder::take_users_mode(record, found.mode());
    record.disk.mode = found.disk.mode;
    record.disk.accounts = found.disk.accounts;
    record.local_bits = found.local_bits;
    if (old.type == folder::entry_type::file) demand_read(record);

    folder::command command = describe(found, folder::operation::set_attributes);
    command.entry = old.id;
    command.where = old.where;
    command.mode = record.mode;
    command.mtime_ns = record.mtime_ns;
    set_what_changed(command, old);
    detail::add_metadata(command, record, old, found.metadata, std::nullopt);

    put(record);
    syncs_.add({found.path, found.disk, found.sync});
    propose(std::move(command), generation);
    scan_other_names(old, generation);
    scan_when_decided(old.id, found.path, generation);
}

}  // namespace lockstep::sync
