// The hash of a serialized state, as nodes store and compare it. A plain value.
#pragma once

#include <cstdint>

namespace lockstep {

/// Equal states may have their bytes in another order, so the hash has one part without the order and one with it.
struct state_hash {
    std::uint64_t values = 0;  ///< of how often each byte occurs
    /// Of the bytes in their order, except for the order of the items of an unordered container. 0 if serialize() may
    /// have written something else in an arbitrary order.
    std::uint64_t order = 0;
    std::uint32_t unordered = 0;  ///< how many unordered containers the state has
    friend bool operator==(const state_hash&, const state_hash&) = default;
};

/// The two may come from programs that have chosen other containers for the same bytes.
inline bool states_differ(const state_hash& a, const state_hash& b) noexcept {
    const bool compares_order = a.order != 0 && b.order != 0 && a.unordered == b.unordered;
    return a.values != b.values || (compares_order && a.order != b.order);
}

}  // namespace lockstep
