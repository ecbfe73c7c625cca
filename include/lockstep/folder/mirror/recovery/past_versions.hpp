// Recognises committed files that the journal does not describe, because it was damaged, lost or restored from a backup.
// They would look like users' edits, and bring back what the cluster has changed since. The log has their versions.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/mirror/local/path_statuses.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// The committed versions that a disk may hold.
class past_versions {
public:
    folder::tree oldest{};
    folder::tree newest{};

    /// Call for each command between the two trees. `after` is its result.
    void add(const folder::tree& after, const std::vector<entry_id>& touched) {
        for (const entry_id id : touched)
            if (folder::shared_entry e = after.share(id)) between_[e->where].push_back(std::move(e));
    }

    /// The newest comes first.
    std::vector<const folder::entry*> at(const folder::placement& where) const {
        std::vector<const folder::entry*> all;
        if (const folder::entry* const e = oldest.find_at(where)) all.push_back(e);
        if (const auto found = between_.find(where); found != between_.end())
            for (const folder::shared_entry& e : found->second) all.push_back(e.get());
        if (const folder::entry* const e = newest.find_at(where)) all.push_back(e);
        std::ranges::reverse(all);
        return all;
    }

private:
    std::map<folder::placement, std::vector<folder::shared_entry>> between_;
};

namespace detail {

/// Gives a record to each file that has the place and the content of a past version. The next scan reads those files.
template <file_system FileSystem>
class past_files {
    using directory = typename FileSystem::directory;

public:
    past_files(FileSystem& fs, directory& root, local_tree local, const past_versions& past)
        : fs_(fs), root_(root), local_(std::move(local)), past_(past), paths_(fs, root) {}

    local_tree run() {
        for (std::vector<entry_id> todo{root_entry}; !todo.empty();) {
            const entry_id parent = todo.back();
            todo.pop_back();
            match_children(parent, todo);
        }
        return std::move(local_);
    }

private:
    struct found_file {
        directory& parent;
        folder::placement where;
        file_status disk;
    };

    void match_children(entry_id parent, std::vector<entry_id>& directories) {
        const auto path = local_.path_of(parent);
        auto here = path ? conclusive(fs_.open_directory_at(root_, *path)) : make_error_code(errc::not_found);
        const auto items = here ? conclusive(fs_.list(*here)) : here.error();
        if (!items) return;
        for (const directory_item& item : *items) {
            const auto now = conclusive(fs_.status_at(*here, item.name));
            if (!now || now->type == file_type::other) continue;
            const found_file file{*here, {parent, item.name}, *now};
            if (is_out_of_reach(file)) continue;
            match(file);
            const known_record record = local_.find_at(file.where);
            if (record && record->type == folder::entry_type::directory) directories.push_back(record->id);
        }
    }

    /// A bare mount point, or a mount over a recorded directory, says nothing about the recorded files.
    bool is_out_of_reach(const found_file& file) const {
        const known_record known = local_.find_at(file.where);
        if (!known || same_inode(known->disk, file.disk)) return false;
        return known->held != hold::none || known->disk.mount == mount_point::yes ||
               file.disk.mount == mount_point::yes;
    }

    void match(const found_file& file) {
        const known_record known = local_.find_at(file.where);
        const std::vector<const folder::entry*> versions = past_.at(file.where);
        if (known && known->stamps_trusted && same_thing(known->disk, file.disk) &&
            !may_have_later_rights(*known, file, versions))
            return;
        const auto version =
            std::ranges::find_if(versions, [&](const folder::entry* e) { return is_version(file, *e); });
        if (version == versions.end() || (known && describes(*known, **version))) return;
        const bool is_recorded = known && known->disk.mode == file.disk.mode;
        put(**version, file.disk, !is_recorded && is_users_mode(file.disk, **version, versions));
    }

