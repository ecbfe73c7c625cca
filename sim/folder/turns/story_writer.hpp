// Builds a scenario of the workload `turns`, step by step.
#pragma once

#include <sim/core/scenario.hpp>

#include <chrono>
#include <utility>

namespace lockstep::sim::turns {

class story_writer {
public:
    /// The timers make a run cheap: there are few heartbeats, and an absent node is soon given up.
    explicit story_writer(std::uint64_t seed) {
        what.workload = workload_kind::turns;
        what.seed = seed;
        what.faulty = {};
        tunables& t = what.tuned;
        make_quiet(t);
        t.spaced_faults = true;
        t.node.raft.heartbeat_interval = std::chrono::milliseconds(200);
        t.transport.ping_interval = std::chrono::milliseconds(500);
        t.transport.silence_max = 3 * t.transport.ping_interval;
        t.policies.log.segment_size = 2 * log_bytes;
        t.node.log_bytes_max = log_bytes;
        t.node.log_tail_bytes = 0;
        t.node.inline_max = log_bytes;
        make_legal(t);
    }

    void let_faults_overlap() {
        what.tuned.spaced_faults = false;
        what.tuned.overlapping_faults = true;
    }
    void use_server_options() {
        what.tuned.servers.owners = what.tuned.servers.xattrs = 123;
        what.tuned.node.hide_conflicts = true;
    }

    void add(story_verb verb, node_id node) { what.story.push_back({.verb = verb, .node = node}); }
    void edit(node_id node, edit_order order) { what.story.push_back({story_verb::edit, node, std::move(order)}); }
    void race(node_id node, edit_order first, node_id rival, edit_order second) {
        what.story.push_back({story_verb::race, node, std::move(first), rival, std::move(second)});
    }
    void barrier(node_id node) { add(story_verb::barrier, node); }
    void wait(duration time) { what.story.push_back({.verb = story_verb::wait, .time = time}); }
    void crash(node_id node, outage how) { crash_at_call(node, how, 0); }
    void crash_at_call(node_id node, outage how, std::uint64_t call) {
        what.story.push_back({.verb = story_verb::crash, .node = node, .how = how, .call = call});
    }
    void crash_at_sync(node_id node, outage how, std::uint64_t sync) {
        crash_at_call(node, how, sync);
        what.story.back().at_sync = true;
    }
    /// Makes the present nodes drop their logs, so that an absent one returns by a snapshot.
    void fill_log(node_id node) {
        edit(node, {edit_verb::write, "ballast", {}, log_bytes});
        barrier(node);
        wait(std::chrono::milliseconds(100));
    }

    /// Also the largest file that travels in the log.
    static constexpr std::uint64_t log_bytes = 4096;

    scenario what;
};

}  // namespace lockstep::sim::turns
