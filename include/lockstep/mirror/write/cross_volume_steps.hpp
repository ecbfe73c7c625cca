// Limits each batch of steps to one volume (mounted file system). rename() cannot move a file or directory between
// volumes, so such a move becomes a removal at the old path and a later write at the new path. Does no I/O.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/mirror/edits/edit_tracker.hpp>
#include <lockstep/mirror/local/disk_types.hpp>
#include <lockstep/mirror/local/staging.hpp>
#include <lockstep/mirror/local/volumes.hpp>

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

struct cross_volume_callbacks {
    /// Whether the file or directory must be left alone, for example because a user's edit of it is not committed yet.
    unique_function<bool(entry_id)> is_busy;
    /// Asks the planner for the entry's remaining steps after this batch.
    unique_function<void(entry_id)> plan_again;
    unique_function<void(const sync::disk_action&)> put_off;           ///< the step was dropped: retry it later
    unique_function<void(const sync::disk_action&, error_code)> fail;  ///< the step is impossible
};

class cross_volume_steps {
public:
    /// `actions_max` is the largest number of steps in a batch.
    cross_volume_steps(const sync::edit_tracker& tracker, std::size_t actions_max, cross_volume_callbacks callbacks)
        : tracker_(tracker), actions_max_(actions_max), callbacks_(std::move(callbacks)) {}

    /// Reduces `actions` to the steps on one volume: the volume of the first step that can run. The other steps are
    /// left for a later batch. A move between volumes gets a batch of its own.
    void keep_one_volume(std::vector<sync::disk_action>& actions) {
        volume_.clear();
        if ((!tracker_.local().has_mount_or_held() && immovable_.empty()) || actions.empty()) return;
        std::vector<sync::disk_action> steps = std::exchange(actions, {});
        bool is_crossing = false;
        for (sync::disk_action& step : steps) {
            if (actions.empty()) {
                volume_ = volume_of(step);
                is_crossing = crosses(step);
                if (is_crossing) {
                    remove_instead(step, actions);
                    continue;
                }
            }
            if (!is_crossing && volume_of(step) == volume_ && !crosses(step)) {
                actions.push_back(std::move(step));
                continue;
            }
            callbacks_.put_off(step);
        }
    }
    /// The path of the volume that keep_one_volume() chose last.
    const std::string& volume() const noexcept { return volume_; }

    /// Call when a step failed with errc::cross_device. If the step was a move, its file or directory will be removed
    /// and written again instead. Returns true at the first such failure of an entry, when a retry can help.
    bool learn_immovable(const sync::disk_action& action) {
        return is_move(action) && immovable_.insert(action.entry).second;
    }
    /// Call when the entry is no longer on this disk.
    void removed(entry_id id) { immovable_.erase(id); }

private:
    bool crosses(const sync::disk_action& action) const {
        if (is_move(action) && immovable_.contains(action.entry)) return true;
        return !action.to_path.empty() && sync::volume_of(tracker_.local(), action.to_path) != volume_of(action);
    }

    /// Replaces `move` with steps that remove the file or directory tree from its old path. No data is lost: the
    /// content is committed, so a later batch can write it at the new path.
    void remove_instead(const sync::disk_action& move, std::vector<sync::disk_action>& actions) {
        const sync::local_tree& local = tracker_.local();
        if (move.expected && move.expected->disk.mount == mount_point::yes && !is_subvolume(*move.expected))
            return callbacks_.fail(move, errc::mounted);
        if (move.path.empty() && move.expected && local.has_children(move.entry))
            return bring_back_to_top(move, actions);
        std::vector<entry_id> ids{move.entry};
        for (std::size_t i = 0; i < ids.size(); ++i)
            for (entry_id child : local.children(ids[i])) ids.push_back(child);
        if (std::ranges::any_of(ids, [this](entry_id id) { return callbacks_.is_busy(id); }))
            return callbacks_.put_off(move);
        // A directory that contains an unreplicated file, such as a socket, cannot be removed and rebuilt elsewhere. So
        // report the move as failed.
        const auto left = tracker_.skipped().lower_bound(move.path + "/");
        if (!move.path.empty() && left != tracker_.skipped().end() && sync::lies_in(left->first, move.path))
            return callbacks_.fail(move, errc::cross_device);
        for (auto id = ids.rbegin(); id != ids.rend() && actions.size() < actions_max_; ++id) {
            const sync::local_record record = *local.find(*id);
            const auto path = local.path_of(*id);
            if (!path && !record.parked) return callbacks_.put_off(move);  // a directory above it is in staging
            sync::disk_action removal;
            removal.what = record.type == folder::entry_type::directory ? sync::disk_action::kind::remove_directory
                                                                        : sync::disk_action::kind::remove_file;
            removal.entry = *id;
            removal.moves_by_copy = true;
            removal.path = path.value_or("");
            removal.expected = removal.record = record;
            actions.push_back(std::move(removal));
            callbacks_.plan_again(*id);
        }
    }

    /// Handles a directory that is parked (moved to staging to free its path). Its files have no paths, so no step can
    /// remove them. Moves the directory to a temporary name at the top of its volume, where a later batch removes it.
    void bring_back_to_top(const sync::disk_action& move, std::vector<sync::disk_action>& actions) {
        const auto top = tracker_.local().resolve(volume_);
        if (!top) return callbacks_.put_off(move);
        sync::disk_action back = move;
        back.record = *move.expected;
        back.record.parked = false;
        back.record.where = {*top, sync::temporary_name(move.expected->where.name, move.entry)};
        back.to_path = (volume_.empty() ? std::string{} : volume_ + "/") + back.record.where.name;
        actions.push_back(std::move(back));
        callbacks_.plan_again(move.entry);
    }

    static bool is_move(const sync::disk_action& action) noexcept {
        return action.what == sync::disk_action::kind::move || action.what == sync::disk_action::kind::park;
    }

    /// The volume on which a step starts. An entry that waits in staging has no path, so its former path is used.
    std::string volume_of(const sync::disk_action& action) const {
        if (!action.path.empty()) return sync::volume_of(tracker_.local(), action.path);
        const auto path = action.expected ? tracker_.local().path_of(action.expected->where) : std::nullopt;
        return path ? sync::volume_of(tracker_.local(), *path) : std::string{};
    }

    const sync::edit_tracker& tracker_;
    std::size_t actions_max_;
    cross_volume_callbacks callbacks_;
    std::string volume_;
    /// Entries that their file system refuses to rename. overlayfs does this with directories of a container's image.
    std::set<entry_id> immovable_;
};

}  // namespace lockstep
