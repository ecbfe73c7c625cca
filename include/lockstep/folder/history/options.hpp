// The limits of a node's history. See docs/operating/history.md.
#pragma once

#include <lockstep/base/time.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

namespace lockstep::history {

struct options {
    /// Without it, the node keeps no records and no old contents, and puts no time into its commands.
    bool enabled = true;
    /// How long old contents stay. Records stay as long, and at least for an hour.
    duration age = std::chrono::days(30);
    /// The limit of records and old contents together. If empty: the size of the largest tree in the history, at least
    /// 1 GiB, and at most half of the space that the disk would have without them.
    std::optional<std::uint64_t> bytes_max{};
    std::uint64_t segment_bytes = 4 << 20;  ///< size of a file of records
    /// Warnings for log and status, if `age` or `bytes_max` may be a mistake. For a day after each start, such a
    /// limit spares the history from before that start.
    std::string age_doubt{};
    std::string bytes_doubt{};
};

}  // namespace lockstep::history
