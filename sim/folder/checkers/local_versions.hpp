// Checks that a reader keeps what its users wrote. At the end of a run, each content that they closed must be below
// `.lockstep/aside`. After a barrier on the reader, it must have left its path. The exceptions are:
// - A user replaced, changed or removed the content, or it equals a committed one.
// - The power failed before the user or the node had synced it.
// - The node deleted it while five newer versions of its path were aside, or as the oldest file on a full disk.
// trees_equal checks that the edits are set back. provenance checks that none is committed.
// Source: docs/operating/cluster.md.
#pragma once

#include <sim/core/world.hpp>
#include <sim/folder/checkers/disk_checker.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Watches one machine.
class local_versions final : public disk_checker {
public:
    local_versions(world& w, sim_disk& disk, node_id node, std::string root,
                   std::function<bool(std::uint64_t content_key)> is_committed)
        : disk_checker(w, disk, node, std::move(root)), is_committed_(std::move(is_committed)) {}

    /// Tells whether a call of the node has failed at this instant.
    std::function<bool()> has_failed_call = [] { return false; };

    /// For the users of this machine.
    edit_history& history() noexcept { return history_; }

    /// Call before a fault destroys the directory at this absolute path.
    void destroying(const std::string& path) {
        if (const inode_ptr top = disk_.find(path)) for_each_file(*top, [this](const disk_inode& f) { give_up(f); });
    }

    /// On a full disk, a local version may still be in staging. `current_root` is the path of the replicated
    /// directory, which a fault may have moved since the barrier scanned it.
    void barrier_passed(time_point asked, const std::string& current_root) {
        require_in(current_root + "/.lockstep", asked, "a barrier passed without setting back");
    }

    /// A machine that has left the cluster may have a local version anywhere.
    void ended(bool is_member) { require_in(is_member ? root_ + "/.lockstep/aside" : root_, never, "lost:"); }

private:
    static constexpr std::ptrdiff_t versions_kept = 5;
    static constexpr std::uint64_t little_room_bytes = 32 << 20;

    void altering(const disk_inode& file, alteration how) override {
        if (disk_.actor() == sim_disk::user || how != alteration::unlink) return;
        // Deleting one hard link changes the ctime of the others.
        std::int64_t& moved = moved_ns_.try_emplace(file.serial, file.ctime_ns).first->second;
        moved = std::min(moved, file.ctime_ns);
    }

    void node_changed(const disk_inode& directory, event_kind kind, bool is_directory, std::string_view name) override {
        if (is_directory || !aside_above(directory)) return;
        const std::pair place(directory.serial, std::string(name));
        if (kind == event_kind::moved_to || kind == event_kind::created) {
            const inode_ptr& file = aside_[place] = directory.entries.at(place.second);
            // The node must have synced the file. It cannot without access, after a failed sync, or for a write
            // during its job.
            const auto* const closed = history_.find(file->content);
            if (closed && closed->at < world_.now() && !file->durable && !disk_.denies(*file))
                history_.synced(file->content);
        } else if (kind == event_kind::removed) {
            const auto gone = aside_.extract(place);
            check_deletion(directory, place.second, gone ? gone.mapped()->serial : 0);
            if (gone) give_up(*gone.mapped());
        }
    }

    /// The `.lockstep/aside` at or above this directory, or null.
    static const disk_inode* aside_above(const disk_inode& directory) {
        const inode_ptr above = directory.parent.lock();
        if (!above) return nullptr;
        return above->name == ".lockstep" && directory.name == "aside" ? &directory : aside_above(*above);
    }

    void check_deletion(const disk_inode& directory, const std::string& name, std::uint64_t serial) {
        const std::string stem = name.substr(0, name.rfind(".~") + 2);
        const auto is_newer = [&](const auto& other) {
            return other.first.starts_with(stem) &&
                   std::pair(other.first.size(), other.first) > std::pair(name.size(), name);
        };
        if (std::ranges::count_if(directory.entries, is_newer) >= versions_kept) return;
        // Excuse: "A reader deletes edits that it has moved aside when its disk seems full."
        // A failed call may hide the free space, or an older file.
        if (has_failed_call()) return;
        const auto deleted = [&](const std::string& how) {
            world_.fail(exit_class::correctness, "reader " + std::to_string(node_.value) + " deleted " + name + how,
                        "a reader deleted a file" + how);
        };
        if (directory.pool->available_bytes() >= little_room_bytes) return deleted(" although it has room");
        if (!moved_ns_.contains(serial)) return;  // a symlink
        for_each_file(*aside_above(directory), [&](const disk_inode& other) {
            if (other.serial != serial && other.ctime_ns < moved_ns_.at(serial)) deleted(" before an older one");
        });
    }

    void give_up(const disk_inode& file) {
        history_.given_up(file.content);
        if (file.before_loss) history_.given_up(*file.before_loss);
        history_.unlinked(node_, file.serial);
    }

    void require_in(const std::string& directory, time_point closed_before, const std::string& violation) {
        std::set<std::uint64_t> there;
        if (const inode_ptr top = disk_.find(directory))
            for_each_file(*top, [&](const disk_inode& file) { there.insert(edit_history::key(file.content)); });
        for (const auto& [key, c] : history_.contents()) {
            if (std::max(c.at, c.moved_at) >= closed_before || c.given_up) continue;
            // Excuse: "A power failure can lose an edit that is not committed yet, unless its program has called
            // `fsync`."
            if (c.maybe_lost) continue;
            world_.judged(checker_id::local_versions);
            if (there.contains(key) || is_committed_(key)) continue;
            return world_.fail(exit_class::correctness,
                               violation + " the local version that reader " + std::to_string(node_.value) +
                                   " closed as " + c.path + " (" + std::to_string(c.bytes) + " bytes, at " +
                                   std::to_string(c.at.time_since_epoch().count()) + " ns)",
                               violation + " a local version");
        }
    }

    std::function<bool(std::uint64_t)> is_committed_;
    edit_history history_;
    std::map<std::uint64_t, std::int64_t> moved_ns_;  ///< by serial: the ctime of each file before the node deleted it
    std::map<std::pair<std::uint64_t, std::string>, inode_ptr> aside_;  ///< by the directory's serial, and the name
};

}  // namespace lockstep::sim
