// Finds the steps that would leave their volume (mounted file system). rename() cannot move a file or directory between
// volumes, so such a move becomes a removal at the old path and a later write at the new path. Old directories
// with ignored files stay behind, as if the cluster had removed them. Does no I/O.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/local/disk_types.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// What a batch does in the place of a move between volumes.
struct replaced_move {
    std::vector<sync::disk_action> steps{};  ///< plan their entries again after the batch
    bool must_wait = false;                  ///< retry the move later
    error_code error{};                      ///< the move is impossible
    bool only_ignored_left = false;          ///< call leave_behind() before the steps run
};

class cross_volume_steps {
public:
    /// `actions_max` is the largest number of steps in a batch. Lifetime: the references must outlive this object.
    cross_volume_steps(sync::edit_tracker& tracker, std::set<entry_id>& unemptied, std::size_t actions_max)
        : tracker_(tracker), unemptied_(unemptied), actions_max_(actions_max) {}

    /// If false, all steps stay on the volume of the root.
    bool may_cross() const { return tracker_.local().has_mount_or_held() || !immovable_.empty(); }

    /// The volume on which a step starts. An entry that waits in staging has no path, so its former path is used.
    std::string volume_of(const sync::disk_action& action) const {
        if (!action.path.empty()) return sync::volume_of(tracker_.local(), action.path);
        const auto path = action.expected ? tracker_.local().path_of(action.expected->where) : std::nullopt;
        return path ? sync::volume_of(tracker_.local(), *path) : std::string{};
    }

    /// Call when a step failed with errc::cross_device. If the step was a move, its file or directory will be removed
    /// and written again instead. Returns true at the first such failure of an entry, when a retry can help.
    bool learn_immovable(const sync::disk_action& action) {
        return is_move(action) && immovable_.insert(action.entry).second;
    }
    /// Call when a step found that the disk differs from the local tree.
    void found_difference(const sync::disk_action& action, error_code why) {
        if (action.moves_by_copy && why == errc::not_empty) unemptied_.insert(action.entry);
    }
    /// Call when the entry is no longer on this disk.
    void removed(entry_id id) {
        immovable_.erase(id);
        unemptied_.erase(id);
    }

    bool crosses(const sync::disk_action& action) const {
        if (is_move(action) && immovable_.contains(action.entry)) return true;
        return !action.to_path.empty() && sync::volume_of(tracker_.local(), action.to_path) != volume_of(action);
    }

    /// Replaces `move` with steps that remove the file or directory tree from its old path. No data is lost: the
    /// content is committed, so a later batch can write it at the new path.
    /// `is_busy(entry)` says whether a file or directory must be left alone.
    template <class F>
    replaced_move remove_instead(const sync::disk_action& move, F is_busy) const {
        const sync::local_tree& local = tracker_.local();
        if (move.expected && move.expected->disk.mount == mount_point::yes && !is_subvolume(*move.expected))
            return {.error = errc::mounted};
        if (move.path.empty() && move.expected && local.has_children(move.entry)) return bring_back_to_top(move);
        std::vector<entry_id> ids = parents_first(move.entry);
        if (std::ranges::any_of(ids, is_busy)) return {.must_wait = true};
        if (!move.path.empty() && holds_obstacle(move.path)) return {.error = errc::cross_device};
        drop_staying(ids);
        if (ids.empty()) return {.steps = {sync::forgetting(move.entry)}, .only_ignored_left = true};
        std::vector<sync::disk_action> actions;
        for (auto id = ids.rbegin(); id != ids.rend() && actions.size() < actions_max_; ++id) {
            const sync::local_record record = *local.find(*id);
            const auto path = local.path_of(*id);
            // An entry has no path while a directory above it is in staging.
            if (!path && !record.parked) return {.steps = std::move(actions), .must_wait = true};
            sync::disk_action removal;
            removal.what = record.type == folder::entry_type::directory ? sync::disk_action::kind::remove_directory
                                                                        : sync::disk_action::kind::remove_file;
            removal.entry = *id;
            removal.moves_by_copy = true;
            removal.path = path.value_or("");
            removal.expected = removal.record = record;
            actions.push_back(std::move(removal));
        }
        return {.steps = std::move(actions)};
    }

