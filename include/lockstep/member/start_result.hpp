// The result of starting a node.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/codec/node_messages.hpp>

#include <cstdint>
#include <functional>
#include <string>

namespace lockstep {

/// The option that caused a start to fail. A program can map it to the name of its own command-line option.
enum class start_option : std::uint8_t { none, directory, state_directory, listen, peers, watcher, join, advertise };

/// Advice appended to the message when a start fails because part of the state directory is missing.
inline constexpr const char* lost_state_advice =
    ". To start over, use an empty state directory; in an existing cluster, the node then does not vote";

struct start_result {
    error_code code;
    std::string text;  ///< a one-line error message; empty on success
    start_option option = start_option::none;
};

/// Returns an error if a node with this stored identity must not start. Blocking; writes nothing.
using start_check = std::function<start_result(const node_identity&)>;

}  // namespace lockstep
