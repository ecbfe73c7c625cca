// The options and the status of spares: the private copies that a node keeps of the files in its directory.
#pragma once

#include <lockstep/base/time.hpp>

#include <cstdint>
#include <optional>

namespace lockstep {

/// As a budget: each file keeps its spare.
inline constexpr std::uint64_t all_spares = ~std::uint64_t{0};

namespace spares {

struct options {
    std::uint64_t thin_bytes_min = 1 << 20;  ///< a smaller file is never thin; the same on all nodes
    /// Missing spares are made after this time without a new large file. So an import writes one budget extra at most.
    duration refill_after = std::chrono::seconds(60);
    duration draft_kept_for = std::chrono::seconds(60);  ///< an incomplete draft that nobody waits for
    duration check_every = std::chrono::days(30);        ///< each file is read once in this time
};

struct status {
    std::uint64_t spare_bytes = 0;             ///< of the spares that count against the budget
    std::optional<std::uint64_t> spare_max{};  ///< the budget in force; empty if each file keeps its spare
    std::uint64_t thin_files = 0;
    std::uint64_t thin_bytes = 0;
    bool lacks_room = false;  ///< for a spare that no budget excuses
};

}  // namespace spares
}  // namespace lockstep
