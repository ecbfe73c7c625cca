// Policies of a `cluster` that save the changes of thread in a command's way: docs/calls.md, "Lower latency".
#pragma once

#include <lockstep/cluster/embed/hosted_node.hpp>

namespace lockstep {

/// Like `Policies`, but the node's event loop writes a short append to the log itself, if no other write waits. While
/// its disk hangs, such a node is frozen, and the others elect a leader.
template <class Policies = standard_policies>
struct log_on_loop final {};

/// Like `Policies`, but the event loop applies a few commands itself, if nothing else waits for the machine. An apply()
/// that takes as long as an election time-out then costs the node its leadership.
template <class Policies = standard_policies>
struct apply_on_loop final {};

/// `cluster<bank, on_loop_policies<tls_policies>>`
template <class Policies = standard_policies>
using on_loop_policies = log_on_loop<apply_on_loop<Policies>>;

namespace embed {

/// The wrappers only configure the runtime, so the node of the inner policies serves them, also a compiled one.
template <class P>
struct unwrapped {
    using policies = P;
    static constexpr loop_work on_loop{};
};
template <class P>
struct unwrapped<log_on_loop<P>> : unwrapped<P> {
    static constexpr loop_work on_loop{.log = true, .apply = unwrapped<P>::on_loop.apply};
};
template <class P>
struct unwrapped<apply_on_loop<P>> : unwrapped<P> {
    static constexpr loop_work on_loop{.log = unwrapped<P>::on_loop.log, .apply = true};
};

}  // namespace embed
}  // namespace lockstep
