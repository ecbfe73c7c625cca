// The one right tree of a cluster whose users take turns. It learns only what users can know: their edits, the faults,
// the ends of barriers, and listings of the disks.
#pragma once

#include <sim/folder/turns/open_edits.hpp>

#include <lockstep/base/ids.hpp>

#include <map>
#include <optional>
#include <vector>

namespace lockstep::sim::turns {

/// The trees on the disks of some nodes.
using listings = std::map<node_id, plain_tree>;

class turn_model {
public:
    /// Unless `is_exact`, it judges only safety: nothing may be lost or replaced, but further paths may appear.
    explicit turn_model(std::uint64_t nodes, bool is_exact = true);

    const plain_tree& tree() const noexcept { return tree_; }
    /// The tree that an edit would make, or nothing if the edit is impossible.
    std::optional<plain_tree> propose(const plain_tree& before, const edit_order& edit, std::int64_t now_ns);
    /// Whether the user at this node may make that edit without racing with another, or with the node's recovery.
    bool is_turn_of(node_id author, const edit_order& edit, const plain_tree& after, const plain_tree& disk) const;
    void edit(node_id author, const edit_order& edit, plain_tree after);
    /// Takes the result of a race. Precondition: each node has passed a barrier since its last edit.
    void replace(const plain_tree& tree);

    bool has_open_edits(node_id author) const { return !users_.at(author).open.empty(); }
    void had_time_to_read(node_id author);
    void lost_power(node_id author, const plain_tree& disk);
    /// See open_edits::awaits_name().
    bool awaits_name(node_id author, const plain_tree& found) const;
    /// `reached` includes `asker`. An allowed result of the asker's edits becomes final.
    std::optional<mismatch> barrier_passed(node_id asker, const listings& reached);

private:
    struct user {
        std::vector<open_edits> open;  ///< their paths do not overlap
        path_set unseen;               ///< changed by others since a barrier last reached this node
        bool has_booted = false;       ///< since this node's last barrier
    };

    path_set touched_by(const edit_order& edit, const plain_tree& after) const;
    void adopt(const open_edits& edits, const plain_tree& found);
    void close(node_id author, const open_edits& edits);
    void close_committed(node_id author, const plain_tree& cluster);
    plain_tree without_open_paths(plain_tree tree) const;
    std::optional<mismatch> judge(const plain_tree& disk) const;

    bool is_exact_;
    plain_tree tree_;
    std::map<node_id, user> users_;
    std::uint64_t last_number_ = 0;
};

}  // namespace lockstep::sim::turns
