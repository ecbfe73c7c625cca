// Decides whether a file that differs after a boot is a user's edit, or may have been torn by a power failure. File
// systems store a new inode and new timestamps before the bytes, and clocks are wrong after many boots. So only the
// bytes decide. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/local/journal_records.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/torn_bytes.hpp>
#include <lockstep/folder/tree/command.hpp>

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
    explicit torn_files(const journal_state& state) : was_cut_(state.was_cut) {
        for (const auto& [entry, read] : state.read) whole_[{read.inode, read.hash}] = read.mtime_ns;
    }

    /// Call when a volume was mounted anew under the running node.
    void cut() noexcept { was_cut_ = true; }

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

    /// For new bytes that are not known to be whole, at the path of the doubted record `old`.
    bool may_be_torn(const finding& found, const local_record& old) const {
        // A file that was overwritten in place may mix old and new pages, which no form reveals.
        const bool may_be_mixed = same_inode(old.disk, found.disk) && found.size == old.size && old.size > page_bytes;
        return found.looks_torn || (was_cut_ && may_be_mixed);
    }

private:
    bool was_cut_ = false;
    std::map<std::pair<std::uint64_t, content_hash>, std::int64_t> whole_;  ///< mtimes, by inode number and content
};

}  // namespace lockstep::sync::detail
