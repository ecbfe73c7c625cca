// Checks what the nodes make of a planted_flaw:
// - if all states differ, every node tells so; if none differs, no node does;
// - a damaged node stops, and no sound node does;
// - a node that has stopped for that never starts with its stored state, unless the operator allows it;
// - a release that changes the past neither starts nor applies anything.
#pragma once

#include <sim/user_machine/planted_flaw.hpp>

#include <chrono>
#include <functional>
#include <set>
#include <string>

namespace lockstep::sim {

class flaws_noticed final : public onlooker {
public:
    flaws_noticed(world& w, const machine_site& site, planted_flaw& flaw) : onlooker(w), site_(site), flaw_(flaw) {}

    /// Call when a node stops because its state differs. The user then corrects the program.
    void outvoted(node_id id) {
        const bool is_wrong = (flaw_.kind() == machine_flaw::damage && id == flaw_.victim()) ||
                              (flaw_.kind() == machine_flaw::lost_field && flaw_.process_of(id).has_loaded);
        world_.judged(checker_id::flaws_noticed);
        if (!is_wrong) wrong(id, "stops as diverged, although no other state is better");
        flaw_.cure();
    }

    /// Call when a node claims to have recorded that its state differs.
    void condemned(node_id id) { condemned_.insert(id); }
    /// Call when the operator removes that record.
    void pardoned(node_id id) { condemned_.erase(id); }
    void wiped(node_id id) override { pardoned(id); }
    /// Call when a node has started with the state of this index.
    void goes_on_from(node_id id, log_index state) {
        const bool was_condemned = condemned_.erase(id) != 0;
        if (was_condemned && state != log_index{}) wrong(id, "starts with the state that has diverged", state);
    }

    /// Call when a node with a changed_rule is refused, starts, or applies an entry.
    void has_changed_past(node_id id, bool is_refused) {
        world_.judged(checker_id::flaws_noticed);
        if (!is_refused) wrong(id, "goes on with a release that has changed its past");
    }

    /// Call once the cluster has settled. `propose` gives a node one command.
    void check_end(const std::function<void(node_id)>& propose) {
        for (std::size_t round = 0; round < rounds_max && unaware() != no_node && !world_.failed(); ++round) {
            propose(unaware());
            world_.run_until(world_.now() + round_time);
        }
        if (flaw_.kind() != machine_flaw::none) world_.judged(checker_id::flaws_noticed);
        if (const node_id id = unaware(); id != no_node)
            wrong(id, flaw_.kind() == machine_flaw::clock ? "does not tell that its state differs"
                                                          : "goes on with a damaged state");
        const machine_flaw kind = flaw_.kind();
        if (kind == machine_flaw::clock || kind == machine_flaw::lost_field || kind == machine_flaw::damage) return;
        for (const auto& m : site_.machines)
            if (site_.serving(m->id()) && tells_difference(m->id())) wrong(m->id(), "tells that equal states differ");
    }

private:
    static constexpr std::size_t rounds_max = 12;  ///< a digest may be lost, and a trial takes two windows
    static constexpr duration round_time = std::chrono::seconds(3);

    bool tells_difference(node_id id) const { return site_.serving(id)->node.status().diverged != log_index{}; }

    /// A running node that has yet to act on the flaw, or no_node.
    node_id unaware() const {
        for (const auto& m : site_.machines) {
            const node_id id = m->id();
            if (!site_.serving(id)) continue;
            if (flaw_.kind() == machine_flaw::clock && !tells_difference(id)) return id;
            if (flaw_.kind() == machine_flaw::damage && id == flaw_.victim() && !flaw_.is_cured()) return id;
        }
        return no_node;
    }

    const machine_site& site_;
    planted_flaw& flaw_;
    std::set<node_id> condemned_;
};

}  // namespace lockstep::sim
