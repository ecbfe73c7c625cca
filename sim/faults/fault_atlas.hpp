// Tracks the damaged disks of a run, and refuses damage that would leave too few intact ones. Any failure to recover is
// therefore a bug.
//
// The damaged members are a minority of every set of voters that counts now or may come to count. So every vote, entry
// and content that a majority acknowledged survives on at least one intact disk. A disk stays damaged, because
// undetected damage may remain; it stops counting once its member is dropped. See
// docs/internals/decisions/0022-fault-atlas.md.
#pragma once

#include <lockstep/base/ids.hpp>

#include <cstdint>
#include <functional>
#include <set>
#include <utility>

namespace lockstep::sim {

/// Bounds every set of voters that counts now or later: it contains all of `steady`, and otherwise only `possible`
/// nodes and newcomers.
struct voter_bounds {
    std::set<node_id> steady;
    std::set<node_id> possible;
};

class fault_atlas {
public:
    /// Nodes 1 to `voters` vote for ever, unless set_voters() is called.
    explicit fault_atlas(std::uint64_t voters) {
        std::set<node_id> all;
        for (std::uint64_t id = 1; id <= voters; ++id) all.insert(node_id(id));
        voters_ = [all] { return voter_bounds{all, all}; };
    }
    void set_voters(std::function<voter_bounds()> voters) { voters_ = std::move(voters); }

    /// Asks for permission to damage or wipe the node's state, and marks the node as damaged. If too many other nodes
    /// are damaged, or the node is no member, counts a refusal and returns false.
    bool take(node_id node) {
        if (damaged_.contains(node)) return true;
        if (!voters_().possible.contains(node) || !can_spare({node})) {
            ++refused_;
            return false;
        }
        damaged_.insert(node);
        return true;
    }
    /// Whether every set of voters keeps an intact majority without `nodes`.
    bool can_spare(std::set<node_id> nodes) const {
        nodes.insert(damaged_.begin(), damaged_.end());
        return is_minority(nodes, voters_());
    }
    /// Whether the damaged members stay a minority if `node` stops being a voter.
    bool can_demote(node_id node) const {
        voter_bounds after = voters_();
        after.steady.erase(node);
        return damaged_.contains(node) || is_minority(damaged_, after);
    }
    /// Records that the node's state was wiped. Precondition: take() returned true.
    void wiped(node_id node) { wiped_.insert(node); }

    /// Whether take() has accepted the node. state_loss.hpp tells what it has lost.
    bool is_damaged(node_id node) const { return damaged_.contains(node); }
    /// Whether the node has lost the disk id with which it became a member.
    bool is_wiped(node_id node) const { return wiped_.contains(node); }
    std::uint64_t damaged() const noexcept { return damaged_.size(); }
    std::uint64_t refused() const noexcept { return refused_; }

private:
    /// Assumes the worst set: all of `nodes` that may vote, and of the others only the steady voters.
    static bool is_minority(const std::set<node_id>& nodes, const voter_bounds& voters) {
        std::size_t lost = 0, left = voters.steady.size();
        for (const node_id node : nodes) {
            lost += voters.possible.count(node);
            left -= voters.steady.count(node);
        }
        return lost == 0 || lost < left;
    }

    std::function<voter_bounds()> voters_;
    std::set<node_id> damaged_;
    std::set<node_id> wiped_;
    std::uint64_t refused_ = 0;
};

}  // namespace lockstep::sim
