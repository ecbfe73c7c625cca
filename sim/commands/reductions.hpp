// Draws smaller variants of a failing run. Leaving out one edit shifts all later events, so most failures do not survive
// the small steps of shrink.hpp. These steps are large, and many take another seed: a short run is cheap to try often.
#pragma once

#include <sim/core/scenario.hpp>

#include <cstddef>

namespace lockstep::sim::commands {

/// The number of faults, edits and operations.
std::size_t steps_of(const scenario& s);
/// Leaves out all that is planned after this time.
scenario until(scenario s, duration end);
/// A valid scenario with fewer steps or options. It may also be `s` with another seed, which may fail sooner.
scenario draw_reduction(random_generator& random, const scenario& s);

}  // namespace lockstep::sim::commands
