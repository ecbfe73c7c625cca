// An inode of a simulated disk: its visible state, and the durable state that survives a power failure.
#pragma once

#include <sim/disk/inode_rights.hpp>
#include <sim/disk/volume.hpp>

#include <lockstep/base/config.hpp>
#include <lockstep/base/random.hpp>
#include <lockstep/concepts/file_system.hpp>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Counts the outcomes of unsynced changes after power failures and failed syncs.
struct unsynced_counts {
    std::uint64_t kept = 0;
    std::uint64_t lost = 0;
    std::uint64_t torn = 0;  ///< writes of which only some sectors reached the disk
    std::uint64_t names_kept = 0;
    std::uint64_t names_lost = 0;
};

/// `mode` includes the ACLs. `torn` and `lost_rights`: a power failure has changed the content, or the rights.
enum class inode_change : std::uint8_t { content, mtime, torn, mode, owner, xattrs, lost_rights };
inline bool is_of_rights(inode_change how) noexcept { return how >= inode_change::mode; }

struct disk_inode {
    disk_inode(std::shared_ptr<volume> file_system, std::uint64_t unique, file_type kind, const inode_rights& first,
               std::int64_t now_ns)
        : pool(std::move(file_system)), serial(unique), type(kind), mode(first.mode), metadata(first.metadata),
          durable_rights(first), mtime_ns(now_ns), ctime_ns(now_ns), birth_ns(now_ns), durable_mtime_ns(now_ns),
          durable_ctime_ns(now_ns) {
        if (pool->free.empty()) number = pool->next++;
        else number = pool->free.extract(pool->free.begin()).value();
    }
    ~disk_inode() {
        pool->used_bytes -= content.size();
        if (birth_ns != pool->power_lost_ns) pool->free.insert(number);
    }
    disk_inode(const disk_inode&) = delete;
    disk_inode& operator=(const disk_inode&) = delete;

    /// A change of the content that is not durable yet, and how to undo it.
    struct change {
        bool resize = false;
        std::uint64_t at = 0;  ///< offset of a write, or new size of a resize
        byte_buffer bytes;
        std::uint64_t old_size = 0;
        byte_buffer old_bytes;  ///< the previous content, starting at `at`
    };

    LOCKSTEP_DECL void write(std::uint64_t at, byte_view bytes);
    LOCKSTEP_DECL void resize(std::uint64_t size);
    inode_rights rights() const { return {mode, metadata}; }
    LOCKSTEP_DECL void set_rights(inode_rights next, std::int64_t now_ns);
    LOCKSTEP_DECL void sync_rights();
    /// fdatasync, and fsync if `attributes`.
    LOCKSTEP_DECL void sync(bool attributes);
    /// Call just before lose_power(), which then keeps no unsynced change.
    LOCKSTEP_DECL void drop_unsynced();
    /// Simulates a failed sync: only some changes reach the disk, but the kernel marks all of them clean.
    LOCKSTEP_DECL void sync_failed(random_generator& random, unsynced_counts& counts);
    /// Has the next sync write the bytes that a failed one has dropped.
    LOCKSTEP_DECL void dirty_again();
    /// Simulates a power failure: each unsynced change is lost, kept or torn at sector boundaries. If `being_synced`,
    /// the first changes are kept, the next is torn, and the rest are lost. Users' files always tear in that order, and
    /// by pages. Returns whether the content changed.
    LOCKSTEP_DECL bool lose_power(random_generator& random, unsynced_counts& counts, bool being_synced = false);

    /// Makes reads at offset `at` return `bytes` instead of the true content.
    void alter(std::uint64_t at, byte_view bytes) {
        for (std::size_t i = 0; i < bytes.size() && at + i < content.size(); ++i) {
            const std::byte wrong = content[static_cast<std::size_t>(at) + i] ^ bytes[i];
            if (wrong == std::byte{0}) altered.erase(at + i);
            else altered[at + i] = wrong;
        }
    }

    bool is_directory() const noexcept { return type == file_type::directory; }
    /// Returns the durable content, or an empty view if the file has unsynced changes.
    byte_view synced_bytes() const noexcept {
        if (!unsynced.empty()) return {};
        return durable ? byte_view(*durable) : byte_view(content);
    }
    bool has_synced_content() const noexcept {
        return (unsynced.empty() && !durable) || equal(synced_bytes(), content);
    }

