// Checks that a settled cluster without edits stays idle. It must propose no command, append no entry, change no name
// or content on a disk, and do little more than send heartbeats. A member without a vote that rests gets few of those.
// Source: docs/internals/traps.md 39, "The watched directory" 13.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/checkers/raft_record.hpp>

#include <lockstep/cluster/member/link_rests.hpp>
#include <lockstep/raft/options.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace lockstep::sim {

class idle_cluster final : public onlooker {
public:
    /// `pings` is the ping interval of connections. One in `split_one_in` deliveries carries only part of a stream's
    /// pending bytes; 0 means none. `rest_after` is that of the nodes.
    idle_cluster(world& w, const raft_record& record, const raft::options& options, duration pings,
                 std::uint64_t split_one_in = 4, duration rest_after = {})
        : onlooker(w), record_(record), nodes_(record.size()), options_(options), pings_(pings),
          rest_after_(rest_after), pieces_(split_one_in == 0 ? 0 : 60.0 / static_cast<double>(split_one_in)) {}

    void begin() {
        idle_ = true;
        used_at_ = since_ = world_.now();
        events_ = world_.events_executed();
    }
    /// Cancels the check because a node found damage and stopped, which causes legitimate work.
    void disturbed() { idle_ = false; }
    /// Checks the number of events since begin(), and ends the idle period.
    void end() {
        if (!std::exchange(idle_, false)) return;
        const auto seconds = static_cast<double>((world_.now() - since_).count()) / 1e9;
        const auto beats = seconds / (static_cast<double>(options_.heartbeat_interval.count()) / 1e9);
        const auto events = world_.events_executed() - events_;
        const auto nodes = static_cast<double>(nodes_);
        // Heartbeats from the leader to each follower, plus pings from each node to each other on two connections.
        const double messages =
            beats * (nodes - 1) + seconds * 1e9 / static_cast<double>(pings_.count()) * 2 * nodes * (nodes - 1);
        const double allowed =
            messages * std::max(events_a_message, whole_message + pieces_) + seconds * events_a_second * nodes;
        world_.judged(checker_id::idle_cluster);
        if (static_cast<double>(events) > allowed)
            world_.fail(exit_class::liveness,
                        "the idle cluster ran " + std::to_string(events) + " events in " + std::to_string(seconds) +
                            " s, above the limit of " + std::to_string(static_cast<std::uint64_t>(allowed)),
                        "too many events of an idle cluster");
    }

    void said(const seen_message& m) override {
        if (!idle_) return;
        const auto* append = m.get<raft::append_request>();
        if (append && !append->entries.empty())
            wrong(m.what.from, "appends while the cluster is idle,", append->entries.front().index);
        if (m.get<raft::forwarded_proposal>()) wrong(m.what.from, "proposes while the cluster is idle");
        // Elections are allowed if one or two lost heartbeats are enough to cause one.
        const bool patient = options_.election_timeout_min >= 3 * options_.heartbeat_interval;
        if (patient && m.get<raft::vote_request>()) wrong(m.what.from, "stands for election while the cluster is idle");
        if (m.get<raft::heartbeat>()) judge_heartbeat(m.what.from, m.what.to);
        else if (!m.get<raft::heartbeat_reply>()) used_at_ = world_.now();
    }
    void said_other(node_id, node_id, const envelope_body& body) override {
        if (!is_routine(body)) used_at_ = world_.now();
    }
    void persisted(const seen_write& w) override {
        if (idle_ && !w.what.base) wrong(w.node, "writes to its log while the cluster is idle,", w.log.last());
    }
    /// A node changed a name or a content that users see.
    void disk_changed(node_id node, const std::string& path) {
        if (idle_) wrong(node, "changes " + path + " while the cluster is idle");
    }

private:
    /// The event budget. A heartbeat or ping and its reply take tens of events, and more if the stream delivers them in
    /// pieces. `events_a_second` covers each node's ticks and polls.
    static constexpr double events_a_message = 60;
    static constexpr double whole_message = 45;
    static constexpr double events_a_second = 200;

    void judge_heartbeat(node_id from, node_id to) {
        const time_point now = world_.now();
        const duration pause = now - std::exchange(beat_at_[to], now);
        if (rest_after_ == duration::zero() || record_.configuration_of(from).value.is_voter(to)) return;
        // The first offer may have come before the leader began to rest.
        const bool rests = now - used_at_ > rest_after_ + 2 * link_rests::offer_interval;
        if (rests && pause < link_rests::beat_interval / 2)
            wrong(from, "sends frequent heartbeats to node " + std::to_string(to.value) + ", which rests");
    }

    const raft_record& record_;
    std::size_t nodes_;
    raft::options options_;
    duration pings_;
    duration rest_after_;
    double pieces_;
    bool idle_ = false;
    time_point since_{};
    time_point used_at_{};  ///< when a node last sent more than routine messages
    std::map<node_id, time_point> beat_at_;
    std::uint64_t events_ = 0;
};

}  // namespace lockstep::sim
