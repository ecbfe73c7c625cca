// Disks mounted below a machine's replicated directory, and their temporary faults. A disk is unmounted, or an empty
// disk is mounted over a non-empty directory. Users avoid the affected directories, since their files are not visible.
#pragma once

#include <sim/computer/machine.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Lifetime: outlives the events of the world.
class mount_faults {
public:
    /// `root`: the absolute path of the directory.
    mount_faults(world& w, std::string root) : world_(w), root_(std::move(root)) {}
    mount_faults(const mount_faults&) = delete;
    mount_faults& operator=(const mount_faults&) = delete;

    /// Called just before hidden files become visible again, with the directory that contains them.
    std::function<void(node_id, const disk_inode& hidden)> on_return;

    /// Mounts a new disk before the run. `path` is relative to the root, and its parent must exist.
    void add(machine& m, const std::string& path, disk_options options) {
        make_directory(m, path);
        mounts& all = machines_[m.id()];
        all.root_serial = m.disk().find(root_)->serial;
        all.disks.push_back({m.disk().make_volume(options), path, {}});
        (void)m.disk().mount(all.disks.back().id, root_ + "/" + path);
    }

    /// Unmounts the n-th mounted disk (modulo their number) and its nested mounts. Returns false if none is mounted.
    bool take(machine& m, std::uint64_t n, duration lasts) {
        std::vector<std::pair<disk*, inode_ptr>> there;  // mounted disks and their mount points
        for (disk& d : machines_[m.id()].disks)
            if (m.disk().is_mounted(d.id)) there.emplace_back(&d, m.disk().root_of(d.id)->covered);
        if (there.empty()) return false;
        (void)m.disk().unmount(there[n % there.size()].first->id, unmount_mode::lazy);
        for (const auto& [d, point] : there) {
            if (m.disk().is_mounted(d->id)) continue;
            d->away_until = world_.now() + lasts;
            point->out_of_use = true;
        }
        come_back_after(m, lasts);
        return true;
    }

    /// Mounts an empty disk over the n-th non-empty directory (modulo their number). Returns false if there is none.
    bool cover(machine& m, std::uint64_t n, duration lasts) {
        std::vector<std::string> paths;
        if (const inode_ptr root = m.disk().find(root_)) collect(*root, root_, paths);
        if (paths.empty()) return false;
        const sim_disk::mount_id id = m.disk().make_volume();
        m.disk().root_of(id)->out_of_use = true;
        (void)m.disk().mount(id, paths[n % paths.size()]);
        machines_[m.id()].covered.insert(paths[n % paths.size()].substr(root_.size() + 1));
        machines_[m.id()].covers.emplace(id, world_.now() + lasts);
        come_back_after(m, lasts);
        return true;
    }

    /// Remounts all regular disks and removes all covering mounts.
    void heal(machine& m) {
        mounts& all = machines_[m.id()];
        for (disk& d : all.disks) d.away_until = std::min(d.away_until, world_.now());
        for (auto& [id, until] : all.covers) until = world_.now();
        come_back(m);
    }

    /// Whether all files of the machine have been visible to its node from `since` on.
    bool all_seen(node_id id, time_point since) const {
        const auto found = machines_.find(id);
        if (found == machines_.end()) return true;
        const mounts& all = found->second;
        return all.covers.empty() && all.back_at < since &&
               std::ranges::none_of(all.disks, [](const disk& d) { return d.away_until != time_point{}; });
    }

    /// Whether `path`, relative to the root, is the mount point of one of the machine's regular disks.
    bool is_disk(node_id id, const std::string& path) const {
        const auto found = machines_.find(id);
        return found != machines_.end() &&
               std::ranges::any_of(found->second.disks, [&](const disk& d) { return d.path == path; });
    }

    /// Whether cover() ever mounted a disk over `path`.
    bool was_covered(node_id id, const std::string& path) const {
        const auto found = machines_.find(id);
        return found != machines_.end() && found->second.covered.contains(path);
    }

private:
    struct disk {
        sim_disk::mount_id id;
        std::string path;
        time_point away_until;  ///< zero unless a fault has unmounted the disk
    };
    struct mounts {
        std::vector<disk> disks;  ///< the outer ones first
        std::map<sim_disk::mount_id, time_point> covers;
        std::set<std::string> covered;  ///< paths that cover() has mounted over
        std::uint64_t root_serial = 0;
        time_point back_at{};  ///< when the last mount fault ended
    };

    void make_directory(machine& m, const std::string& path) {
        const auto slash = path.rfind('/');
        const auto above =
            m.disk().open_directory(sim_disk::user, root_ + (slash == path.npos ? "" : "/" + path.substr(0, slash)));
        if (!above) return;
        (void)m.disk().make_directory(*above, path.substr(slash + 1), 0755);
        (void)m.disk().sync_directory(*above);
        m.disk().close(*above);
    }

    /// Collects the paths of non-empty directories in a deterministic order.
    static void collect(const disk_inode& directory, const std::string& path, std::vector<std::string>& into) {
        for (const auto& [name, inode] : directory.entries) {
            if (name == ".lockstep" || !inode->is_directory() || inode->out_of_use) continue;
            if (!inode->entries.empty()) into.push_back(path + "/" + name);
            collect(*inode, path + "/" + name, into);
        }
    }

    void come_back_after(machine& m, duration pause) {
        world_.after(pause, trace_kind::fault, nullptr, m.id().value, [this, &m] { come_back(m); });
    }

    /// Ends the expired faults. Retries later if a disk cannot be mounted, as when the root is missing.
    void come_back(machine& m) {
        mounts& all = machines_[m.id()];
        const inode_ptr root = m.disk().find(root_);
        const bool is_there = root && (all.root_serial == 0 || root->serial == all.root_serial);
        bool wait = false;
        for (auto cover = all.covers.begin(); cover != all.covers.end();) {
            if (cover->second > world_.now()) {
                ++cover;
                continue;
            }
            remove_cover(m, cover->first);
            cover = all.covers.erase(cover);
            all.back_at = world_.now();
        }
        for (disk& d : all.disks) {
            if (d.away_until == time_point{} || d.away_until > world_.now()) continue;
            if (!is_there || !put_back(m, d)) {
                wait = true;
                continue;
            }
            d.away_until = {};
            all.back_at = world_.now();
        }
        if (wait) come_back_after(m, std::chrono::milliseconds(100));
    }

    void remove_cover(machine& m, sim_disk::mount_id id) {
        if (!m.disk().is_mounted(id)) return;  // a power failure or an outer unmount already removed it
        if (on_return) on_return(m.id(), *m.disk().root_of(id)->covered);
        (void)m.disk().unmount(id, unmount_mode::lazy);
    }

    /// Remounts a disk. Returns false if the disk that contains its mount point is missing.
    bool put_back(machine& m, const disk& d) {
        const std::string path = root_ + "/" + d.path;
        if (const inode_ptr above = m.disk().find(path.substr(0, path.rfind('/'))); !above || above->out_of_use)
            return false;
        if (on_return) on_return(m.id(), *m.disk().root_of(d.id));
        if (!m.disk().find(path)) make_directory(m, d.path);
        if (const inode_ptr point = m.disk().find(path)) point->out_of_use = false;
        return !m.disk().mount(d.id, path).has_error();
    }

    world& world_;
    std::string root_;
    std::map<node_id, mounts> machines_;
};

}  // namespace lockstep::sim
