// The pauses between looks at a file whose writer may be closing it. Linux reports a close before it stops counting the
// writer, and reports nothing afterwards. The gap is usually microseconds, but lasts while the writer is off its
// processor or the file system starts to write the file back.
#pragma once

#include <lockstep/base/time.hpp>

#include <optional>
#include <utility>

namespace lockstep::sync::detail {

class closing_pauses {
public:
    static constexpr duration pause_min = std::chrono::milliseconds(1);
    static constexpr duration pause_max = std::chrono::milliseconds(512);

    /// Each pause is twice the previous one. Returns nothing after the longest: the file really is open.
    std::optional<duration> next() noexcept {
        if (next_ > pause_max) return std::nullopt;
        return std::exchange(next_, 2 * next_);
    }

private:
    duration next_ = pause_min;
};

}  // namespace lockstep::sync::detail
