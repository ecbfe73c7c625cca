// Keeps the withheld paths of a running node (local/withheld_paths.hpp) up to date, and decides when scans have listed
// all paths of a cause. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/mirror/local/withheld_paths.hpp>
#include <lockstep/folder/tree/conflict_mark.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// Runs on the event loop. Lifetime: the arguments must outlive this object.
class withheld_keeper {
public:
    withheld_keeper(const folder::tree& committed, const edit_tracker& tracker)
        : committed_(committed), tracker_(tracker), local_(tracker.local()) {}

    void restore(withheld_paths stored) { edit() = std::move(stored); }

    const withheld_paths& paths() const noexcept { return paths_; }
    /// A copy for scans.
    std::shared_ptr<const withheld_paths> shared() {
        if (!shared_) shared_ = std::make_shared<const withheld_paths>(paths_);
        return shared_;
    }
    /// Whether paths() may have changed since the last call.
    bool take_changed() noexcept { return std::exchange(has_changed_, false); }
    /// Whether the whole directory must be scanned. The caller must queue that scan.
    bool take_scan() noexcept { return std::exchange(needs_scan_, false); }
    bool needs_scan() const noexcept { return needs_scan_; }

    // --- causes -----------------------------------------------------------------------------------------------------

    /// Call before an edit from elsewhere replaces these rules on this disk.
    void replacing(const std::vector<shared_rules>& versions) {
        for (const shared_rules& rules : versions) edit().add_cause(rules);
    }
    /// Whether the rules that have replaced those are not known yet.
    bool awaits_rules() const { return paths_.ended.has(ended_rules::stage::replaced); }
    /// Call with each usable state of the file that a scan has read. `is_new` if it differs from the one before.
    void read(const shared_rules& rules, bool is_new) {
        if (awaits_rules()) edit().ended.replaced_by(rules);
        if (!is_new) return;
        take_verdicts();
        if (paths_.outlasts_rules()) needs_scan_ = true;
    }
    /// Call before the move of a directory is written to this disk.
    void moving(entry_id directory) { edit().add_cause(directory, local_); }

    // --- this node --------------------------------------------------------------------------------------------------

    /// Call with scan_result::withheld. The list takes it over only at the end of all scans, since each change of the
    /// list costs a copy and a write. Until then, the causes withhold these paths.
    void scanned(const std::map<std::string, bool>& verdicts) {
        for (const auto& [path, is_withheld] : verdicts) {
            if (is_withheld == paths_.listed.contains(path)) verdicts_.erase(path);
            else if (verdicts_.size() < withheld_paths::listed_max) verdicts_[path] = is_withheld;
            else lacks_room_ = true;
        }
    }
    /// Call when a user has moved a directory on this node. That releases none of the files in it.
    void moved_here(const std::string& from, const std::string& to) {
        take_verdicts();
        follow_move(from, to);
    }
    /// Call when the cluster's file is written to `path`, or the file there is proposed.
    void replicating(const std::string& path) { is_tidy_ = is_tidy_ && !paths_.listed.contains(path); }
    void release(const std::string& top) {
        edit().release(directory_name(top));
        needs_scan_ = true;
    }

    /// Call when no scan is queued or running. `are_rules_steady`: see rules_in_force::is_steady().
    void scans_ended(bool are_rules_steady) {
        take_verdicts();
        if (needs_scan_ || is_tidy_) return;
        if (lacks_room_) {
            // Paths have left the list, so another scan can list those that found no room.
            needs_scan_ = paths_.listed.size() < withheld_paths::listed_max;
            lacks_room_ = !needs_scan_;
            return;
        }
        if (!paths_.moving.empty()) end_moves();
        if (!paths_.moving.empty() || !are_rules_steady || lacks_room_) return;
        if (paths_.outlasts_rules() || !paths_.released.empty()) {
            if (awaits_rules() || has_lost_conflict() || may_hide_files("")) return;
            forget_needless_paths();
            edit().forget_causes();
        }
        is_tidy_ = true;
    }

private:
    withheld_paths& edit() {
        shared_.reset();
        has_changed_ = true;
        is_tidy_ = false;
        return paths_;
    }
    /// Like with_users_names(), which leaves the last name as it is.
    static std::string directory_name(const std::string& path) {
        std::string named = with_users_names(path + "/");
        named.pop_back();
        return named;
    }

