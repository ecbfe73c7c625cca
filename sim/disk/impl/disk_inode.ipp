#pragma once

#include <sim/disk/disk_inode.hpp>

#include <algorithm>

namespace lockstep::sim {
namespace detail {

inline void put(byte_buffer& to, std::uint64_t at, byte_view bytes) {
    const std::size_t end = static_cast<std::size_t>(at) + bytes.size();
    if (to.size() < end) to.resize(end);
    std::copy(bytes.begin(), bytes.end(), to.begin() + static_cast<std::ptrdiff_t>(at));
}

inline void redo(byte_buffer& image, const disk_inode::change& c) {
    if (c.resize) image.resize(static_cast<std::size_t>(c.at));
    else put(image, c.at, c.bytes);
}

inline void undo(byte_buffer& image, const disk_inode::change& c) {
    image.resize(static_cast<std::size_t>(c.old_size));
    if (!c.old_bytes.empty()) put(image, c.at, c.old_bytes);
}

/// A write dirties whole pages, so their other bytes reach the disk too, even if a failed sync had dropped them.
inline void write_back_pages(byte_buffer& image, byte_view cached, const std::deque<disk_inode::change>& changes) {
    for (const auto& c : changes) {
        const std::uint64_t from = c.at / memory_page_bytes * memory_page_bytes;
        const std::uint64_t pages_end = (c.at + c.bytes.size() + memory_page_bytes - 1) / memory_page_bytes;
        const std::uint64_t to = std::min<std::uint64_t>(cached.size(), pages_end * memory_page_bytes);
        if (!c.resize && from < to) put(image, from, cached.subspan(from, to - from));
    }
}

/// Applies a random subset of the write's sectors. Gaps beyond the old end of the file read as zeros.
inline void redo_torn(byte_buffer& image, const disk_inode::change& c, random_generator& random) {
    if (c.resize) return;
    std::uint64_t at = c.at;
    const std::uint64_t end = c.at + c.bytes.size();
    while (at < end) {
        const std::uint64_t next = std::min(end, (at / sector_bytes + 1) * sector_bytes);
        const auto part =
            byte_view(c.bytes).subspan(static_cast<std::size_t>(at - c.at), static_cast<std::size_t>(next - at));
        if (random.one_in(2)) put(image, at, part);
        at = next;
    }
}

/// Loses, keeps or tears each change. Three outcomes are equally likely for a file: all lost, all kept, or a mixture.
inline void redo_some(byte_buffer& image, const std::deque<disk_inode::change>& changes, random_generator& random,
                      unsynced_counts& counts) {
    const std::uint64_t mood = random.below(3);
    for (const auto& c : changes) {
        const std::uint64_t fate = mood == 0 ? 0 : mood == 1 ? 1 : random.below(3);
        ++(fate == 0 ? counts.lost : fate == 1 ? counts.kept : counts.torn);
        if (fate == 1) redo(image, c);
        else if (fate == 2) redo_torn(image, c, random);
        else if (!c.resize && c.at + c.bytes.size() > image.size() && random.one_in(4))
            image.resize(static_cast<std::size_t>(c.at) + c.bytes.size());  // only the size reached the disk
    }
}

/// Applies the changes in order up to a random one, which is torn. The rest are lost.
inline void redo_up_to_one(byte_buffer& image, const std::deque<disk_inode::change>& changes, random_generator& random,
                           unsynced_counts& counts) {
    const std::uint64_t torn = random.below(changes.size());
    for (std::uint64_t i = 0; i < torn; ++i) redo(image, changes[i]);
    redo_torn(image, changes[torn], random);
    counts.kept += torn;
    ++counts.torn;
    counts.lost += changes.size() - torn - 1;
}

/// The forms that ext4, XFS and Btrfs leave of one write. A write in place mixes old and new pages, as long as the
/// file has its `durable_size`. One that extends the file is cut at a page, and may keep its size with zeros.
inline void redo_pages(byte_buffer& image, const disk_inode::change& c, std::size_t durable_size,
                       random_generator& random) {
    if (c.resize) return;
    const std::uint64_t end = c.at + c.bytes.size(), old_size = image.size();
    const auto redo_part = [&](std::uint64_t from, std::uint64_t to) {
        put(image, from,
            byte_view(c.bytes).subspan(static_cast<std::size_t>(from - c.at), static_cast<std::size_t>(to - from)));
    };
    if (end <= old_size) {
        if (old_size != durable_size) return;
        for (std::uint64_t at = c.at; at < end;) {
            const std::uint64_t next = std::min(end, (at / memory_page_bytes + 1) * memory_page_bytes);
            if (random.one_in(2)) redo_part(at, next);
            at = next;
        }
        return;
    }
    const std::uint64_t cut = random.below(end) / memory_page_bytes * memory_page_bytes;
    if (cut > std::max(c.at, old_size)) redo_part(c.at, cut);
    if (random.one_in(2) && end >= image.size() + telling_zeros) image.resize(static_cast<std::size_t>(end));
}

/// Like redo_some(), for a user's file.
inline void redo_some_pages(byte_buffer& image, const std::deque<disk_inode::change>& changes, random_generator& random,
                            unsynced_counts& counts) {
    if (changes.empty()) return;
    const std::size_t durable_size = image.size();
    const std::uint64_t mood = random.below(3);
    const std::uint64_t kept = mood == 0 ? 0 : mood == 1 ? changes.size() : random.below(changes.size());
    const std::uint64_t torn = mood == 2 ? 1 : 0;
    for (std::uint64_t i = 0; i < kept; ++i) redo(image, changes[i]);
    if (torn != 0) redo_pages(image, changes[kept], durable_size, random);
    counts.kept += kept;
    counts.torn += torn;
    counts.lost += changes.size() - kept - torn;
}

/// What a failed sync leaves of a user's file: the last writes lose their bytes. Their sizes stay, since the next sync
/// writes the inode.
inline void redo_sizes(byte_buffer& image, const std::deque<disk_inode::change>& changes, random_generator& random,
                       unsynced_counts& counts) {
    const std::uint64_t kept = random.below(changes.size() + 1);
    for (std::size_t i = 0; i < changes.size(); ++i) {
        const disk_inode::change& c = changes[i];
        const std::size_t end = static_cast<std::size_t>(c.at) + c.bytes.size();
        const bool is_lost = i >= kept && !c.resize;
        if (is_lost) image.resize(std::max(image.size(), end));
        else redo(image, c);
        ++(is_lost ? counts.lost : counts.kept);
    }
}

}  // namespace detail

LOCKSTEP_DECL void disk_inode::set_size(std::uint64_t size) {
    pool->used_bytes += size;
    pool->used_bytes -= content.size();
    content.resize(static_cast<std::size_t>(size));
}

LOCKSTEP_DECL void disk_inode::note(change c) {
    unsynced.push_back(std::move(c));
    if (unsynced.size() <= unsynced_changes_max) return;
    if (durable) detail::redo(*durable, unsynced.front());
    unsynced.pop_front();
}

LOCKSTEP_DECL void disk_inode::write(std::uint64_t at, byte_view bytes) {
    change c;
    c.at = at;
    c.bytes.assign(bytes.begin(), bytes.end());
    c.old_size = content.size();
    if (at < content.size()) {
        ++rewrites;
        const auto from = content.begin() + static_cast<std::ptrdiff_t>(at);
        const auto count = std::min<std::uint64_t>(bytes.size(), content.size() - at);
        c.old_bytes.assign(from, from + static_cast<std::ptrdiff_t>(count));
    }
    if (at + bytes.size() > content.size()) set_size(at + bytes.size());
    detail::put(content, at, bytes);
    if (!unreadable.empty() && !bytes.empty())
        unreadable.erase(unreadable.lower_bound(at / sector_bytes),
                         unreadable.upper_bound((at + bytes.size() - 1) / sector_bytes));
    if (!altered.empty()) altered.erase(altered.lower_bound(at), altered.lower_bound(at + bytes.size()));
    note(std::move(c));
}

LOCKSTEP_DECL void disk_inode::resize(std::uint64_t size) {
    change c;
    c.resize = true;
    ++rewrites;
    c.at = size;
    c.old_size = content.size();
    if (size < content.size()) c.old_bytes.assign(content.begin() + static_cast<std::ptrdiff_t>(size), content.end());
    set_size(size);
    unreadable.erase(unreadable.lower_bound((size + sector_bytes - 1) / sector_bytes), unreadable.end());
    altered.erase(altered.lower_bound(size), altered.end());
    note(std::move(c));
}

LOCKSTEP_DECL void disk_inode::set_rights(inode_rights next, std::int64_t now_ns) {
    const bool has_new_metadata = next.metadata != metadata || metadata != durable_rights.metadata;
    if (has_new_metadata && rights() != durable_rights) passed_rights_.emplace_back(rights(), ctime_ns);
    mode = next.mode;
    metadata = std::move(next.metadata);
    ctime_ns = now_ns;
}

LOCKSTEP_DECL void disk_inode::sync_rights() {
    durable_rights = rights();
    passed_rights_.clear();
}

LOCKSTEP_DECL void disk_inode::go_back_to(const inode_rights& former, std::int64_t former_ctime_ns) {
    mode = former.mode;
    metadata = former.metadata;
    if (!is_directory()) ctime_ns = former_ctime_ns;
}

LOCKSTEP_DECL void disk_inode::sync(bool attributes) {
    if (durable) {
        for (const auto& c : unsynced) detail::redo(*durable, c);
        if (tears_by_pages) detail::write_back_pages(*durable, content, unsynced);
    }
    unsynced.clear();
    if (!attributes) return;
    sync_rights();
    durable_mtime_ns = mtime_ns;
    durable_ctime_ns = ctime_ns;
    stamped_size = content.size();
}

LOCKSTEP_DECL byte_buffer disk_inode::durable_content() {
    if (durable) return std::move(*durable);
    byte_buffer image = content;
    for (auto c = unsynced.rbegin(); c != unsynced.rend(); ++c) detail::undo(image, *c);
    return image;
}

LOCKSTEP_DECL void disk_inode::drop_unsynced() {
    if (!unsynced.empty()) durable = durable_content();
    unsynced.clear();
    if (rights() != durable_rights) go_back_to(durable_rights, durable_ctime_ns);
    passed_rights_.clear();
    if (!is_directory()) mtime_ns = durable_mtime_ns;
}

LOCKSTEP_DECL void disk_inode::sync_failed(random_generator& random, unsynced_counts& counts) {
    byte_buffer image = durable_content();
    const std::size_t durable_size = image.size();
    (tears_by_pages ? detail::redo_sizes : detail::redo_some)(image, unsynced, random, counts);
    if (tears_by_pages && image.size() != durable_size && !has_torn_form(as_text(image))) image = content;
    unsynced.clear();
    durable = std::move(image);
    ++rewrites;
}

LOCKSTEP_DECL void disk_inode::dirty_again() {
    if (durable && *durable != content) note({.bytes = content, .old_size = content.size(), .old_bytes = content});
}

LOCKSTEP_DECL bool disk_inode::lose_power(random_generator& random, unsynced_counts& counts, bool being_synced) {
    bool is_torn = false;
    if (!unsynced.empty() || durable) {
        byte_buffer image = durable_content();
        if (tears_by_pages) detail::redo_some_pages(image, unsynced, random, counts);
        else if (being_synced && !unsynced.empty()) detail::redo_up_to_one(image, unsynced, random, counts);
        else detail::redo_some(image, unsynced, random, counts);
        is_torn = image != content;
        if (is_torn) before_loss = content;
        set_size(image.size());
        content = std::move(image);
        ++rewrites;
    }
    unsynced.clear();
    durable.reset();
    const bool loses_mode = random.one_in(2);
    // A directory's mtime is persisted with its entries: see sim_disk::lose_names().
    const bool loses_mtime = random.one_in(2) && !is_directory();
    if (loses_mtime) mtime_ns = durable_mtime_ns;
    // The ctime reaches the disk with any other field of the inode. Overwritten bytes can reach it without them.
    // A file's rights are never older than the ctime, since one block holds both. Their changes survive in order.
    if (loses_mode && (is_directory() || (loses_mtime && content.size() == stamped_size))) {
        const std::uint64_t kept = passed_rights_.empty() ? 0 : random.below(passed_rights_.size() + 1);
        if (kept == 0) go_back_to(durable_rights, durable_ctime_ns);
        else go_back_to(passed_rights_[kept - 1].first, passed_rights_[kept - 1].second);
    }
    sync(/*attributes=*/true);
    open = writers = 0;
    locked = told_gone = false;
    return is_torn;
}

}  // namespace lockstep::sim
