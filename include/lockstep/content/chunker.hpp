// Cuts contents into chunks at positions that depend on the nearby bytes, so that an edit changes only the
// chunks around it. Gear hash with normalised chunking (Xia et al., "FastCDC", USENIX ATC 2016, sections 3.2 to
// 3.4). The positions are part of the format (docs/internals/formats/contents.md): nodes share chunks only if they cut at
// the same positions.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/random.hpp>
#include <lockstep/content/chunk.hpp>

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>

namespace lockstep::content {
namespace detail {

/// A random number for each byte value.
constexpr std::array<std::uint64_t, 256> make_gear() noexcept {
    std::array<std::uint64_t, 256> gear{};
    std::uint64_t seed = 0x4c6f636b73746570u;
    for (auto& number : gear) {
        number = mix64(seed);
        seed += 0x9e3779b97f4a7c15u;
    }
    return gear;
}
inline constexpr auto gear = make_gear();

/// Returns a mask of the `count` highest bits. In a Gear hash, those bits depend on the most input bytes.
constexpr std::uint64_t highest_bits(int count) noexcept { return ~std::uint64_t{0} << (64 - count); }

/// Adds bytes to the hash until its masked bits are zero. Returns how many bytes that took, or 0 if it never happened.
inline std::size_t roll(std::uint64_t& hash, byte_view bytes, std::uint64_t mask) noexcept {
#pragma GCC unroll 8  // twice as fast; clang knows this pragma too
    for (std::size_t at = 0; at < bytes.size(); ++at) {
        hash = (hash << 1) + gear[std::to_integer<std::uint8_t>(bytes[at])];
        if ((hash & mask) == 0) return at + 1;
    }
    return 0;
}

}  // namespace detail

/// Returns the size of the first chunk in `bytes`: from sizes.min to sizes.max, or less at the end of the content.
///
/// Preconditions: the sizes are valid, and `bytes` is not empty. `bytes` has at least sizes.max bytes, or all that is
/// left of the content. Complexity: linear in the result; the first sizes.min bytes are not read.
inline std::size_t next_cut(byte_view bytes, const chunking& sizes = {}) noexcept {
    // A cut needs all masked bits of the hash to be zero. Two more bits make a cut four times less likely before the
    // average size, and two fewer make it four times more likely after. This keeps chunk sizes near the average.
    const int bits = static_cast<int>(std::bit_width(sizes.average)) - 1;
    const std::uint64_t mask_below = detail::highest_bits(bits + 2);
    const std::uint64_t mask_above = detail::highest_bits(bits - 2);
    const std::size_t end = std::min<std::size_t>(bytes.size(), sizes.max);
    const std::size_t middle = std::min<std::size_t>(end, sizes.average);
    const std::size_t first = std::min<std::size_t>(end, sizes.min);
    std::uint64_t hash = 0;
    if (const std::size_t cut = detail::roll(hash, bytes.subspan(first, middle - first), mask_below))
        return first + cut;
    if (const std::size_t cut = detail::roll(hash, bytes.subspan(middle, end - middle), mask_above))
        return middle + cut;
    return end;
}

}  // namespace lockstep::content
