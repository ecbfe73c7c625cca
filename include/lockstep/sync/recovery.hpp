// Finds out how far the steps of a crashed or stopped run had come. Compares its intents with the disk before the first
// scan. Blocking: runs on a lane.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/tree.hpp>
#include <lockstep/sync/committed_changes.hpp>
#include <lockstep/sync/journal_records.hpp>
#include <lockstep/sync/keep.hpp>
#include <lockstep/sync/local_attributes.hpp>
#include <lockstep/sync/mounts.hpp>
#include <lockstep/sync/staging.hpp>
#include <lockstep/sync/volumes.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

struct recovered_disk {
    error_code root_error;
    bool final = false;   ///< nobody knows what is durable: nothing more may be written
    journal_state state;  ///< what the disk holds, and the intents that are still needed
    /// Files in staging that count as users' edits until a check shows otherwise.
    std::vector<displaced_item> displaced;
    std::set<entry_id> unsynced;  ///< entries whose state is not durable yet and not in the synced records
};

template <file_system FileSystem>
class disk_recovery {
public:
    using directory = typename FileSystem::directory;

    disk_recovery(FileSystem& fs, root_location where, journal_state state, committed_changes changes = {})
        : fs_(fs), where_(std::move(where)), changes_(std::move(changes)) {
        out_.state = std::move(state);
    }

    recovered_disk run() {
        auto opened = open_root(fs_, where_);
        if (!opened) {
            out_.root_error = opened.error();
            return std::move(out_);
        }
        auto staging = open_staging(fs_, *opened, {});
        if (!staging) {
            out_.root_error = staging.error();
            return std::move(out_);
        }
        volumes_[{}] = std::make_shared<directory>(std::move(*staging));
        open_volumes(*opened);
        root_ = std::make_shared<directory>(std::move(opened->root));
        use_volume({});
        auto intents = std::exchange(out_.state.intents, {});
        for (auto& [name, intent] : intents) complete(std::move(intent));
        // Deepest directories first, because a mode may close the way to everything below.
        std::map<std::string, loosened_record, std::greater<>> by_path;
        for (auto& [key, loosened] : std::exchange(out_.state.loosened, {}))
            by_path[loosened.path] = std::move(loosened);
        for (const auto& [path, loosened] : by_path) restore_mode(loosened);
        find_moved();
        for (const auto& [volume, unused] : volumes_) {
            use_volume(volume);
            find_parked();
        }
        forget_removed();
        forget_replaced();
        drop_orphans();
        for (const auto& [volume, unused] : volumes_) {
            use_volume(volume);
            clear_staging();
        }
        sync_names();
        return std::move(out_);
    }

private:
    /// Completes one intent. The inode that is in staging now tells three cases apart. If it is the new file, nothing
    /// had happened yet. If it is another one, the exchange happened, and this is the old file. Staging may also hold
    /// neither.
    void complete(intent_record intent) {
        const std::string volume = volume_of(out_.state.synced, intent.path);
        if (!use_volume(volume)) return wait_for_disk(std::move(intent), volume);
        if (is_displaced_intent(intent)) return keep_on(intent);
        if (undo_half_replacement(intent) || undo_half_rename(intent)) return;
        auto in_staging = fs_.status_at(*staging_, intent.staged);
        const bool nothing_happened = in_staging && !intent.removal && same_inode(*in_staging, intent.built);
        sometimes(probe::intent_never_began, nothing_happened);
        if (nothing_happened) return discard(intent.staged, in_staging->type);
        const auto at_path = status_of(intent.path);
        unsynced_.insert(split_path(intent.path).parent);
        const local_record* const known = out_.state.synced.find(intent.record.id);
        // If the new file is at the path, the disk holds that version, even if a later record describes the file that
        // it replaced.
        const bool replaced = known && !intent.removal && at_path && same_inode(*at_path, intent.built) &&
                              !same_inode(known->disk, intent.built);
        if (known && is_later(*known, intent.record) && !replaced) {
            // Only the displaced file still needs a check.
        } else if (!intent.removal) {
            if (at_path && same_inode(*at_path, intent.built)) {
                sometimes(probe::intent_done_unrecorded);
                if (intent.record.type == folder::entry_type::directory) place_directory(intent, *at_path);
                else place(intent, *at_path);
                // The step was done, and then a user changed the path: the scan finds that.
            } else if (in_staging) place(intent, intent.built);
        } else if (in_staging || !at_path) {
            out_.state.synced.erase(intent.record.id);
        }
        if (in_staging && intent.expected) examine(std::move(intent));
    }

