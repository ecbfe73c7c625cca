// Handles new and changed files that a scan finds, and proposes edits for them.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/edits/fitted_edits.hpp>
#include <lockstep/folder/mirror/edits/kept_names.hpp>
#include <lockstep/folder/mirror/edits/metadata_edits.hpp>
#include <lockstep/folder/tree/late_edits.hpp>

#include <algorithm>

namespace lockstep::sync {

using folder::operation;

LOCKSTEP_DECL void edit_tracker::find(const finding& found, std::uint64_t generation, const folder::tree& committed) {
    if (const auto restored = announced_.applied_to(found, local_)) {
        const auto edits = [this] { return next_sequence_ + shown_.size(); };
        const std::uint64_t edits_before = edits();
        find(*restored, generation, committed);
        // While an opening waits, only a part of the rights has been proposed.
        if (edits() != edits_before && !openings_.contains(found.entry)) announced_.forget(found.path);
        return;
    }
    if (const auto kept = detail::with_kept_names(found, local_, committed)) return find(*kept, generation, committed);
    if (const auto real = detail::with_real_rights(found, local_, former_)) return find(*real, generation, committed);
    former_.note(found, local_);
    if (!arriving_.empty() && wait_for_arriving(found, generation)) return;
    if (wait_for_records_above(found, generation)) return;
    using kind = finding::kind;
    const bool knows = found.what == kind::changed || found.what == kind::refreshed || found.what == kind::moved ||
                       found.what == kind::vanished;
    if (knows) {
        blocked_.erase(found.entry);
        // The same scan may have found the entry at another path, before or after this finding.
        const bool is_elsewhere = found.what != kind::moved && local_.path_of(found.entry) != found.path;
        if (is_elsewhere && found.what == kind::vanished && delayed_.contains(found.entry)) return;
        if (is_elsewhere && found.what != kind::vanished)
            return scan_again({.path = found.path, .grace_over = found.grace_over}, {}, generation);
        if (found.what == kind::changed && found.content_changed && scan_new_path_first(found, generation)) return;
        if (found.what != kind::vanished && found.what != kind::moved) missing_.erase(found.entry);
        if (!local_.find(found.entry))
            return scan_again({.path = found.path, .grace_over = found.grace_over}, {}, generation);
        if (found.what != kind::vanished) end_hold(found.entry);
        take_mount(found);
        if (by_entry_.contains(found.entry)) {
            sometimes(probe::edit_waited_for_decision);
            if (found.disk.type == file_type::directory && (found.what == kind::moved || may_close(found)))
                return wait_for_directory(found.entry, found.path, generation);
            if (found.what == kind::changed && found.content_changed && !found.chunked) note_read(found);
            if (found.what == kind::changed && !found.content_changed) note_if_empty(found);
            // A barrier from before the undecided edit was read waits for that edit, but not for the next one.
            if (found.what == kind::changed && found.disk.type == file_type::regular)
                generation = std::max(generation, undecided_.at(by_entry_.at(found.entry)).scanned_in);
            return scan_when_decided(found.entry, found.path, generation);
        }
    }
    if (waits_for_closing(found, committed, generation)) return;
    switch (found.what) {
        case kind::appeared: return find_new(found, generation, committed);
        case kind::changed: return find_changed(found, generation, committed);
        case kind::refreshed: return refresh(found, generation);
        case kind::moved: return find_moved(found, generation, committed);
        case kind::vanished: return find_vanished(found, generation);
        case kind::new_mount_point:
            // Propose nothing. The cluster would merge the directory with the volume's entry, and this node would then
            // remove it before the user can mount. Poll, since a mount causes no event.
            return scan_again({.path = found.path}, options_.absent_disk, for_later_barriers(found, generation));
        case kind::changing: return scan_between_writes(found, generation);
        case kind::large: return;  // the file is read first, and reported again with its content
        case kind::unreadable:
            skipped_[found.path] = is_too_large(found.disk.size) ? skip_reason::too_large : skip_reason::unreadable;
            // Retry on a timer, since the file may become readable without an event: after a shortage of file
            // descriptors, a disk error, or a permission change elsewhere.
            scan_again(
                {.path = found.path, .inside = found.path.empty(), .deep = found.disk.type == file_type::directory},
                options_.unreadable, for_later_barriers(found, generation));
            break;
        case kind::withheld:
            skipped_[found.path] = found.why_withheld;
            if (found.why_withheld ==
                skip_reason::ignored_in_the_way)  // no event tells when the cluster's file is gone
                scan_again({.path = found.path}, options_.unreadable, for_later_barriers(found, generation));
            break;
        case kind::special: skipped_[found.path] = skip_reason::special; break;
        case kind::invalid_name:
            skipped_[found.path] =
                folder::is_within_limits(found.path) ? skip_reason::invalid_name : skip_reason::beyond_limits;
            break;
        case kind::of_file_system: skipped_[found.path] = skip_reason::of_file_system; break;
        case kind::of_node: skipped_[found.path] = skip_reason::of_node; break;
        case kind::in_use_by_node: skipped_[found.path] = skip_reason::in_use_by_node; break;
    }
    // The skipped file may be the only copy of a user's edit, so the committed version must not overwrite it.
    if (found.entry != root_entry) blocked_[found.entry] = found.path;
}

/// Whether a finding may take rights of a known directory away. After `mkdir d; chmod 700 d; cp secret d`, other nodes
/// must get the mode before the file.
LOCKSTEP_DECL bool edit_tracker::may_close(const finding& found) const {
    const local_record old = *local_.find(found.entry);
    if (found.what == finding::kind::vanished || !same_inode(old.disk, found.disk)) return false;
    return (folder::wider_bits(old.disk.mode, found.disk.mode) & 01077) != 0 ||
           (found.local_bits & ~old.local_bits) != 0 || detail::changes_since(old, found.metadata).sets != 0;
}

/// Updates the local tree if a volume was mounted over an empty directory. This cannot wait for the directory's
/// undecided edits, since the next findings below the directory already come from the new volume.
LOCKSTEP_DECL void edit_tracker::take_mount(const finding& found) {
    const known_record known = local_.find(found.entry);
    const bool is_new = found.disk.mount == mount_point::yes && found.disk.type == file_type::directory &&
                        known->type == folder::entry_type::directory && known->disk.mount != mount_point::yes;
    if (found.what == finding::kind::moved || !is_new || local_.has_children(known->id)) return;
    local_record record = *known;
    record.disk = found.disk;
    record.disk.mode = known->disk.mode;  // a changed mode is an edit, and is proposed as one
    record.disk.accounts = known->disk.accounts;
    local_.put(record);
}

/// After `mv a b; echo new > a`, scans b before a, so that the move is proposed first. If the edit of a came first, the
/// cluster would lack the old content for a while. Returns true if the finding is postponed.
LOCKSTEP_DECL bool edit_tracker::scan_new_path_first(const finding& found, std::uint64_t generation) {
    const auto gone = missing_.find(found.entry);
    if (gone == missing_.end() || gone->second.seen_at.empty() || std::exchange(gone->second.asked_there, true))
        return false;
    scan_again({.path = gone->second.seen_at, .grace_over = true}, {}, generation);
    scan_again({.path = found.path, .grace_over = found.grace_over}, {}, generation);
    return true;
}

/// Requests another scan of a file that is being written. After several such scans, the file is read as it is, so that
/// the other nodes get it late instead of never.
LOCKSTEP_DECL void edit_tracker::scan_between_writes(const finding& found, std::uint64_t generation) {
    const known_record known = local_.find_path(found.path);
    scan_target target{.path = found.path,
                       .written = open_file::between_writes,
                       .changing = 1,
                       .changing_since = known ? known->hash : content_hash{}};
    // Continue the count only if no new content was read in between. Otherwise the file is merely saved often.
    if (target.changing_since == found.changing_since) target.changing += found.changing;
    if (target.changing >= options_.changing_scans_max) {
        sometimes(probe::open_file_taken_as_it_is);
        target.written = open_file::take;
    }
    skip_if_always_changing(found.path, target.changing);
    scan_again(std::move(target), options_.open_file_interval, generation);
}

/// At `changing_scans_max` the file is read despite its writer. A higher count means that this read failed too.
LOCKSTEP_DECL void edit_tracker::skip_if_always_changing(const std::string& path, unsigned changing) {
    if (changing > options_.changing_scans_max) skipped_[path] = skip_reason::always_changing;
}

LOCKSTEP_DECL std::string edit_tracker::written_without_end(const std::string& path) const {
    const auto at = std::ranges::find_if(
        skipped_, [&](const auto& s) { return s.second == skip_reason::always_changing && lies_in(s.first, path); });
    return at == skipped_.end() ? std::string{} : at->first + ": " + explain(at->second);
}

/// Keeps the first of equal scans, with the oldest generation.
LOCKSTEP_DECL void edit_tracker::merge_equal(std::vector<requested_scan>& scans) {
    std::multimap<std::string, std::size_t> by_path;
    for (requested_scan& scan : std::exchange(scans, {})) {
        const auto [first, last] = by_path.equal_range(scan.target.path);
        const auto same =
            std::find_if(first, last, [&](const auto& at) { return scans[at.second].target == scan.target; });
        if (same != last) {
            scans[same->second].generation = std::min(scans[same->second].generation, scan.generation);
        } else {
            by_path.emplace(scan.target.path, scans.size());
            scans.push_back(std::move(scan));
        }
    }
}

LOCKSTEP_DECL void edit_tracker::scan_when_decided(entry_id entry, scan_target target, std::uint64_t generation) {
    auto& scans = waiting_[entry];
    // Without a leader, the same paths may be found again and again.
    constexpr std::size_t merged_from = 64;
    if (scans.size() >= merged_from && scans.size() == scans.capacity()) {
        merge_equal(scans);
        scans.reserve(2 * scans.size());
    }
    if (scans.empty() || scans.back().target != target) return scans.push_back({std::move(target), {}, generation});
    scans.back().generation = std::min(scans.back().generation, generation);
}

/// Requests the scans that wait for a decision about the entry.
LOCKSTEP_DECL void edit_tracker::release_scans(entry_id entry) {
    const auto waits = waiting_.find(entry);
    if (waits == waiting_.end()) return;
    for (auto& again : waits->second) scans_.push_back(std::move(again));
    waiting_.erase(waits);
}

/// The parent of `path` is not in the local tree yet, so scans the parent again later. The cause may be an undecided
/// move, which can take long without a leader. So if other scans wait for a command, waits too instead of polling.
LOCKSTEP_DECL void edit_tracker::scan_when_parent_known(const std::string& path, std::uint64_t generation) {
    scan_target directory{.path = split_path(path).parent, .deep = true};
    const auto at = std::ranges::find_if(waiting_, [this](const auto& w) { return by_entry_.contains(w.first); });
    if (at == waiting_.end()) scan_again(std::move(directory), options_.settle, generation);
    else scan_when_decided(at->first, std::move(directory), generation);
}

LOCKSTEP_DECL void edit_tracker::note_replaced_directory(const finding& found) {
    using enum finding::kind;
    if (found.what != changed && found.what != refreshed && found.what != vanished) return;
    const known_record old = local_.find(found.entry);
    if (old && !same_inode(old->disk, found.disk)) opened_.replaced(*old);
}

LOCKSTEP_DECL void edit_tracker::find_new(const finding& found, std::uint64_t generation,
                                          const folder::tree& committed) {
    const auto where = placement_of(found.path);
    if (!where) return scan_when_parent_known(found.path, generation);
    const bool arrived = found.moved_here && found.disk.type == file_type::directory && !is_in_delayed(where->parent);
    if (auto there = local_.child(where->parent, where->name); there && !arrived) {
        // The local tree gained this path after the scan began, so the finding is outdated. Scan again.
        return scan_again(
            {.path = found.path, .deep = found.disk.type == file_type::directory, .grace_over = found.grace_over}, {},
            generation);
    }
    if (const auto leaving = delayed_.leaving(*where); leaving && !arrived)
        return scan_when_decided(*leaving, found.path, generation);
    if (find_returned(found, record_of(found, {}, *where), committed, generation)) return;
    remove_gone_at(*where, generation);
    folder::command command = describe(found, operation::create);
    command.entry = next_id();
    command.where = *where;
    if (found.disk.type == file_type::directory) command.mode = opened_.take_mode(found.disk, found.mode());
    if (arrived) {
        // A user renamed a new directory into place, so it should appear complete on other nodes too. Create it under a
        // temporary name, and rename it once its files are proposed.
        command.where.name = temporary_name(where->name, {session_, next_sequence_ + 1});
        command.path.clear();
        wait_for_directory(command.entry, found.path, generation);
    }
    const folder::entry* left = committed.find_at(command.where);
    // If the parent is new too, it may be merged with the directory that has its path.
    const auto namesake = command.type == folder::entry_type::directory ? committed.resolve(found.path) : std::nullopt;
    if (!left && !arrived && namesake) left = committed.find(*namesake);
    if (left && left->type == folder::entry_type::directory && command.type == left->type) {
        // The move or removal that frees this name may be refused. The leader then keeps the merge from opening it.
        const known_record moved = local_.find(left->id);
        const bool is_removed = !moved && removed_directories_.find(left->id, found.path);
        if (is_removed || (moved && (command.mode & ~(left->mode & moved->mode) & 0055u) != 0))
            command.placement_base = left->placement_version;
    }
    local_record record = record_of(found, command.entry, command.where);
    if (command.mode != record.mode) record.users_mode = command.mode;
    put(record);
    sync_found(found, record, /*has_new_name=*/true);
    if (arrived) made_up_.insert(command.entry);
    if (found.brings_damage) keep_off_the_name(command, {});
    scan_once_trusted(found, generation);
    propose(std::move(command), generation);
}

LOCKSTEP_DECL bool edit_tracker::recognise(const finding& found, std::uint64_t generation,
                                           const folder::tree& committed) {
    const auto where = found.what == finding::kind::appeared ? placement_of(found.path) : std::nullopt;
    if (!where || local_.child(where->parent, where->name)) return false;
    const auto there = committed.child(where->parent, where->name);
    if (!there || local_.find(*there)) return false;
    const folder::entry& entry = *committed.find(*there);
    local_record record = record_of(found, entry.id, *where);
    if (entry.type != record.type || entry.hash != record.hash || entry.size != record.size) return false;
    sometimes(probe::unrecorded_file_recognised);
    record.content_version = entry.content_version;
    record.placement_version = entry.placement_version;
    // The next scan compares the metadata with the cluster's, as for a node that has just got its option.
    if (std::exchange(record.seen, {})) scan_again({.path = found.path}, {}, generation);
    put(record);
    drifted_.insert(entry.id);
    unconfirmed_.insert(entry.id);
    scan_once_trusted(found, generation);
    return true;
}

LOCKSTEP_DECL edit_tracker::flaw edit_tracker::flaw_of(const finding& found, const local_record& old) const {
    if (found.brings_damage) return flaw::damaged;
    if (!found.content_changed || (old.doubted && torn_.is_whole(found, old, local_))) return flaw::none;
    if (old.doubted && torn_.may_be_torn(found, old)) return flaw::torn;
    // No user has written a doubted file that has its recorded ctime and size. Content on a rolled-back disk (`older`)
    // is no edit either.
    const bool is_untouched = same_inode(old.disk, found.disk) && found.disk.ctime_ns == old.disk.ctime_ns &&
                              found.disk.size == old.disk.size;
    const bool maybe_damage = found.older || (old.doubted && is_untouched);
    return maybe_damage || is_damage(found, old) ? flaw::damaged : flaw::none;
}

/// Makes the command that brings damaged bytes a conflict copy. If another node has removed the file, the cluster puts
/// them at the command's place instead. So that place gets the name of a conflict copy too.
LOCKSTEP_DECL void edit_tracker::keep_off_the_name(folder::command& command, folder::version base) const {
    command.content_base = {};
    // An uncommitted file has no version, but a name with the index 0 would not count as that of a copy.
    const log_index index = std::max(base, log_index(1));
    std::string name = folder::conflict_name(command.where.name, session_.node, index, /*counter=*/0);
    std::string path = folder::join(split_path(command.path).parent, name);
    if (!folder::is_within_limits(path)) return;
    command.where.name = std::move(name);
    command.path = std::move(path);
}

LOCKSTEP_DECL void edit_tracker::find_changed(const finding& found, std::uint64_t generation,
                                              const folder::tree& committed) {
    const local_record old = *local_.find(found.entry);
    if (old.type != entry_type_of(found.disk.type)) return find_replaced(found, old, generation);
    const bool leaves_parent = delayed_.contains(old.id) && delayed_.place(old.id).parent != old.where.parent;
    if (leaves_parent && old.type == folder::entry_type::file && found.content_changed &&
        flaw_of(found, old) == flaw::none) {
        // As in find_moved(): the write may have come after the move, so it must not show at the old place.
        if (const auto move = access_by_move(old.id, old.where); move.lets_in && move.shuts_out) {
            const folder::placement from = delayed_.place(old.id);
            sync_names_in(from.parent);
            scan_other_names(old, generation);
            remove_leaf(old.id, local_.path_of(from).value_or(found.path), generation);
            return scan_again({.path = found.path}, {}, generation);
        }
    }
    if (leaves_parent && same_inode(old.disk, found.disk) && !openings_.contains(old.id) &&
        !folder::detail::changes_before_move(access_by_move(old.id, old.where), access_by_rights(found, old),
                                             found.content_changed))
        return scan_when_decided(old.id, found.path, generation);
    const bool is_made_anew =
        !same_inode(old.disk, found.disk) || (openings_.contains(old.id) && openings_.at(old.id).is_made_anew);
    if (old.type == folder::entry_type::directory && waits_to_open(found, old, generation)) return;
    const bool is_damaged = is_damage(found, old);
    // The repair would undo a user's chmod or chown, which the command for the conflict copy cannot carry.
    if (is_damaged && (!has_recorded_mode(found, old) || !detail::changes_since(old, found.metadata).empty()))
        return propose_rights_first(found, old, generation);
    scan_other_names(old, generation);
    folder::command command = describe(found, found.content_changed ? operation::write : operation::set_attributes);
    command.entry = old.id;
    command.where = old.where;
    // Some file systems, such as FAT, cannot store the committed mode or mtime. Do not propose that as a user's change.
    const bool is_file = old.type == folder::entry_type::file;
    if (is_file && has_recorded_mode(found, old) && !found.metadata.fit && !old.fit) command.mode = old.mode;
    if (is_file && found.content_changed) command.mtime_ns = mtime_of_edit(found.disk, old.disk, old.mtime_ns);
    else if (is_file && has_known_mtime(found.disk, old.disk, old.mtime_ns)) command.mtime_ns = old.mtime_ns;
    const flaw why = flaw_of(found, old);
    sometimes(probe::torn_file_kept_beside, why == flaw::torn);
    if (why == flaw::torn) torn_paths_.push_back(found.path);
    if (!same_inode(old.disk, found.disk)) torn_.replaced(old);
    // A rolled-back disk may also lack files. Find them now: once this node writes to their directories, the new
    // directory mtimes would make the files look removed by a user.
    if (found.older) scan_again(whole_directory(), {}, generation);
    command.content_base = why == flaw::none ? version_seen(old) : log_index{};  // base 0 makes a conflict copy
    command.placement_base = found.content_changed ? old.placement_version : log_index{};
    if (is_damaged || found.brings_damage) keep_off_the_name(command, old.content_version);
    set_what_changed(command, old);
    local_record record = old;
    if (!same_inode(old.disk, found.disk)) record.volume = 0;
    record.disk = found.disk;
    record.stamps_trusted = found.stamps_trusted;
    record.maybe_open = found.maybe_open;
    forget_doubts(record);
    record.suspect = found.has_committed_content;
    folder::take_users_mode(record, command.mode);
    record.local_bits = found.local_bits;
    record.mtime_ns = command.mtime_ns;
    if (old.type == folder::entry_type::directory && is_made_anew)
        folder::detail::mark_made_anew(command, folder::detail::files_below(local_, old.id));
    detail::add_metadata(command, record, old, found.metadata, detail::renamed_over(found, old, local_));
    if (found.content_changed) {
        record.hash = found.hash;
        record.size = found.size;
    }
    unseen_.erase(record.id);
    put(record);
    // A new file can get the number of the old one. Only a birth time from an earlier tick tells them apart.
    const bool may_be_new = found.content_changed && (!old.stamps_trusted || old.disk.birth_ns == 0);
    sync_found(found, record, may_be_new || !same_inode(old.disk, found.disk));
    scan_once_trusted(found, generation);
    if (found.content_changed && why == flaw::none) propose_save(std::move(command), old, committed, generation);
    else if (is_file && !found.content_changed && command.sets_mode)
        propose_mode(std::move(command), old, committed, generation);
    else propose(std::move(command), generation);
    if (by_entry_.contains(old.id)) undecided_.at(by_entry_.at(old.id)).scanned_in = found.scanned_in;
}

LOCKSTEP_DECL void edit_tracker::find_replaced(const finding& found, const local_record& old,
                                               std::uint64_t generation) {
    if (old.type == folder::entry_type::directory && has_entries(old.id)) {
        if (!found.grace_over) return scan_again({.path = found.path, .grace_over = true}, options_.settle, generation);
        if (!remove_below(old.id, generation)) return;
    }
    scan_other_names(old, generation);
    folder::command command = describe(found, operation::replace);
    command.entry = old.id;
    command.where = old.where;
    const bool is_torn = old.doubted && found.disk.type == file_type::regular && !torn_.is_whole(found, old, local_) &&
                         torn_.may_be_torn(found, old);
    sometimes(probe::torn_file_kept_beside, is_torn);
    if (is_torn) torn_paths_.push_back(found.path);
    command.content_base = is_torn ? log_index{} : version_seen(old);  // base 0 makes a conflict copy
    command.placement_base = old.placement_version;
    const local_record record = record_of(found, next_id(), old.where);
    drop(old.id);
    put(record);
    sync_found(found, record, /*has_new_name=*/true);
    scan_once_trusted(found, generation);
    propose(std::move(command), generation);
}

/// inotify reports a change only for the hard link that it was made through. So the other links are scanned too.
LOCKSTEP_DECL void edit_tracker::scan_other_names(const local_record& old, std::uint64_t generation) {
    const bool changes_in_place =
        old.type == folder::entry_type::file || (old.type == folder::entry_type::symlink && old.seen);
    if (!changes_in_place || !asked_by_name_.emplace(old.disk.inode, generation).second) return;
    for (auto& other : local_.other_paths_of(old)) scan_again({.path = std::move(other)}, {}, generation);
}

LOCKSTEP_DECL void edit_tracker::refresh(const finding& found, std::uint64_t generation) {
    local_record record = *local_.find(found.entry);
    if (found.metadata.sends_late_names || !detail::changes_since(record, found.metadata).empty())
        return find_changed(found, generation);
    if (detail::take_as_seen(record, found.metadata)) unconfirmed_.insert(record.id);
    const bool was_trusted = record.stamps_trusted && !record.suspect;
    const bool same = same_state(record.disk, found.disk);
    const bool has_new_accounts = record.disk.accounts != found.disk.accounts;
    record.local_bits = found.local_bits;
    // A new inode, as after `rmdir a; mkdir a`, must be fsynced with its parent directory. Otherwise a power failure
    // could lose the new name, which would look like a removal.
    const bool is_mount = found.disk.mount == mount_point::yes && found.disk.type == file_type::directory;
    if (!same_inode(record.disk, found.disk) || is_mount) unconfirmed_.insert(record.id);
    if (is_mount) record.volume = 0;  // a different volume may be mounted: read its number again
    record.disk = found.disk;
    record.stamps_trusted = found.stamps_trusted;
    record.maybe_open = found.maybe_open;
    forget_doubts(record);
    // The directory has a new inode. A user who replaced it would have changed the parent's mtime, but that is
    // unchanged. Take the current mtime as the baseline, so that files missing in the directory do not count as
    // removed.
    if (found.missing != hold::none) record.listed_ns = found.disk.mtime_ns;
    unseen_.erase(record.id);
    put(record);
    // A changed stat result may not be durable, so it must stay out of the journal until the file is fsynced.
    if (!same) drifted_.insert(record.id);
    else if ((!was_trusted || has_new_accounts) && record.stamps_trusted && !drifted_.contains(record.id))
        rerecorded_.push_back(record.id);
    // With the old ctime in the journal, each start would read the file.
    const bool is_trusted_file = record.type == folder::entry_type::file && record.stamps_trusted;
    if ((is_trusted_file || has_new_accounts) && drifted_.contains(record.id)) unconfirmed_.insert(record.id);
    scan_once_trusted(found, generation);
}

LOCKSTEP_DECL bool edit_tracker::find_displaced(const displaced_item& item, finding found, std::uint64_t generation,
                                                const folder::entry* copy) {
    if (by_entry_.contains(item.expected.id)) return false;
    sometimes(probe::displaced_edit_proposed);
    found.path = item.path;
    if (item.expected.fit && item.expected.type == entry_type_of(found.disk.type)) {
        detail::merge_with_origin(found, item.expected);
        found.metadata.fit = item.expected.fit;
    }
    folder::command command = describe(found, operation::write);
    command.entry = item.expected.id;
    command.where = item.expected.where;
    command.parent_modes = last_modes_above(item);
    command.content_base = item.expected.content_version;
    command.placement_base = item.expected.placement_version;
    set_what_changed(command, item.expected);
    if (copy) detail::keep_both_closed(command, *copy);
    local_record read = record_of(found, command.entry, command.where);
    if (command.type == item.expected.type) command.metadata = read.metadata = item.expected.metadata;
    read.stamps_trusted = false;
    if (is_damage(found, item.expected)) keep_off_the_name(command, item.expected.content_version);
    notes_.emplace_back(proposed_edit{session_, next_sequence_, command.what, command.entry, command.content_base,
                                      command.placement_base, std::move(read), item.staged});
    const std::string staging = folder::join(folder::join(item.volume, control_directory), staging_name);
    if (!found.is_synced) syncs_.add({folder::join(staging, item.staged), found.disk, found.sync});
    propose(std::move(command), generation, item.staged);
    return true;
}

LOCKSTEP_DECL bool edit_tracker::forget_if_unreachable(entry_id entry) {
    if (!is_contested(entry) || has_edit(entry) || local_.path_of(entry)) return false;
    if (local_.path_of(local_.rival(*local_.find(entry))->id)) return false;
    forget(entry);
    return true;
}

LOCKSTEP_DECL void edit_tracker::forget_skipped(const scan_target& target) {
    skipped_.erase(target.path);
    if (const auto at = arriving_.find(target.path); at != arriving_.end() && !target.inside) at->second.scanned = true;
    const auto here = local_.resolve(target.path);
    if (!target.inside) {
        if (here) unblock(*here);
        return;
    }
    const std::string prefix = target.path.empty() ? "" : target.path + "/";
    if (target.deep) {
        // The scan may take many turns to reach the file for which an opening waits.
        for (const auto& [entry, held] : held_openings())
            if (held.file.starts_with(prefix)) scan_again({.path = held.file}, {}, openings_.at(entry).generation);
        for (const auto& [id, path] : std::map(blocked_))
            if (path.starts_with(prefix)) unblock(id);
    } else if (here) {
        for (entry_id child : local_.children(*here)) unblock(child);
    }
    for (auto at = skipped_.lower_bound(prefix); at != skipped_.end() && at->first.starts_with(prefix);) {
        if (target.deep || at->first.find('/', prefix.size()) == std::string::npos) at = skipped_.erase(at);
        else ++at;
    }
}

LOCKSTEP_DECL void edit_tracker::set_holds_ignored(entry_id directory, bool holds) {
    const bool changes = holds ? with_ignored_.insert(directory).second : with_ignored_.erase(directory) != 0;
    if (changes) plan_from(directory);
}

/// Has a directory and all above it planned again. They may have stayed on the disk only for ignored files in it.
LOCKSTEP_DECL void edit_tracker::plan_from(entry_id directory) {
    for (known_record above = local_.find(directory); above; above = local_.find(above->where.parent))
        stale_.insert(above->id);
}

LOCKSTEP_DECL void edit_tracker::unblock(entry_id entry) {
    if (blocked_.erase(entry) != 0) freed_.insert(entry);
}

LOCKSTEP_DECL void edit_tracker::scan_ended() {
    std::erase_if(arriving_, [](const auto& place) { return place.second.scanned; });
    read_ended();
}

LOCKSTEP_DECL void edit_tracker::read_ended() {
    for (entry_id entry : std::exchange(freed_, {}))
        if (!blocked_.contains(entry)) stale_.insert(entry);
}

LOCKSTEP_DECL void edit_tracker::propose(folder::command command, std::uint64_t generation, std::string staged,
                                         entry_id saved_file) {
    const bool is_in_local_tree = staged.empty() && saved_file == root_entry && !is_untracking(command.entry);
    if (is_in_local_tree && record_if_shown(command)) return;
    command.session = session_;
    command.sequence = next_sequence_++;
    if (command.path.empty()) command.path = local_.path_of(command.where).value_or(command.where.name);
    command.follows_revival =
        command.what == operation::set_attributes && command.type == folder::entry_type::directory;
    // A displaced file brings the modes itself, since its directory may have gone or been opened.
    const bool has_modes = !staged.empty() && !command.parent_modes.empty();
    if (!has_modes && folder::detail::has_place(command.what) && local_.find(command.where.parent))
        command.parent_modes = modes_above(command.where.parent, command.path);
    // Until its move is proposed, the cluster has an entry at another place than this disk.
    const bool is_own_chmod = command.what == operation::set_attributes && is_in_local_tree;
    if (is_own_chmod && local_.path_of(command.entry) && !is_in_delayed(command.entry))
        folder::detail::mark_closed_way(command, modes_above(command.where.parent, command.path));
    // The record of a file whose version is gone cannot follow the cluster, so its placement may be outdated too.
    const folder::entry* const gone = gone_.find(command.entry);
    if (gone && gone->where == command.where && gone->content_version == command.content_base)
        command.placement_base = gone->placement_version;
    undecided proposal;
    proposal.command = command;
    proposal.saved_file = saved_file;
    if (staged.empty()) note_proposal(command, proposal.subject());
    if (command.what == operation::replace) note_proposal(command, {session_, command.sequence});
    if (command.chunked) proposal.manifest = sha256(command.content.view());
    proposal.command.content = {};
    proposal.generation = generation;
    proposal.staged = std::move(staged);
    by_entry_[proposal.subject()] = command.sequence;
    if (command.what == operation::replace) by_entry_[entry_id{session_, command.sequence}] = command.sequence;
    proposal.bytes = command.content.size();
    proposal_bytes_ += proposal.bytes;
    undecided_.emplace(command.sequence, std::move(proposal));
    commands_.push_back(std::move(command));
}

LOCKSTEP_DECL folder::command edit_tracker::describe(const finding& found, operation what) {
    folder::command command;
    command.what = what;
    command.path = found.path;
    command.type = entry_type_of(found.disk.type);
    const bool link = command.type == folder::entry_type::symlink;
    command.mode = link ? 0 : found.mode();
    command.mtime_ns = command.type == folder::entry_type::file ? found.disk.mtime_ns : 0;
    if (what != operation::set_attributes) {
        command.hash = found.hash;
        command.size = found.size;
        command.chunked = found.chunked;
        command.content = found.content;
        command.metadata = found.metadata.named;
    }
    return command;
}

/// Flags the attributes that the user changed; the others keep their committed values. A write always sets the mtime.
LOCKSTEP_DECL void edit_tracker::set_what_changed(folder::command& command, const local_record& known) {
    if (command.type != folder::entry_type::file || known.type != command.type) return;
    command.sets_mode = command.mode != known.mode;
    command.sets_mtime = command.what == operation::write || command.mtime_ns != known.mtime_ns;
}

LOCKSTEP_DECL std::optional<folder::placement> edit_tracker::placement_of(const std::string& path) const {
    const split_path at(path);
    const auto parent = local_.resolve(at.parent);
    if (!parent) return std::nullopt;
    if (*parent != root_entry && local_.find(*parent)->type != folder::entry_type::directory) return std::nullopt;
    return folder::placement{*parent, at.name};
}

LOCKSTEP_DECL local_record edit_tracker::record_of(const finding& found, entry_id id,
                                                   const folder::placement& where) const {
    local_record record;
    record.id = id;
    record.where = where;
    record.type = entry_type_of(found.disk.type);
    const bool link = record.type == folder::entry_type::symlink;
    record.mode = link ? 0 : found.mode();
    record.local_bits = found.local_bits;
    record.mtime_ns = record.type == folder::entry_type::file ? found.disk.mtime_ns : 0;
    record.hash = found.hash;
    record.size = found.size;
    record.disk = found.disk;
    record.stamps_trusted = found.stamps_trusted;
    record.maybe_open = found.maybe_open;
    record.suspect = found.has_committed_content;
    record.metadata = found.metadata.named;
    record.seen = found.metadata.seen;
    record.fit = found.metadata.fit;
    record.has_outdated_rights = found.metadata.needs_fit;
    return record;
}

/// Stores a local record. If the local tree has another entry at that path, erases that entry and all below it.
LOCKSTEP_DECL void edit_tracker::put(const local_record& record) {
    const known_record old = local_.find(record.id);
    const bool stays = old && !old->parked && old->where == record.where;
    if (old && old->where.name != record.where.name) made_up_.erase(record.id);
    if (old && !stays && !with_ignored_.empty()) plan_from(old->where.parent);
    if (old && !stays && !skipped_.empty())
        if (const auto from = local_.path_of(record.id))
            move_skipped(*from, record.parked ? std::nullopt : local_.path_of(record.where));
    if (!record.parked && !stays) {
        if (auto there = local_.child(record.where.parent, record.where.name); there && *there != record.id)
            forget(*there);
        local_.doubt_listing(record.where.parent);
        filled_.insert(record.where.parent);
    }
    local_.put(record);
}

/// Erases an entry and all below it from the local tree. A scan reports any files that still exist as new.
LOCKSTEP_DECL void edit_tracker::forget(entry_id entry) {
    for (entry_id child : local_.children(entry)) forget(child);
    drop(entry);
    stale_.insert(entry);
}

/// Removes all knowledge of an entry that is no longer on this disk.
LOCKSTEP_DECL void edit_tracker::drop(entry_id entry) {
    set_holds_ignored(entry, false);
    const known_record old = local_.find(entry);
    if (old) torn_.replaced(*old);
    if (const auto path = old && old->type == folder::entry_type::directory ? local_.path_of(entry) : std::nullopt)
        removed_directories_.add(entry, *path, modes_above(entry, *path + '/'));
    // If the directory only gets another id, a scan must find its new rights again.
    if (const auto path = openings_.contains(entry) ? local_.path_of(entry) : std::nullopt)
        scan_again({.path = *path}, {}, openings_.at(entry).generation);
    end_opening(entry);
    local_.erase(entry);
    drifted_.erase(entry);
    unseen_.erase(entry);
    blocked_.erase(entry);
    held_.erase(entry);
    missing_.erase(entry);
    made_up_.erase(entry);
    bases_.forget(entry);
    if (delayed_.erase(entry) && !by_entry_.contains(entry)) release_scans(entry);
}

}  // namespace lockstep::sync
