// Checks that no entry is reported as committed, or applied, before it is durable on a majority. That majority must
// also hold an entry of the committing term. The leader's disk counts like any other. The applied entry must be the one
// on those disks.
// Source: Ongaro 3.6.2, 10.2.1; docs/internals/traps.md 13, 14, 21 (openraft #1802).
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

namespace lockstep::sim {

class commit_on_majority final : public onlooker {
public:
    commit_on_majority(world& w, const raft_record& record) : onlooker(w), record_(record) {}

    void said(const seen_message& m) override {
        if (const auto* append = m.get<raft::append_request>()) said(m.what.from, append->commit);
        else if (const auto* beat = m.get<raft::heartbeat>()) said(m.what.from, beat->commit);
        else if (const auto* offer = m.get<raft::snapshot_offer>()) said(m.what.from, offer->at.index);
        else if (const auto* read = m.get<raft::read_reply>(); read && read->ok) said(m.what.from, read->index);
    }
    void applied(const seen_apply& a) override {
        const log_index at = a.entry.index;
        world_.judged(checker_id::commit_on_majority);
        if (at > record_.committed().index)
            return wrong(a.node, "applied an entry that is not durable on a majority", at);
        const entry_mark* committed = record_.committed_at(at);
        if (committed && *committed != a.mark) wrong(a.node, "applied a different entry from the committed one", at);
    }

private:
    void said(node_id node, log_index commit) {
        if (commit <= record_.committed().index) return;
        wrong(node, "announces commit index " + std::to_string(commit.value) +
                        ", but the durable logs justify a commit up to " +
                        std::to_string(record_.committed().index.value) + " only");
    }

    const raft_record& record_;
};

}  // namespace lockstep::sim
