// Decides whether a file that differs after a boot is a user's edit, or may have been torn by a power failure. File
// systems store a new inode and a later ctime before the bytes, so neither proves a whole file. Does no I/O.
#pragma once

#include <lockstep/folder/command.hpp>
#include <lockstep/mirror/local/journal_records.hpp>
#include <lockstep/mirror/local/scan_types.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

namespace lockstep::sync::detail {

/// Whether the command keeps torn or damaged bytes as a conflict copy, so that the cluster's version returns.
inline bool yields_to_cluster(const folder::command& command) noexcept {
    const bool overwrites = command.what == folder::operation::write || command.what == folder::operation::replace;
    return overwrites && command.content_base == log_index{};
}

class torn_files {
public:
    torn_files() = default;
    explicit torn_files(const journal_state& state) : boot_(state.boot) {
        for (const auto& [entry, read] : state.read) whole_[{read.inode, read.hash}] = read.mtime_ns;
    }

    /// Call before a record is erased, or gets another inode. A scan may still find the old one elsewhere.
    void replaced(const local_record& old) {
        if (old.doubted && old.content_version != log_index{}) whole_[{old.disk.inode, old.hash}] = old.disk.mtime_ns;
    }

    /// A content other than that of `known` that an earlier run has read from its inode.
    std::optional<whole_record> unsent_content(const local_record& known) const {
        for (auto at = whole_.lower_bound({known.disk.inode, {}}); at != whole_.end(); ++at) {
            const auto& [inode, hash] = at->first;
            if (inode != known.disk.inode) break;
            if (hash != known.hash) return whole_record{known.id, inode, hash, at->second};
        }
        return std::nullopt;
    }

    /// Whether this node has read these bytes from this inode before, maybe under another name.
    bool is_whole(const finding& found, const local_record& old, const local_tree& local) const {
        // Each file begins empty. One that was written since the read has lost its bytes.
        const auto is_as_read = [&](std::int64_t mtime_ns) {
            return found.disk.size != 0 || found.disk.mtime_ns == mtime_ns;
        };
        const auto read = whole_.find({found.disk.inode, found.hash});
        if (read != whole_.end() && is_as_read(read->second)) return true;
        const known_record moved = local.find_inode(found.disk, old.where.parent);
        return moved && !same_inode(old.disk, found.disk) && moved->hash == found.hash &&
               moved->content_version != log_index{} && is_as_read(moved->disk.mtime_ns);
    }

    /// For new bytes that are not known to be whole, at the path of `old`: a doubted file, or a link.
    bool may_be_torn(const finding& found, const local_record& old) const {
        const file_status& disk = found.disk;
        if (found.stamped_ahead) return found.looks_torn || boot_.cut_ns != 0;
        if (disk.ctime_ns <= boot_.cut_ns) return true;
        if (disk.ctime_ns <= boot_.boot_ns) return found.looks_torn;
        return found.looks_torn && has_bytes_from_before_boot(disk, old.disk);
    }

private:
    /// For a ctime after the boot. A chmod, a chown or a rename does not make a file whole, but `cp -p` does, and leaves
    /// an old mtime too. Where both are possible, an empty file is torn, and one that only ends in zeros is whole.
    bool has_bytes_from_before_boot(const file_status& now, const file_status& old) const {
        if (now.birth_ns > boot_.boot_ns || now.mtime_ns > boot_.boot_ns) return false;
        if (now.mtime_ns == old.mtime_ns) return true;
        const bool was_made_before_boot = now.birth_ns != 0 && !same_inode(now, old);
        const bool is_newer = now.mtime_ns >= old.ctime_ns;
        return now.size == 0 ? was_made_before_boot || is_newer : was_made_before_boot && is_newer && boot_.cut_ns != 0;
    }

    boot_times boot_;
    std::map<std::pair<std::uint64_t, content_hash>, std::int64_t> whole_;  ///< mtimes, by inode number and content
};

}  // namespace lockstep::sync::detail
