// Checks that a file is never partial or missing while a node replaces it. From the moment it is visible, a file must
// hold a complete version that a user closed or the cluster committed, and the replica of an open log a state that the
// original had. A node must not leave the path of a committed file empty. It never writes to a file that a user has open.
// Source: docs/guarantees.md; docs/internals/traps.md, "The watched directory" 8, 9, 11.
#pragma once

#include <sim/folder/checkers/disk_checker.hpp>
#include <sim/folder/users/edit_history.hpp>
#include <sim/folder/users/log_writer.hpp>

#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

/// The log index at which the committed file at `path` got that path. Returns 0 if there is no such file, or if another
/// local entry must make way for it first. `local` is the node's record of its disk.
inline log_index stands_since(const folder::tree& committed, const sync::local_tree& local, std::string_view path) {
    const auto found = committed.resolve(path);
    const folder::entry* e = found ? committed.find(*found) : nullptr;
    if (!e || e->type != folder::entry_type::file) return {};
    // An earlier batch put an older entry with the same content at this path. A reader's edit is no such entry.
    const sync::known_record known = local.find_path(path);
    if (known && known->id != e->id && !sync::is_local_version(*known)) return {};
    // The local parent directory is not the committed one. The file can return only after that directory is replaced.
    const sync::known_record here = local.find(e->id);
    if (here && here->where.parent != e->where.parent) return {};
    if (known && known->where.parent != e->where.parent) return {};
    // The path dates from the latest placement of the file or of any of its ancestors.
    log_index since = e->placement_version;
    while ((e = committed.find(e->where.parent))) since = std::max(since, e->placement_version);
    return since;
}

class visible_files final : public disk_checker {
public:
    /// Queries on the committed state as the node knows it.
    /// `placed`: the log index at which the committed file at a path got that path, or 0 if there is none.
    /// `whole`: whether some log entry has this content.
    /// `stands`: whether the committed file at a path has this content.
    struct decisions {
        std::function<log_index(const std::string& path)> placed;
        std::function<log_index()> applied;
        std::function<bool(std::uint64_t content_key)> whole;
        std::function<bool(const std::string& path, std::uint64_t content_key)> stands = {};
    };

    visible_files(world& w, sim_disk& disk, node_id node, std::string root, const edit_history& history,
                  decisions decided)
        : disk_checker(w, disk, node, std::move(root)), history_(history), decided_(std::move(decided)) {}

