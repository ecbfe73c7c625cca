// Counts durations in buckets with fixed bounds.
#pragma once

#include <lockstep/base/time.hpp>

#include <array>
#include <cstddef>
#include <cstdint>

namespace lockstep {

struct duration_histogram {
    static constexpr std::array<std::int64_t, 16> bounds_us{
        250,     500,     1'000,   2'500,     5'000,     10'000,    25'000,     50'000,
        100'000, 250'000, 500'000, 1'000'000, 2'500'000, 5'000'000, 10'000'000, 30'000'000};

    void add(duration time) noexcept {
        std::size_t bucket = 0;
        while (bucket < bounds_us.size() && time > std::chrono::microseconds(bounds_us[bucket])) ++bucket;
        ++counts[bucket];
        sum += time;
    }

    /// A duration counts for the first bound that it does not exceed. The last count has no bound.
    std::array<std::uint64_t, bounds_us.size() + 1> counts{};
    std::chrono::duration<double> sum{};
};

}  // namespace lockstep
