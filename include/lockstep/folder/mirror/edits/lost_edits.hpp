// What a node needs to make only one conflict copy of a file, however often a user saves it before the cluster's version
// reaches the disk. Pure.
#pragma once

#include <lockstep/folder/tree/conflict_mark.hpp>
#include <lockstep/folder/tree/conflict_original.hpp>
#include <lockstep/folder/tree/local_entry.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <map>
#include <optional>
#include <string>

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

/// For each file with an edit that is undecided or has lost: the committed version that the disk had before that edit.
class edit_bases {
public:
    /// Call when a write is proposed. The oldest base of the entry stays.
    void overwritten(const folder::local_entry& old) { bases_.try_emplace(old.id, base{old, {}}); }
    /// Call when a removal is proposed.
    void removed(const folder::local_entry& old, const std::string& path) {
        forget(old.id);
        bases_[old.id] = {old, path};
        removed_from_[path] = old.id;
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
        return at != bases_.end() && is_like(at->second.version, now);
    }
    /// The base of the file that was removed from `path`, if `now` has its bytes and rights.
    std::optional<folder::local_entry> removed_like(const std::string& path, const folder::local_entry& now) const {
        const auto at = removed_from_.find(path);
        if (at == removed_from_.end() || !is_like(bases_.at(at->second).version, now)) return std::nullopt;
        return bases_.at(at->second).version;
    }

private:
    struct base {
        folder::local_entry version;
        std::string path;  ///< empty unless the file was removed
        entry_id copy{};
    };

    static bool is_like(const folder::local_entry& base, const folder::local_entry& now) {
        return base.type == now.type && base.hash == now.hash && base.mode == now.mode &&
               base.metadata->only(now.metadata->known()) == *now.metadata;
    }

    std::map<entry_id, base> bases_;
    std::map<std::string, entry_id> removed_from_;
};

}  // namespace lockstep::sync::detail
