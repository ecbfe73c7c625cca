// Holds faults back until their cues. Each cue releases one fault, which strikes just after the event of that cue.
#pragma once

#include <sim/checkers/onlooker.hpp>
#include <sim/core/run_result.hpp>
#include <sim/faults/fault_plan.hpp>

#include <algorithm>
#include <iterator>
#include <variant>
#include <vector>

namespace lockstep::sim {

/// Derives from `checker` only to act after each event. All arguments must outlive the run.
class cued_faults final : public onlooker, public checker {
public:
    /// Takes those of `faults` that have a cue. They are sorted by time.
    cued_faults(world& w, const std::vector<fault>& faults, fault_plan& plan, probe_counter& probes)
        : onlooker(w), plan_(plan), probes_(probes), steps_(w.fork("rare cues")), jobs_(w.fork("rare jobs")) {
        std::ranges::copy_if(faults, std::back_inserter(waiting_), [](const fault& f) { return f.when.has_value(); });
    }

    /// `node` has sent a message to `peer`, got one from it, or reached a probe.
    void give(cue moment, node_id node, node_id peer) {
        if (waiting_.empty()) return;
        release(moment, node, peer);
        if (!steps_.chooses(step_of({static_cast<std::uint64_t>(moment.verb), moment.object}), 1)) return;
        const cue_moment rare = moment.verb == cue_verb::reaches ? cue_moment::rare_probe : cue_moment::rare_message;
        release_as(cue_of(rare), moment, node, peer);
    }

    /// A group has handed a job to the workers of `host`.
    void job_begins(node_id host, lane l) {
        release(cue_of(cue_moment::job), host, no_node);
        if (jobs_.chooses(static_cast<std::uint64_t>(l), 1))
            release_as(cue_of(cue_moment::rare_job), cue_of(cue_moment::job), host, no_node);
    }

    void started(node_id node, log_position) override { release(cue_of(cue_moment::start), node, no_node); }
    void said(const seen_message& m) override { give({cue_verb::sends, m.what.body.index()}, m.what.from, m.what.to); }
    void heard(const seen_message& m) override { give({cue_verb::gets, m.what.body.index()}, m.what.to, m.what.from); }
    void said_other(node_id from, node_id to, const envelope_body& body) override {
        give({cue_verb::sends, first_other + body.index()}, from, to);
    }
    void heard_other(node_id from, node_id to, const envelope_body& body) override {
        give({cue_verb::gets, first_other + body.index()}, to, from);
    }
    void after_event(world& w) override {
        const auto reached = probes_.take_recent();
        const bool has_call = plan_.calls().take_call(), has_rare_call = plan_.calls().take_rare_call();
        if (waiting_.empty() || w.acting_node() == no_node) return;
        if (has_call) release(cue_of(cue_moment::call), w.acting_node(), no_node);
        if (has_rare_call)
            release_as(cue_of(cue_moment::rare_call), cue_of(cue_moment::call), w.acting_node(), no_node);
        if (reached.none()) return;
        for (std::size_t place = 0; place < probe_count; ++place)
            if (reached[place]) give({cue_verb::reaches, place}, w.acting_node(), no_node);
    }

private:
    static constexpr std::size_t first_other = std::variant_size_v<raft::message_body> - 1;
    static_assert(std::size(cue_messages) == first_other + std::variant_size_v<envelope_body>);

    void release(cue moment, node_id node, node_id peer) { release_as(moment, moment, node, peer); }
    /// `plain` names the same moment without any chance, for the record of the faults that struck.
    void release_as(cue moment, cue plain, node_id node, node_id peer) {
        const auto found = std::ranges::find_if(waiting_, [&](const fault& f) {
            return f.when == moment && (f.cue_from.ids.empty() || f.cue_from.ids.contains(node));
        });
        if (found == waiting_.end() || time_point(found->at) > world_.now()) return;
        found->when = plain;
        found->cue_from.ids = {node};
        plan_.strike_on_cue(std::move(*found), node, peer);
        waiting_.erase(found);
    }

    fault_plan& plan_;
    probe_counter& probes_;
    rare_steps steps_, jobs_;
    std::vector<fault> waiting_;
};

}  // namespace lockstep::sim
