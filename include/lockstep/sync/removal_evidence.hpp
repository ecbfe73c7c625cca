// Decides whether a missing file was removed by somebody. A removal changes the mtime of its directory. The mtime stays
// the same if a disk was unmounted, if another file system was mounted over the directory, or if the file system lost
// names. Blocking: a part of the scanner.
#pragma once

#include <lockstep/sync/mounts.hpp>

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

template <file_system FileSystem>
class removal_evidence {
public:
    using directory = typename FileSystem::directory;

    /// Lifetime: `fs` and `local` must outlive this object.
    removal_evidence(FileSystem& fs, const local_tree& local) : fs_(fs), local_(local) {}

    /// Finds the recorded mounts that are not in place. Call this first.
    void check_mounts(std::shared_ptr<directory> root) {
        root_ = std::move(root);
        away_ = absent_mounts();
        for (const auto& [path, why] : away_) closed_.insert(path);
        local_.for_each_marked([this](const local_record& record, const std::string& path) {
            const auto away = away_.find(path);
            if (record.held != hold::none) closed_.insert(path);
            // After an empty disk was unmounted, users may remove its mount point, or move it with a directory above
            // it.
            const bool is_empty_disk = record.disk.mount == mount_point::yes &&
                                       record.type == folder::entry_type::directory && !local_.has_children(record.id);
            // A directory cannot be removed while another file system is mounted over it. If it is missing, it was
            // uncovered first.
            const bool was_covered = record.held == hold::covered && record.disk.mount != mount_point::yes;
            const bool can_be_deleted = is_subvolume(record) && record.held == hold::none && away == away_.end();
            if (is_empty_disk || was_covered || can_be_deleted) return;
            hold_reasons_[path] = away != away_.end()         ? away->second
                                  : record.held == hold::none ? hold::disk_absent
                                                              : record.held;
        });
    }
    /// Paths of recorded mounts that are not in place, and the reasons.
    const std::map<std::string, hold>& away() const noexcept { return away_; }
    /// Mounts that were unmounted since check_mounts(). Findings below them are invalid.
    std::map<std::string, hold> mounts_gone_since() {
        std::map<std::string, hold> gone = absent_mounts();
        std::erase_if(gone, [this](const auto& mount) { return away_.contains(mount.first); });
        return gone;
    }

    /// Whether the path is below a missing mount or a held entry, so that it cannot be scanned.
    bool is_out_of_reach(const std::string& path) const {
        if (closed_.empty()) return false;
        for (auto slash = path.find('/'); slash != std::string::npos; slash = path.find('/', slash + 1))
            if (closed_.contains(path.substr(0, slash))) return true;
        return false;
    }

    /// Whether the path itself is a missing mount or a held entry. Then the files below it do not belong to the entry.
    bool is_closed(const std::string& path) const { return closed_.contains(path); }
    void close(const std::string& path) { closed_.insert(path); }

    /// Why `disk`, the status found at the path, is not that of the recorded entry. Returns hold::none if it is, or if
    /// a user replaced the entry.
    hold mount_between(const local_record& known, const std::string& path, const file_status& disk) const {
        if (const auto at = away_.find(path); at != away_.end()) return at->second;
        if (same_inode(known.disk, disk)) return hold::none;
        if (is_subvolume(known) && known.disk.mount == mount_point::yes) {
            const split_path at(path);
            auto parent = fs_.open_directory_at(*root_, at.parent);
            if (parent && is_subvolume_replaced(fs_, *parent, at.name, known, disk)) return hold::none;
        }
        const bool was_mount = known.disk.mount == mount_point::yes, is_mount = disk.mount == mount_point::yes;
        if (known.type != folder::entry_type::directory) {
            if (was_mount == is_mount) return hold::none;
            return is_mount ? hold::covered : hold::disk_absent;
        }
        // If a file system is mounted over an empty directory, it takes over the directory's entry, since no files are
        // hidden. Below the mount point of an empty disk that is not mounted, nothing may be written: the disk would
        // hide it later.
        const bool holds_files = local_.has_children(known.id);
        if (was_mount) return holds_files || !is_mount ? hold::disk_absent : hold::none;
        return is_mount && holds_files ? hold::covered : hold::none;
    }

