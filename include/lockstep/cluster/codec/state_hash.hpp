// The hash of a serialized state, as nodes store and compare it. A plain value.
#pragma once

#include <cstdint>

namespace lockstep {

/// Equal states may have their bytes in another order, so the hash has one part without the order and one with it.
struct state_hash {
    std::uint64_t values = 0;  ///< of how often each byte occurs
    /// Of the bytes in their order. The items of an unordered container are summed, and *loose* values are left out:
    /// those whose bytes serialize() may have written in an arbitrary order.
    std::uint64_t order = 0;
    /// Of the places of unordered containers and loose values. The lowest bit says whether there is a loose one.
    std::uint32_t scheme = 0;

    bool has_loose_values() const noexcept { return (scheme & 1u) != 0; }
    friend bool operator==(const state_hash&, const state_hash&) = default;
};

/// The two may come from programs that have chosen other containers for the same bytes.
inline bool states_differ(const state_hash& a, const state_hash& b) noexcept {
    return a.values != b.values || (a.scheme == b.scheme && a.order != b.order);
}

}  // namespace lockstep
