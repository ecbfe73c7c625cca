// Every committed tree of a run, the versions and paths of its files, and the files that a purge may take.
// Source: docs/operating/history.md.
#pragma once

#include <lockstep/folder/tree/tree.hpp>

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
    bool add(log_index index, const folder::tree& tree);

    log_index newest() const { return states_.rbegin()->first; }
    /// An index beyond newest() gives the newest tree.
    const folder::tree& tree_at(log_index index) const;
    const std::map<entry_id, file_life>& files() const noexcept { return files_; }
    std::span<const folder::purge> purges() const { return tree_at(newest()).purges(); }
    /// The end of the version that a file of a committed tree has.
    log_index end_of(const folder::entry& file) const;
    /// An upper bound of the size of a history's records after this index.
    std::uint64_t record_bytes_after(log_index index) const;

    /// The files that had the purged path or lay below it up to the index `known`, and their conflict copies. If a
    /// directory on that path has moved, all files below each of its names count.
    const std::set<entry_id>& named_by(const folder::purge& purge, log_index known) const;

private:
    struct state {
        folder::tree tree;
        std::uint64_t record_bytes = 0;  ///< of all records so far
    };
    struct directory_move {
        log_index index;
        std::string from, to;
    };

    void add_change(log_index index, const folder::entry* before, const folder::entry* after);
    std::set<std::string> names_of(const std::string& path, log_index known) const;

    std::map<log_index, state> states_{{log_index{}, state{folder::tree(), 0}}};
    std::map<entry_id, file_life> files_;
    std::vector<directory_move> moves_;
    mutable std::map<std::pair<log_index, log_index>, std::set<entry_id>> named_;
};

}  // namespace lockstep::sim