    /// Gives the directories at and below `top` ids that the cluster lacks, so that their entries can be written at the
    /// new path. Returns the records for the journal. The new record of `top` follows those below it, and voids all old
    /// ones at once, so a crash leaves either tree whole.
    std::vector<sync::journal_record> leave_behind(entry_id top) {
        const std::vector<entry_id> ids = parents_first(top);
        std::map<entry_id, entry_id> new_ids;
        std::vector<std::pair<sync::local_record, bool>> left;  // with whether it holds ignored files
        for (const entry_id id : ids) {
            sync::local_record record = *tracker_.local().find(id);
            record.id = new_ids[id] = entry_id{tracker_.session(), ++last_id_};
            if (id != top) record.where.parent = new_ids.at(record.where.parent);
            record.content_version = record.placement_version = {};
            record.listed_ns = 0;
            left.emplace_back(std::move(record), tracker_.with_ignored().contains(id));
            removed(id);
        }
        tracker_.removed(top);
        std::vector<sync::journal_record> records;
        for (const auto& [record, holds_ignored] : left) {
            tracker_.placed(record);
            tracker_.set_holds_ignored(record.id, holds_ignored);
        }
        for (auto at = left.rbegin(); at != left.rend(); ++at) records.emplace_back(at->first);
        for (const entry_id id : ids) records.emplace_back(sync::erased_record{id});
        return records;
    }

private:
    /// Whether the directory contains an unreplicated file, such as a socket, so that it cannot be removed and rebuilt
    /// elsewhere. Ignored and withheld files are no obstacle, since they stay behind.
    bool holds_obstacle(const std::string& path) const {
        const auto& skipped = tracker_.skipped();
        for (auto at = skipped.lower_bound(path + "/"); at != skipped.end() && sync::lies_in(at->first, path); ++at)
            if (at->second != sync::skip_reason::withheld && at->second != sync::skip_reason::ignored_in_the_way)
                return true;
        return false;
    }

    std::vector<entry_id> parents_first(entry_id top) const {
        std::vector<entry_id> ids{top};
        for (std::size_t i = 0; i < ids.size(); ++i)
            for (entry_id child : tracker_.local().children(ids[i])) ids.push_back(child);
        return ids;
    }

    /// Takes the directories out of a result of parents_first() that hold only ignored files. Each has had one attempt to
    /// remove it, which has also saved its local attributes (carried_attributes.hpp).
    void drop_staying(std::vector<entry_id>& ids) const {
        std::set<entry_id> staying;
        const auto stays = [&](entry_id id) { return staying.contains(id); };
        for (auto id = ids.rbegin(); id != ids.rend(); ++id) {
            if (!unemptied_.contains(*id)) continue;
            const std::vector<entry_id> children = tracker_.local().children(*id);
            if (children.empty() ? tracker_.with_ignored().contains(*id) : std::ranges::all_of(children, stays))
                staying.insert(*id);
        }
        std::erase_if(ids, stays);
    }

    /// Handles a directory that is parked (moved to staging to free its path). Its files have no paths, so no step can
    /// remove them. Moves the directory to a temporary name at the top of its volume, where a later batch removes it.
    replaced_move bring_back_to_top(const sync::disk_action& move) const {
        const std::string volume = volume_of(move);
        const auto top = tracker_.local().resolve(volume);
        if (!top) return {.must_wait = true};
        sync::disk_action back = move;
        back.record = *move.expected;
        back.record.parked = false;
        back.record.where = {*top, sync::temporary_name(move.expected->where.name, move.entry)};
        back.to_path = (volume.empty() ? std::string{} : volume + "/") + back.record.where.name;
        return {.steps = {std::move(back)}};
    }

    static bool is_move(const sync::disk_action& action) noexcept {
        return action.what == sync::disk_action::kind::move || action.what == sync::disk_action::kind::park;
    }

    sync::edit_tracker& tracker_;
    std::set<entry_id>& unemptied_;
    std::size_t actions_max_;
    /// No command of this session gets such a sequence number, and set_back.hpp stays below it too.
    std::uint64_t last_id_ = 2'000'000'000'000'000;
    /// Entries that their file system refuses to rename. overlayfs does this with directories of a container's image.
    std::set<entry_id> immovable_;
};

}  // namespace lockstep
