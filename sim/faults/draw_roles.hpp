// Draws the roles with which the spare machines of a run are invited.
#pragma once

#include <sim/core/tunables.hpp>
#include <sim/core/world.hpp>
#include <sim/faults/fault.hpp>

#include <vector>

namespace lockstep::sim {

/// For a cluster with keys. Half of the runs have no roles. The witness is mostly the third machine, where it votes.
inline void draw_roles(const world& w, const std::vector<fault>& changes, tunables& t) {
    random_generator random = w.fork("roles");
    if (random.one_in(2)) return;
    std::uint64_t machine = 1;
    for (const fault& f : changes) {
        if (!needs_spares(f.kind)) continue;
        ++machine;
        newcomer_role role = newcomer_role::member;
        if (f.kind == fault_kind::replace) role = f.who.ids.empty() ? role : role_of(t, *f.who.ids.begin());
        else if (t.witnesses == 0 && random.one_in(machine == 3 ? 2 : 8)) role = newcomer_role::witness;
        else if (random.one_in(machine == 2 ? 4 : 2))
            role = random.one_in(3) ? newcomer_role::learner : newcomer_role::reader;
        if (role == newcomer_role::learner) t.learners = 10 * t.learners + machine;
        if (role == newcomer_role::reader) t.readers = 10 * t.readers + machine;
        if (role == newcomer_role::witness) t.witnesses = 10 * t.witnesses + machine;
    }
    t.lies = t.readers != 0 && random.one_in(2);
}

}  // namespace lockstep::sim