    /// Keeps an intent whose disk is not mounted. A displaced file is checked as soon as the disk is mounted. All other
    /// intents are completed at the next start that finds the disk.
    void wait_for_disk(intent_record intent, const std::string& volume) {
        if (is_displaced_intent(intent)) {
            displaced_item item{intent.staged, intent.path, *intent.expected, false, volume};
            const local_record* const top =
                out_.state.synced.find(out_.state.synced.resolve(volume).value_or(root_entry));
            if (top) item.volume_number = top->volume;
            out_.displaced.push_back(std::move(item));
        }
        const std::string name = intent.staged;
        out_.state.intents.emplace(name, std::move(intent));
    }

    /// For file systems that cannot exchange names. There, the old file is moved to staging before the new one takes
    /// its place. Returns true if the old file stays the current one.
    bool undo_half_replacement(const intent_record& intent) {
        const std::string old = replaced_name(intent.staged);
        const auto replaced = fs_.status_at(*staging_, old);
        if (!replaced) return false;
        const auto at_path = status_of(intent.path);
        const auto built = fs_.status_at(*staging_, intent.staged);
        if (at_path && same_inode(*at_path, *replaced)) {
            (void)fs_.remove_file(*staging_, old);  // the old file never left its place
            return false;
        }
        const bool is_new_one_there = at_path && same_inode(*at_path, intent.built);
        if (built && !is_new_one_there) discard(intent.staged, built->type);
        if (built && is_new_one_there) (void)fs_.remove_file(*staging_, intent.staged);
        if (!at_path && put_back(old, intent.path)) {
            sometimes(probe::half_replacement_undone);
            unsynced_.insert(split_path(intent.path).parent);
            return true;
        }
        (void)fs_.rename(*staging_, old, *staging_, intent.staged, rename_mode::no_replace);
        if (is_new_one_there) return false;
        // Either the way to the path is closed, and the committed file is written once it is open. Or a user made
        // another file there, which is an edit of the old one.
        if (!at_path) out_.state.synced.erase(intent.record.id);
        if (intent.expected) examine(intent);
        return true;
    }
    bool put_back(const std::string& staged, const std::string& path) {
        const split_path at(path);
        auto parent = fs_.open_directory_at(*root_, at.parent);
        return parent && fs_.rename(*staging_, staged, *parent, at.name, rename_mode::no_replace);
    }

    /// For file systems where a rename creates a hard link first. A run may end before the old name is removed. Returns
    /// true if the intent needs nothing more.
    bool undo_half_rename(const intent_record& intent) {
        const auto at_path = status_of(intent.path);
        const auto staged = fs_.status_at(*staging_, intent.staged);
        const bool has_both =
            at_path && staged && staged->type != file_type::directory && same_inode(*at_path, *staged);
        if (has_both) (void)fs_.remove_file(*staging_, intent.staged);
        return has_both && intent.removal;
    }

    /// Opens the staging directories of the disks that are mounted below the root.
    void open_volumes(open_root_result<FileSystem>& opened) {
        out_.state.synced.for_each_marked([&](const local_record& record, const std::string& path) {
            if (record.disk.mount != mount_point::yes || record.type != folder::entry_type::directory) return;
            const bool is_there = mount_away(fs_, opened.root, path, record) == hold::none;
            auto staging =
                is_there ? open_staging(fs_, opened, path) : result<directory>(make_error_code(errc::not_found));
            if (staging) volumes_[path] = std::make_shared<directory>(std::move(*staging));
            else if (!is_there) away_.insert(path);
        });
    }
    /// Selects the staging directory of a mounted disk, or the root's own if that disk has none yet. Returns false if
    /// the disk is not mounted.
    bool use_volume(const std::string& volume) {
        if (away_.contains(volume)) return false;
        const auto at = volumes_.find(volume);
        staging_ = at == volumes_.end() ? volumes_.at({}) : at->second;
        staging_volume_ = at == volumes_.end() ? std::string{} : volume;
        return true;
    }
    bool is_away(const std::string& path) const {
        return std::ranges::any_of(away_, [&](const std::string& top) { return lies_in(path, top); });
    }

    static bool is_later(const local_record& a, const local_record& b) noexcept {
        return a.content_version > b.content_version || a.placement_version > b.placement_version;
    }

