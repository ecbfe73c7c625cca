// The sizes and limits of a shared_log.
#pragma once

#include <cstddef>
#include <cstdint>

namespace lockstep::storage {

/// Each value must be at least 1. They may change from one start to the next.
struct shared_log_options {
    /// Cleaning runs while the log has more than twice its live bytes, plus this many.
    std::uint64_t slack_bytes = std::uint64_t{64} << 20;
    /// Recovery and cleaning read about this many bytes at a time.
    std::size_t piece_bytes = std::size_t{2} << 20;
    /// The most bytes of new records that share one append of the inner log. A larger record goes alone.
    std::size_t batch_bytes_max = std::size_t{2} << 20;
    /// The most reads of groups that run at once. The others wait in turn.
    std::size_t reads_max = 4;
    /// The most places of the inner log that one read of a group visits. Adjacent records are one place.
    std::size_t read_places_max = 256;
};

}  // namespace lockstep::storage
