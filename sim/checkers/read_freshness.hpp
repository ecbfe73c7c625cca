// Checks that a read's index is at least the highest index that any node had applied when the read was requested. A
// leader ensures this by waiting for a commit in its own term and for replies to later heartbeats. Only forwarded reads
// are checked here. sim/replicated/linearizability_checker.hpp covers a leader's local reads.
// Source: Ongaro 6.4; docs/internals/traps.md 32 (etcd #7331), 33 (etcd #20418).
#pragma once

#include <sim/checkers/onlooker.hpp>

#include <algorithm>
#include <map>
#include <utility>

namespace lockstep::sim {

class read_freshness final : public onlooker {
public:
    explicit read_freshness(world& w) : onlooker(w) {}

    void applied(const seen_apply& a) override { applied_ = std::max(applied_, a.entry.index); }

    void said(const seen_message& m) override {
        if (const auto* request = m.get<raft::read_request>())
            forwarded_.try_emplace({m.what.from, request->id}, applied_);
        const auto* reply = m.get<raft::read_reply>();
        if (!reply || !reply->ok) return;
        const auto asked = forwarded_.find({m.what.to, reply->id});
        if (asked != forwarded_.end()) check(m.what.from, reply->index, asked->second);
    }
    void started(node_id node, log_position) override {
        std::erase_if(forwarded_, [&](const auto& read) { return read.first.first == node; });
    }

private:
    using read_name = std::pair<node_id, std::uint64_t>;

    void check(node_id node, log_index at, log_index floor) {
        world_.judged(checker_id::read_freshness);
        if (at < floor)
            wrong(node,
                  "serves a stale read: index " + std::to_string(floor.value) +
                      " was applied before the request, but the read is",
                  at);
    }

    log_index applied_;                         ///< the highest index that any node has applied
    std::map<read_name, log_index> forwarded_;  ///< the value of applied_ when each read was forwarded
};

}  // namespace lockstep::sim