    /// The directory may have been filled since the step, and may still have the temporary mode that permitted this.
    void place_directory(intent_record intent, file_status disk) {
        const std::uint32_t mode = with_special_bits(intent.record.mode, disk.mode);
        if ((disk.mode & 0777) == (intent.built.mode & 0777) && disk.mode != mode) {
            auto opened = fs_.open_directory_at(*root_, intent.path);
            // The planner sets the mode later.
            if (!opened || !fs_.set_mode(*opened, mode)) intent.record.mode = disk.mode & 0777;
        }
        // Any other mode was set by a user: the first scan finds it.
        disk.mode = with_special_bits(intent.record.mode, disk.mode);
        place(intent, disk);
    }

    /// Syncs the directories of names that the earlier run changed, since it may have ended between a rename and the
    /// sync. The records of these names become durable soon, and must not precede the names themselves.
    void sync_names() {
        if (unsynced_.empty()) return;
        const auto failed = [this](const result<>& synced) {
            if (synced) return false;
            out_.root_error = synced.error();
            out_.final = true;
            return true;
        };
        for (const std::string& path : unsynced_) {
            auto opened = fs_.open_directory_at(*root_, path);
            if (opened && failed(fs_.sync_directory(*opened)))
                return;  // a missing or closed directory is scanned again
        }
        for (const auto& [volume, staging] : volumes_)
            if (failed(fs_.sync_directory(*staging))) return;
    }

    /// Takes write access back from a directory that was made writable for a moment, unless somebody has changed its
    /// mode since.
    void restore_mode(const loosened_record& loosened) {
        auto opened = fs_.open_directory_at(*root_, loosened.path);
        if (!opened) return;
        const auto now = fs_.status(*opened);
        const bool still_lent =
            now && same_inode(*now, loosened.disk) && now->mode == (loosened.disk.mode | loosened_bits);
        sometimes(probe::lent_rights_taken_back, still_lent);
        if (still_lent) (void)fs_.set_mode(*opened, loosened.disk.mode);
    }

    /// Finds moves that were committed and done on this disk, but not recorded before the run ended. A user may have
    /// created another file at the old path since. A scan alone would take that file for an edit of the moved entry,
    /// and the cluster would write it over the file at the new path.
    void find_moved() {
        std::map<std::string, local_record> found;  // in order of path, so that parents come first
        std::vector<entry_id> unknown;
        for (const auto& move : changes_.moved) {
            const local_record* old = out_.state.synced.find(move.entry);
            if (!old) continue;
            local_record record = *old;
            const auto at_path = status_of(move.path);
            if (!use_volume(volume_of(out_.state.synced, out_.state.synced.path_of(old->where).value_or("")))) continue;
            const auto parked = fs_.status_at(*staging_, parked_name(move.entry));
            if (at_path && same_inode(*at_path, old->disk)) {
                unsynced_.insert(split_path(move.path).parent);
                if (const auto from = out_.state.synced.path_of(old->where.parent)) unsynced_.insert(*from);
                record.where = move.where;
                record.placement_version = move.placement_version;
                record.parked = false;
            } else if (parked && same_inode(*parked, old->disk)) {
                record.parked = true;
            } else {
                if (is_moved_by_copy(move, *old)) unknown.push_back(move.entry);
                continue;
            }
            found.emplace(move.path, std::move(record));
        }
        sometimes(probe::copied_move_unrecorded, !unknown.empty());
        for (entry_id id : unknown) out_.state.synced.erase(id);
        // Entries may have exchanged their places. The scan finds those again that cannot be put at their new place.
        for (const auto& [path, record] : found) out_.state.synced.erase(record.id);
        for (const auto& [path, record] : found)
            if (record.parked || stands_at(record.where.parent, split_path(path).parent)) put(record);
        sometimes(probe::move_done_unrecorded, !found.empty());
    }

    /// Whether the move may have been done by a copy to another disk, whose record a power failure took. The copy has an
    /// inode that nobody knows. Whatever is at the old path may then be a new file. So the entry is forgotten: the scan
    /// recognises the copy by its content, or the cluster's content is written again.
    bool is_moved_by_copy(const committed_move& move, const local_record& old) {
        if (!old.doubted || !move.maybe_done) return false;
        const auto path = out_.state.synced.path_of(old.where);
        const auto now = path ? status_of(*path) : std::nullopt;
        return !now || !same_inode(*now, old.disk);
    }

    /// Whether the local tree has this directory at this path. Another directory may have the path, while the entry is
    /// recorded elsewhere, even inside that other one.
    bool stands_at(entry_id id, const std::string& path) const {
        const auto believed = out_.state.synced.path_of(id);
        return believed && *believed == path;
    }

