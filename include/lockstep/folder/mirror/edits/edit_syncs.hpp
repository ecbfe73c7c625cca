// Makes users' edits durable before they are proposed: their bytes, their rights and their names. This disk is then
// never older than a committed edit, so a power failure leaves recovery nothing to guess.
#pragma once

#include <lockstep/folder/mirror/local/directory_sync.hpp>
#include <lockstep/folder/mirror/local/file_sync.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// What must be durable before some commands leave the node.
struct edit_syncs {
    /// Further inodes are opened by their paths.
    static constexpr std::size_t descriptors_max = 64;

    struct inode {
        std::string path;
        file_status disk;
        inode_sync sync{};  ///< empty if the scan has kept no descriptor
    };
    std::vector<inode> inodes;
    /// Those that have gained or lost a name, by path. Their stat results come from the journal, so the device numbers
    /// may be those of an earlier boot.
    std::map<std::string, file_status> directories;

    void add(inode one) {
        if (inodes.size() >= descriptors_max) one.sync = {};
        inodes.push_back(std::move(one));
    }
    void add(edit_syncs more) {
        for (inode& one : more.inodes) add(std::move(one));
        directories.merge(more.directories);
    }
    bool empty() const noexcept { return inodes.empty() && directories.empty(); }
};

/// Whether sync_edits() has failed without a failed fsync, and must be repeated.
inline bool must_sync_again(error_code why) { return why == errc::would_block || lockstep::detail::is_shortage(why); }

namespace detail {

/// Blocking.
template <file_system FileSystem>
class edit_syncer {
    using directory = typename FileSystem::directory;

public:
    edit_syncer(FileSystem& fs, directory& root, std::uint64_t thin_bytes_min)
        : fs_(fs), root_(root), thin_bytes_min_(thin_bytes_min) {}

    result<> run(const edit_syncs& wanted) {
        sync_busy_devices(wanted);
        for (const edit_syncs::inode& one : wanted.inodes)
            if (needs_own_sync(one.disk)) LOCKSTEP_TRY(sync_inode(one));
        // Children sort behind their parents, so each directory is visited once.
        for (directories_ = wanted.directories; !directories_.empty();) {
            const auto last = directories_.extract(std::prev(directories_.end()));
            LOCKSTEP_TRY(sync_names(last.key(), last.mapped()));
        }
        return {};
    }

private:
    struct opened_directory {
        directory handle;
        std::uint64_t device;
    };

    /// Syncs each device on which one call is quicker than all the fsyncs.
    void sync_busy_devices([[maybe_unused]] const edit_syncs& wanted) {
        if constexpr (syncs_volumes<FileSystem>) {
            std::map<std::uint64_t, std::vector<const std::string*>> paths_by_device;
            for (const auto& one : wanted.inodes) paths_by_device[one.disk.device].push_back(&one.path);
            for (const auto& [path, disk] : wanted.directories) paths_by_device[disk.device].push_back(&path);
            for (const auto& [device, paths] : paths_by_device) {
                if (paths.size() < 2) continue;
                auto near = open_above(*paths.front());
                // The first path may be the device's mount point, whose parent is on another one.
                if (near && near->device != device) near = open_above(*paths.back());
                if (!near || near->device != device) continue;
                // An error may be that of another program's file, so the fsyncs decide.
                if (fs_.prefers_volume_sync(near->handle, paths.size()) && fs_.sync_volume(near->handle))
                    synced_.insert(device);
            }
        }
    }

    /// Two kinds of file keep their fsync after a sync of their device. One that may be stored once, since only its
    /// fsync is sure to report a write that failed earlier. And the first one: after overwrites in place, XFS flushes
    /// the device's cache only for the fsync of a file.
    bool needs_own_sync(const file_status& disk) {
        if (!synced_.contains(disk.device)) return true;
        return disk.type == file_type::regular && (flushed_.insert(disk.device).second || disk.size >= thin_bytes_min_);
    }

