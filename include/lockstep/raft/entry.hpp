// A log entry, and the hard state: term and vote.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/ids.hpp>

namespace lockstep::raft {

enum class entry_kind : std::uint8_t {
    empty = 0,          ///< appended by a new leader, so that it can commit in its own term
    command = 1,        ///< opaque bytes for the state machine
    configuration = 2,  ///< the members and their roles; see configuration.hpp
};

struct entry {
    log_index index;
    lockstep::term term;
    entry_kind kind = entry_kind::empty;
    shared_bytes data;
    friend bool operator==(const entry&, const entry&) = default;
};

/// The term and the vote of a node, written atomically.
struct hard_state {
    lockstep::term term;
    node_id voted_for;
    friend bool operator==(const hard_state&, const hard_state&) = default;
};

}  // namespace lockstep::raft
