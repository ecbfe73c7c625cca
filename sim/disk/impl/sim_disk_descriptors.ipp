// sim_disk: path resolution and open descriptors.
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <algorithm>

namespace lockstep::sim {

LOCKSTEP_DECL sim_disk::fd sim_disk::add_descriptor(descriptor d) {
    ++d.inode->open;
    ++d.inode->times_opened;
    ++d.inode->pool->descriptors;
    if (d.writable) ++d.inode->writers;
    descriptors_.emplace(++last_fd_, std::move(d));
    return last_fd_;
}

LOCKSTEP_DECL void sim_disk::close(fd f) {
    const auto found = descriptors_.find(f);
    if (found == descriptors_.end()) return;
    const descriptor d = std::move(found->second);
    descriptors_.erase(found);
    --d.inode->open;
    if (d.lock) d.inode->locked = false;
    if (d.writable) {
        --d.inode->writers;
        if (d.owner == user) begin_close(*d.inode);
        tell_of(d, event_kind::closed_write);
    }
    forget(d.inode->is_directory() ? d.inode : d.directory);
    const std::shared_ptr<volume> in = d.inode->pool;
    if (--in->descriptors == 0 && in->detached) close_volume(in);
}

/// Linux reports a close first, and refuses leases until the call is about to return.
LOCKSTEP_DECL void sim_disk::begin_close(const disk_inode& file) {
    const duration longest(file.pool->options.close_ns_max);
    if (longest != duration::zero()) closing_until_[file.serial] = world_.now() + draw(random_, duration(1), longest);
}

LOCKSTEP_DECL bool sim_disk::is_closing(const disk_inode& file) const {
    const auto until = closing_until_.find(file.serial);
    return until != closing_until_.end() && world_.now() < until->second;
}

LOCKSTEP_DECL void sim_disk::release(std::uint64_t owner) {
    std::vector<fd> held;
    for (const auto& [f, d] : descriptors_)
        if (d.owner == owner) held.push_back(f);
    for (fd f : held) close(f);
}

LOCKSTEP_DECL inode_ptr sim_disk::inode_of(fd f) const {
    const auto found = descriptors_.find(f);
    return found == descriptors_.end() ? nullptr : found->second.inode;
}

LOCKSTEP_DECL std::string sim_disk::path_of(fd f) const {
    const auto found = descriptors_.find(f);
    if (found == descriptors_.end()) return {};
    const descriptor& d = found->second;
    std::string path = d.directory ? "/" + d.name : "";
    for (inode_ptr at = d.directory ? d.directory : d.inode; at && at != root_; at = at->parent.lock())
        path.insert(0, "/" + at->name);
    return path;
}

LOCKSTEP_DECL result<inode_ptr> sim_disk::directory_of(fd dir) const {
    inode_ptr inode = inode_of(dir);
    if (!inode) return make_error_code(errc::invalid_argument);
    if (!inode->is_directory()) return make_error_code(errc::not_a_directory);
    return inode;
}

LOCKSTEP_DECL sim_disk::entries::const_iterator sim_disk::entry_of(const disk_inode& directory, std::string_view name) {
    const auto as_given = directory.entries.find(name);
    if (as_given != directory.entries.end() || directory.pool->options.tells_case) return as_given;
    const auto folded = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; };
    return std::ranges::find_if(directory.entries, [&](const auto& entry) {
        return std::ranges::equal(entry.first, name, {}, folded, folded);
    });
}

LOCKSTEP_DECL std::string sim_disk::stored_name(const disk_inode& directory, std::string_view name) {
    const auto entry = entry_of(directory, name);
    return entry == directory.entries.end() ? std::string(name) : entry->first;
}

LOCKSTEP_DECL result<inode_ptr> sim_disk::lookup(fd dir, std::string_view name) const {
    if (const error_code bad = check_name(name)) return bad;
    auto directory = directory_of(dir);
    if (!directory) return directory.error();
    if (!may(**directory, may_pass)) return make_error_code(errc::permission_denied);
    const auto entry = entry_of(**directory, name);
    if (entry == (*directory)->entries.end()) return make_error_code(errc::not_found);
    return entry->second;
}

LOCKSTEP_DECL inode_ptr sim_disk::find(std::string_view path) const {
    inode_ptr at = root_;
    while (!path.empty() && at) {
        const auto slash = std::min(path.find('/'), path.size());
        const auto name = path.substr(0, slash);
        path.remove_prefix(std::min(slash + 1, path.size()));
        if (name.empty()) continue;
        const auto entry = entry_of(*at, name);
        at = entry == at->entries.end() ? nullptr : entry->second;
    }
    return at;
}

