// Recognises a volume that is older than its records, such as an earlier image of a disk. Its differences from the
// records are no edits, so the node takes the cluster's files there (../taking.hpp). Pure: a part of the scanner.
//
// Each change sets a ctime, and no user can set one back. So a difference proves an older volume in these cases:
//
//   a file or directory has another path, mtime or mode   its ctime is earlier than in its record
//   a known name is gone                                  its directory's ctime is earlier than the birth of that file
//   a name has come or gone                               its directory's ctime is earlier than at the last listing
#pragma once

#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/volumes.hpp>

#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace lockstep::sync {

/// Lifetime: `request` must outlive this object.
class older_volumes {
public:
    /// `root` is the stat result of the replicated directory, and `now_ns` the time on the clock of the files.
    older_volumes(const scan_request& request, const file_status& root, std::int64_t now_ns)
        : request_(request), local_(request.local), root_(root), now_ns_(now_ns) {}

    /// The top directories of the volumes that these findings prove to be older.
    std::set<entry_id> in(const std::vector<finding>& findings) const {
        std::set<entry_id> tops;
        for (const finding& found : findings) {
            if (has_older_inode(found)) tops.insert(top_of(found.path));
            if (has_older_directory(found)) tops.insert(top_of(split_path(found.path).parent));
        }
        return tops;
    }

private:
    using kind = finding::kind;

    /// A listing is not synced, so a power failure can take back the last changes that it has seen.
    static constexpr std::int64_t unsynced_ns_max = 60'000'000'000;
    /// FAT and sshfs give the mtime as the ctime, which `cp -p` sets back. Their times are multiples of this.
    static constexpr std::int64_t coarse_grain_ns = 10'000'000;

    entry_id top_of(const std::string& path) const {
        return local_.resolve(volume_of(local_, path)).value_or(root_entry);
    }

    bool has_older_inode(const finding& found) const {
        if (found.what != kind::changed && found.what != kind::large && found.what != kind::moved) return false;
        const known_record known = local_.find(found.entry);
        if (!known || !same_inode(known->disk, found.disk)) return false;
        const bool differs = found.what == kind::moved || found.disk.mode != known->disk.mode ||
                             (found.disk.type != file_type::directory && found.disk.mtime_ns != known->disk.mtime_ns);
        return differs && is_before(found.disk, known->disk.ctime_ns, 0);
    }

    bool has_older_directory(const finding& found) const {
        const known_record known = local_.find_path(found.path);
        if (!changes_a_name(found, known)) return false;
        const auto parent = local_.resolve(split_path(found.path).parent);
        if (!parent) return false;
        const known_record above = *parent == root_entry ? known_record() : local_.find(*parent);
        const file_status& now = above ? found.directory : root_;
        if (!same_inode(above ? above->disk : local_.root().disk, now)) return false;
        if (known && is_before(now, known->disk.birth_ns, 0)) return true;
        const std::int64_t listed_ns = above ? above->listed_ns : local_.root().listed_ns;
        return now.mtime_ns != listed_ns && is_before(now, listed_ns, request_.follows_cut ? unsynced_ns_max : 0);
    }

    /// Whether the path has another inode than its record `known`. A mount changes no directory.
    static bool changes_a_name(const finding& found, const known_record& known) {
        if (found.disk.mount == mount_point::yes || (known && known->disk.mount == mount_point::yes)) return false;
        switch (found.what) {
            case kind::vanished: return !is_hold_of_mount(found.missing);
            case kind::appeared:
            case kind::moved:
            case kind::changed:
            case kind::large: return !known || !same_inode(known->disk, found.disk);
            default: return false;
        }
    }

    /// If `seen_ns` lies in the future, the clock was set back, and an earlier ctime proves nothing.
    bool is_before(const file_status& disk, std::int64_t seen_ns, std::int64_t slack_ns) const {
        const bool may_be_mtime = disk.ctime_ns == disk.mtime_ns && disk.ctime_ns % coarse_grain_ns == 0;
        return !may_be_mtime && seen_ns > 0 && seen_ns <= now_ns_ &&
               disk.ctime_ns < seen_ns - request_.racy_ns - slack_ns;
    }

    const scan_request& request_;
    const local_tree& local_;
    file_status root_;
    std::int64_t now_ns_;
};

}  // namespace lockstep::sync
