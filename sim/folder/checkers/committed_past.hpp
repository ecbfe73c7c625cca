// Every committed tree of a run, the versions and paths of its files, and the files that a purge may take.
// Source: docs/operating/history.md.
#pragma once

#include <lockstep/folder/tree/conflict_mark.hpp>
#include <lockstep/folder/tree/path.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

class committed_past {
public:
    static constexpr log_index not_yet{UINT64_MAX};

    struct version {
        folder::entry file;
        log_index ended = not_yet;  ///< the entry that replaced or removed it
    };
    /// The life of a file or link.
    struct file_life {
        std::vector<version> versions;
        std::map<std::string, log_index> paths;  ///< with the index at which the file first had each

        log_index removed() const { return versions.back().ended; }
    };

    /// Call with the tree after each entry that any node applies. Returns false if the index is known already.
    bool add(log_index index, const folder::tree& tree) {
        constexpr std::uint64_t record_head_bytes = 200;
        if (index <= newest()) return false;
        const state& last = states_.rbegin()->second;
        state& next = states_[index] = {tree, last.record_bytes + record_head_bytes};
        diff(last.tree, tree, [&](entry_id, const folder::entry* before, const folder::entry* after) {
            next.record_bytes += recorded_bytes(last.tree, before) + recorded_bytes(tree, after);
            add_change(index, before, after);
        });
        return true;
    }

    log_index newest() const { return states_.rbegin()->first; }

    /// An index beyond newest() gives the newest tree.
    const folder::tree& tree_at(log_index index) const { return states_.at(std::min(index, newest())).tree; }

    const std::map<entry_id, file_life>& files() const noexcept { return files_; }
    std::span<const folder::purge> purges() const { return tree_at(newest()).purges(); }

    /// The end of the version that a file of a committed tree has.
    log_index end_of(const folder::entry& file) const {
        const auto began = [](const version& v) { return v.file.content_version; };
        return std::ranges::find(files_.at(file.id).versions, file.content_version, began)->ended;
    }

    /// An upper bound of the size of a history's records after this index.
    std::uint64_t record_bytes_after(log_index index) const {
        return states_.at(newest()).record_bytes - states_.at(index).record_bytes;
    }

    /// The files that had the purged path or lay below it up to the index `known`, and their conflict copies. If a
    /// directory on that path has moved, all files below each of its names count.
    const std::set<entry_id>& named_by(const folder::purge& purge, log_index known) const {
        const auto cached = named_.try_emplace({purge.index, known});
        std::set<entry_id>& named = cached.first->second;
        if (!cached.second) return named;
        const std::set<std::string> names = names_of(purge.path, known);
        for (const auto& [id, history] : files_)
            for (const auto& [path, since] : history.paths)
                if (since <= known && is_covered_by(names, path)) named.insert(id);

        // Conflict copies may stem from any path of a named file, and may have copies in turn.
        for (std::size_t count = 0; count != named.size();) {
            count = named.size();
            std::set<std::string> originals;
            for (const entry_id id : named)
                for (const auto& [path, since] : files_.at(id).paths)
                    for (const bool was_hidden : {false, true})
                        originals.insert(folder::without_conflict_marks(path, was_hidden));
            for (const auto& [id, history] : files_)
                for (const auto& [path, since] : history.paths)
                    if (since <= known && folder::conflict_mark_of(path) && is_covered_by(originals, path))
                        named.insert(id);
        }
        return named;
    }

private:
    /// See docs/internals/formats/records.md. The path counts twice, since a conflict copy also names its original.
    static std::uint64_t recorded_bytes(const folder::tree& tree, const folder::entry* e) {
        constexpr std::uint64_t fixed_bytes = 170;
        if (!e) return 0;
        return fixed_bytes + 2 * tree.path_of(e->id)->size() + folder::encode_metadata(*e->metadata).size();
    }

    /// Whether the path, or the original of that conflict copy, is at or below one of `names`.
    static bool is_covered_by(const std::set<std::string>& names, const std::string& path) {
        for (const std::string& form :
             {path, folder::without_conflict_marks(path), folder::without_conflict_marks(path, /*was_hidden=*/true)})
            if (std::ranges::any_of(names, [&](const std::string& name) { return folder::is_within(form, name); }))
                return true;
        return false;
    }

    struct state {
        folder::tree tree;
        std::uint64_t record_bytes = 0;  ///< of all records so far
    };
    struct directory_move {
        log_index index;
        std::string from, to;
    };

    void add_change(log_index index, const folder::entry* before, const folder::entry* after) {
        const folder::tree& tree = tree_at(index);
        const auto add_path = [&](const folder::entry& e) {
            if (files_.contains(e.id)) files_.at(e.id).paths.try_emplace(*tree.path_of(e.id), index);
        };
        const folder::entry& changed = after ? *after : *before;
        if (changed.type == folder::entry_type::directory) {
            if (!before || !after || before->where == after->where) return;
            moves_.push_back({index, *tree_at(index - 1).path_of(changed.id), *tree.path_of(changed.id)});
            return tree.for_each(add_path);
        }
        std::vector<version>& versions = files_[changed.id].versions;
        if (after) add_path(*after);
        if (before && after && before->content_version == after->content_version) return;
        if (before) versions.back().ended = index;
        if (after) versions.push_back({*after});
    }

    std::set<std::string> names_of(const std::string& path, log_index known) const {
        std::set<std::string> names{path};
        const auto is_involved = [&](const std::string& directory) {
            return is_covered_by(names, directory) || std::ranges::any_of(names, [&](const std::string& name) {
                       return folder::is_within(name, directory);
                   });
        };
        for (std::size_t count = 0; count != names.size();) {
            count = names.size();
            for (const directory_move& m : moves_)
                if (m.index <= known && (is_involved(m.from) || is_involved(m.to))) names.insert({m.from, m.to});
        }
        return names;
    }

    std::map<log_index, state> states_{{log_index{}, state{folder::tree(), 0}}};
    std::map<entry_id, file_life> files_;
    std::vector<directory_move> moves_;
    mutable std::map<std::pair<log_index, log_index>, std::set<entry_id>> named_;
};

}  // namespace lockstep::sim
