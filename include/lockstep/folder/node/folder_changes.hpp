// The changes of a replicated directory, as a node reports them to its program: docs/shared_folder.md.
#pragma once

#include <lockstep/base/ids.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace lockstep {

/// A change of one file, directory or symbolic link on this node's disk.
struct folder_change {
    enum class kind {
        written,  ///< `path` is new, or has a new content
        moved,    ///< `from` was renamed to `path`, with everything below it. It may replace a file
        removed,  ///< `path` is gone. The names below a directory are reported before it
    };
    kind what = kind::written;
    std::string path{};  ///< relative to the directory
    std::string from{};  ///< only for `moved`
    /// The node on which the edit was made. It is `no_node` if the edit came in a snapshot, or was applied before the
    /// first async_changes().
    node_id author{};
    bool conflict_copy = false;  ///< `path` has the name of a conflict copy
    friend bool operator==(const folder_change&, const folder_change&) = default;
};

struct folder_changes {
    std::uint64_t cursor = 0;              ///< pass it to the next call
    bool rescan = false;                   ///< changes are missing: list the directory, then go on from `cursor`
    std::vector<folder_change> changes{};  ///< oldest first; empty exactly if `rescan` is set
};

}  // namespace lockstep
