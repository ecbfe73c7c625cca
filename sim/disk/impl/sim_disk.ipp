// sim_disk: permissions, contents, attributes and kernel events.
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <algorithm>

namespace lockstep::sim {

LOCKSTEP_DECL sim_disk::sim_disk(world& w, std::uint64_t number, disk_options options)
    : world_(w), random_(w.fork("disk", number)) {
    const auto own = std::make_shared<volume>();
    own->options = options;
    own->device = 100 * number;
    root_ = make_root(own);
}

// --- permissions -----------------------------------------------------------------------------------------------------

/// Whether access is denied to `at` or to any component of `path` below it.
LOCKSTEP_DECL bool sim_disk::is_denied(inode_ptr at, std::string_view path) const {
    if (denied_.empty()) return false;
    while (at && !denied_.contains(at->serial) && !path.empty()) {
        const std::string_view name = path.substr(0, path.find('/'));
        path.remove_prefix(std::min(path.size(), name.size() + 1));
        if (name.empty()) continue;
        const auto next = at->entries.find(std::string(name));
        at = next == at->entries.end() ? nullptr : next->second;
    }
    return at && denied_.contains(at->serial);
}

// --- contents and attributes -----------------------------------------------------------------------------------------

LOCKSTEP_DECL file_status sim_disk::status_of(const disk_inode& inode) const {
    file_status s;
    s.type = inode.type;
    s.mode = inode.mode;
    s.size = inode.is_directory() ? 4096 : inode.content.size();
    s.device = inode.pool->device;
    s.inode = inode.number;
    s.links = inode.is_directory() ? 2 * std::min<std::uint64_t>(inode.links, 1) : inode.links;
    s.mtime_ns = inode.mtime_ns;
    s.ctime_ns = inode.ctime_ns;
    s.birth_ns = inode.birth_ns;
    s.mount = inode.top ? mount_point::yes : mount_point::no;
    if (!accounts.are_told) return s;
    s.accounts = {accounts.local(inode.metadata.group), file_accounts::no_acl};
    for (const acl_entry& e : inode.metadata.access) {
        const std::uint32_t bits = e.who.number << 8 | static_cast<std::uint32_t>(e.tag) << 3 | e.rights;
        if (e.has_account()) s.accounts.acl = (s.accounts.acl * 31 + bits) | 2;
    }
    return s;
}

LOCKSTEP_DECL result<file_status> sim_disk::status(fd f) const {
    const inode_ptr inode = inode_of(f);
    if (!inode) return make_error_code(errc::invalid_argument);
    return status_of(*inode);
}

LOCKSTEP_DECL result<file_status> sim_disk::status_at(fd dir, std::string_view name) const {
    auto found = lookup(dir, name);
    if (!found) return found.error();
    return status_of(**found);
}

LOCKSTEP_DECL result<std::vector<directory_item>> sim_disk::list(fd dir) const {
    auto directory = directory_of(dir);
    if (!directory) return directory.error();
    std::vector<directory_item> items;
    items.reserve((*directory)->entries.size());
    for (const auto& [name, inode] : (*directory)->entries)
        items.push_back({name, inode->type, inode->covered ? inode->covered->number : inode->number});
    return items;
}

LOCKSTEP_DECL result<std::string> sim_disk::read_symlink(fd dir, std::string_view name) const {
    auto found = lookup(dir, name);
    if (!found) return found.error();
    if ((*found)->type != file_type::symlink) return make_error_code(errc::invalid_argument);
    return std::string(as_text((*found)->content));
}

LOCKSTEP_DECL result<> sim_disk::set_mode(fd f, std::uint32_t mode) {
    const inode_ptr inode = inode_of(f);
    if (!inode) return make_error_code(errc::invalid_argument);
    inode_rights rights = inode->rights();
    rights.chmod(mode);
    return set_rights(f, std::move(rights), inode_change::mode);
}

LOCKSTEP_DECL result<> sim_disk::set_rights(fd f, inode_rights rights, inode_change what) {
    const auto found = descriptors_.find(f);
    if (found == descriptors_.end()) return make_error_code(errc::invalid_argument);
    if (accounts.refuses_xattrs && what == inode_change::xattrs) return make_error_code(errc::unsupported);
    if (accounts.refuses_account && rights.names(refused_account)) return make_error_code(errc::rights_refused);
    found->second.inode->set_rights(std::move(rights), clock_ns(f));
    tell_changed(*found->second.inode, what);
    tell_of(found->second, event_kind::attributes);
    return {};
}

LOCKSTEP_DECL result<> sim_disk::set_mtime(fd f, std::int64_t ns, bool touch) {
    const auto found = descriptors_.find(f);
    if (found == descriptors_.end()) return make_error_code(errc::invalid_argument);
    found->second.inode->mtime_ns = found->second.inode->pool->stored(ns);
    found->second.inode->ctime_ns = clock_ns(f);
    tell_changed(*found->second.inode, inode_change::mtime);
    tell_of(found->second, touch ? event_kind::attributes : event_kind::modified);
    return {};
}

LOCKSTEP_DECL result<> sim_disk::set_mtime_at(fd dir, std::string_view name, std::int64_t ns) {
    auto found = lookup(dir, name);
    if (!found) return found.error();
    (*found)->mtime_ns = (*found)->pool->stored(ns);
    (*found)->ctime_ns = stamp_of(*(*found)->pool);
    tell_changed(**found, inode_change::mtime);
    tell(inode_of(dir), event_kind::modified, (*found)->is_directory(), 0, name);
    return {};
}

LOCKSTEP_DECL result<std::size_t> sim_disk::read_at(fd f, std::uint64_t at, std::span<std::byte> out) const {
    const inode_ptr inode = inode_of(f);
    if (!inode) return make_error_code(errc::invalid_argument);
    if (inode->is_directory()) return make_error_code(errc::is_a_directory);
    if (at >= inode->content.size()) return std::size_t{0};
    const std::size_t count = std::min(out.size(), inode->content.size() - static_cast<std::size_t>(at));
    const auto spoiled = inode->unreadable.lower_bound(at / sector_bytes);
    if (spoiled != inode->unreadable.end() && *spoiled * sector_bytes < at + count)
        return make_error_code(errc::io_error);
    std::copy_n(inode->content.begin() + static_cast<std::ptrdiff_t>(at), count, out.begin());
    for (auto wrong = inode->altered.lower_bound(at); wrong != inode->altered.end() && wrong->first < at + count;
         ++wrong)
        out[static_cast<std::size_t>(wrong->first - at)] ^= wrong->second;
    return count;
}

LOCKSTEP_DECL result<> sim_disk::make_room(const descriptor& d, std::uint64_t size) {
    if (size <= d.inode->content.size() || size - d.inode->content.size() <= d.inode->pool->available_bytes())
        return {};
    if (d.owner != user) ++refused_for_room_;
    return make_error_code(errc::no_space);
}

LOCKSTEP_DECL result<> sim_disk::write_at(fd f, std::uint64_t at, byte_view in, bool is_mapped) {
    const auto found = descriptors_.find(f);
    if (found == descriptors_.end()) return make_error_code(errc::invalid_argument);
    descriptor& d = found->second;
    if (!d.writable) return make_error_code(errc::permission_denied);
    if (in.empty()) return {};
    const std::uint64_t end = at + in.size();
    LOCKSTEP_TRY(make_room(d, end));
    foretell(*d.inode, at < d.inode->content.size() ? alteration::overwrite : alteration::append);
    d.inode->tears_by_pages = d.owner == user;
    d.inode->write(at, in);
    if (!is_mapped || d.inode->pool->options.stamps_mappings) d.inode->mtime_ns = d.inode->ctime_ns = clock_ns(f);
    tell_changed(*d.inode, inode_change::content);
    if (!is_mapped) tell_of(d, event_kind::modified);
    return {};
}

LOCKSTEP_DECL result<> sim_disk::resize(fd f, std::uint64_t size) {
    const auto found = descriptors_.find(f);
    if (found == descriptors_.end()) return make_error_code(errc::invalid_argument);
    descriptor& d = found->second;
    if (!d.writable) return make_error_code(errc::permission_denied);
    LOCKSTEP_TRY(make_room(d, size));
    foretell(*d.inode, size < d.inode->content.size() ? alteration::overwrite : alteration::append);
    d.inode->tears_by_pages = d.owner == user;
    d.inode->resize(size);
    d.inode->mtime_ns = d.inode->ctime_ns = clock_ns(f);
    tell_changed(*d.inode, inode_change::content);
    tell_of(d, event_kind::modified);
    return {};
}

LOCKSTEP_DECL result<bool> sim_disk::has_writers(fd f) const {
    const auto found = descriptors_.find(f);
    if (found == descriptors_.end()) return {boost::system::in_place_error, make_error_code(errc::invalid_argument)};
    const descriptor& d = found->second;
    // Like a read lease, this check is refused on a descriptor that is open for writing.
    if (d.writable) return {boost::system::in_place_error, make_error_code(errc::unsupported)};
    if (refuses_leases(*d.inode)) return {boost::system::in_place_error, make_error_code(errc::unsupported)};
    return d.inode->writers != 0 || is_closing(*d.inode);
}

/// The kernel refuses leases on files owned by another user.
LOCKSTEP_DECL bool sim_disk::refuses_leases(const disk_inode& file) {
    const std::uint64_t one_in = file.pool->options.leases_refused_one_in;
    return one_in != 0 && file.serial % one_in == 0;
}

LOCKSTEP_DECL result<bool> sim_disk::is_open_elsewhere(fd f) const {
    const inode_ptr file = inode_of(f);
    if (!file) return {boost::system::in_place_error, make_error_code(errc::invalid_argument)};
    if (refuses_leases(*file)) return {boost::system::in_place_error, make_error_code(errc::unsupported)};
    return file->open > 1 || is_closing(*file);
}

LOCKSTEP_DECL bool sim_disk::is_open_by_user(const disk_inode& file) const {
    return std::ranges::any_of(descriptors_,
                               [&](const auto& d) { return d.second.owner == user && d.second.inode.get() == &file; });
}

LOCKSTEP_DECL void sim_disk::decay(disk_inode& file) {
    if (file.content.empty()) return;
    foretell(file, alteration::decay);
    const std::size_t at = file.content.size() / 2;
    const std::byte flipped = file.content[at] ^ std::byte{1};
    file.write(at, {&flipped, 1});
    file.sync(/*attributes=*/false);
    tell_changed(file, inode_change::content);
}

LOCKSTEP_DECL std::vector<open_inode> sim_disk::open_files() const {
    std::vector<open_inode> files;
    for (const auto& [number, d] : descriptors_) {
        if (!d.writable) continue;
        const file_status open = status_of(*d.inode);
        files.push_back({open.device, open.inode});
    }
    return files;
}

// --- kernel events --------------------------------------------------------------------------------------------------

LOCKSTEP_DECL void sim_disk::tell(const inode_ptr& directory, event_kind kind, bool is_directory, std::uint32_t cookie,
                                  std::string_view name) {
    if (!directory) return;
    for (disk_observer* o : observers_) o->changed(*directory, kind, is_directory, cookie, name);
}

LOCKSTEP_DECL void sim_disk::foretell(const disk_inode& file, alteration how) {
    if (file.type != file_type::regular) return;
    for (disk_observer* o : observers_) o->altering(file, how);
}

LOCKSTEP_DECL void sim_disk::tell_changed(const disk_inode& inode, inode_change how) {
    for (disk_observer* o : observers_) o->inode_changed(inode, how);
}

/// Reports a change made through a descriptor. A file's event goes to the file and to the directory it was opened in. A
/// directory's event goes to the directory and, unless it is a file system root, to its parent.
LOCKSTEP_DECL void sim_disk::tell_of(const descriptor& d, event_kind kind) {
    if (!d.inode->is_directory()) {
        tell(d.directory, kind, false, 0, d.name);
        for (disk_observer* o : observers_) o->file_changed(*d.inode, kind);
        return;
    }
    if (!d.inode->top) tell(d.inode->parent.lock(), kind, true, 0, d.inode->name);
    tell(d.inode, kind, true, 0, {});
}

}  // namespace lockstep::sim
