// Decides whether a file that differs after a boot is a user's edit, or may have been torn by a power failure. File
// systems store a new inode and a later ctime before the bytes, so neither proves a whole file. Does no I/O.
#pragma once

#include <lockstep/mirror/local/journal_records.hpp>
#include <lockstep/mirror/local/scan_types.hpp>

#include <cstdint>
#include <set>
#include <utility>

namespace lockstep::sync::detail {

class torn_files {
public:
    torn_files() = default;
    explicit torn_files(const journal_state& state) : boot_(state.boot) {
        for (const auto& [entry, read] : state.read) whole_.emplace(read.inode, read.hash);
    }

    /// Call before a record is erased, or gets another inode. A scan may still find the old one elsewhere.
    void replaced(const local_record& old) {
        if (old.doubted && old.content_version != log_index{}) whole_.emplace(old.disk.inode, old.hash);
    }

    /// Whether this node has read these bytes from this inode before, maybe under another name.
    bool is_whole(const finding& found, const local_record& old, const local_tree& local) const {
        if (whole_.contains({found.disk.inode, found.hash})) return true;
        const known_record moved = local.find_inode(found.disk, old.where.parent);
        return moved && !same_inode(old.disk, found.disk) && moved->hash == found.hash &&
               moved->content_version != log_index{};
    }

    /// For new bytes that are not known to be whole, at the path of `old`: a doubted file, or a link.
    bool may_be_torn(const finding& found, const local_record& old) const {
        const file_status& disk = found.disk;
        if (found.stamped_ahead) return found.looks_torn || boot_.cut_ns != 0;
        if (disk.ctime_ns <= boot_.cut_ns) return true;
        if (disk.ctime_ns <= boot_.boot_ns) return found.looks_torn;
        // A chmod or a chown after the boot does not make a file whole. `cp -p` sets an old mtime too, but seldom one
        // between the last known state and the cut.
        const bool was_written_before_cut = disk.birth_ns <= boot_.cut_ns && disk.mtime_ns <= boot_.cut_ns &&
                                            (disk.mtime_ns >= old.disk.ctime_ns || disk.mtime_ns == old.disk.mtime_ns);
        return boot_.cut_ns != 0 && found.looks_torn && was_written_before_cut;
    }

private:
    boot_times boot_;
    std::set<std::pair<std::uint64_t, content_hash>> whole_;  ///< inode numbers and their contents
};

}  // namespace lockstep::sync::detail
