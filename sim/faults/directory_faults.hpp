// Temporary faults of a machine's replicated directory: the node is denied access to an entry, or the whole directory
// is moved away or unmounted. Users cannot edit while the directory is missing. They may also remove `.lockstep`.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/disk/empty_directory.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// The state of the root path while the replicated directory is missing.
enum class stand_in : std::uint8_t {
    nothing,          ///< the directory was moved; a node refuses to start without it
    empty_directory,  ///< the directory was unmounted; starts wait for its return, as with a systemd mount dependency
};

/// Lifetime: outlives the events of the world.
class directory_faults {
public:
    /// `root`: an absolute path.
    directory_faults(world& w, std::string_view root)
        : world_(w), above_(root.substr(0, root.rfind('/') + 1)), name_(root.substr(root.rfind('/') + 1)),
          away_name_(name_ + ".away") {}
    directory_faults(const directory_faults&) = delete;
    directory_faults& operator=(const directory_faults&) = delete;

    /// Called before access is restored (with the path originally denied), and before the root returns. They let the
    /// caller inspect how the node handled the fault.
    std::function<void(node_id, const std::string&)> on_allow;
    std::function<void(node_id)> on_return;
    /// Called before `.lockstep` is removed, with its path. Returns false to leave it there.
    std::function<bool(machine&, const std::string&)> on_remove_control;

    /// Denies the node access to the n-th entry in the tree, modulo the number of entries. Returns false if there are
    /// no entries or that one is already denied.
    bool deny(machine& m, std::uint64_t n, duration lasts) {
        std::vector<std::string> paths;
        if (const inode_ptr root = m.disk().find(above_ + name_)) collect(*root, {}, paths);
        if (paths.empty()) return false;
        const std::string& path = paths[n % paths.size()];
        const std::string full = above_ + name_ + "/" + path;
        const std::uint64_t serial = m.disk().find(full)->serial;
        if (!m.disk().deny(full)) return false;
        denied_[{m.id(), serial}] = path;
        world_.after(lasts, trace_kind::fault, nullptr, m.id().value, [this, &m, serial] { allow(m, serial); });
        return true;
    }

    /// Takes the root away for `lasts`. Returns false if it is already missing. Also refuses to unmount it before a
    /// starting node has locked it: the node would adopt the empty mount point, as on a first start.
    bool take_root(machine& m, stand_in what, duration lasts) {
        if (what == stand_in::empty_directory && m.running() && !is_held(m)) return false;
        if (away_.contains(m.id()) || !rename(m, name_, away_name_)) return false;
        away_[m.id()] = {what, world_.now() + lasts};
        if (what == stand_in::empty_directory) {
            m.hold_starts(true);
            const auto above = m.disk().open_directory(sim_disk::user, above_);
            (void)m.disk().make_directory(*above, name_, 0755);
            (void)m.disk().sync_directory(*above);
            m.disk().close(*above);
        }
        world_.after(lasts, trace_kind::fault, nullptr, m.id().value, [this, &m] {
            const auto away = away_.find(m.id());
            if (away != away_.end() && away->second.until <= world_.now()) put_back(m);
        });
        return true;
    }

    /// Removes `.lockstep`, as `rm -r` does. Returns false if it is missing, or if the node has its state there.
    bool remove_control(machine& m) {
        const std::string path = above_ + name_ + "/" + std::string(control_name);
        if (path == m.options().state || away_.contains(m.id()) || !m.disk().find(path)) return false;
        if (on_remove_control && !on_remove_control(m, path)) return false;
        const auto root = m.disk().open_directory(sim_disk::user, above_ + name_);
        const auto control = m.disk().open_directory_at(sim_disk::user, *root, control_name);
        empty_directory(m.disk(), *control);
        m.disk().close(*control);
        (void)m.disk().remove_directory(*root, control_name);
        m.disk().close(*root);
        lost_control_[m.id()] = world_.now();
        return true;
    }
    bool has_lost_control(node_id id, time_point since) const {
        return lost_control_.contains(id) && lost_control_.at(id) >= since;
    }

    /// Whether the node has had access to every entry from `since` on.
    bool allowed_all(node_id id, time_point since) const {
        const auto denied = denied_.lower_bound({id, 0});
        const auto last = allowed_at_.find(id);
        return (denied == denied_.end() || denied->first.first != id) &&
               (last == allowed_at_.end() || last->second < since);
    }

