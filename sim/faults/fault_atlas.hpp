// Tracks the damaged disks of a run, and refuses damage that would leave too few intact ones. Any failure to recover is
// therefore a bug.
//
// All damage in a run hits the same minority of the voters. So every vote, entry and content that a majority
// acknowledged survives on at least one intact disk. A wiped node stays in that minority, because it never votes again.
// So does a damaged node, because undetected damage may remain. See docs/decisions/0022-fault-atlas.md.
#pragma once

#include <lockstep/base/ids.hpp>

#include <cstdint>
#include <set>

namespace lockstep::sim {

class fault_atlas {
public:
    explicit fault_atlas(std::uint64_t voters) : voters_(voters) {}

    /// Asks for permission to damage or wipe the node's state, and marks the node as damaged. If too many other nodes
    /// are damaged, counts a refusal and returns false.
    bool take(node_id node) {
        if (damaged_.contains(node)) return true;
        if (2 * (damaged_.size() + 1) >= voters_) return ++refused_, false;
        damaged_.insert(node);
        return true;
    }
    /// Records that the node's state was wiped. Precondition: take() returned true.
    void wiped(node_id node) { wiped_.insert(node); }

    /// Whether the node may legitimately report damage.
    bool is_damaged(node_id node) const { return damaged_.contains(node); }
    /// Whether the node has lost the disk id that the cluster was founded with, and so does not vote.
    bool is_wiped(node_id node) const { return wiped_.contains(node); }
    std::uint64_t damaged() const noexcept { return damaged_.size(); }
    std::uint64_t refused() const noexcept { return refused_; }

private:
    std::uint64_t voters_;
    std::set<node_id> damaged_;
    std::set<node_id> wiped_;
    std::uint64_t refused_ = 0;
};

}  // namespace lockstep::sim
