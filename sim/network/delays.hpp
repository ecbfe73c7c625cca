// Distributions of network delays. They use only integer arithmetic, so a seed gives the same delays with every
// compiler and math library.
#pragma once

#include <sim/core/world.hpp>

#include <algorithm>
#include <bit>
#include <cstddef>

namespace lockstep::sim {

enum class delay_shape : std::uint8_t {
    uniform,       ///< between the minimum and the maximum delay
    exponential,   ///< the minimum plus an exponential delay whose mean is half the range
    heavy_tailed,  ///< Pareto of shape 2: one in n² takes more than n times as long as usual
};

inline constexpr std::size_t delay_shape_count = 3;

/// Returns -ln(u) in units of 2^-16, for u = uniform / 2^64. Each squaring yields one bit of the logarithm.
constexpr std::uint64_t minus_log(std::uint64_t uniform) noexcept {
    __extension__ using wide = unsigned __int128;
    const std::uint64_t x = uniform | 1;
    const auto zeros = static_cast<unsigned>(std::countl_zero(x));
    std::uint64_t mantissa = x << zeros;  // in [1, 2), with the binary point after the first bit
    std::uint64_t fraction = 0;
    for (int bit = 0; bit < 16; ++bit) {
        const auto square = static_cast<std::uint64_t>((static_cast<wide>(mantissa) * mantissa) >> 64);  // in [1, 4)
        const bool two = (square >> 63) != 0;
        fraction = fraction * 2 + (two ? 1 : 0);
        mantissa = two ? square : square << 1;
    }
    constexpr std::uint64_t ln_2 = 45'426;
    return ((((std::uint64_t{zeros} + 1) << 16) - fraction) * ln_2) >> 16;
}

inline duration draw_exponential(random_generator& random, duration mean) {
    __extension__ using wide = unsigned __int128;
    const auto ns = static_cast<wide>(mean.count()) * minus_log(random());
    return duration(static_cast<duration::rep>(ns >> 16));
}

/// Draws a Pareto delay in [shortest, longest]. The maximum of two uniform numbers has the same distribution as the
/// square root of one.
inline duration draw_heavy_tailed(random_generator& random, duration shortest, duration longest) {
    __extension__ using wide = unsigned __int128;
    const std::uint64_t u = std::max({random(), random(), std::uint64_t{1}});
    const wide ns = (static_cast<wide>(shortest.count()) << 64) / u;
    if (ns >= static_cast<wide>(longest.count())) return longest;
    return duration(static_cast<duration::rep>(ns));
}

/// Draws a delay. Uniform delays are at most `high`; the other shapes are capped at `most`.
inline duration draw(random_generator& random, delay_shape shape, duration low, duration high, duration most) {
    switch (shape) {
        case delay_shape::uniform: return draw(random, low, high);
        case delay_shape::exponential: return std::min(low + draw_exponential(random, (high - low) / 2), most);
        case delay_shape::heavy_tailed: return draw_heavy_tailed(random, std::max(low, high / 4), most);
    }
    return low;
}

}  // namespace lockstep::sim
