// Tells which trees and contents the history of each node must have, given its limits, the purges and its faults.
// Source: docs/internals/decisions/0029-history.md, "What is kept".
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/core/tunables.hpp>
#include <sim/faults/fault_log.hpp>
#include <sim/folder/checkers/committed_past.hpp>

#include <map>
#include <memory>

namespace lockstep::sim {

class history_faults;

/// All arguments must outlive it.
class owed_history final : public checker {
public:
    owed_history(const world& w, const tunables& tuned, const fault_log& faults);
    ~owed_history() override;

    void watch(machine& m);
    /// Call after each entry that a node applies. Its log begins after `log_base`.
    void applied(node_id node, log_index index, const folder::tree& tree, log_index log_base);
    /// Call when a node's process starts.
    void started(node_id node);
    void after_event(world&) override;

    const committed_past& past() const noexcept { return past_; }
    machine& machine_of(node_id node) const { return *machines_.at(node); }

    bool owes_tree(node_id node, log_index index) const;
    /// Precondition: `file` is in the tree of `index`.
    bool owes_content(node_id node, log_index index, const folder::entry& file) const;
    /// Whether the node owes a content that was committed at `index`.
    bool owes_version(node_id node, log_index index) const;
    /// Whether a purge after `index` may have taken the former versions of this file from the node.
    bool may_be_purged(node_id node, log_index index, entry_id file) const;

private:
    bool fits_limit(log_index index) const;

    const world& world_;
    const tunables& tuned_;
    const fault_log& faults_;
    committed_past past_;
    std::map<node_id, machine*> machines_;
    std::map<node_id, std::unique_ptr<history_faults>> nodes_;
    std::int64_t first_minute_ = INT64_MAX, last_minute_ = 0;  ///< that any wall clock has shown
};

}  // namespace lockstep::sim
