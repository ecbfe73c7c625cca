// Checks that a majority that was sound before a request still commits after it. A joint configuration cannot be taken
// back. So its new voters must have a majority without the disks that were lost when the entry with the goal was written.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <functional>
#include <map>
#include <set>
#include <utility>

namespace lockstep::sim {

class sound_majority final : public onlooker {
public:
    /// `is_lost` says whether a member will never store an entry again, even if its node still answers.
    sound_majority(world& w, const raft_record& record, std::function<bool(node_id)> is_lost)
        : onlooker(w), record_(record), is_lost_(std::move(is_lost)) {}

    void persisted(const seen_write& w) override {
        for (const auto& [index, next] : w.what.configurations) {
            const auto [lost, is_new] = lost_before_.try_emplace(index);
            for (const auto& [id, member] : next.members)
                if (is_new && is_lost_(id)) lost->second.insert(id);
            const auto term_before = w.log.term_at(index - 1);
            if (!next.is_joint() || !term_before) continue;
            const log_index goal = record_.configurations().at({index - 1, *term_before}).index;
            const auto is_sound = [&](node_id id) { return !lost_before_[goal].contains(id); };
            world_.judged(checker_id::sound_majority);
            if (is_majority_of(next.outgoing, is_sound) && !is_majority_of(next.voters, is_sound))
                wrong(w.node, "holds a joint configuration that needs a disk which was lost before the request,",
                      index);
        }
    }

private:
    const raft_record& record_;
    std::function<bool(node_id)> is_lost_;
    /// The members that were lost when a configuration with this index first reached any disk.
    std::map<log_index, std::set<node_id>> lost_before_;
};

}  // namespace lockstep::sim
