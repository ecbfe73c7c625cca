// Runs several scenarios at a time in child processes, each with one seed of its range after the other.
#pragma once

#include <sim/commands/isolated_run.hpp>
#include <sim/core/seed_range.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

namespace lockstep::sim::commands {

class range_runs {
public:
    struct numbered_range {
        std::uint64_t number = 0;  ///< the order of start(), from 0
        seed_range seeds;
    };
    struct ended_run {
        numbered_range range;  ///< has taken the result
        std::uint64_t seed = 0;
        run_result result;
    };

    range_runs(std::size_t at_once, seed_range::extent how_far, bool twice)
        : runs_(at_once), how_far_(how_far), twice_(twice) {}

    bool has_room() const noexcept { return runs_.has_room(); }
    bool empty() const noexcept { return runs_.empty(); }
    /// Precondition: has_room().
    void start(scenario s) { run_next({ranges_started_++, seed_range(std::move(s), how_far_)}); }

    /// Preconditions: has_room(), and the range is not decided.
    void run_next(numbered_range range) {
        runs_.start(range.seeds.next(), twice_);
        running_.emplace(runs_started_++, std::move(range));
    }

    /// Waits up to `timeout_ms` for a run to end. Returns nullopt, possibly early, if none does.
    std::optional<ended_run> wait(int timeout_ms) {
        auto done = runs_.wait(timeout_ms);
        if (!done) return std::nullopt;
        numbered_range range = std::move(running_.extract(done->number).mapped());
        const std::uint64_t seed = range.seeds.next().seed;
        range.seeds.add(done->result);
        return ended_run{std::move(range), seed, std::move(done->result)};
    }

private:
    isolated_runs runs_;
    seed_range::extent how_far_;
    bool twice_;
    std::uint64_t ranges_started_ = 0;
    std::uint64_t runs_started_ = 0;
    std::map<std::uint64_t, numbered_range> running_;  ///< by finished_run::number
};

}  // namespace lockstep::sim::commands
