// The `runtime` concept: the clock, timers, event loop, background jobs and random numbers of one node.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>

#include <concepts>
#include <cstdint>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

namespace lockstep {

/// A queue of background jobs. Jobs of one lane run in order, one at a time. Different lanes run in parallel.
enum class lane : std::uint8_t {
    log,     ///< writing the Raft log; no other work may delay it
    scan,    ///< scanning the folder
    files,   ///< writing to the folder
    reads,   ///< reading the Raft log, chunks and large files; encoding and decoding snapshots
    chunks,  ///< writing chunk packs
    large,   ///< assembling large files in the staging directory
};
inline constexpr std::size_t lane_count = 6;

/// Further lanes, which a runtime need not have. They let the work on one large file use several cores.
enum class side_lane : std::uint8_t {
    hashes,  ///< hashing whole files
    peers,   ///< reading the chunks that peers request
    syncs,   ///< fsyncing users' large files
};
inline constexpr std::size_t side_lane_count = 3;

/// The lane that runs the jobs of a side lane in a runtime without side lanes.
constexpr lane main_lane_of(side_lane l) noexcept { return l == side_lane::syncs ? lane::large : lane::reads; }

/// Identifies a pending timer; 0 means none.
using timer_id = std::uint64_t;

using task = unique_function<void()>;

/// A `runtime` belongs to one node. All members are called on the event loop of that node. All callbacks run there too,
/// one at a time, and never inside the call that registered them.
///
/// An offloaded `job` runs in another thread, or as a later event of a simulation. It owns its inputs and shares no
/// state. `done` then runs on the event loop. If the runtime stops first, `done` is destroyed without being called.
template <class R>
concept runtime = requires(R& r, time_point at, timer_id id, lane l, task f) {
    { r.now() } -> std::same_as<time_point>;                     // monotonic clock
    { r.post(std::move(f)) };                                    // runs soon, in the order of the post() calls
    { r.schedule(at, std::move(f)) } -> std::same_as<timer_id>;  // runs at `at` or later
    { r.cancel(id) };                                            // does nothing if the timer has already run
    { r.offload(l, std::move(f), std::move(f)) };                // arguments: lane, job, done
    { r.random() } -> std::same_as<std::uint64_t>;               // unpredictable; from a seed in a simulation
};

/// A runtime that can tell a long job from one that hangs. progress_of() is empty while the lane runs no job.
/// Otherwise its value changes whenever the job does anything, and with each job.
template <class R>
concept watches_lanes = requires(R& r, lane l) {
    { r.progress_of(l) } -> std::same_as<std::optional<std::uint64_t>>;
};

/// A brief job usually takes little longer than waking a thread twice.
enum class job_length : std::uint8_t { any, brief };

/// Optional: a runtime may run a brief job on the event loop, if its lane is idle. The order of the lane holds.
template <class R>
concept takes_brief_jobs = requires(R& r, lane l, task f) {
    { r.offload_brief(l, std::move(f), std::move(f)) };
};

template <class Runtime>
void offload_tasks(Runtime& rt, lane l, task job, task done, job_length length) {
    if constexpr (takes_brief_jobs<Runtime>)
        if (length == job_length::brief) return rt.offload_brief(l, std::move(job), std::move(done));
    rt.offload(l, std::move(job), std::move(done));
}

/// Optional: offload_aside() is like offload(), for a side lane.
template <class R>
concept has_side_lanes = requires(R& r, side_lane l, task f) {
    { r.offload_aside(l, std::move(f), std::move(f)) };
};
/// Optional: progress_aside() is like progress_of(), for a side lane.
template <class R>
concept watches_side_lanes = requires(R& r, side_lane l) {
    { r.progress_aside(l) } -> std::same_as<std::optional<std::uint64_t>>;
};

template <class Runtime>
void offload_tasks(Runtime& rt, side_lane l, task job, task done, job_length) {
    if constexpr (has_side_lanes<Runtime>) rt.offload_aside(l, std::move(job), std::move(done));
    else rt.offload(main_lane_of(l), std::move(job), std::move(done));
}

/// Runs `job` on a lane or a side lane, then passes its result to `done` on the event loop.
template <class Runtime, class Job, class Done, class Lane = lane>
void offload(Runtime& rt, Lane l, Job job, Done done, job_length length = job_length::any) {
    using value = std::remove_const_t<decltype(job())>;
    const auto slot = std::make_shared<std::optional<value>>();
    offload_tasks(
        rt, l, [slot, job = std::move(job)]() mutable { slot->emplace(job()); },
        [slot, done = std::move(done)]() mutable {
            if (*slot) done(std::move(**slot));
        },
        length);
}

}  // namespace lockstep
