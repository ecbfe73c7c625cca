// The time that all nodes of a cluster agree on, and what apply() learns of it. See docs/concepts/replicable.md.
#pragma once

#include <lockstep/base/ids.hpp>

#include <chrono>
#include <cstdint>

namespace lockstep {

/// Begins at 0, never runs faster than the leaders' monotonic clocks, and stands still without a leader. It has no
/// now(): only a machine learns the time, from its apply_context.
struct cluster_clock {
    using rep = std::chrono::nanoseconds::rep;
    using period = std::chrono::nanoseconds::period;
    using duration = std::chrono::nanoseconds;
    using time_point = std::chrono::time_point<cluster_clock, duration>;
    static constexpr bool is_steady = true;
};

using cluster_time = cluster_clock::time_point;

/// Equal on all nodes.
struct apply_context {
    log_index index;
    cluster_time now{};
};

// The same bytes as <cereal/types/chrono.hpp> writes, which a program need not include.
template <class Archive>
void save(Archive& ar, const cluster_time& time) {
    ar(std::int64_t{time.time_since_epoch().count()});
}
template <class Archive>
void load(Archive& ar, cluster_time& time) {
    std::int64_t nanoseconds = 0;
    ar(nanoseconds);
    time = cluster_time(cluster_clock::duration(nanoseconds));
}

}  // namespace lockstep
