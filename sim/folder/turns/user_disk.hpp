// A simulated disk as a story uses it: a user edits and lists it, and a power failure keeps chosen changes.
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/turns/plain_tree.hpp>
#include <sim/folder/turns/story_step.hpp>

#include <optional>
#include <string>
#include <utility>

namespace lockstep::sim::turns {

class user_disk {
public:
    user_disk(sim_disk& disk, std::string root) : disk_(disk), root_(std::move(root)) {}

    /// All but `.lockstep`.
    plain_tree tree() const {
        plain_tree all;
        for_each_visible(inode_at(""), "", [&](const std::string& path, const disk_inode& inode) {
            const std::string bytes(as_text(inode.content));
            if (inode.is_directory()) all[path] = {item_type::directory, {}, inode.mode};
            else if (inode.type == file_type::symlink) all[path] = {item_type::link, bytes};
            else all[path] = {item_type::file, bytes, inode.mode, inode.mtime_ns};
            all[path].metadata = inode.metadata;
        });
        return all;
    }

    /// Makes all calls of an edit at one instant. `after` has the bytes to write. Throws if a call fails.
    void carry_out(const edit_order& edit, const plain_tree& after) {
        const std::string& path = edit.verb == edit_verb::copy ? edit.to : edit.path;
        const item& it = item_at(after, path);
        switch (edit.verb) {
            case edit_verb::save:
                write(draft_of(path), it, edit);
                rename(draft_of(path), path);
                break;
            case edit_verb::move: return rename(path, edit.to);
            case edit_verb::remove:
            case edit_verb::remove_tree: return remove(path);
            case edit_verb::touch: return disk_.set_mtime(open(path), it.mtime_ns, /*touch=*/true).value();
            case edit_verb::chmod:
            case edit_verb::chown:
            case edit_verb::setfacl:
            case edit_verb::setfattr: return give_rights(path, it);
            case edit_verb::mkdir:
                return disk_.make_directory(open_directory(parent_of(path)), name_of(path), new_directory_mode).value();
            case edit_verb::symlink:
                return disk_.make_symlink(open_directory(parent_of(path)), name_of(path), it.bytes).value();
            default: write(path, it, edit);
        }
        for (std::string above = path; edit.synced && !above.empty();) {
            above = parent_of(above);
            disk_.sync_directory(open_directory(above)).value();
        }
    }

    /// Call just before the power fails.
    void prepare_for(outage how) {
        if (how == outage::power) return;
        if (how != outage::keeping_nothing) write_back("", how);
        disk_.doom_unsynced();
    }

private:
    class descriptor {
    public:
        descriptor(sim_disk& disk, const result<sim_disk::fd>& opened) : disk_(disk), fd_(opened.value()) {}
        ~descriptor() { disk_.close(fd_); }
        descriptor(const descriptor&) = delete;
        descriptor& operator=(const descriptor&) = delete;
        operator sim_disk::fd() const noexcept { return fd_; }

    private:
        sim_disk& disk_;
        sim_disk::fd fd_;
    };

    descriptor open_directory(const std::string& path) {
        return {disk_, disk_.open_directory(sim_disk::user, root_ + "/" + path)};
    }

    /// Without a mode, it opens an existing entry for reading.
    descriptor open(const std::string& path, std::optional<std::uint32_t> mode = std::nullopt) {
        if (!mode) return {disk_, disk_.open_entry(sim_disk::user, open_directory(parent_of(path)), name_of(path))};
        return {disk_, disk_.open_file(sim_disk::user, open_directory(parent_of(path)), name_of(path),
                                       open_mode::create_or_open, *mode)};
    }

    void write(const std::string& path, const item& file, const edit_order& edit) {
        const descriptor out = open(path, edit.verb == edit_verb::write ? new_file_mode : file.mode);
        if (edit.verb != edit_verb::append) disk_.resize(out, 0).value();
        const std::size_t from = inode_at(path).content.size();
        disk_.write_at(out, from, as_bytes(file.bytes).subspan(from)).value();
        if (edit.verb != edit_verb::copy || file.metadata != inode_at(path).metadata) give_rights(path, file);
        if (edit.verb == edit_verb::copy) {
            disk_.set_mtime(out, file.mtime_ns, /*touch=*/true).value();
            disk_.set_rights(out, file.rights(), inode_change::mode).value();
        }
        if (edit.synced) disk_.sync(out, /*attributes=*/true).value();
    }

    /// Makes one call for each part that differs.
    void give_rights(const std::string& path, const item& wanted) {
        const disk_inode& inode = inode_at(path);
        inode_rights rights = inode.rights();
        const auto set = [&](inode_change what) {
            if (rights != inode.rights()) disk_.set_rights(open(path), rights, what).value();
        };
        rights.metadata.user = wanted.metadata.user;
        rights.metadata.group = wanted.metadata.group;
        set(inode_change::owner);
        rights.metadata.xattrs = wanted.metadata.xattrs;
        set(inode_change::xattrs);
        if (wanted.type != item_type::link) rights = wanted.rights();
        set(inode_change::mode);
    }

    void rename(const std::string& from, const std::string& to) {
        const descriptor source = open_directory(parent_of(from)), target = open_directory(parent_of(to));
        disk_.rename(source, name_of(from), target, name_of(to), rename_mode::replace).value();
    }

    void remove(const std::string& path) {
        const disk_inode& inode = inode_at(path);
        while (!inode.entries.empty()) remove(path + "/" + inode.entries.begin()->first);
        const descriptor parent = open_directory(parent_of(path));
        if (inode.is_directory()) disk_.remove_directory(parent, name_of(path)).value();
        else disk_.remove_file(parent, name_of(path)).value();
    }

    /// The kernel may write any change back at any time. A directory takes the changes that it depends on with it.
    void write_back(const std::string& path, outage how) {
        disk_inode& inode = inode_at(path);
        for (const auto& entry : inode.entries) write_back(path.empty() ? entry.first : path + "/" + entry.first, how);
        if (how == (is_at_or_below(path, ".lockstep") ? outage::keeping_files : outage::keeping_state)) return;
        if (inode.is_directory()) {
            disk_.sync_directory(open_directory(path)).value();
        } else if (inode.type == file_type::regular && how != outage::keeping_names) {
            disk_.sync(open(path), /*attributes=*/true).value();
        } else {
            auto bytes = std::exchange(inode.unsynced, {});
            inode.sync(/*attributes=*/true);
            inode.unsynced = std::move(bytes);
        }
    }

    disk_inode& inode_at(const std::string& path) const { return *disk_.find(root_ + "/" + path); }

    sim_disk& disk_;
    std::string root_;
};

}  // namespace lockstep::sim::turns
