// Tells the leader how far a folder_node has come, while a change of members waits for it.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/codec/member_messages.hpp>

#include <algorithm>
#include <utility>

namespace lockstep {

/// Runs on the event loop.
class folder_readiness {
public:
    /// `node` is a node_condition, and `tree` a replicated_tree. Starts the audit or the flush that the query asks for.
    /// A later query finds its result.
    template <class Condition, class Tree>
    readiness_report answer(const readiness_query& query, const Condition& node, Tree& tree) {
        auto* const mirror = node.mirror();
        // A node that takes has no edits to send, and gets no vote before the taking has ended.
        const bool is_taking = mirror && mirror->is_taking();
        if (query.flush && mirror && !is_taking && flushing_ < query.index) {
            flushing_ = query.index;
            mirror->flush(alive_.guard([this, index = query.index] { flushed_ = std::max(flushed_, index); }));
        }
        readiness_report report{query.index};
        report.has_room = !node.disk_trouble();
        // A path that only a user can make writable must not keep a node from voting: its content is in the store.
        report.in_sync = node.works() && !is_taking &&
                         (node.synced_index() >= query.index ||
                          (report.has_room && !node.finally_unwritable_at(query.index).empty()));
        report.audited = query.audit && tree.audit(query.index);
        report.flushed = is_taking || flushed_ >= query.index;
        if (query.audit && tree.spares().status().lacks_room) report.has_room = false;
        return report;
    }

private:
    log_index flushing_;
    log_index flushed_;
    lifetime alive_;
};

}  // namespace lockstep