LOCKSTEP_DECL result<sim_disk::fd> sim_disk::open_directory(std::uint64_t owner, std::string_view native_path) {
    if (owner != user && is_denied(root_, native_path)) return make_error_code(errc::permission_denied);
    std::string rest(native_path);
    inode_ptr at = root_;
    for (std::size_t followed = 0; !rest.empty();) {
        const auto slash = std::min(rest.find('/'), rest.size());
        const std::string name = rest.substr(0, slash);
        rest.erase(0, std::min(slash + 1, rest.size()));
        if (name.empty() || name == ".") continue;
        if (!at->is_directory()) return make_error_code(errc::not_a_directory);
        if (!may(*at, may_pass)) return make_error_code(errc::permission_denied);
        const auto entry = entry_of(*at, name);
        if (entry == at->entries.end()) return make_error_code(errc::not_found);
        if (entry->second->type != file_type::symlink) {
            at = entry->second;
            continue;
        }
        if (++followed > 40) return make_error_code(errc::symlink_in_path);
        const std::string target(as_text(entry->second->content));
        if (target.starts_with('/')) at = root_;
        rest = target + "/" + rest;
    }
    if (!at->is_directory()) return make_error_code(errc::not_a_directory);
    if (!may(*at, may_read)) return make_error_code(errc::permission_denied);
    return add_descriptor({.inode = at, .owner = owner});
}

LOCKSTEP_DECL result<sim_disk::fd> sim_disk::open_directory_at(std::uint64_t owner, fd dir, std::string_view path) {
    auto directory = directory_of(dir);
    if (!directory) return directory.error();
    if (owner != user && is_denied(*directory, path)) return make_error_code(errc::permission_denied);
    for (std::size_t from = 0; !path.empty() && from <= path.size();) {
        const auto slash = std::min(path.find('/', from), path.size());
        const error_code bad = check_name(path.substr(from, slash - from));
        if (bad == errc::invalid_argument) return bad;
        from = slash + 1;
    }
    inode_ptr at = *directory;
    for (bool more = !path.empty(); more;) {
        const auto slash = path.find('/');
        const auto name = path.substr(0, slash);
        more = slash != path.npos;
        if (more) path.remove_prefix(slash + 1);
        if (const error_code bad = check_name(name)) return bad;
        if (!may(*at, may_pass)) return make_error_code(errc::permission_denied);
        const auto entry = entry_of(*at, name);
        if (entry == at->entries.end()) return make_error_code(errc::not_found);
        if (entry->second->type == file_type::symlink) return make_error_code(errc::symlink_in_path);
        if (!entry->second->is_directory()) return make_error_code(errc::not_a_directory);
        at = entry->second;
    }
    if (!may(*at, may_read)) return make_error_code(errc::permission_denied);
    return add_descriptor({.inode = at, .owner = owner});
}

LOCKSTEP_DECL result<sim_disk::fd> sim_disk::open_file(std::uint64_t owner, fd dir, std::string_view name, open_mode om,
                                                       std::uint32_t mode) {
    auto found = lookup(dir, name);
    if (owner != user && is_denied(inode_of(dir), name)) return make_error_code(errc::permission_denied);
    const bool create = om == open_mode::create_new || om == open_mode::create_or_open;
    if (!found && (found.error() != errc::not_found || !create)) return found.error();
    const inode_ptr directory = inode_of(dir);
    inode_ptr inode;
    if (found) {
        inode = *found;
        if (om == open_mode::create_new) return make_error_code(errc::already_exists);
        if (inode->type == file_type::symlink) return make_error_code(errc::symlink_in_path);
        if (inode->is_directory()) return make_error_code(errc::is_a_directory);
        if (!may(*inode, om == open_mode::read ? may_read : may_read | may_write))
            return make_error_code(errc::permission_denied);
    } else {
        if (directory->links == 0) return make_error_code(errc::not_found);
        if (!may(*directory, may_write)) return make_error_code(errc::permission_denied);
        inode = make_inode(*directory, file_type::regular, mode);
        commit({{{directory, std::string(name), nullptr, inode}}, false});
        tell(directory, event_kind::created, false, 0, name);
        tell(directory, event_kind::attributes, false, 0, name);  // from the chmod that sets the exact mode
    }
    return add_descriptor({inode, owner, om != open_mode::read, false, directory, stored_name(*directory, name)});
}

LOCKSTEP_DECL result<sim_disk::fd> sim_disk::open_entry(std::uint64_t owner, fd dir, std::string_view name) {
    const auto found = name.empty() ? directory_of(dir) : lookup(dir, name);
    if (!found) return found.error();
    if ((*found)->is_directory()) return open_directory_at(owner, dir, name);
    if ((*found)->type != file_type::symlink) return open_file(owner, dir, name, open_mode::read, 0);
    return add_descriptor({.inode = *found, .owner = owner, .directory = inode_of(dir), .name = std::string(name)});
}

LOCKSTEP_DECL result<sim_disk::fd> sim_disk::lock_file(std::uint64_t owner, fd dir, std::string_view name) {
    auto file = open_file(owner, dir, name, open_mode::create_or_open, 0600);
    if (!file) return file.error();
    descriptor& d = descriptors_.at(*file);
    if (d.inode->locked) {
        close(*file);
        return make_error_code(errc::busy);
    }
    d.inode->locked = d.lock = true;
    return *file;
}

}  // namespace lockstep::sim
