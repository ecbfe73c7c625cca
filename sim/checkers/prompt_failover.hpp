// Checks that a leader whose process ends has a successor within a time limit. It applies to runs whose only faults are
// such ends, one at a time.
// Source: docs/how_it_works.md.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <algorithm>
#include <string>
#include <utility>

namespace lockstep::sim {

class prompt_failover final : public onlooker {
public:
    prompt_failover(world& w, const raft_record& record, duration limit)
        : onlooker(w), record_(record), limit_(limit) {}

    void said(const seen_message& m) override {
        if (!m.get<raft::heartbeat_reply>() || m.what.term <= term_ || !record_.won(m.what.to, m.what.term)) return;
        term_ = m.what.term;
        leader_ = m.what.to;
        if (ended_at_ == never) return;
        world_.judged(checker_id::prompt_failover);
        const duration took = world_.now() - std::exchange(ended_at_, never);
        if (took > limit_)
            wrong(leader_, "leads only " + std::to_string(took.count() / 1'000'000) +
                               " ms after the process of the former leader has ended");
    }
    void ended(node_id node) override {
        if (node == leader_) ended_at_ = std::min(ended_at_, world_.now());
    }

private:
    const raft_record& record_;
    duration limit_;
    lockstep::term term_;  ///< the newest in which a follower has answered its leader
    node_id leader_;
    time_point ended_at_ = never;
};

}  // namespace lockstep::sim