    result<> sync_inode(const edit_syncs::inode& one) {
        if (one.sync) return as_final(one.sync());
        const split_path at(one.path);
        if (one.disk.type == file_type::directory) return sync_opened(fs_.open_directory_at(root_, one.path), one);
        if (one.disk.type != file_type::regular) return sync_device_of(one.path);  // no call syncs a link
        auto parent = fs_.open_directory_at(root_, at.parent);
        return sync_opened(parent ? fs_.open_file(*parent, at.name, open_mode::read, 0) : parent.error(), one);
    }

    template <class Handle>
    result<> sync_opened(result<Handle> opened, const edit_syncs::inode& one) {
        const auto now = opened ? fs_.status(*opened) : result<file_status>(opened.error());
        if (lockstep::detail::is_shortage(now.error())) return now.error();
        if (!now || !same_inode(*now, one.disk)) return sync_device_of(one.path);
        if constexpr (std::is_same_v<Handle, directory>) return as_final(fs_.sync_directory(*opened));
        else return as_final(sync_users_file(fs_, *opened));
    }

    /// For an inode that cannot be opened, because it has moved or after `chmod 0`. An error of the sync may be that of
    /// another program's file, so it does not stop the node. The edits wait until a sync succeeds.
    result<> sync_device_of([[maybe_unused]] const std::string& path) {
        if constexpr (syncs_volumes<FileSystem>) {
            auto near = open_above(path);
            if (lockstep::detail::is_transient(near.error())) return near.error();
            if (!near || synced_.contains(near->device)) return {};
            if (!fs_.sync_volume(near->handle)) return make_error_code(errc::would_block);
            synced_.insert(near->device);
        }
        return {};
    }

    /// The nearest directory above `path` that can be opened.
    result<opened_directory> open_above(const std::string& path) {
        const std::string parent = split_path(path).parent;
        auto opened = fs_.open_directory_at(root_, parent);
        const auto now = opened ? fs_.status(*opened) : result<file_status>(opened.error());
        if (now) return opened_directory{std::move(*opened), now->device};
        if (parent.empty() || lockstep::detail::is_transient(now.error())) return now.error();
        return open_above(parent);
    }

    /// Unless the directory is surely the known one, a user may have moved, removed or replaced it. That change must
    /// become durable too.
    result<> sync_names(const std::string& path, const file_status& known) {
        auto opened = fs_.open_directory_at(root_, path);
        if (!opened && !is_changed_by_user(opened.error())) return opened.error();
        const auto now = opened ? fs_.status(*opened) : result<file_status>(opened.error());
        const bool is_durable = now && synced_.contains(now->device);
        if (opened && !is_durable) LOCKSTEP_TRY(as_final(fs_.sync_directory(*opened)));
        if (opened.error() == errc::permission_denied) LOCKSTEP_TRY(sync_device_of(path));
        if (path.empty()) return {};
        if (!now || !same_inode(*now, known) || may_be_coarse(known.birth_ns))
            directories_.try_emplace(split_path(path).parent);
        return {};
    }

    /// A failed fsync must not be repeated, whatever its cause.
    static result<> as_final(const result<>& synced) {
        return must_sync_again(synced.error()) ? make_error_code(errc::io_error) : synced;
    }

    FileSystem& fs_;
    directory& root_;
    std::uint64_t thin_bytes_min_;
    std::map<std::string, file_status> directories_;  ///< that are still to be synced
    std::set<std::uint64_t> synced_;                  ///< devices
    std::set<std::uint64_t> flushed_;                 ///< those of `synced_` on which a file was fsynced since
};

}  // namespace detail

/// Blocking.
template <file_system FileSystem>
result<> sync_edits(FileSystem& fs, const root_location& where, const edit_syncs& wanted) {
    if (wanted.empty()) return {};
    auto root = open_root(fs, where);
    if (!root) return make_error_code(root.error() == errc::halted ? errc::halted : errc::would_block);
    return detail::edit_syncer<FileSystem>(fs, root->root, where.thin_bytes_min).run(wanted);
}

}  // namespace lockstep::sync
