// sim_disk: calls that create, remove and rename. Each directory change is tracked until it is durable.
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <algorithm>

namespace lockstep::sim {

LOCKSTEP_DECL inode_ptr sim_disk::make_inode(const disk_inode& directory, file_type type, std::uint32_t mode) {
    return std::make_shared<disk_inode>(directory.pool, ++last_serial_, type,
                                        directory.rights().of_new_entry(type, mode), stamp_of(*directory.pool));
}

LOCKSTEP_DECL void sim_disk::apply(const inode_ptr& directory, const std::string& name, const inode_ptr& after) {
    const auto entry = directory->entries.find(name);
    if (entry != directory->entries.end()) {
        --entry->second->links;
        if (!after) directory->entries.erase(entry);
    }
    if (!after) return;
    ++after->links;
    if (after->is_directory()) after->parent = directory, after->name = name;
    directory->entries.insert_or_assign(name, after);
}

LOCKSTEP_DECL void sim_disk::commit(name_change change) {
    const std::int64_t now = stamp_of(*change.edits.front().directory->pool);
    for (const auto& edit : change.edits) {
        apply(edit.directory, edit.name, edit.after);
        edit.directory->mtime_ns = edit.directory->ctime_ns = now;
        if (edit.before) edit.before->ctime_ns = edit.before->durable_ctime_ns = now;
        if (edit.after) edit.after->ctime_ns = edit.after->durable_ctime_ns = now;
        for (const inode_ptr& file : {edit.before, edit.after})  // see disk_inode::lose_power()
            if (file && !file->is_directory() && actor() == user) file->sync_rights();
        // No call syncs a link, so its owner goes with its name.
        if (edit.after && edit.after->type == file_type::symlink) edit.after->sync_rights();
    }
    for (disk_observer* o : observers_) o->names_changed(change.edits);
    unsynced_names_.push_back(std::move(change));
    if (unsynced_names_.size() > unsynced_names_max) unsynced_names_.pop_front();
}

/// Whether a descriptor of the directory itself, or of something that was opened below it, is still open.
LOCKSTEP_DECL bool sim_disk::is_held(const inode_ptr& directory) const {
    if (directory->open != 0) return true;
    return std::any_of(descriptors_.begin(), descriptors_.end(), [&](const auto& item) {
        const descriptor& d = item.second;
        return is_within(d.inode->is_directory() ? d.inode->parent.lock() : d.directory, directory);
    });
}

/// Sends a removed directory's deletion events once no descriptor holds it. Called after a removal or a close.
LOCKSTEP_DECL void sim_disk::forget(inode_ptr inode) {
    for (; inode && inode->is_directory() && inode->links == 0; inode = inode->parent.lock()) {
        if (inode->told_gone) continue;
        if (is_held(inode)) return;
        inode->told_gone = true;
        tell(inode, event_kind::self_removed, true, 0, {});
        tell(inode, event_kind::ignored, true, 0, {});
    }
}

LOCKSTEP_DECL result<> sim_disk::make_directory(fd dir, std::string_view name, std::uint32_t mode) {
    auto found = lookup(dir, name);
    if (found) return make_error_code(errc::already_exists);
    if (found.error() != errc::not_found) return found.error();
    const inode_ptr directory = inode_of(dir);
    if (directory->links == 0) return make_error_code(errc::not_found);
    if (!may(*directory, may_write)) return make_error_code(errc::permission_denied);
    commit({{{directory, std::string(name), nullptr, make_inode(*directory, file_type::directory, mode)}}, false});
    tell(directory, event_kind::created, true, 0, name);
    tell(directory, event_kind::attributes, true, 0, name);
    return {};
}

LOCKSTEP_DECL result<> sim_disk::remove_directory(fd dir, std::string_view name) {
    auto found = lookup(dir, name);
    if (!found) return found.error();
    if (!may(*inode_of(dir), may_write)) return make_error_code(errc::permission_denied);
    if (!(*found)->is_directory()) return make_error_code(errc::not_a_directory);
    if ((*found)->covered) return make_error_code(errc::mounted);
    if (!(*found)->entries.empty()) return make_error_code(errc::not_empty);
    const inode_ptr directory = inode_of(dir);
    commit({{{directory, stored_name(*directory, name), *found, nullptr}}, false});
    forget(*found);
    tell(directory, event_kind::removed, true, 0, name);
    return {};
}

LOCKSTEP_DECL result<> sim_disk::remove_file(fd dir, std::string_view name) {
    auto found = lookup(dir, name);
    if (!found) return found.error();
    if (!may(*inode_of(dir), may_write)) return make_error_code(errc::permission_denied);
    if ((*found)->is_directory()) return make_error_code(errc::is_a_directory);
    foretell(**found, alteration::unlink);
    const inode_ptr directory = inode_of(dir);
    commit({{{directory, stored_name(*directory, name), *found, nullptr}}, false});
    tell(directory, event_kind::removed, false, 0, name);
    return {};
}

LOCKSTEP_DECL result<> sim_disk::make_symlink(fd dir, std::string_view name, std::string_view target) {
    if (const error_code bad = check_name(name)) return bad;
    if (target.empty() || target.contains('\0')) return make_error_code(errc::invalid_argument);
    if (target.size() > link_bytes_max) return make_error_code(errc::name_too_long);
    auto found = lookup(dir, name);
    if (found) return make_error_code(errc::already_exists);
    if (found.error() != errc::not_found) return found.error();
    const inode_ptr directory = inode_of(dir);
    if (directory->links == 0) return make_error_code(errc::not_found);
    if (!may(*directory, may_write)) return make_error_code(errc::permission_denied);
    inode_ptr link = make_inode(*directory, file_type::symlink, 0777);
    link->write(0, as_bytes(target));
    link->sync(true);  // a symlink's target is durable as soon as its name is
    commit({{{directory, std::string(name), nullptr, link}}, false});
    tell(directory, event_kind::created, false, 0, name);
    return {};
}

LOCKSTEP_DECL result<> sim_disk::make_hard_link(fd from, std::string_view name, fd to, std::string_view new_name) {
    auto source = lookup(from, name);
    if (!source) return source.error();
    auto found = lookup(to, new_name);
    if (found) return make_error_code(errc::already_exists);
    if (found.error() != errc::not_found) return found.error();
    const inode_ptr directory = inode_of(to);
    if (inode_of(from)->pool != directory->pool) return make_error_code(errc::cross_device);
    if ((*source)->is_directory()) return make_error_code(errc::permission_denied);
    if (directory->links == 0) return make_error_code(errc::not_found);
    commit({{{directory, std::string(new_name), nullptr, *source}}, false});
    tell(directory, event_kind::created, false, 0, new_name);
    return {};
}

LOCKSTEP_DECL bool sim_disk::is_reachable(inode_ptr inode) const {
    for (; inode && inode->links != 0; inode = inode->parent.lock())
        if (inode->top) return true;
    return false;
}

LOCKSTEP_DECL bool sim_disk::is_within(inode_ptr inner, const inode_ptr& outer) const {
    for (; inner; inner = inner->parent.lock())
        if (inner == outer) return true;
    return false;
}

/// Checks for errors in the same order as Linux (do_renameat2, vfs_rename).
LOCKSTEP_DECL result<> sim_disk::check_rename(const inode_ptr& from, const inode_ptr& source, const inode_ptr& to,
                                              const inode_ptr& target, rename_mode how) const {
    const bool exchange = how == rename_mode::exchange;
    if (target && how == rename_mode::no_replace) return make_error_code(errc::already_exists);
    if (!target && exchange) return make_error_code(errc::not_found);
    if (source->is_directory() && is_within(to, source)) return make_error_code(errc::invalid_argument);
    if (target && target->is_directory() && is_within(from, target))
        return make_error_code(exchange ? errc::invalid_argument : errc::not_empty);
    if (to->links == 0) return make_error_code(errc::not_found);
    if (target == source) return {};
    if (!may(*from, may_write) || !may(*to, may_write)) return make_error_code(errc::permission_denied);
    // A directory that moves to another parent must be writable, because its ".." entry changes.
    const auto is_closed = [&](const inode_ptr& moved) {
        return moved && moved->is_directory() && from != to && !may(*moved, may_write);
    };
    if (is_closed(source) || (exchange && is_closed(target))) return make_error_code(errc::permission_denied);
    const bool replaces = target && !exchange;
    if (replaces && source->is_directory() && !target->is_directory()) return make_error_code(errc::not_a_directory);
    if (replaces && !source->is_directory() && target->is_directory()) return make_error_code(errc::is_a_directory);
    if (source->covered || (target && target->covered)) return make_error_code(errc::mounted);
    if (replaces && target->is_directory() && !target->entries.empty()) return make_error_code(errc::not_empty);
    return {};
}

LOCKSTEP_DECL result<> sim_disk::rename(fd from, std::string_view name, fd to, std::string_view new_name,
                                        rename_mode how) {
    const inode_ptr from_dir = inode_of(from);
    const inode_ptr to_dir = inode_of(to);
    if (from_dir && to_dir && from_dir->pool != to_dir->pool) return make_error_code(errc::cross_device);
    auto source_found = lookup(from, name);
    if (!source_found && source_found.error() != errc::not_found) return source_found.error();
    auto target_found = lookup(to, new_name);
    if (!target_found && target_found.error() != errc::not_found) return target_found.error();
    if (!source_found) return source_found.error();
    const inode_ptr& source = *source_found;
    const inode_ptr target = target_found ? *target_found : nullptr;
    if (from_dir->pool->options.ignores_rename_flags) how = rename_mode::replace;
    LOCKSTEP_TRY(check_rename(from_dir, source, to_dir, target, how));
    if (source == target) return {};

    const bool exchange = how == rename_mode::exchange;
    if (exchange && !from_dir->pool->options.exchanges)
        return make_error_code(source->is_directory() || target->is_directory() ? errc::invalid_argument
                                                                                : errc::unsupported);
    if (target && !exchange) foretell(*target, alteration::unlink);
    name_change change;
    change.moves = from_dir != to_dir;
    change.edits.push_back({from_dir, stored_name(*from_dir, name), source, exchange ? target : nullptr});
    change.edits.push_back({to_dir, stored_name(*to_dir, new_name), target, source});
    commit(std::move(change));
    tell_renamed(from_dir, name, to_dir, new_name, source, exchange ? nullptr : target);
    if (exchange) tell_renamed(to_dir, new_name, from_dir, name, target, nullptr);
    for (auto& [f, d] : descriptors_) {
        if (d.inode == source && d.directory == from_dir && d.name == name) d.directory = to_dir, d.name = new_name;
        else if (exchange && d.inode == target && d.directory == to_dir && d.name == new_name)
            d.directory = from_dir, d.name = name;
    }
    if (!exchange) forget(target);
    return {};
}

LOCKSTEP_DECL void sim_disk::tell_renamed(const inode_ptr& from, std::string_view name, const inode_ptr& to,
                                          std::string_view new_name, const inode_ptr& moved,
                                          const inode_ptr& replaced) {
    const std::uint32_t cookie = ++last_cookie_;
    tell(from, event_kind::moved_from, moved->is_directory(), cookie, name);
    tell(to, event_kind::moved_to, moved->is_directory(), cookie, new_name);
    // The replaced directory's link count changed.
    if (replaced && replaced->is_directory()) tell(replaced, event_kind::attributes, true, 0, {});
    if (moved->is_directory()) tell(moved, event_kind::self_moved, true, 0, {});
}

}  // namespace lockstep::sim
