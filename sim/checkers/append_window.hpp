// Checks, by counting frames, that a leader's unacknowledged appends to a follower stay within the configured number
// and bytes. The count restarts if an append does not continue the previous one: the leader considers those in flight
// lost. It also restarts after the transport refuses an append, which may have been such a retransmission,
// and when a follower connects with a disk that is new to the leader.
// Source: Ongaro's thesis 10.2.1; docs/internals/traps.md 41 (scylla #31402).
#pragma once

#include <sim/checkers/onlooker.hpp>

#include <lockstep/raft/byte_ledger.hpp>
#include <lockstep/raft/options.hpp>

#include <cstddef>
#include <deque>
#include <map>
#include <string>
#include <utility>

namespace lockstep::sim {

class append_window final : public onlooker {
public:
    append_window(world& w, const raft::options& options) : onlooker(w), options_(options) {}

    void started(node_id node, log_position) override {
        const auto is_own = [node](const auto& known) { return known.first.first == node; };
        std::erase_if(ways_, is_own);
        std::erase_if(disks_, is_own);
    }
    void connected(node_id node, node_id peer, disk_id disk) override {
        if (std::exchange(disks_[{node, peer}], disk) != disk) ways_.erase({node, peer});
    }

    void said(const seen_message& m) override {
        const auto* append = m.get<raft::append_request>();
        if (!append || append->entries.empty()) return;
        std::size_t bytes = 0;
        for (const raft::entry& e : append->entries) bytes += raft::weight(e);
        const node_id node = m.what.from;
        world_.judged(checker_id::append_window);
        if (append->entries.size() > options_.append_entries_max)
            return wrong(node,
                         "sends " + std::to_string(append->entries.size()) +
                             " entries in one append, above the limit of " +
                             std::to_string(options_.append_entries_max) + ",",
                         append->entries.front().index);
        if (append->entries.size() > 1 && bytes > options_.append_bytes_max)
            return wrong(node,
                         "sends " + std::to_string(bytes) + " bytes in one append, above the limit of " +
                             std::to_string(options_.append_bytes_max) + ",",
                         append->entries.front().index);
        way& w = ways_[{node, m.what.to}];
        if (w.term != m.what.term || w.last != append->prev_index) w = {m.what.term, {}, {}, 0};
        if (w.under_way.size() >= options_.inflight_messages_max || w.bytes >= options_.inflight_bytes_max)
            return wrong(node,
                         "overruns its window to node " + std::to_string(m.what.to.value) + ", with " +
                             std::to_string(w.under_way.size()) + " appends of " + std::to_string(w.bytes) +
                             " bytes already unacknowledged,",
                         append->entries.front().index);
        w.last = append->entries.back().index;
        w.under_way.emplace_back(w.last, bytes);
        w.bytes += bytes;
    }
    void refused(const seen_message& m) override {
        if (m.get<raft::append_request>()) ways_.erase({m.what.from, m.what.to});
    }
    void heard(const seen_message& m) override {
        const auto* reply = m.get<raft::append_reply>();
        const auto found = ways_.find({m.what.to, m.what.from});
        if (!reply || found == ways_.end() || found->second.term != m.what.term) return;
        way& w = found->second;
        // Rejections count too. Their hint shows which appends arrived even though the acknowledgements were lost.
        for (; !w.under_way.empty() && w.under_way.front().first <= reply->index; w.under_way.pop_front())
            w.bytes -= w.under_way.front().second;
    }

private:
    struct way {
        lockstep::term term;                                      ///< the leader's term
        log_index last;                                           ///< the last index sent
        std::deque<std::pair<log_index, std::size_t>> under_way;  ///< last index and bytes of each append
        std::size_t bytes = 0;
    };

    raft::options options_;
    std::map<std::pair<node_id, node_id>, way> ways_;  ///< by (leader, follower)
    std::map<std::pair<node_id, node_id>, disk_id> disks_;
};

}  // namespace lockstep::sim
