// Ends a job that has run out of descriptors or memory. A start and its recovery draw conclusions from many lookups, and
// would take such a failure for a missing file. The job ends as in a crash, so the next attempt can deal with its remains.
#pragma once

#include <lockstep/concepts/file_system.hpp>

namespace lockstep::sync::detail {

/// The job catches it.
struct shortage {
    error_code why;
};

/// Passes on the result of a call, or throws `shortage`.
template <class T>
result<T> conclusive(result<T> outcome) {
    if (lockstep::detail::is_shortage(outcome.error())) throw shortage{outcome.error()};
    return outcome;
}

}  // namespace lockstep::sync::detail