    /// Why a missing entry does not count as removed, or hold::none if somebody removed it. `directory_now` is the
    /// status of the entry's directory, read after the name was found missing.
    hold why_missing(const local_record& missing, const std::string& path, const result<file_status>& directory_now) {
        // Nobody can remove a mounted file system, or a directory that contains one.
        if (const auto at = hold_reasons_.find(path); at != hold_reasons_.end()) return at->second;
        if (const auto below = hold_reasons_.lower_bound(path + "/");
            below != hold_reasons_.end() && lies_in(below->first, path))
            return below->second;
        // This name exists only in the cluster, and was never on the disk.
        if (is_name_of_command(missing.where.name, missing.id)) return hold::none;
        const local_record* const above = local_.find(missing.where.parent);
        const bool is_covered = above && directory_now && directory_now->mount == mount_point::yes &&
                                above->disk.mount != mount_point::yes && !same_inode(above->disk, *directory_now);
        if (is_covered) return hold::covered;
        if (is_older_copy(missing, directory_now)) return hold::unexplained;
        return was_changed(missing.where.parent, directory_now) ? hold::none : hold::unexplained;
    }

    /// Whether the entry's directory has not changed since the entry was last seen there. A removal would have set its
    /// ctime.
    bool is_older_copy(const local_record& missing, const result<file_status>& directory_now) const {
        const local_record* const above = local_.find(missing.where.parent);
        return directory_now && (!above || same_inode(above->disk, *directory_now)) &&
               has_gone_back(missing.disk.ctime_ns, *directory_now);
    }

    /// Whether a directory has changed since all its recorded entries were last found in it.
    bool was_changed(entry_id id, result<file_status> now) {
        for (;;) {
            if (!now) return true;
            if (id == root_entry) return changed_since(local_.root().listed_ns, *now);
            const local_record* const known = local_.find(id);
            if (!known) return true;
            if (same_inode(known->disk, *now) || was_copied_up(known->disk, *now))
                return changed_since(known->listed_ns, *now);
            // Another directory has taken the name. Then the directory above must have changed.
            id = known->where.parent;
            const auto path = local_.path_of(id);
            auto above =
                path ? fs_.open_directory_at(*root_, *path) : result<directory>(make_error_code(errc::not_found));
            // Running out of file descriptors says nothing about the directory.
            if (!above) return above.error() != errc::too_many_open_files;
            now = fs_.status(*above);
        }
    }

private:
    /// Whether overlayfs replaced a directory of a lower layer by a copy. It does so before the first change in the
    /// directory. The copy keeps the inode number, but gets a new birth time.
    static bool was_copied_up(const file_status& known, const file_status& now) noexcept {
        return now.inode == known.inode && now.type == known.type && known.birth_ns != 0 &&
               now.birth_ns > known.ctime_ns && now.mtime_ns >= now.birth_ns;
    }
    bool changed_since(std::int64_t listed_ns, const file_status& now) const {
        return listed_ns == 0 || (now.mtime_ns != listed_ns && !has_gone_back(listed_ns, now));
    }
    /// Whether the directory has not changed since a time at which it was complete. Its ctime cannot be set, so the
    /// disk is then an older copy of itself, or has lost names. If the clock was set back, the ctime proves nothing.
    bool has_gone_back(std::int64_t complete_ns, const file_status& now) const {
        return now.ctime_ns < complete_ns && complete_ns <= fs_.clock_ns();
    }

    std::map<std::string, hold> absent_mounts() {
        std::map<std::string, hold> absent;
        local_.for_each_marked([&](const local_record& record, const std::string& path) {
            if (record.disk.mount != mount_point::yes) return;
            const hold why = mount_away(fs_, *root_, path, record);
            if (why == hold::none) return;
            const bool holds_files = record.type != folder::entry_type::directory || local_.has_children(record.id);
            if (holds_files || bare_directory(fs_, *root_, path)) absent.emplace(path, why);
        });
        return absent;
    }

    FileSystem& fs_;
    const local_tree& local_;
    std::shared_ptr<directory> root_;
    std::map<std::string, hold> away_;  ///< recorded mounts that are not in place
    std::set<std::string> closed_;      ///< missing mounts and held entries
    /// Mounts and held entries: the reason why they do not count as removed if missing.
    std::map<std::string, hold> hold_reasons_;
};

}  // namespace lockstep::sync
