// Tells the metadata that a crash has left from a user's later change. A part that a crash explains becomes unknown in
// the record. No scan then proposes it, and the writer sets the committed one. Blocking.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/local/set_metadata.hpp>
#include <lockstep/folder/mirror/recovery/disk.hpp>

#include <algorithm>
#include <vector>

namespace lockstep::sync::detail {

/// The parts of `now` of which each piece stems from one of `versions`. A piece is what one call sets.
inline metadata_parts parts_made_of(const file_metadata& now, const std::vector<file_metadata>& versions) {
    const auto had = [&](metadata_parts part, auto piece_of) {
        return std::ranges::any_of(versions, [&](const file_metadata& version) {
            return (version.known() & now.known() & part) != 0 && piece_of(version) == piece_of(now);
        });
    };
    const auto had_xattr = [&](const auto& one) {
        return had(xattrs_part, [&](const file_metadata& m) {
            return m.xattrs->contains(one.first) ? std::optional(m.xattrs->at(one.first)) : std::nullopt;
        });
    };
    const auto had_xattrs_of = [&](const file_metadata& m) {
        return !m.xattrs || std::ranges::all_of(*m.xattrs, had_xattr);
    };
    const bool had_owner = had(owner_part, [](const file_metadata& m) { return m.owner; });
    const bool had_acls = had(acls_part, [](const file_metadata& m) { return m.acls->access; }) &&
                          had(acls_part, [](const file_metadata& m) { return m.acls->defaults; }) &&
                          had(acls_part, [](const file_metadata& m) { return m.acls->setgid; });
    const bool had_xattrs = had_xattrs_of(now) && std::ranges::all_of(versions, had_xattrs_of);
    return (had_owner ? owner_part : 0) | (had_acls ? acls_part : 0) | (had_xattrs ? xattrs_part : 0);
}

template <file_system FileSystem>
result<file_metadata> metadata_at(recovering_disk<FileSystem>& disk, const std::string& path, metadata_parts parts) {
    if constexpr (stores_metadata<FileSystem>) {
        const split_path at(path);
        auto parent = disk.open(at.parent);
        auto file = parent ? conclusive(disk.fs.open_entry(*parent, at.name)) : parent.error();
        return file ? conclusive(disk.fs.read_metadata(*file, parts)) : file.error();
    }
    return make_error_code(errc::unsupported);
}

/// Forgets the parts that differ at `path` and stem from `versions`, or all parts if the file cannot be read.
template <file_system FileSystem>
void forget_remains(recovering_disk<FileSystem>& disk, const std::string& path, local_record& record,
                    const std::vector<file_metadata>& versions) {
    const auto now = metadata_at(disk, path, record.seen->known());
    record.seen = record.seen->only(now ? ~(now->differences(*record.seen) & parts_made_of(*now, versions)) : 0);
}

/// Accounts for a change in place to `wanted` that may have stopped after any call of set_metadata().
template <file_system FileSystem>
void take_half_change(recovering_disk<FileSystem>& disk, const std::string& path, const file_status& now,
                      const local_record& wanted, local_record& record) {
    if (!wanted.seen) return;
    const disk_rights from{record.disk.mode, *record.seen}, to{wanted.mode, *folder::edited(wanted.seen, wanted.mode)};
    const auto masked = [](disk_rights rights) {
        if (rights.has_acl()) rights.metadata.acls->access.back().rights = 0;
        return rights.metadata;
    };
    forget_remains(disk, path, record, {from.metadata, masked(from), masked(to), to.metadata});

    // The ACLs of a file that was never compared are unknown.
    const std::uint32_t between = mode_between(from, to) & 0777, permissions = now.mode & 0777;
    const bool is_narrowed =
        to.metadata.owner && (permissions == between || (!from.metadata.acls && permissions == (between & 0700)));
    const bool is_opened = from.metadata.xattrs != to.metadata.xattrs && now.mode == (from.mode | owner_writes);
    if (!is_narrowed && !is_opened && permissions != (to.mode & 0777)) return;
    sometimes(probe::attributes_set_unrecorded, record.disk.mode != now.mode);
    record.mode = recorded_mode(record, now.mode);
    record.disk.mode = now.mode;
}

/// Call after take_half_change() if `wanted` is fitted. If the file has the accounts of that step, the record must say so.
/// Otherwise a user's chmod would send the stand-ins and the narrowed ACL along. The step is taken again in any case.
template <file_system FileSystem>
void take_fit(recovering_disk<FileSystem>& disk, const std::string& path, const file_status& now,
              const local_record& wanted, local_record& record) {
    constexpr metadata_parts rights_parts = owner_part | acls_part;
    const auto unmasked = [](file_metadata value) {
        if (value.acls && !value.acls->access.empty()) value.acls->access.pop_back();
        return value;
    };
    const auto present = metadata_at(disk, path, rights_parts);
    if (!present || unmasked(*present).differences(unmasked(*wanted.seen)) != 0) return;
    const bool has_users_mode = record.disk.mode != now.mode;
    const metadata_parts parts = rights_parts & wanted.seen->known();
    const metadata_parts explained = parts & ~record.seen->known();
    record.seen = record.seen->with(parts, *wanted.seen).with(has_users_mode ? 0 : explained, *present);
    record.metadata = record.metadata->with(parts, *wanted.metadata);
    if (has_users_mode) record.disk.mode = (record.disk.mode & ~01777u) | mode_on_disk(wanted);
    if ((record.disk.mode & 01777) == mode_on_disk(wanted)) record.mode = wanted.mode;
    record.fit = wanted.fit;
    record.has_outdated_rights = true;
}

/// A node that does not read a part misses its changes. If it gets the option again, the cluster's value counts.
inline void forget_parts_beyond(folder::metadata_scope scope, local_tree& records) {
    const local_tree before = records;
    before.for_each([&](local_record record) {
        if ((record.seen->known() & ~scope.parts()) == 0) return;
        record.seen = record.seen->only(scope.parts());
        records.put(record);
    });
}

}  // namespace lockstep::sync::detail