    /// Finds files and directories that were parked when the run ended, before that was recorded. If a record has the
    /// same inode, the entry is parked. Otherwise it is a user's edit that had just been committed, and later changes
    /// to it may not be in the cluster. It is then checked as an edit of its entry, or returns to the top level.
    void find_parked() {
        const auto items = fs_.list(*staging_);
        if (!items) return;
        for (const auto& item : *items) {
            // A displaced file that was about to become this entry.
            if (out_.state.intents.contains(item.name)) continue;
            const auto id = entry_of_parked(item.name);
            const auto status = id ? fs_.status_at(*staging_, item.name) : make_error_code(errc::not_found);
            if (!status) continue;
            const local_record* const record = out_.state.synced.find(*id);
            const auto path = record && !record->parked ? out_.state.synced.path_of(*id) : std::nullopt;
            const auto at_path = path ? status_of(*path) : std::nullopt;
            if (at_path && status->type != file_type::directory && same_inode(*at_path, *status)) {
                (void)fs_.remove_file(*staging_, item.name);  // both names are the same file: the rename was half done
                continue;
            }
            if (record && same_inode(*status, record->disk)) {
                local_record parked = *record;
                if (const auto from = out_.state.synced.path_of(record->where.parent)) unsynced_.insert(*from);
                parked.parked = true;
                put(parked);
                continue;
            }
            const folder::entry* const now = changes_.now.find(*id);
            const bool may_be_edit =
                now && now->type != folder::entry_type::directory && now->type == entry_type_of(status->type);
            if (may_be_edit)
                out_.displaced.push_back(
                    {item.name, changes_.now.path_of(*id).value_or(""), unseen(*now, *status), false, staging_volume_});
            else if (auto top = fs_.open_directory_at(*root_, staging_volume_))
                (void)return_to_root(fs_, *staging_, *top, item.name);
        }
    }

    /// A record of the committed entry, which only its content can match. Nobody knows from which version the user's
    /// edit was made, and others may have edited the file since. So the record has no base version, and a different
    /// content becomes a conflict copy.
    static local_record unseen(const folder::entry& now, const file_status& disk) {
        local_record record;
        record.id = now.id;
        record.where = now.where;
        record.type = now.type;
        record.mode = now.mode;
        record.mtime_ns = now.mtime_ns;
        record.hash = now.hash;
        record.size = now.size;
        record.placement_version = now.placement_version;
        record.disk = disk;
        record.stamps_trusted = false;
        return record;
    }

    /// Forgets entries that the cluster removed, unless their file is unchanged at its place. Such a file is removed by
    /// the planner. Otherwise a user of this disk removed or moved it. A move must win over the removal, because this
    /// node may have mistaken the move for a removal when it saw only the old path. So a scan treats whatever it finds
    /// of the entry as new.
    void forget_removed() {
        std::vector<entry_id> elsewhere;
        for (entry_id id : changes_.removed) {
            const local_record* record = out_.state.synced.find(id);
            const auto path = out_.state.synced.path_of(id);
            if (!record || !path || is_away(*path)) continue;
            const auto now = status_of(*path);
            if (!now || !same_inode(*now, record->disk)) {
                sometimes(probe::removed_elsewhere_while_down);
                elsewhere.push_back(id);
            }
        }
        for (entry_id id : elsewhere) out_.state.synced.erase(id);
    }

    /// Forgets the inode of an entry if another file is at its path and the committed content has changed. That change
    /// may be an edit from this node, which was committed but not recorded. If the recorded file still exists
    /// elsewhere, it no longer belongs to the entry. Otherwise it would be taken for the moved entry, and overwritten
    /// with the new content. If no edit of this node is missing in the records, the change came from another node. It then
    /// follows a file that a user has moved.
    void forget_replaced() {
        for (entry_id id : changes_.written) {
            const local_record* known = out_.state.synced.find(id);
            const auto path = known && !known->parked ? out_.state.synced.path_of(id) : std::nullopt;
            if (!path || is_away(*path)) continue;
            const auto now = status_of(*path);
            if (!now && out_.state.has_own_edits && !changes_.own_edits.contains(id)) continue;
            if (now && same_inode(*now, known->disk)) continue;
            sometimes(probe::replaced_while_unrecorded);
            local_record record = *known;
            record.disk = {};
            record.stamps_trusted = false;
            put(record);
        }
    }

    void put(const local_record& record) {
        auto other = out_.state.synced.child(record.where.parent, record.where.name);
        if (!record.parked && other && *other != record.id) out_.state.synced.erase(*other);
        const local_record* const before = out_.state.synced.find(record.id);
        if (!before || before->parked || before->where != record.where)
            out_.state.synced.doubt_listing(record.where.parent);
        out_.state.synced.put(record);
    }

