// Decides which contents get a spare. Pure.
#pragma once

#include <lockstep/folder/spares/options.hpp>

#include <algorithm>

namespace lockstep::spares {

inline constexpr std::uint64_t default_budget_max = std::uint64_t{8} << 30;

/// `free_bytes` is of the state's disk, which holds `spare_bytes` of spares.
constexpr std::uint64_t default_budget(std::optional<std::uint64_t> free_bytes, std::uint64_t spare_bytes) {
    return free_bytes ? std::min(default_budget_max, *free_bytes / 4 + spare_bytes / 4) : default_budget_max;
}

/// Offer the contents from the newest to the oldest.
class newest_that_fit {
public:
    constexpr explicit newest_that_fit(std::uint64_t budget = 0) : budget_(budget) {}

    /// A content that alone exceeds the budget displaces no other.
    constexpr bool takes(std::uint64_t size) {
        if (size > budget_) return false;
        offered_ += size;
        return offered_ <= budget_;
    }
    /// The size of all contents that competed for the budget.
    constexpr std::uint64_t offered() const noexcept { return offered_; }

private:
    std::uint64_t budget_;
    std::uint64_t offered_ = 0;
};

}  // namespace lockstep::spares
