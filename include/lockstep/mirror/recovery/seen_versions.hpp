// Recognises committed files after a node starts from a copy of its state directory. The files may be newer than the
// copied journal, and would then look like users' edits. So the node collects the versions that it sees in the log
// while it catches up, and matches the files with them.
#pragma once

#include <lockstep/folder/apply.hpp>
#include <lockstep/folder/tree.hpp>
#include <lockstep/mirror/local/local_tree.hpp>
#include <lockstep/mirror/local/path_statuses.hpp>
#include <lockstep/mirror/local/root.hpp>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sync {

/// Versions of files from committed commands, by entry and in log order.
class seen_versions {
public:
    struct version {
        std::string path;
        folder::entry entry;  ///< as the command set it
    };

    /// Adds the file version that a committed command wrote. Ignores refused commands: the cluster never stored their
    /// content, so a file with that content is still a user's edit.
    void add(log_index index, const folder::command& command, const folder::outcome& outcome) {
        using kind = folder::outcome_kind;
        if (outcome.kind != kind::applied && outcome.kind != kind::merged && outcome.kind != kind::conflict_copy)
            return;
        const bool has_content = command.what == folder::operation::create ||
                                 command.what == folder::operation::write || command.what == folder::operation::replace;
        if (!has_content || command.type != folder::entry_type::file) return;
        folder::entry e;
        e.id = outcome.entry;
        e.where = command.where;
        e.mode = command.mode;
        e.mtime_ns = command.mtime_ns;
        e.hash = command.hash;
        e.size = command.size;
        e.content_version = e.placement_version = index;
        versions_[outcome.entry].push_back({command.path, std::move(e)});
    }

    const std::vector<version>* find(entry_id entry) const {
        const auto found = versions_.find(entry);
        return found == versions_.end() ? nullptr : &found->second;
    }
    template <class F>
    void for_each_newest(F f) const {
        for (const auto& [entry, versions] : versions_) f(versions.back());
    }

private:
    std::map<entry_id, std::vector<version>> versions_;
};

/// Updates the local tree for files on the disk that match a committed version. Compares only size and mtime, which are
/// both replicated. The next scan verifies each match by its hash.
template <file_system FileSystem>
class seen_files {
public:
    using directory = typename FileSystem::directory;

    seen_files(FileSystem& fs, directory& root, local_tree local) : local_(std::move(local)), paths_(fs, root) {}

    local_tree run(const folder::tree& committed, const seen_versions& seen) {
        // Sorted by path, so that parents come first.
        std::vector<std::pair<std::string, const folder::entry*>> entries;
        committed.for_each([&](const folder::entry& e) { entries.emplace_back(*committed.path_of(e.id), &e); });
        std::ranges::sort(entries);
        for (const auto& [path, entry] : entries) {
            const auto now = paths_.find(path);
            if (!now || entry_type_of(now->type) != entry->type) continue;
            const known_record known = local_.find(entry->id);
            if (known && known->where == entry->where && known->stamps_trusted && same_thing(known->disk, *now))
                continue;
            if (entry->type == folder::entry_type::directory) put(*entry, *now);
            else if (entry->type == folder::entry_type::file) match_file(*entry, seen.find(entry->id), *now);
        }
        // Also match files that the cluster has created and removed again since the journal was copied. With a local
        // record, such a file is deleted here too. Without one, it would be proposed as a new file.
        seen.for_each_newest([&](const seen_versions::version& last) {
            if (committed.find(last.entry.id) || committed.resolve(last.path) || local_.find(last.entry.id)) return;
            const auto parent = local_.resolve(split_path(last.path).parent);
            const auto now = parent ? paths_.find(last.path) : std::nullopt;
            if (!now || !holds(*now, last.entry)) return;
            folder::entry entry = last.entry;
            entry.where = {*parent, split_path(last.path).name};
            put(entry, *now);
        });
        return std::move(local_);
    }

private:
    static bool holds(const file_status& now, const folder::entry& e) noexcept {
        return now.type == file_type::regular && now.size == e.size && now.mtime_ns == e.mtime_ns;
    }

    void match_file(const folder::entry& entry, const std::vector<seen_versions::version>* older,
                    const file_status& now) {
        if (holds(now, entry)) return put(entry, now);
        if (!older) return;
        const auto match =
            std::find_if(older->rbegin(), older->rend(), [&](const auto& v) { return holds(now, v.entry); });
        if (match == older->rend()) return;
        folder::entry held = match->entry;
        held.where = entry.where;
        held.placement_version = entry.placement_version;
        put(held, now);
    }

    void put(const folder::entry& e, const file_status& now) {
        if (e.where.parent != root_entry && !local_.find(e.where.parent)) return;
        if (const auto other = local_.child(e.where.parent, e.where.name); other && *other != e.id)
            local_.erase(*other);
        local_record record;
        record.id = e.id;
        record.where = e.where;
        record.type = e.type;
        record.mode = now.mode & folder::mode_bits_of(e.type);  // if the committed mode differs, a later batch sets it
        record.mtime_ns = e.mtime_ns;
        record.hash = e.hash;
        record.size = e.size;
        record.content_version = e.content_version;
        record.placement_version = e.placement_version;
        record.disk = now;
        record.stamps_trusted = e.type == folder::entry_type::directory;
        // If the hash differs although size and mtime match, the cause may be a power failure instead of an edit.
        record.doubted = !record.stamps_trusted;
        local_.put(record);
    }

    local_tree local_;
    path_statuses<FileSystem> paths_;
};

/// Runs seen_files on the replicated directory. Blocking.
template <file_system FileSystem>
result<local_tree> match_seen_files(FileSystem& fs, const root_location& where, local_tree local,
                                    const folder::tree& committed, const seen_versions& seen) try {
    auto opened = open_root(fs, where);
    if (!opened) return opened.error();
    return seen_files<FileSystem>(fs, opened->root, std::move(local)).run(committed, seen);
} catch (const detail::shortage& met) {
    return met.why;
}

}  // namespace lockstep::sync
