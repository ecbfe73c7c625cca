// State-machine safety: at each index, all nodes apply the same entry and reach the same state. This includes nodes
// that install a snapshot.
// Source: Ongaro and Ousterhout, figure 3.
#pragma once

#include <sim/checkers/onlooker.hpp>

#include <set>
#include <vector>

namespace lockstep::sim {

class state_machine_safety final : public onlooker {
public:
    explicit state_machine_safety(world& w) : onlooker(w) {}

    /// For a witness, which has no state.
    void leave_out(node_id node) { stateless_.insert(node); }

    void applied(const seen_apply& a) override {
        decided& d = at(a.entry.index);
        if (d.mark.term.value == 0) d.mark = a.mark;
        if (d.mark != a.mark) wrong(a.node, "applied a different entry from other nodes", a.entry.index);
        came_to(a.node, d, a.entry.index, a.state);
    }
    void installed(node_id node, log_position p, std::uint64_t state) override {
        came_to(node, at(p.index), p.index, state);
    }

private:
    struct decided {
        entry_mark mark;
        std::uint64_t state = 0;
        bool known = false;
    };
    decided& at(log_index index) {
        if (index.value >= decided_.size()) decided_.resize(index.value + 1);
        return decided_[index.value];
    }
    void came_to(node_id node, decided& d, log_index index, std::uint64_t state) {
        if (stateless_.contains(node)) return;
        if (d.known) world_.judged(checker_id::state_machine_safety);
        if (!d.known) d.known = true, d.state = state;
        if (d.state != state) wrong(node, "reached a different state from other nodes", index);
    }

    std::vector<decided> decided_;  ///< by index
    std::set<node_id> stateless_;
};

}  // namespace lockstep::sim
