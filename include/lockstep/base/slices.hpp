// Long loops over state that belongs to the event loop. A leader that pauses for half a second may lose its role.
#pragma once

#include <lockstep/base/unique_function.hpp>

#include <algorithm>
#include <cstddef>
#include <utility>

namespace lockstep {

/// This many lookups in a large table take a few milliseconds.
inline constexpr std::size_t slice_items = 4096;

/// Calls `each(i)` for each i from `from` to below `end`, and then `done()`. The first slice of items runs inside this
/// call. Each further slice is a task for `post`, which drops it if the owner of the state is gone.
template <class Post, class Each, class Done>
void in_slices(std::size_t from, std::size_t end, Post post, Each each, Done done) {
    for (const std::size_t pause = std::min(from + slice_items, end); from < pause; ++from) each(from);
    if (from == end) return done();
    post(unique_function<void()>([from, end, post, step = std::move(each), then = std::move(done)]() mutable {
        in_slices(from, end, std::move(post), std::move(step), std::move(then));
    }));
}

}  // namespace lockstep
