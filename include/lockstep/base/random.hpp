// A small random number generator: xoshiro256** by Blackman and Vigna, seeded with splitmix64. The same seed gives the
// same numbers on all platforms. Not for secrets.
#pragma once

#include <cstdint>

namespace lockstep {

/// One step of splitmix64. Also a good hash function for integers.
constexpr std::uint64_t mix64(std::uint64_t x) noexcept {
    x += 0x9e3779b97f4a7c15u;
    x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9u;
    x = (x ^ (x >> 27)) * 0x94d049bb133111ebu;
    return x ^ (x >> 31);
}

class random_generator {
public:
    // For <random> and std::shuffle. Their results differ between standard libraries; those of below() do not.
    using result_type = std::uint64_t;
    static constexpr result_type min() noexcept { return 0; }
    static constexpr result_type max() noexcept { return ~result_type{0}; }

    constexpr explicit random_generator(std::uint64_t seed = 0) noexcept {
        for (auto& word : state_) {
            word = mix64(seed);
            seed += 0x9e3779b97f4a7c15u;
        }
    }

    constexpr std::uint64_t operator()() noexcept {
        const std::uint64_t r = rotl(state_[1] * 5, 7) * 9;
        const std::uint64_t t = state_[1] << 17;
        state_[2] ^= state_[0];
        state_[3] ^= state_[1];
        state_[1] ^= state_[2];
        state_[0] ^= state_[3];
        state_[2] ^= t;
        state_[3] = rotl(state_[3], 45);
        return r;
    }

    /// Uniform in [0, bound); 0 if bound is 0. The bias is less than bound / 2^64.
    constexpr std::uint64_t below(std::uint64_t bound) noexcept {
        __extension__ using wide = unsigned __int128;
        return static_cast<std::uint64_t>((static_cast<wide>((*this)()) * bound) >> 64);
    }
    /// Uniform in [low, high].
    constexpr std::uint64_t between(std::uint64_t low, std::uint64_t high) noexcept {
        return low + below(high - low + 1);
    }
    /// Returns true once in `n` calls on average, and never if `n` is 0.
    constexpr bool one_in(std::uint64_t n) noexcept { return n != 0 && below(n) == 0; }
    /// Returns a new generator that is independent of this one.
    constexpr random_generator fork() noexcept { return random_generator((*this)()); }

private:
    static constexpr std::uint64_t rotl(std::uint64_t x, int k) noexcept { return (x << k) | (x >> (64 - k)); }
    std::uint64_t state_[4] = {};
};

}  // namespace lockstep
