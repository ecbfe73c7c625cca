// Judges a scenario by its range of seeds: every run must pass the checkers, and one must meet the expectations. A change
// that shifts schedules then only changes which seeds meet them. The caller makes the runs.
#pragma once

#include <sim/core/run_result.hpp>
#include <sim/core/scenario.hpp>

#include <cstdint>
#include <string>
#include <utility>

namespace lockstep::sim {

/// The scenario with this one seed instead of its range.
inline scenario with_seed(scenario s, std::uint64_t seed) {
    s.seed = seed;
    s.more_seeds = 0;
    return s;
}

class seed_range {
public:
    enum class extent : std::uint8_t {
        until_met,  ///< stop at the first seed that meets the expectations
        whole,
    };

    seed_range(scenario what, extent how_far) : what_(std::move(what)), how_far_(how_far) {}

    bool is_decided() const noexcept {
        return is_violated_ || runs_ > what_.more_seeds || (met_ != 0 && how_far_ == extent::until_met);
    }
    /// The run whose result add() takes next. Precondition of both: not is_decided().
    scenario next() const { return with_seed(what_, what_.seed + runs_); }
    void add(run_result r) {
        const bool meets = r.outcome.what == exit_class::passed;
        is_violated_ = !meets && !is_missed_expectation(r.outcome);
        if (runs_ == 0 || is_violated_ || (meets && met_ == 0)) {
            seed_ = what_.seed + runs_;
            result_ = std::move(r);
        }
        ++runs_;
        if (meets) ++met_;
        if (is_decided() && runs_ > 1 && is_missed_expectation(result_.outcome))
            result_.outcome.text += "; none of " + std::to_string(runs_) + " seeds meets all expectations";
    }

    /// The run that decides: one that failed a checker, else the first that met the expectations, else the first.
    std::uint64_t seed() const noexcept { return seed_; }
    const run_result& result() const noexcept { return result_; }

    std::uint64_t runs() const noexcept { return runs_; }
    /// The number of runs that met the expectations.
    std::uint64_t met() const noexcept { return met_; }

private:
    scenario what_;
    extent how_far_;
    std::uint64_t runs_ = 0;
    std::uint64_t met_ = 0;
    bool is_violated_ = false;
    std::uint64_t seed_ = 0;
    run_result result_;
};

}  // namespace lockstep::sim
