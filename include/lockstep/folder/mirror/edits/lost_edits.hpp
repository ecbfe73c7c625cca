// What a node needs to make only one conflict copy of a file, however often a user saves it before the cluster's version
// reaches the disk. Pure.
#pragma once

#include <lockstep/folder/mirror/local/staging.hpp>
#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/conflict_mark.hpp>
#include <lockstep/folder/tree/conflict_original.hpp>
#include <lockstep/folder/tree/local_entry.hpp>
#include <lockstep/folder/tree/path.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::sync::detail {

/// The conflict copy that `node` has made of the bytes in `file`, if nobody has changed it since, and if a write of
/// `next_bytes` over `file` would make another one. Null otherwise. Unless the caller knows the copy as `made`, it is
/// found by its name. A record without a version has bytes that may be torn, and their copy stays as it is.
inline const folder::entry* own_conflict_copy(const folder::tree& committed, node_id node,
                                              const folder::local_entry& file, const content_hash& next_bytes,
                                              entry_id made = root_entry) {
    const folder::entry* const winner = committed.find(file.id);
    if (!winner || winner->content_version == file.content_version || winner->hash == next_bytes) return nullptr;
    if (file.content_version == folder::version{}) return nullptr;
    const auto original_of = [&](const folder::entry& e) {
        const bool has_bytes = e.hash == file.hash && e.type == file.type && e.content_version > file.content_version;
        return has_bytes && e.id.session.node == node ? folder::original_name(committed, e.id) : std::string();
    };
    const folder::entry* copy = committed.find(made);
    if (copy) return original_of(*copy).empty() ? nullptr : copy;
    committed.for_each_child(winner->where.parent, [&](const folder::entry& e) {
        if (original_of(e) == winner->where.name) copy = &e;
    });
    return copy;
}

/// Call for a save that amends `copy`. Unless it brings a new mode, it admits only those whom both the copy and the saved
/// file admit: a late edit's copy is private, and a chmod that has closed the file since has not reached the copy.
inline void keep_both_closed(folder::command& save, const folder::entry& copy) {
    if (save.sets_mode) return;
    const std::uint32_t closed_bits = copy.mode & ~save.mode & 0077u;
    save.mode = copy.mode & ~closed_bits;
    save.sets_mode = closed_bits != 0;
}

/// Whether `copy`, even with the `changes` of a save, would lack the owner or ACL of the saved file, which has `mode` and
/// `metadata`. A chown or setfacl since the conflict has reached only the winner. Such a save needs a copy of its own.
inline bool lacks_accounts(const folder::entry& copy, std::uint32_t mode, const folder::shared_metadata& metadata,
                           const folder::metadata_changes& changes = {}) {
    const std::uint32_t shared_bits = mode & copy.mode;  // so that masks do not differ by the mode alone
    const folder::shared_metadata amended = folder::edited(copy.metadata, shared_bits, changes, *metadata);
    return (amended->differences(*folder::edited(metadata, shared_bits)) & (owner_part | acls_part)) != 0;
}

/// `path` as users know it. While one directory takes the place of another, the old one has a temporary name.
inline std::string without_temporary_names(std::string_view path) {
    std::string lasting;
    while (!path.empty()) {
        const auto [name, rest] = folder::split_first(path);
        lasting = folder::join(lasting, name_before_temporary(name).value_or(std::string(name)));
        path = rest;
    }
    return lasting;
}

/// The committed version that the disk had before an edit that is undecided or has lost.
struct edit_base {
    folder::local_entry version;
    entry_id copy{};              ///< the conflict copy of a lost write; root_entry if none is known
    std::string path{};           ///< empty unless the file was removed
    content_hash removed_hash{};  ///< of the bytes that the file had then

    /// Whether `now` has the bytes and the rights of this version.
    bool is_like(const folder::local_entry& now) const {
        return version.type == now.type && version.hash == now.hash && version.mode == now.mode &&
               version.metadata->only(now.metadata->known()) == *now.metadata;
    }
};

class edit_bases {
public:
    /// Call when a write is proposed. The oldest base of the entry stays.
    void overwritten(const folder::local_entry& old) { bases_.try_emplace(old.id, edit_base{old}); }
    /// The base of the next edit of `file`.
    edit_base base_of(const folder::local_entry& file) const {
        return bases_.contains(file.id) ? bases_.at(file.id) : edit_base{file};
    }
    /// Call when the removal of a file with the bytes `hash` is proposed.
    void removed(edit_base base, const content_hash& hash, const std::string& path) {
        const entry_id id = base.version.id;
        forget(id);
        base.path = without_temporary_names(path);
        base.removed_hash = hash;
        removed_from_[base.path] = id;
        bases_[id] = std::move(base);
    }
    /// Call when a write has become a conflict copy.
    void lost(entry_id id, entry_id copy) {
        if (const auto at = bases_.find(id); at != bases_.end()) at->second.copy = copy;
    }
    /// root_entry if none is known.
    entry_id copy_of(entry_id id) const { return bases_.contains(id) ? bases_.at(id).copy : root_entry; }
    /// Call when the edit has won, or the cluster's version is on the disk.
    void forget(entry_id id) {
        const auto at = bases_.find(id);
        if (at == bases_.end()) return;
        if (const auto path = removed_from_.find(at->second.path); path != removed_from_.end() && path->second == id)
            removed_from_.erase(path);
        bases_.erase(at);
    }

    /// Whether `now` has the bytes and the rights of its entry's base.
    bool is_base(const folder::local_entry& now) const {
        const auto at = bases_.find(now.id);
        return at != bases_.end() && at->second.is_like(now);
    }

    // These answer for removals that are undecided or refused.
    bool has_removals() const noexcept { return !removed_from_.empty(); }
    std::optional<edit_base> removal_of(entry_id id) const {
        const auto at = bases_.find(id);
        return at == bases_.end() || at->second.path.empty() ? std::nullopt : std::optional(at->second);
    }
    std::optional<edit_base> removal_at(const std::string& path) const {
        const auto at = removed_from_.find(path);
        return at == removed_from_.end() ? std::nullopt : removal_of(at->second);
    }

private:
    std::map<entry_id, edit_base> bases_;
    std::map<std::string, entry_id> removed_from_;
};

}  // namespace lockstep::sync::detail
