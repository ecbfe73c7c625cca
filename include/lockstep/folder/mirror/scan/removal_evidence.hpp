// Decides whether a missing file was removed by a user. A removal changes the mtime of the file's directory. Files can
// also vanish without that: a volume is unmounted, a mount hides them, or a damaged file system loses them. Such files
// are "held": no removal is proposed, and the other nodes keep them. Blocking: a part of the scanner.
#pragma once

#include <lockstep/folder/mirror/local/mounts.hpp>
#include <lockstep/folder/mirror/scan/mount_point_contents.hpp>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sync {

template <file_system FileSystem>
class removal_evidence {
public:
    using directory = typename FileSystem::directory;

    /// `may_be_older` is as in scan_request. Lifetime: `fs` and `local` must outlive this object.
    removal_evidence(FileSystem& fs, const local_tree& local, bool may_be_older = true)
        : fs_(fs), local_(local), may_be_older_(may_be_older) {}

    /// Finds the volumes in the local tree that are no longer mounted. Call this first.
    void check_mounts(std::shared_ptr<directory> root) {
        root_ = std::move(root);
        away_ = absent_mounts();
        for (const auto& [path, why] : away_) closed_.insert(path);
        local_.for_each_mount_or_held([this](const local_record& record, const std::string& path) {
            const auto away = away_.find(path);
            if (record.held != hold::none) closed_.insert(path);
            // An empty volume has no files to protect. After the unmount, users may remove its mount point, or rename a
            // parent directory.
            const bool is_empty_disk = record.disk.mount == mount_point::yes &&
                                       record.type == folder::entry_type::directory && !local_.has_children(record.id);
            // A directory cannot be removed while a mount covers it. If it is missing now, a user has unmounted the
            // covering file system, so the old reason to hold the directory no longer applies.
            const bool was_covered = record.held == hold::covered && record.disk.mount != mount_point::yes;
            const bool can_be_deleted = is_subvolume(record) && record.held == hold::none && away == away_.end();
            if (is_empty_disk || was_covered || can_be_deleted) return;
            hold_reasons_[path] = away != away_.end()         ? away->second
                                  : record.held == hold::none ? hold::disk_absent
                                                              : record.held;
        });
    }
    /// The known volumes that are unmounted or covered by another mount, by path.
    const std::map<std::string, hold>& away() const noexcept { return away_; }
    /// Mounts that were unmounted since check_mounts(). Findings below them are invalid.
    std::map<std::string, hold> mounts_gone_since() {
        std::map<std::string, hold> gone = absent_mounts();
        std::erase_if(gone, [this](const auto& mount) { return away_.contains(mount.first); });
        return gone;
    }

    /// Whether the path is below an absent volume or a held (missing, but not removed) directory. Scans skip such
    /// paths.
    bool is_out_of_reach(const std::string& path) const { return lies_in_any(folder::split_last(path).first, closed_); }

    /// Whether the path itself is an absent volume, or is held (missing, but not removed). A directory found there is
    /// not the known one, so scans must not list it.
    bool is_closed(const std::string& path) const { return closed_.contains(path); }
    void close(const std::string& path) { closed_.insert(path); }

    /// Checks whether a mount or unmount has hidden `known`. `disk` is the current stat result of `path`. Returns
    /// hold::none if `known` is still there, or if a user replaced it.
    hold why_hidden_by_mount(const local_record& known, const std::string& path, const file_status& disk) const {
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
        // A mount over an empty directory hides no files, so the new volume is replicated as that directory. But an
        // unmounted volume counts as absent even if it was empty: files written into its bare mount point would be
        // hidden by the next mount.
        const bool holds_files = local_.has_children(known.id);
        if (was_mount) return holds_files || !is_mount ? hold::disk_absent : hold::none;
        return is_mount && holds_files ? hold::covered : hold::none;
    }

    /// Returns hold::none if a user removed the entry `missing`, and otherwise the reason to hold it. `directory_now`
    /// is the stat result of the parent directory, taken after the name was found missing.
    hold why_missing(const local_record& missing, const std::string& path, const result<file_status>& directory_now) {
        const hold before = standing_reason(path);
        if (!is_hold_of_mount(before) && in_mount_points().may_have(local_, missing)) return hold::stranded;
        if (before != hold::none) return before;
        // A temporary name of this kind was never on the disk, so the directory's timestamps cannot show its removal.
        if (is_name_of_command(missing.where.name, missing.id)) return hold::none;
        const known_record above = local_.find(missing.where.parent);
        const bool is_covered = above && directory_now && directory_now->mount == mount_point::yes &&
                                above->disk.mount != mount_point::yes && !same_inode(above->disk, *directory_now);
        if (is_covered) return hold::covered;
        if (is_older_copy(missing, directory_now)) return hold::unexplained;
        return was_changed(missing.where.parent, directory_now) ? hold::none : hold::unexplained;
    }

