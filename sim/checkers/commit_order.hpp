// Checks that a node's commit index never decreases while its process runs, and is never below its applied index or its
// initial snapshot. Within a term, the commit index in its heartbeats to a peer never decreases either.
// Source: Ongaro 3.5, 5.1; docs/internals/traps.md, "Raft: always".
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/progress_resets.hpp>
#include <sim/checkers/raft_record.hpp>

#include <algorithm>
#include <map>
#include <string>
#include <utility>

namespace lockstep::sim {

class commit_order final : public onlooker {
public:
    commit_order(world& w, const raft_record& record) : onlooker(w), resets_(record) {}

    void started(node_id node, log_position snapshot) override {
        resets_.started(node);
        committed_[node] = snapshot.index;
        for (auto& [way, told] : told_)
            if (way.first == node) told = {};
    }
    void resumed(node_id node, log_index bookmark) override { committed_[node] = bookmark; }
    void applied(const seen_apply& a) override { known_committed(a.node, a.entry.index); }
    void installed(node_id node, log_position at, std::uint64_t) override { known_committed(node, at.index); }
    void wiped(node_id node) override { resets_.wiped(node); }
    void heard(const seen_message& m) override { resets_.seen(m); }

    void said(const seen_message& m) override {
        resets_.seen(m);
        if (const auto* append = m.get<raft::append_request>()) {
            const log_index known = committed_[m.what.from];
            world_.judged(checker_id::commit_order);
            if (append->commit < known) return fell(m.what.from, append->commit, known, "");
            committed_[m.what.from] = append->commit;
        } else if (const auto* beat = m.get<raft::heartbeat>(); beat && !resets_.allow(m.what.to, m.what.term)) {
            told_so_far& told = told_[{m.what.from, m.what.to}];
            if (told.term == m.what.term && beat->commit < told.index)
                return fell(m.what.from, beat->commit, told.index, " to node " + std::to_string(m.what.to.value));
            told = {m.what.term, beat->commit};
        }
    }

private:
    struct told_so_far {
        lockstep::term term;
        log_index index;
    };

    void known_committed(node_id node, log_index index) { committed_[node] = std::max(committed_[node], index); }
    void fell(node_id node, log_index now, log_index before, const std::string& to) {
        wrong(node,
              "sends commit index " + std::to_string(now.value) + to + ", down from " + std::to_string(before.value));
    }

    progress_resets resets_;
    std::map<node_id, log_index> committed_;                   ///< commit index of each running process
    std::map<std::pair<node_id, node_id>, told_so_far> told_;  ///< by (sender, receiver)
};

}  // namespace lockstep::sim
