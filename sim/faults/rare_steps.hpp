// Chooses among the steps of a run so that a rare step is hit about as often as a frequent one. A fault at a random time
// nearly always hits one of the few most frequent steps.
#pragma once

#include <lockstep/base/random.hpp>

#include <cstdint>
#include <initializer_list>
#include <map>

namespace lockstep::sim {

/// Identifies a step by the numbers that tell it from others.
inline std::uint64_t step_of(std::initializer_list<std::uint64_t> traits) noexcept {
    std::uint64_t step = 0;
    for (const std::uint64_t trait : traits) step = mix64(step ^ trait);
    return step;
}

class rare_steps {
public:
    explicit rare_steps(random_generator random) : random_(random) {}

    /// Counts a visit. Chooses the n-th visit of a step once in n * `first_one_in` times, and never if that is 0.
    bool chooses(std::uint64_t step, std::uint64_t first_one_in) {
        return random_.one_in(++visits_[step] * first_one_in);
    }
    /// Like chooses(), for steps of which a run has hundreds. Many occur in few runs, and there only a few times. So the
    /// first few visits have nearly the same odds, until one is chosen. After that the odds fall with the square of n.
    bool chooses_early(std::uint64_t step, std::uint64_t first_one_in) {
        constexpr std::uint64_t few = 3, visits_per_choice = 4 * few;
        std::uint64_t& visits = visits_[step];
        const std::uint64_t rounds = visits / few;
        const bool is_chosen = random_.one_in((1 + rounds * rounds) * first_one_in);
        visits += is_chosen ? visits_per_choice : 1;
        return is_chosen;
    }

private:
    random_generator random_;
    std::map<std::uint64_t, std::uint64_t> visits_;
};

}  // namespace lockstep::sim
