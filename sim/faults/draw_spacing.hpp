// Decides which promise of docs/guarantees.md a drawn run of a folder tests: that for any number of crashes, or that for
// a single one.
#pragma once

#include <sim/core/scenario.hpp>
#include <sim/core/world.hpp>

#include <algorithm>

namespace lockstep::sim {

/// Of the runs whose faults could overlap, half let them. The others space their faults, and so does a theme that has
/// asked for it. Call once `s` has all faults.
inline void draw_spacing(scenario& s, bool may_overlap = true) {
    if (s.workload != workload_kind::folder) return;
    // Barriers and locks promise nothing on a kernel that loses events, so their users get one like Linux.
    if (s.tuned.barrier_pause_max != duration::zero() || s.tuned.lock_users != 0) s.tuned.kernel_events.make_reliable();
    const auto upsetting = std::ranges::count_if(s.faults, upsets_recovery, &fault::kind);
    const bool repeats = std::ranges::any_of(s.faults, [](const fault& f) {
        return upsets_recovery(f.kind) && (hits_rare_steps(f.kind) || f.kind == fault_kind::crash_loop);
    });
    const bool could_overlap = (repeats || upsetting > 1) && !s.tuned.spaced_faults;
    s.tuned.overlapping_faults = may_overlap && could_overlap && world(s.seed).fork("overlapping faults").one_in(2);
    s.tuned.spaced_faults = upsetting != 0 && !s.tuned.overlapping_faults;
}

}  // namespace lockstep::sim
