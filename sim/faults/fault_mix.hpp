// Two ways to choose the faults of a run other than all kinds at random times.
#pragma once

#include <sim/core/scenario.hpp>

#include <cstdint>

namespace lockstep::sim {

/// Each kind of fault excuses something, and hides what the others do. So this keeps only a few of a run's kinds, and
/// the changes of members.
void keep_few_kinds(scenario& s);
/// Adds frequent faults of a few kinds to a run of a folder.
void add_few_kinds(scenario& s);

enum class part : std::uint8_t { consensus, snapshots, transfers, spares, writer, barriers, locks, members };
/// Adds faults that wait for moments in which this part works.
void aim_at(part target, scenario& s);

/// Adds a fault of one node, and returns it.
fault& add_fault(scenario& s, duration at, fault_kind kind, node_id node = no_node, duration lasts = {});

template <class Range>
auto one_of(random_generator& random, const Range& choices) {
    return std::data(choices)[random.below(std::size(choices))];
}

}  // namespace lockstep::sim