    std::shared_ptr<volume> pool;  ///< the file system that contains this inode
    std::uint64_t serial;          ///< never reused, unlike `number`
    std::uint64_t number = 0;
    file_type type;
    std::uint32_t mode;
    inode_metadata metadata;
    inode_rights durable_rights;
    std::int64_t mtime_ns;
    std::int64_t ctime_ns;
    std::int64_t birth_ns;
    std::int64_t durable_mtime_ns;
    std::int64_t durable_ctime_ns;
    std::uint64_t stamped_size = 0;  ///< the size when the timestamps were last synced
    std::uint64_t links = 0;         ///< number of hard links
    std::uint64_t open = 0;          ///< number of open descriptors
    std::uint64_t writers = 0;       ///< descriptors open for writing
    std::uint64_t times_opened = 0;
    bool locked = false;
    bool tears_by_pages = false;  ///< a user has written the file
    bool top = false;             ///< the root of its file system
    bool out_of_use = false;      ///< users avoid this directory, because a missing or extra mount hides their files
    bool told_gone = false;       ///< watchers were notified of the deletion
    std::uint64_t rewrites = 0;   ///< counts the changes of the content, except appends
    std::uint64_t mark = 0;       ///< visit marker for the disk's current traversal

    byte_buffer content;  ///< for a symlink, its target
    std::map<std::string, std::shared_ptr<disk_inode>, std::less<>> entries;
    // A directory's parent and name. They are kept after removal, because events of an open directory still use them.
    std::weak_ptr<disk_inode> parent;
    std::string name;
    std::shared_ptr<disk_inode> covered;  ///< for a mounted root, the directory that it is mounted over

    std::deque<change> unsynced;
    // Media damage, which lasts until the range is rewritten. `content` still holds the correct bytes.
    std::set<std::uint64_t> unreadable;          ///< sector numbers
    std::map<std::uint64_t, std::byte> altered;  ///< XOR masks applied to reads, by offset
    std::optional<byte_buffer> before_loss;      ///< the content before the last power failure that changed it
    std::optional<byte_buffer> durable;          ///< the durable content, if undoing `unsynced` does not yield it

private:
    byte_buffer durable_content();
    void note(change c);
    void set_size(std::uint64_t size);
    void go_back_to(const inode_rights& former, std::int64_t former_ctime_ns);

    /// The states between the durable rights and the present ones, with their ctimes. None of a mere series of chmods.
    std::vector<std::pair<inode_rights, std::int64_t>> passed_rights_;
};
using inode_ptr = std::shared_ptr<disk_inode>;

/// Calls `f` for each regular file at or below `inode`, once per hard link.
template <class F>
void for_each_file(const disk_inode& inode, const F& f) {
    if (inode.type == file_type::regular) f(inode);
    for (const auto& [name, below] : inode.entries) for_each_file(*below, f);
}

/// Calls `f(path, inode)` for all that users see below a directory, parents first. Each path begins with `prefix`.
template <class F>
void for_each_visible(const disk_inode& directory, const std::string& prefix, const F& f) {
    for (const auto& [name, below] : directory.entries) {
        if (name == ".lockstep") continue;  // the node's own directory, in the root and on each mounted disk
        f(prefix + name, *below);
        for_each_visible(*below, prefix + name + "/", f);
    }
}

inline constexpr std::size_t sector_bytes = 512;
inline constexpr std::size_t memory_page_bytes = 4096;
/// Fewer zeros at the end of a file cannot be told from a user's.
inline constexpr std::size_t telling_zeros = 16;

/// Whether a power failure can give a user's file this form, unless it has mixed the pages of two versions.
inline bool has_torn_form(std::string_view bytes) {
    const auto is_zero = [](std::string_view part) { return part.find_first_not_of('\0') == part.npos; };
    for (std::size_t at = 0; at + memory_page_bytes <= bytes.size(); at += memory_page_bytes)
        if (is_zero(bytes.substr(at, memory_page_bytes))) return true;
    return bytes.size() % memory_page_bytes == 0 ||
           is_zero(bytes.substr(bytes.size() - std::min(bytes.size(), telling_zeros)));
}

/// Beyond this number of unsynced changes, the oldest are written back, as a kernel may do at any time.
inline constexpr std::size_t unsynced_changes_max = 512;

}  // namespace lockstep::sim

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <sim/disk/impl/disk_inode.ipp>
#endif
