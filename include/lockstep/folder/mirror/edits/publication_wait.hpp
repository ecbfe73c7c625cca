// Limits how long a new symlink or a directory's move waits for the files that it publishes. Limits are needed because
// in some directories a file is always being written.
#pragma once

#include <lockstep/base/time.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace lockstep::sync {

/// How much a node has still to read below a directory.
enum class unread : std::uint8_t {
    nothing,
    little,  ///< a few small files, which a program may be saving again and again
    much,    ///< a large file, a whole directory, or many files
};

class publication_wait {
public:
    static constexpr duration total_max = std::chrono::seconds(60);
    /// Only the time in which little is unread counts for this limit.
    static constexpr duration little_max = std::chrono::seconds(2);

    explicit publication_wait(time_point now) : since_(now), updated_(now) {}

    time_point since() const noexcept { return since_; }

    /// Records the unread amount. Returns the deadline of the wait, which holds until the amount changes.
    time_point update(unread amount, time_point now) {
        if (amount_ == unread::much) spent_on_much_ += now - updated_;
        amount_ = amount;
        updated_ = now;
        if (amount == unread::nothing) return now;
        return since_ + (amount == unread::much ? total_max : std::min(total_max, spent_on_much_ + little_max));
    }

private:
    time_point since_;
    time_point updated_;
    unread amount_ = unread::nothing;
    duration spent_on_much_{};
};

}  // namespace lockstep::sync
