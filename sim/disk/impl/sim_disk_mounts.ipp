#pragma once

#include <sim/disk/sim_disk.hpp>

#include <algorithm>
#include <utility>

namespace lockstep::sim {

LOCKSTEP_DECL inode_ptr sim_disk::make_root(const std::shared_ptr<volume>& in) {
    inode_ptr root =
        std::make_shared<disk_inode>(in, ++last_serial_, file_type::directory, inode_rights{0755}, stamp_of(*in));
    root->links = 1;
    root->top = true;
    return root;
}

LOCKSTEP_DECL sim_disk::mount_id sim_disk::make_volume(disk_options options) {
    const auto made = std::make_shared<volume>();
    made->options = options;
    // Pick a device number above all others. They are not in order, because each boot rotates them.
    made->device = root_->pool->device;
    for (const inode_ptr& root : volumes_) made->device = std::max(made->device, root->pool->device);
    ++made->device;
    volumes_.push_back(make_root(made));
    return volumes_.size() - 1;
}

LOCKSTEP_DECL void sim_disk::cover(const inode_ptr& root, const inode_ptr& directory) {
    const inode_ptr above = directory->parent.lock();
    root->covered = directory;
    root->parent = above;
    root->name = directory->name;
    above->entries.at(directory->name) = root;
}

LOCKSTEP_DECL void sim_disk::uncover(const inode_ptr& root) {
    root->parent.lock()->entries.at(root->name) = std::exchange(root->covered, nullptr);
    root->parent.reset();
    root->name.clear();
}

/// Whether `inner` is a descendant of `outer`, also across mounts.
LOCKSTEP_DECL bool sim_disk::is_below(const disk_inode& inner, const disk_inode& outer) const {
    for (inode_ptr at = inner.parent.lock(); at; at = at->parent.lock())
        if (at.get() == &outer) return true;
    return false;
}

LOCKSTEP_DECL std::vector<std::string> sim_disk::mounts_below(fd directory) const {
    std::vector<std::string> paths;
    const inode_ptr top = mounted_.empty() ? nullptr : inode_of(directory);
    for (const mount_id id : mounted_) {
        std::string path;
        inode_ptr at = volumes_[id];
        while (at && at != top) {
            path = path.empty() ? at->name : at->name + "/" + path;
            at = at->parent.lock();
        }
        if (at && !path.empty()) paths.push_back(std::move(path));
    }
    std::ranges::sort(paths);
    const auto twice = std::ranges::unique(paths);
    paths.erase(twice.begin(), twice.end());
    return paths;
}

LOCKSTEP_DECL result<> sim_disk::mount(mount_id id, std::string_view path) {
    const inode_ptr directory = find(path);
    if (!directory) return make_error_code(errc::not_found);
    if (!directory->is_directory()) return make_error_code(errc::not_a_directory);
    if (is_mounted(id) || directory == root_) return make_error_code(errc::mounted);
    volumes_[id]->pool->detached = false;
    cover(volumes_[id], directory);
    ++mount_changes_;
    mounted_.push_back(id);
    return {};
}

LOCKSTEP_DECL result<> sim_disk::unmount(mount_id id, unmount_mode how) {
    const inode_ptr root = volumes_[id];
    if (!root->covered) return make_error_code(errc::invalid_argument);
    // Unmount in reverse mount order, so that no volume is removed while another is mounted on it.
    std::vector<mount_id> inside;
    for (auto other = mounted_.rbegin(); other != mounted_.rend(); ++other)
        if (is_below(*volumes_[*other], *root) || volumes_[*other]->covered == root) inside.push_back(*other);
    if (how == unmount_mode::when_unused && (!inside.empty() || root->pool->descriptors != 0))
        return make_error_code(errc::mounted);
    inside.push_back(id);
    ++mount_changes_;
    for (const mount_id gone : inside) {
        uncover(volumes_[gone]);
        std::erase(mounted_, gone);
        end_volume(volumes_[gone]);
    }
    return {};
}

/// Syncs an unmounted volume, and closes it unless descriptors are still open on it.
LOCKSTEP_DECL void sim_disk::end_volume(const inode_ptr& root) {
    sync_volume(root);
    root->pool->detached = true;
    if (root->pool->descriptors == 0) close_volume(root->pool);
}

LOCKSTEP_DECL void sim_disk::sync_volume(const inode_ptr& root) {
    write_back(root);
    std::erase_if(unsynced_names_, [&](const name_change& c) { return c.edits.front().directory->pool == root->pool; });
}

LOCKSTEP_DECL void sim_disk::write_back(const inode_ptr& inode) {
    inode->sync(true);
    for (const auto& [name, below] : inode->entries) write_back(below);
}

/// Closes an unused volume, and sends unmount events to the watchers of each of its directories.
LOCKSTEP_DECL void sim_disk::close_volume(const std::shared_ptr<volume>& v) {
    v->detached = false;
    const auto root = std::ranges::find_if(volumes_, [&](const inode_ptr& r) { return r->pool == v; });
    sync_volume(*root);
    std::vector<inode_ptr> directories{*root};
    for (std::size_t i = 0; i < directories.size(); ++i) {
        const inode_ptr at = directories[i];
        tell(at, event_kind::unmounted, true, 0, {});
        tell(at, event_kind::ignored, true, 0, {});
        for (const auto& [name, below] : at->entries)
            if (below->is_directory()) directories.push_back(below);
    }
}

/// Detaches and returns all mounts at a power failure, so that each file system loses its unsynced data separately.
LOCKSTEP_DECL std::vector<std::pair<sim_disk::mount_id, inode_ptr>> sim_disk::take_mounts() {
    std::vector<std::pair<mount_id, inode_ptr>> taken;
    for (const mount_id id : mounted_) taken.emplace_back(id, volumes_[id]->covered);
    for (; !mounted_.empty(); mounted_.pop_back()) uncover(volumes_[mounted_.back()]);
    for (const inode_ptr& root : volumes_)
        if (root->pool->options.keeps == durability::of_everything) sync_volume(root);
    return taken;
}

/// Restores the mounts at boot, before any program starts. Skips a volume whose mount point was lost in the power
/// failure; that volume must be mounted explicitly.
LOCKSTEP_DECL void sim_disk::mount_again(const std::vector<std::pair<mount_id, inode_ptr>>& mounts) {
    for (const auto& [id, over] : mounts) {
        if (!is_reachable(over) || !over->parent.lock()) continue;
        cover(volumes_[id], over);
        mounted_.push_back(id);
    }
}

/// Applies a power failure to all volumes except the root file system, then rotates all device numbers.
LOCKSTEP_DECL void sim_disk::lose_volumes() {
    for (inode_ptr& root : volumes_) {
        const std::shared_ptr<volume> in = root->pool;
        in->detached = false;
        if (in->options.keeps == durability::of_nothing) {
            root.reset();
            root = make_root(in);
        } else {
            lose_contents(root);
        }
    }
    std::uint64_t first = root_->pool->device;
    for (const inode_ptr& root : volumes_) std::swap(first, root->pool->device);
    root_->pool->device = first;
}

}  // namespace lockstep::sim
