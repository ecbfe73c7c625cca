#pragma once

#include <sim/disk/sim_disk.hpp>

#include <algorithm>

namespace lockstep::sim {

LOCKSTEP_DECL result<> sim_disk::sync(fd f, bool attributes) {
    const inode_ptr inode = inode_of(f);
    if (!inode) return make_error_code(errc::invalid_argument);
    inode->sync(attributes);
    for (disk_observer* o : observers_) o->synced(*inode);
    return {};
}

LOCKSTEP_DECL result<> sim_disk::sync_failing(fd f) {
    const inode_ptr inode = inode_of(f);
    if (!inode) return make_error_code(errc::invalid_argument);
    inode->sync_failed(random_, unsynced_);
    for (disk_observer* o : observers_) o->sync_failed(*inode);
    return make_error_code(errc::io_error);
}

LOCKSTEP_DECL void sim_disk::dirty_again(fd f) {
    const inode_ptr inode = inode_of(f);
    if (!inode) return;
    inode->dirty_again();
    inode->ctime_ns = stamp_of(*inode->pool);
}

LOCKSTEP_DECL void sim_disk::sync_volume_of(fd dir) {
    const std::shared_ptr<volume> pool = inode_of(dir)->pool;
    const auto other = std::ranges::find(volumes_, pool, &disk_inode::pool);
    std::vector<inode_ptr> inodes{other == volumes_.end() ? root_ : *other};
    for (std::size_t i = 0; i < inodes.size(); ++i) {
        inodes[i]->sync(true);
        for (const auto& [name, entry] : inodes[i]->entries) {
            inode_ptr below = entry;
            while (below->covered) below = below->covered;
            inodes.push_back(std::move(below));
        }
    }
    std::erase_if(unsynced_names_, [&](const name_change& c) { return c.edits.front().directory->pool == pool; });
    for (const inode_ptr& inode : inodes)
        for (disk_observer* o : observers_) o->synced(*inode);
}

LOCKSTEP_DECL void sim_disk::sync_volume_failing(fd dir) {
    for (const auto& [name, inode] : inode_of(dir)->entries) {
        // The kernel keeps the error of a user's file for the first fsync of that file, which is sync_failing().
        if (inode->open != 0 || inode->unsynced.empty() || inode->tears_by_pages) continue;
        inode->sync_failed(random_, unsynced_);
        for (disk_observer* o : observers_) o->sync_failed(*inode);
    }
}

/// Makes a directory's changes durable, together with the changes that they depend on. A change depends on all earlier
/// changes in each directory that it touches. Removing a directory depends on emptying it. Moving a directory can
/// affect any part of the tree, so it depends on all earlier changes.
LOCKSTEP_DECL result<> sim_disk::sync_directory(fd dir) {
    auto directory = directory_of(dir);
    if (!directory) return directory.error();
    const std::uint64_t wanted = ++last_mark_;
    (*directory)->mark = wanted;
    (*directory)->sync(true);
    bool everything = false;
    for (auto it = unsynced_names_.rbegin(); it != unsynced_names_.rend(); ++it) {
        if (it->edits.front().directory->pool != (*directory)->pool) continue;
        const auto touches = [&](const name_edit& e) { return e.directory->mark == wanted; };
        if (!everything && std::none_of(it->edits.begin(), it->edits.end(), touches)) continue;
        for (const auto& e : it->edits) {
            e.directory->mark = wanted;
            if (e.after && e.after->type == file_type::symlink) e.after->sync_rights();
            if (e.before && e.before->is_directory()) e.before->mark = wanted;
            if (it->moves && e.after && e.after->is_directory()) everything = true;
            if (it->moves)
                for (auto above = e.directory->parent.lock(); above; above = above->parent.lock()) above->mark = wanted;
        }
        it->edits.clear();
    }
    std::erase_if(unsynced_names_, [](const name_change& c) { return c.edits.empty(); });
    for (disk_observer* o : observers_) o->synced(**directory);
    return {};
}

LOCKSTEP_DECL bool sim_disk::is_durable_name(const disk_inode& directory, std::string_view name) const {
    return std::none_of(unsynced_names_.begin(), unsynced_names_.end(), [&](const name_change& c) {
        return std::any_of(c.edits.begin(), c.edits.end(),
                           [&](const name_edit& e) { return e.directory.get() == &directory && e.name == name; });
    });
}

LOCKSTEP_DECL bool sim_disk::has_unsynced_names(const disk_inode& directory) const {
    return std::ranges::any_of(unsynced_names_, [&](const name_change& c) {
        return std::ranges::any_of(c.edits, [&](const name_edit& e) { return e.directory.get() == &directory; });
    });
}

/// Whether `change` can survive a power failure, given the earlier changes that survived. No file system recovers with
/// an entry moved into a missing directory, a removed directory that still has entries, or a cycle.
LOCKSTEP_DECL bool sim_disk::may_follow(const name_change& change) const {
    for (const auto& e : change.edits) {
        if (change.moves && !is_reachable(e.directory)) return false;
        if (change.moves && e.after && e.after->is_directory() && is_within(e.directory, e.after)) return false;
        const bool stays = std::any_of(change.edits.begin(), change.edits.end(),
                                       [&](const name_edit& other) { return other.after == e.before; });
        if (e.before && e.before->is_directory() && !stays && !e.before->entries.empty()) return false;
    }
    return true;
}

LOCKSTEP_DECL void sim_disk::lose_names() {
    for (auto change = unsynced_names_.rbegin(); change != unsynced_names_.rend(); ++change)
        for (auto e = change->edits.rbegin(); e != change->edits.rend(); ++e) apply(e->directory, e->name, e->before);
    const std::uint64_t cut = ++last_mark_;
    const std::uint64_t mood = is_doomed_ ? 0 : random_.below(3);  // all lost, all kept, or a mixture
    for (const auto& change : unsynced_names_) {
        bool kept = mood == 1 || (mood == 2 && !random_.one_in(4));
        for (const auto& e : change.edits) kept = kept && e.directory->mark != cut;
        if (kept && may_follow(change)) {
            ++unsynced_.names_kept;
            for (const auto& e : change.edits) apply(e.directory, e.name, e.after);
        } else {
            ++unsynced_.names_lost;
            for (const auto& e : change.edits) e.directory->mark = cut;
        }
    }
    // A directory that lost changes gets an older mtime, different from any observed since its last sync.
    for (const auto& change : unsynced_names_)
        for (const auto& e : change.edits)
            if (e.directory->mark == cut) e.directory->mtime_ns = e.directory->durable_mtime_ns - 1;
    for (const auto& change : unsynced_names_)
        for (const auto& e : change.edits) {
            if (e.before) drop_names(e.before);
            if (e.after) drop_names(e.after);
        }
    unsynced_names_.clear();
}

/// Recursively drops the entries of an unlinked directory, so that they no longer count as hard links.
LOCKSTEP_DECL void sim_disk::drop_names(const inode_ptr& directory) {
    while (directory->links == 0 && !directory->entries.empty()) {
        const auto [name, inode] = *directory->entries.begin();
        apply(directory, name, nullptr);
        drop_names(inode);
    }
}

LOCKSTEP_DECL void sim_disk::lose_contents(const inode_ptr& inode) {
    if (inode->mark == last_mark_) return;
    inode->mark = last_mark_;
    const inode_rights rights = inode->rights();
    if (is_doomed_) inode->drop_unsynced();
    const bool is_torn = inode->lose_power(random_, unsynced_, inode == being_synced_);
    if (is_torn) tell_changed(*inode, inode_change::torn);
    if (inode->rights() != rights) tell_changed(*inode, inode_change::lost_rights);
    // Nobody reads a node's `.keep` files. Drawing their fate would change that of all later files in a scenario.
    for (const auto& [name, child] : inode->entries)
        if (name != ".keep") lose_contents(child);
}

LOCKSTEP_DECL void sim_disk::lose_power() {
    finish_closes();
    ++power_losses_;
    root_->pool->power_lost_ns = clock_ns();
    for (const inode_ptr& top : volumes_) top->pool->power_lost_ns = clock_ns();
    for (auto& [f, d] : descriptors_) {
        --d.inode->open;
        --d.inode->pool->descriptors;
        if (d.writable) --d.inode->writers;
        if (d.lock) d.inode->locked = false;
    }
    descriptors_.clear();
    const auto mounts = take_mounts();
    lose_names();
    ++last_mark_;
    lose_contents(root_);
    lose_volumes();
    mount_again(mounts);
    being_synced_ = nullptr;
    is_doomed_ = false;
}

}  // namespace lockstep::sim
