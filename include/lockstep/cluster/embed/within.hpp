// The time limit of one call.
#pragma once

#include <lockstep/base/time.hpp>

namespace lockstep {

/// `node.async_apply(command, within(2s), token)`. `within(duration::max())` sets no limit.
struct within {
    constexpr explicit within(duration d) noexcept : limit(d) {}
    duration limit;
};

namespace detail {
inline constexpr within no_limit{duration::max()};
}

}  // namespace lockstep