    /// A user's chmod that takes rights away must stay. Any other mode yields to the committed one.
    static bool is_users_mode(const file_status& disk, const folder::entry& e,
                              const std::vector<const folder::entry*>& versions) {
        const std::uint32_t mode = disk.mode & folder::mode_bits_of(e.type);
        if (e.type == folder::entry_type::symlink || folder::wider_bits(e.mode, mode) == 0) return false;
        return folder::wider_bits(mode, e.mode) == 0 || !std::ranges::contains(versions, mode, &folder::entry::mode);
    }

    /// No timestamp shows that a directory's rights have changed.
    static bool may_have_later_rights(const local_record& known, const found_file& file,
                                      const std::vector<const folder::entry*>& versions) {
        return known.type == folder::entry_type::directory &&
               (known.disk.mode != file.disk.mode ||
                (!versions.empty() && versions.front()->metadata != known.metadata));
    }

    static bool describes(const local_record& record, const folder::entry& e) {
        return record.id == e.id && record.content_version == e.content_version &&
               record.placement_version == e.placement_version && record.mode == e.mode &&
               record.mtime_ns == e.mtime_ns && record.metadata == e.metadata;
    }

    bool is_version(const found_file& file, const folder::entry& e) {
        if (entry_type_of(file.disk.type) != e.type || is_outdated(e)) return false;
        if (e.type == folder::entry_type::directory) return true;
        if (file.disk.size != e.size) return false;
        if (e.type == folder::entry_type::file && keeps_mtime(file.disk, e.mtime_ns)) return true;
        // With another mtime, the bytes of a replaced or removed version are a user's new file.
        const folder::entry* const last = past_.newest.find(e.id);
        if (e.type == folder::entry_type::file && (!last || last->hash != e.hash)) return false;
        const auto hash = conclusive(hash_of(fs_, file.parent, file.where.name, file.disk));
        return hash && *hash == e.hash;
    }

    /// Whether the disk has had a later version of the entry.
    bool is_outdated(const folder::entry& e) {
        const known_record known = local_.find(e.id);
        if (known && (known->content_version > e.content_version || known->placement_version > e.placement_version))
            return true;
        const folder::entry* const last = past_.newest.find(e.id);
        if (!last || last->where == e.where) return false;
        const auto there = paths_.find(*past_.newest.path_of(e.id));
        return there && entry_type_of(there->type) == e.type &&
               (e.type == folder::entry_type::directory || keeps_mtime(*there, last->mtime_ns));
    }

    void put(const folder::entry& e, const file_status& now, bool has_users_mode) {
        sometimes(probe::past_version_recognised);
        if (const auto other = local_.child(e.where.parent, e.where.name); other && *other != e.id)
            local_.erase(*other);
        local_record record;
        record.id = e.id;
        record.where = e.where;
        record.type = e.type;
        record.hash = e.hash;
        record.size = e.size;
        record.content_version = e.content_version;
        record.placement_version = e.placement_version;
        record.disk = now;
        // A later batch sets the committed mtime and mode.
        const bool is_file = e.type == folder::entry_type::file;
        record.mtime_ns = !is_file || keeps_mtime(now, e.mtime_ns) ? e.mtime_ns : now.mtime_ns;
        record.mode = now.mode & folder::mode_bits_of(e.type);
        if (has_users_mode) record.mode = record.disk.mode = e.mode;
        record.stamps_trusted = e.type == folder::entry_type::directory;
        // If the hash differs although size and mtime match, the cause may be a power failure instead of an edit.
        record.doubted = !record.stamps_trusted;
        local_.put(record);
    }

    FileSystem& fs_;
    directory& root_;
    local_tree local_;
    const past_versions& past_;
    path_statuses<FileSystem> paths_;
};

}  // namespace detail

/// Returns `local` with the records of the past versions that the directory has. Blocking.
template <file_system FileSystem>
result<local_tree> match_past_files(FileSystem& fs, const root_location& where, local_tree local,
                                    const past_versions& past) try {
    auto opened = open_root(fs, where);
    if (!opened) return opened.error();
    return detail::past_files<FileSystem>(fs, opened->root, std::move(local), past).run();
} catch (const detail::shortage& met) {
    return met.why;
}

}  // namespace lockstep::sync