    void list(const std::string& path) {
        if (paths_.is_released(path) || paths_.listed.contains(path)) return;
        if (paths_.listed.size() < withheld_paths::listed_max) {
            edit().listed.insert(path);
            return;
        }
        // The ended rules must withhold this path, and so all others that they match.
        using stage = ended_rules::stage;
        if (paths_.ended.has(stage::listed)) edit().ended.advance(stage::listed, stage::unlisted);
        lacks_room_ = true;
        is_tidy_ = false;
    }
    void take_verdicts() {
        for (const auto& [path, is_withheld] : std::exchange(verdicts_, {})) {
            if (is_withheld) list(path);
            else edit().listed.erase(path);
        }
    }
    /// The old paths stay listed, since another directory may take that name, as in `mv app old; cp -r old app`.
    void follow_move(const std::string& from, const std::string& to) {
        for (const std::string& path : paths_.moved(directory_name(from), directory_name(to))) list(path);
    }

    void end_moves() {
        std::vector<entry_id> ended;
        for (const auto& [directory, former_paths] : paths_.moving) {
            if (!is_scanned_in_place(directory)) continue;
            ended.push_back(directory);
            if (const auto path = local_.path_of(directory))
                for (const std::string& former : former_paths) follow_move(former, *path);
        }
        if (lacks_room_) return;
        for (const entry_id directory : ended) edit().moving.erase(directory);
    }
    bool is_scanned_in_place(entry_id directory) const {
        const known_record here = local_.find(directory);
        if (!here) return true;
        const folder::entry* const there = committed_.find(directory);
        const auto path = local_.path_of(directory);
        return path && !(there && there->where != here->where) && !may_hide_files(*path);
    }

    /// Whether scans may have missed names at or below `top`.
    bool may_hide_files(const std::string& top) const {
        const auto hides = [&](const std::string& path) {
            if (!folder::overlaps(path, top)) return false;
            const known_record known = local_.find_path(path);
            return !known || known->type == folder::entry_type::directory;
        };
        const auto is_closed = [&](const auto& skipped) {
            const auto& [path, why] = skipped;
            return (why == skip_reason::unreadable || why == skip_reason::in_use_by_node ||
                    why == skip_reason::rules_unknown) &&
                   hides(path);
        };
        return std::ranges::any_of(tracker_.held(), [&](const auto& held) { return hides(held.second.path); }) ||
               std::ranges::any_of(tracker_.skipped(), is_closed);
    }

    /// Whether an edit of the rules on this node lies in a conflict copy. Its author may not have noticed that yet, and
    /// go on making files that they match.
    bool has_lost_conflict() {
        const auto is_own_copy = [this](const folder::entry& e) {
            if (e.where.parent != root_entry || !folder::is_copy_of(e.where.name, folder::ignore_file_name))
                return false;
            const auto mark = folder::conflict_mark_of(e.where.name);
            return mark && mark->node == tracker_.session().node;
        };
        if (!paths_.ended.has(ended_rules::stage::unlisted)) return false;
        if (const folder::entry* const last = committed_.find(own_copy_); last && is_own_copy(*last)) return true;
        own_copy_ = root_entry;
        committed_.for_each_child(root_entry, [&](const folder::entry& e) {
            if (is_own_copy(e)) own_copy_ = e.id;
        });
        return own_copy_ != root_entry;
    }

    /// Forgets the paths whose directory is gone, and those that have a replicated file by now. A path that scans still
    /// skip may lie in a directory to which the node has given another name.
    void forget_needless_paths() {
        std::set<std::string> seen;
        for (const auto& [path, why] : tracker_.skipped()) seen.insert(with_users_names(path));
        std::erase_if(edit().listed, [&](const std::string& path) {
            if (seen.contains(path)) return false;
            const known_record known = local_.find_path(path);
            return known ? known->type != folder::entry_type::directory
                         : !local_.resolve(folder::split_last(path).first);
        });
    }

    const folder::tree& committed_;
    const edit_tracker& tracker_;
    const local_tree& local_;

    withheld_paths paths_;
    std::shared_ptr<const withheld_paths> shared_;  ///< null after a change
    std::map<std::string, bool> verdicts_;          ///< of scans, where they differ from the list
    entry_id own_copy_;                             ///< only speeds up has_lost_conflict()
    bool has_changed_ = false;
    bool needs_scan_ = false;
    bool lacks_room_ = false;  ///< some withheld paths are not listed, so no cause may be forgotten
    bool is_tidy_ = true;      ///< scans_ended() has nothing to forget
};

}  // namespace lockstep::sync