    /// Whether the file `known` was moved into the mount point of an absent disk, and `disk` is a new file at its path.
    bool is_successor_of_stranded(const local_record& known, const file_status& disk) {
        if (known.type == folder::entry_type::directory || same_inode(known.disk, disk)) return false;
        return known.held == hold::stranded || in_mount_points().has_inode(known);
    }

    /// Whether the parent directory's ctime is earlier than the last known ctime of the missing file. A removal would
    /// have made it later. So the file was not removed, and the disk may have been rolled back.
    bool is_older_copy(const local_record& missing, const result<file_status>& directory_now) const {
        const known_record above = local_.find(missing.where.parent);
        return directory_now && (!above || same_inode(above->disk, *directory_now)) &&
               has_gone_back(missing.disk.ctime_ns, *directory_now);
    }

    /// Whether the ctime in `now` is earlier than `seen_ns`, a timestamp that a scan has seen. Users cannot set a ctime,
    /// so the disk was rolled back or has lost names. If `seen_ns` is in the future, the clock was set back, and the ctime
    /// proves nothing.
    bool has_gone_back(std::int64_t seen_ns, const file_status& now) const {
        return may_be_older_ && now.ctime_ns < seen_ns && seen_ns <= fs_.clock_ns();
    }

    /// Whether the directory `id` has changed since a scan last found all its known children. `now` is its stat result.
    bool was_changed(entry_id id, result<file_status> now) {
        for (;;) {
            // Running out of descriptors or memory says nothing about the directory.
            if (!now) return !lockstep::detail::is_shortage(now.error());
            if (id == root_entry) return changed_since(local_.root().listed_ns, *now);
            const known_record known = local_.find(id);
            if (!known) return true;
            if (same_inode(known->disk, *now) || was_copied_up(known->disk, *now))
                return changed_since(known->listed_ns, *now);
            // A different directory is at this path. If a user replaced it (`rm -r d; mkdir d`), that changed the
            // parent's mtime. So check the parent instead.
            id = known->where.parent;
            const auto path = local_.path_of(id);
            auto above =
                path ? fs_.open_directory_at(*root_, *path) : result<directory>(make_error_code(errc::not_found));
            now = above ? fs_.status(*above) : result<file_status>(above.error());
        }
    }

private:
    /// A mount point cannot be removed, nor can a directory that contains one. Entries that are held stay held.
    hold standing_reason(const std::string& path) const {
        if (const auto at = hold_reasons_.find(path); at != hold_reasons_.end()) return at->second;
        const auto below = hold_reasons_.lower_bound(path + "/");
        return below != hold_reasons_.end() && lies_in(below->first, path) ? below->second : hold::none;
    }
    const mount_point_contents& in_mount_points() {
        if (!in_mount_points_) in_mount_points_.emplace(fs_, *root_, away_);
        return *in_mount_points_;
    }

    /// Whether overlayfs replaced a directory of a lower layer by a copy. It does so before the first change in the
    /// directory. The copy keeps the inode number, but gets a new birth time.
    static bool was_copied_up(const file_status& known, const file_status& now) noexcept {
        return now.inode == known.inode && now.type == known.type && known.birth_ns != 0 &&
               now.birth_ns > known.ctime_ns && now.mtime_ns >= now.birth_ns;
    }
    bool changed_since(std::int64_t listed_ns, const file_status& now) const {
        return listed_ns == 0 || (now.mtime_ns != listed_ns && !has_gone_back(listed_ns, now));
    }

    std::map<std::string, hold> absent_mounts() {
        std::map<std::string, hold> absent;
        local_.for_each_mount_or_held([&](const local_record& record, const std::string& path) {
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
    bool may_be_older_;
    std::shared_ptr<directory> root_;
    std::map<std::string, hold> away_;  ///< known volumes that are unmounted or covered
    std::set<std::string> closed_;      ///< paths that scans must not enter: see is_closed()
    /// For mount points and entries that are already held: the result of why_missing() if the path is missing.
    std::map<std::string, hold> hold_reasons_;
    std::optional<mount_point_contents> in_mount_points_;  ///< listed at the first use
};

}  // namespace lockstep::sync
