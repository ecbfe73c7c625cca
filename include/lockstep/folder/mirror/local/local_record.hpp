// What this node knows of one file, directory or link on its disk, and how stat results are compared with that.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/folder/mirror/local/rights_fit.hpp>
#include <lockstep/folder/tree/local_entry.hpp>

#include <cstdint>
#include <optional>

namespace lockstep::sync {

/// Why a file or directory is held: it is missing on this node, but there is no evidence that a user removed it. The
/// node proposes no removal for it, so the other nodes keep it.
enum class hold : std::uint8_t {
    none,
    disk_absent,  ///< the entry is on a volume that is not mounted
    covered,      ///< another file system is mounted over the entry
    unexplained,  ///< the name is missing, but the timestamps of its directory show no removal
    stranded,     ///< the entry was moved into the mount point of an absent volume
};

/// Whether the hold ends by itself once the right file systems are mounted.
inline bool is_hold_of_mount(hold why) noexcept { return why == hold::disk_absent || why == hold::covered; }

/// What this node last saw or wrote of one file, directory or link. `disk` is the stat result from that time.
/// `stamps_trusted`: any later write changes the timestamps in `disk`. If false, the next scan hashes the file again.
/// `doubted`: the machine has rebooted since, or the files were restored from a backup. A different content may then be
/// damage instead of an edit.
struct local_record : folder::local_entry {
    file_status disk;
    bool stamps_trusted = true;
    bool doubted = false;
    bool maybe_open = false;  ///< the kernel could not say whether the file is open; not stored in the journal
    hold held = hold::none;
    /// For a directory: its mtime when a scan last found all its known children. 0: unknown.
    std::int64_t listed_ns = 0;
    /// For the top directory of a volume: the number that identifies the volume (volume_identity.hpp). 0: unknown.
    std::uint64_t volume = 0;
    bool subvolume = false;  ///< `volume` identifies a Btrfs subvolume, not a mounted file system
    /// The next scan reads the file, and other bytes are damage unless something shows a write.
    bool suspect = false;
    /// The metadata that the disk had, in this machine's numbers. Only a difference from it is an edit. An unknown part
    /// was never compared, and yields to the cluster.
    folder::shared_metadata seen{};
    /// The stat result has survived a boot, but nobody has read the file since. A power failure can keep the bytes of a
    /// write and lose its timestamps, so the file is read before it is replaced (folder/spares/boot_check.hpp).
    bool unverified = false;
    /// Set if this machine lacks accounts of `metadata`. Then `mode` and `metadata` are still as in the cluster, while
    /// `disk.mode` and `seen` have the stand-ins and the narrowed rights.
    shared_fit fit{};
    /// The bits of `disk.mode` that `mode` lacks, because they are meant for a group or ACL that stays on this node.
    std::uint32_t local_bits = 0;
    friend bool operator==(const local_record&, const local_record&) = default;
};

/// The mode that a step with this record sets.
inline std::uint32_t mode_on_disk(const local_record& record) noexcept {
    return (record.fit ? record.mode & ~record.fit->closed_bits : record.mode) | record.local_bits;
}

/// The local bits of `old` that outlast a step to the committed `mode`. They stay unless a user of another node has
/// changed the rights of group or others, or has taken the same right from the owner.
inline std::uint32_t lasting_local_bits(const local_record& old, std::uint32_t mode) noexcept {
    if (((old.mode ^ mode) & 077) != 0) return 0;
    const std::uint32_t lost_by_owner = (old.mode & ~mode) >> 6 & 7;
    return old.local_bits & ~(lost_by_owner << 3 | lost_by_owner);
}

/// Call when the file has just been read or written.
inline void forget_doubts(local_record& record) noexcept {
    record.doubted = record.suspect = record.unverified = false;
}

/// Whether a write since the file was last read would show in its inode, size or mtime, unless a program hides it. That
/// is not so for a file that was read while it was open, or within the clock tick of its last write.
inline bool writes_leave_trace(const local_record& record) noexcept {
    return record.stamps_trusted || record.suspect || record.doubted;
}

/// Call when a file has got a new ctime, as by chmod or rename. That could hide a write, but is no sign of one.
inline void demand_read(local_record& record) noexcept {
    record.suspect = record.type == folder::entry_type::file && writes_leave_trace(record);
    record.stamps_trusted = false;
}

/// Whether the directory has a sticky bit that is not sent yet, as in a record that was stored before 0.6.
inline bool has_unsent_sticky_bit(const local_record& record) noexcept {
    return record.type == folder::entry_type::directory && (record.disk.mode & ~record.mode & folder::sticky_bit) != 0;
}

/// The `mode` with which `record` describes a file that has `disk_mode`.
inline std::uint32_t recorded_mode(const local_record& record, std::uint32_t disk_mode) noexcept {
    return disk_mode & ~record.local_bits & (has_unsent_sticky_bit(record) ? 0777 : folder::mode_bits_of(record.type));
}

/// Whether some attributes are too large to be sent, or this disk has refused some.
inline bool has_unequal_xattrs(const local_record& record) {
    return record.seen &&
           (!record.seen->oversized.empty() || (record.seen->differences(*record.metadata) & xattrs_part) != 0);
}

/// A "local version" is a file on a reader whose content does not come from the cluster. Its record has a size that no
/// file has. So no comparison finds the file unchanged, and nothing deletes it, even after a restart.
inline constexpr std::uint64_t local_version_size = ~std::uint64_t{0};
inline bool is_local_version(const local_record& record) noexcept { return record.size == local_version_size; }
inline void make_local_version(local_record& record) noexcept {
    record.size = local_version_size;
    record.stamps_trusted = false;
}

/// The result of a lookup in the local tree: a copy of the record, or nothing.
using known_record = std::optional<local_record>;

/// The inode number of the top directory of each Btrfs subvolume, and of each mounted Btrfs.
inline constexpr std::uint64_t btrfs_top_inode = 256;

/// Whether the record describes the top directory of a Btrfs subvolume. Unlike other volumes, a subvolume is part of
/// the file system around it, and cannot be unmounted.
inline bool is_subvolume(const local_record& record) noexcept { return record.subvolume && record.volume != 0; }

/// Whether two stat results are of the same inode. The birth time reveals a reused inode number.
inline bool same_inode(const file_status& a, const file_status& b) noexcept {
    return a.inode == b.inode && a.birth_ns == b.birth_ns && a.type == b.type;
}

/// Whether two stat results show that the file was written or replaced in between.
inline bool shows_write(const file_status& a, const file_status& b) noexcept {
    return !same_inode(a, b) || a.size != b.size || a.mtime_ns != b.mtime_ns;
}

/// Whether a chmod, chgrp or setfacl has outdated what a scan has concluded from the accounts of `scanned`.
inline bool has_other_rights(const file_status& scanned, const file_status& now) noexcept {
    return scanned.accounts.is_known() && (scanned.mode != now.mode || scanned.accounts != now.accounts);
}

/// Whether no write or chmod happened between two stat results. Ignores the ctime, which a rename changes too.
inline bool same_state_but_ctime(const file_status& a, const file_status& b) noexcept {
    return !shows_write(a, b) && a.mode == b.mode;
}
/// Whether no write, chmod or rename happened between two stat results.
inline bool same_state(const file_status& a, const file_status& b) noexcept {
    return same_state_but_ctime(a, b) && a.ctime_ns == b.ctime_ns;
}

/// Whether the stat result `now` proves that no program has written to the file since `known`.
inline bool rules_out_writes(const local_record& known, const file_status& now) noexcept {
    return known.stamps_trusted && same_state(known.disk, now);
}
/// Whether a scan that finds the stat result `now` must read the file.
inline bool needs_read(const local_record& known, const file_status& now) noexcept {
    return known.suspect || !rules_out_writes(known, now);
}

/// Whether the same file may be at another path too, through a hard link or a bind mount.
inline bool may_have_more_names(const file_status& disk) noexcept {
    return disk.links > 1 || (disk.type == file_type::regular && disk.mount == mount_point::yes);
}

/// Whether two stat results show the same, unchanged file or the same directory. For a directory only the inode is
/// compared, since its timestamps and size change whenever a name is added or removed.
inline bool same_thing(const file_status& a, const file_status& b) noexcept {
    return a.type == file_type::directory ? same_inode(a, b) : same_state(a, b);
}
inline bool same_thing_but_ctime(const file_status& a, const file_status& b) noexcept {
    return a.type == file_type::directory ? same_inode(a, b) : same_state_but_ctime(a, b);
}

}  // namespace lockstep::sync
