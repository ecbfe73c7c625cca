// The `service` concept: a replicated state machine as its clients see it. Implement it to simulate your own state
// machine (replicated_cluster.hpp).
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/random.hpp>
#include <lockstep/concepts/state_machine.hpp>

#include <concepts>
#include <cstdint>
#include <optional>

namespace lockstep::sim {

/// All functions must be pure. If the service is also a testing::sequential_model, the clients' history is checked for
/// linearizability. To describe operations in reports, add
/// `static std::string text(const input&, const output*)`.
template <class S>
concept service =
    state_machine<typename S::machine> && std::default_initializable<typename S::machine> &&
    std::copyable<typename S::input> && std::copyable<typename S::output> &&
    requires(random_generator& random, const typename S::input& in, const typename S::machine& m, log_index at) {
        /// Draws a random client request.
        { S::draw(random) } -> std::same_as<typename S::input>;
        /// The command to propose, or nullopt for a read, which is served after a read barrier.
        { S::command(in) } -> std::same_as<std::optional<shared_bytes>>;
        /// The client's result. For a command, `at` is its log index. The machine may have applied later commands, so it
        /// must keep recent results. Returns nullopt if the result is no longer kept.
        { S::answer(m, in, at) } -> std::same_as<std::optional<typename S::output>>;
    };

}  // namespace lockstep::sim
