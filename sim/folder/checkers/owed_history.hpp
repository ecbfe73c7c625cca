// Tells which trees and contents the history of each node must have, given its limits, the purges and its faults.
// That is part of the exact result, so a run with overlapping faults demands none of them.
// Source: docs/internals/decisions/0029-history.md, "What is kept".
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/core/tunables.hpp>
#include <sim/faults/fault_log.hpp>
#include <sim/folder/checkers/committed_past.hpp>

#include <map>
#include <set>

namespace lockstep::sim {

/// All arguments must outlive it.
class owed_history final : public checker {
public:
    owed_history(const world& w, const tunables& tuned, const fault_log& faults)
        : world_(w), tuned_(tuned), faults_(faults) {}

    void watch(machine& m) { nodes_[m.id()].box = &m; }
    /// Call after each entry that a node applies. Its log begins after `log_base`.
    void applied(node_id node, log_index index, const folder::tree& tree, log_index log_base);
    /// Call when a node's process starts.
    void started(node_id node);
    void after_event(world&) override;

    const committed_past& past() const noexcept { return past_; }
    machine& machine_of(node_id node) const { return *nodes_.at(node).box; }

    /// Whether the node can tell the paths of the files at this index.
    bool has_record(node_id node, log_index index) const;
    bool owes_tree(node_id node, log_index index) const {
        return !tuned_.overlapping_faults && has_record(node, index);
    }
    /// Precondition: `file` is in the tree of `index`.
    bool owes_content(node_id node, log_index index, const folder::entry& file) const;
    /// Whether the node owes a content that was committed at `index`.
    bool owes_version(node_id node, log_index index) const;
    /// Whether a purge after `index` may have taken the former versions of this file from the node.
    bool may_be_purged(node_id node, log_index index, entry_id file) const;

private:
    struct node_past {
        machine* box = nullptr;
        std::set<log_index> recorded;  ///< the applied entries, without those whose records a fault may have taken
        std::set<log_index> got_when_full;
        log_index applied, durable, full_up_to;
        std::map<log_index, time_point> committed_at;  ///< by age_clock()
        std::uint64_t starts = 0, wipes = 0;
        bool may_lack_records = false;  ///< a full disk may have taken a snapshot, but not the records before it

        /// A start cannot know for how long the node was down, and counts up to a day.
        time_point age_clock() const { return box->clock().now() + std::chrono::days(starts); }
    };

    bool lacks_room(node_id node) const {
        return faults_.troubles(node, world_.now() - room_noticed_within, {fault_kind::full});
    }
    bool is_younger(node_id node, log_index index, duration age) const;
    bool fits_limit(log_index index) const;

    const world& world_;
    const tunables& tuned_;
    const fault_log& faults_;
    committed_past past_;
    std::map<node_id, node_past> nodes_;
    std::int64_t first_minute_ = INT64_MAX, last_minute_ = 0;  ///< that any wall clock has shown
};

}  // namespace lockstep::sim