    void discard(const std::string& staged, file_type type) {
        if (type == file_type::directory) (void)fs_.remove_directory(*staging_, staged);
        else (void)fs_.remove_file(*staging_, staged);
    }

    void place(const intent_record& intent, const file_status& disk) {
        local_record record = intent.record;
        const bool directory_entry = record.type == folder::entry_type::directory;
        record.disk = directory_entry || same_state_but_ctime(disk, intent.built) ? disk : intent.built;
        record.stamps_trusted = false;
        put(record);
    }

    void examine(intent_record intent) {
        const auto state = check_displaced(fs_, *staging_, intent.staged, *intent.expected);
        if (state == displaced_state::gone) return;
        if (state == displaced_state::expected && fs_.remove_file(*staging_, intent.staged)) return;
        sometimes(probe::intent_left_an_edit);
        displaced_item item{intent.staged, intent.path, *intent.expected};
        // In the record of a displaced file, `doubted` would mean that the file is from before a reboot.
        item.expected.doubted = false;
        if (state == displaced_state::maybe_open) item = keep_unchanged(fs_, *staging_, std::move(item));
        remember(std::move(item));
    }

    /// Keeps a file that an earlier run displaced. If its status is unchanged, its check can wait.
    void keep_on(const intent_record& intent) {
        const auto now = fs_.status_at(*staging_, intent.staged);
        if (!now && now.error() == errc::not_found) return;
        displaced_item item{intent.staged, intent.path, *intent.expected};
        item.kept = item.expected.doubted || (now && same_state(*now, item.expected.disk));
        remember(std::move(item));
    }

    void remember(displaced_item item) {
        item.volume = staging_volume_;
        out_.state.intents.emplace(item.staged, displaced_intent(item));
        out_.displaced.push_back(std::move(item));
    }

    /// Removes records whose parent directory has no record. Neither was synced, so one may have been lost without the
    /// other. The scan finds these entries again.
    void drop_orphans() {
        std::vector<entry_id> orphans;
        out_.state.synced.for_each([&](const local_record& r) {
            if (!out_.state.synced.is_rooted(r.id)) orphans.push_back(r.id);
        });
        for (entry_id id : orphans) out_.state.synced.erase(id);
    }

    std::optional<file_status> status_of(const std::string& path) {
        const split_path at(path);
        auto parent = at.parent.empty() ? fs_.open_directory_at(*root_, "") : fs_.open_directory_at(*root_, at.parent);
        if (!parent) return std::nullopt;
        auto status = fs_.status_at(*parent, at.name);
        if (!status) return std::nullopt;
        // If the file system ignores case, this may be a file with another name.
        if constexpr (tells_case<FileSystem>)
            if (fs_.ignores_case(*parent, at.name) && !lists_name(fs_, *parent, at.name)) return std::nullopt;
        return *status;
    }

    /// Removes unfinished files that no intent names.
    void clear_staging() {
        auto items = fs_.list(*staging_);
        if (!items) return;
        for (const auto& item : *items) {
            const bool built = item.name.rfind(staged_prefix, 0) == 0;
            if (!built || out_.state.intents.contains(item.name)) continue;
            if (out_.state.damaged) {
                keep(item.name);
                continue;
            }
            sometimes(probe::staging_cleared);
            discard(item.name, item.type);
        }
    }

    /// Keeps an unfinished file under another name, because a damaged journal may have lost the intent that marks it as
    /// a user's edit.
    void keep(const std::string& staged) {
        const std::string stem = std::string(kept_prefix) + staged.substr(staged_prefix.size());
        std::string name = stem;
        for (std::uint64_t counter = 1; counter < kept_names_max; ++counter) {
            const auto moved = fs_.rename(*staging_, staged, *staging_, name, rename_mode::no_replace);
            if (moved || moved.error() != errc::already_exists) return;
            name = stem + "-" + std::to_string(counter);
        }
    }
    static constexpr std::uint64_t kept_names_max = 1000;

    FileSystem& fs_;
    root_location where_;
    committed_changes changes_;
    recovered_disk out_;
    std::shared_ptr<directory> root_;
    std::map<std::string, std::shared_ptr<directory>> volumes_;  ///< staging directories, by volume
    std::set<std::string> away_;                                 ///< mounted disks that are missing
    std::shared_ptr<directory> staging_;                         ///< that of the current disk
    std::string staging_volume_;
    std::set<std::string> unsynced_;  ///< directories whose latest changes a power failure could still undo
};

}  // namespace lockstep::sync