    /// Call if the node may have lost its file records. It then treats the present files as created by users.
    // Excuse: "edits that were made while it was stopped become conflict copies"
    void forgotten() { seen_.clear(); }
    /// Call when a process starts. A power failure may have undone unsynced names, so forgets paths whose
    /// inode changed.
    void restarted() {
        std::erase_if(seen_, [this](const auto& one) { return !stands(one.first, one.second.serial); });
    }
    /// Optional. Called with each user-visible path whose name, content or attributes the node changes.
    std::function<void(const std::string& path)> on_change;
    /// Set for a reader. It must not leave a path empty even if a user has written to the file.
    bool sets_back = false;

private:
    void altering(const disk_inode& file, alteration how) override {
        if (disk_.actor() == sim_disk::user && how == alteration::overwrite) of_users_.insert(file.serial);
        if (disk_.actor() == sim_disk::user || how == alteration::unlink || file.open < 2) return;
        if (disk_.is_open_by_user(file)) wrong("writes to a file that a user has open");
    }
    void node_changed(const disk_inode& directory, event_kind kind, bool is_directory, std::string_view name) override {
        if (kind == event_kind::closed_write) return;
        const auto where = path_on(disk_, directory);
        if (!where || !folder::is_within(*where, root_)) return;
        const std::string path = *where + "/" + std::string(name);
        // Skip the node's own directories, in the root and on each mounted disk.
        if ((path + "/").find("/.lockstep/") != path.npos) return;
        if (on_change) on_change(path);
        if (is_directory) return directory_changed(path, kind);
        const auto found = directory.entries.find(name);
        if (found == directory.entries.end()) {
            // Excuse: "A new version replaces the old one atomically, on a file system with `RENAME_EXCHANGE`."
            if (!directory.pool->options.exchanges) seen_.erase(path);
            else if (kind == event_kind::moved_from || kind == event_kind::removed) taken_away(path);
            return;
        }
        const disk_inode& inode = *found->second;
        if (inode.type != file_type::regular || kind == event_kind::attributes) return;
        if (of_users_.contains(inode.serial)) {
            seen_.erase(path);
            return;
        }
        // An older batch may write a file that the cluster has since replaced. The node may remove that file before it
        // writes the replacement.
        if (is_current(path, inode)) seen_[path] = {decided_.applied(), inode.serial};
        else seen_.erase(path);
        shown(path, /*is_log=*/name.starts_with(log_prefix) && !name.contains('.'), inode.content);
    }
    void user_changed(const disk_inode& directory, event_kind kind, std::string_view name) override {
        if (kind == event_kind::attributes || kind == event_kind::closed_write) return;
        const auto found = directory.entries.find(name);
        const bool writes = kind == event_kind::created || kind == event_kind::modified;
        if (writes && found != directory.entries.end()) of_users_.insert(found->second->serial);
        if (sets_back && kind == event_kind::modified) return;
        if (const auto where = path_on(disk_, directory)) forget(*where + "/" + std::string(name));
    }
    /// Stops tracking a path that a user changed, and everything below it.
    void forget(const std::string& path) {
        seen_.erase(path);
        (void)take_below(path);
    }
    /// Tracked files follow their directory when it moves.
    void directory_changed(const std::string& path, event_kind kind) {
        if (kind == event_kind::moved_from || kind == event_kind::removed) carried_ = take_below(path);
        if (kind != event_kind::moved_to) return;
        for (const auto& [name, put] : std::exchange(carried_, {}))
            if (stands(path + name, put.serial) && is_current(path + name, *disk_.find(path + name)))
                seen_[path + name] = put;
    }
    /// Whether `file` has the committed content of `path`, as far as the node knows.
    bool is_current(const std::string& path, const disk_inode& file) const {
        return !decided_.stands || decided_.stands(path.substr(root_.size() + 1), edit_history::key(file.content));
    }

    struct put_there {
        log_index applied;         ///< the node's applied index when it placed the file
        std::uint64_t serial = 0;  ///< the file's inode serial
    };
    using files = std::map<std::string, put_there>;

    files take_below(const std::string& path) {
        files taken;
        for (auto at = seen_.lower_bound(path + "/"); at != seen_.end() && at->first.starts_with(path + "/");
             at = seen_.erase(at))
            taken[at->first.substr(path.size())] = at->second;
        return taken;
    }
    bool stands(const std::string& path, std::uint64_t serial) const {
        const inode_ptr there = disk_.find(path);
        return there && there->serial == serial;
    }

    void shown(const std::string& path, bool is_log, byte_view content) {
        world_.judged(checker_id::visible_files);
        const std::uint64_t key = edit_history::key(content);
        // An open file is committed as its node has read it, which may have mixed two states.
        const bool is_whole = is_log ? history_.all_that_stood().contains(key) : decided_.whole(key);
        if (content.empty() || history_.find(content) || is_whole) return;
        // Excuse: "damage that only a read reveals"
        if (history_.is_decayed(key)) return;
        wrong("shows " + path + " with " + std::to_string(content.size()) + " bytes that match no " +
              (is_log ? "state of the original" : "closed or committed version"));
    }
    /// Fails if the node placed this file itself, no user touched it, and its committed placement has not changed
    /// since. A user's own file may be renamed to make way for a committed one.
    void taken_away(const std::string& path) {
        const auto seen = seen_.extract(path);
        const log_index placed = decided_.placed(path.substr(root_.size() + 1));
        if (seen.empty() || placed.value == 0 || placed > seen.mapped().applied) return;
        wrong("took away " + path + " without a replacement, although it has been committed there since index " +
              std::to_string(placed.value));
    }

    const edit_history& history_;
    decisions decided_;
    std::set<std::uint64_t> of_users_;  ///< serials of files that users made or wrote to, also through a mapping
    files seen_;                        ///< files that the node placed, by path
    files carried_;                     ///< files of the directory being moved, by relative path
};

}  // namespace lockstep::sim
