// The `state_machine` concept: the application state that a replicated log updates.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/ids.hpp>

#include <concepts>
#include <cstdint>

namespace lockstep {

/// A `state_machine` must be deterministic: the same commands in the same order give the same state and digest on every
/// node. apply() must not throw; invalid commands are ignored in the same way on every node. It is called on the event
/// loop in log order, once per index while the process runs.
template <class M>
concept state_machine = requires(M& m, const M& cm, log_index index, const shared_bytes& command) {
    { m.apply(index, command) };
    // The digest must cover all state that apply() reads, and must not depend on the layout in memory.
    { cm.digest() } -> std::same_as<std::uint64_t>;
};

}  // namespace lockstep
