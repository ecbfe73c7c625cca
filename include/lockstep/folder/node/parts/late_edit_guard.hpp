// Lets a leader keep late edits private (folder/tree/late_edits.hpp). It changes such a command before the log takes it,
// so every node applies the result by the usual rules. Does no I/O.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/config.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/folder/tree/tree.hpp>
#include <lockstep/raft/core.hpp>

#include <optional>
#include <string>
#include <vector>

namespace lockstep::detail {

class late_edit_guard {
public:
    /// Call on the leader, with the commands that `core` is about to append. `committed` is the tree at `applied`.
    /// Returns a warning for each late edit. If the end of the log is not in memory, or the leader is handing over, the
    /// first edit in a closed place is dropped, with all after it. Their authors send them again.
    LOCKSTEP_DECL std::vector<std::string> check(std::vector<shared_bytes>& commands, const raft::core& core,
                                                 const folder::tree& committed, log_index applied);

    /// Frees the tree that check() has kept, once it is of no more use.
    void release(log_index applied) {
        if (ahead_ && ahead_->index <= applied) ahead_.reset();
    }

private:
    /// The tree that the log of one leader gives up to `index`, whether that is committed or not.
    struct future_tree {
        folder::tree tree;
        log_index index;
        term leaders_term;
    };

    /// Brings `ahead_` to the end of the log. Returns false if an entry is not in memory.
    LOCKSTEP_DECL bool look_ahead(const raft::core& core, const folder::tree& committed, log_index applied);

    std::optional<future_tree> ahead_;
};

}  // namespace lockstep::detail

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/node/parts/impl/late_edit_guard.ipp>
#endif