    /// Restores access to all entries, and puts the root back.
    void heal(machine& m) {
        for (auto it = denied_.lower_bound({m.id(), 0}); it != denied_.end() && it->first.first == m.id();)
            allow(m, (it++)->first.second);
        if (away_.contains(m.id())) put_back(m);
    }

    /// The absolute path of the node's replicated directory, also while a fault has taken it away.
    std::string root_of(node_id id) const { return above_ + (away_.contains(id) ? away_name_ : name_); }

    /// Whether the root was missing at any time from `since` on. If so, an operation begun at `since` may fail.
    bool lacked_root(node_id id, time_point since) const {
        const auto back = back_at_.find(id);
        return away_.contains(id) || (back != back_at_.end() && since <= back->second);
    }

private:
    struct absence {
        stand_in what;
        time_point until;
    };

    /// Whether the running node holds the lock in its control directory.
    bool is_held(machine& m) const {
        const inode_ptr control = m.disk().find(above_ + name_ + "/" + std::string(control_name));
        if (!control) return false;
        const auto locked = [](const auto& item) { return item.second->locked; };
        return std::any_of(control->entries.begin(), control->entries.end(), locked);
    }

    /// Collects the paths of files and directories in a deterministic order.
    static void collect(const disk_inode& directory, const std::string& path, std::vector<std::string>& into) {
        for (const auto& [name, inode] : directory.entries) {
            if (name == control_name) continue;
            const std::string at = path.empty() ? name : path + "/" + name;
            if (inode->type != file_type::symlink) into.push_back(at);
            if (inode->is_directory()) collect(*inode, at, into);
        }
    }

    void allow(machine& m, std::uint64_t serial) {
        const auto denied = denied_.find({m.id(), serial});
        if (denied == denied_.end()) return;
        if (on_allow) on_allow(m.id(), denied->second);
        m.disk().allow(serial);
        denied_.erase(denied);
        allowed_at_[m.id()] = world_.now();
    }

    void put_back(machine& m) {
        if (on_return) on_return(m.id());
        const absence was = away_.extract(m.id()).mapped();
        back_at_[m.id()] = world_.now();
        if (was.what == stand_in::empty_directory) remove_stand_in(m);
        if (!rename(m, away_name_, name_))
            world_.fail(exit_class::crash, "cannot restore a root that a fault moved away");
        m.hold_starts(false);
        if (was.what == stand_in::empty_directory && !m.running()) m.start();
    }

    /// Removes the empty mount point, and fails the run if the node wrote to it. A control directory is tolerated,
    /// since a starting node may create it before noticing the wrong root.
    void remove_stand_in(machine& m) {
        const inode_ptr there = m.disk().find(above_ + name_);
        for (const auto& [name, inode] : there->entries) {
            if (name == control_name) continue;
            world_.fail(exit_class::correctness, "node " + std::to_string(m.id().value) + " made " + name +
                                                     " in the empty directory that replaced its root");
        }
        const auto above = m.disk().open_directory(sim_disk::user, above_);
        const auto inside = m.disk().open_directory_at(sim_disk::user, *above, name_);
        empty_directory(m.disk(), *inside);
        m.disk().close(*inside);
        (void)m.disk().remove_directory(*above, name_);
        m.disk().close(*above);
    }

    /// Renames durably, so that a power failure cannot undo the rename.
    bool rename(machine& m, const std::string& from, const std::string& to) {
        const auto above = m.disk().open_directory(sim_disk::user, above_);
        if (!above) return false;
        const auto done = m.disk().rename(*above, from, *above, to, rename_mode::no_replace);
        (void)m.disk().sync_directory(*above);
        m.disk().close(*above);
        return !done.has_error();
    }

    static constexpr std::string_view control_name = ".lockstep";

    world& world_;
    std::string above_, name_, away_name_;
    /// Originally denied paths, by node and inode serial.
    std::map<std::pair<node_id, std::uint64_t>, std::string> denied_;
    std::map<node_id, absence> away_;
    std::map<node_id, time_point> lost_control_;
    std::map<node_id, time_point> allowed_at_;  ///< when each node's last denial ended
    std::map<node_id, time_point> back_at_;
};

}  // namespace lockstep::sim
