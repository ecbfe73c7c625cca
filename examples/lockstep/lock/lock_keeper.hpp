// The keeper of `lockstep lock`: a second process, which talks to the node, starts the program and stops it in time.
//
//   the caller's process group:  lock      takes signals, and lends the terminal
//   a group of its own:          keeper    so that it survives whatever stops or kills the caller's job
//   a group of its own:          program   with its descendants. Each of the two above kills it if the other dies
#pragma once

#include "../client/local_node.hpp"
#include "job_terminal.hpp"
#include "key_relay.hpp"
#include "lock_link.hpp"

#include <lockstep/folder/node/locks/lock_service.hpp>

#include <sys/socket.h>

#include <csignal>
#include <optional>
#include <string>
#include <vector>

namespace program {

/// The name of the process, by which the keeper of an enclosing lock recognises it.
inline constexpr const char* keeper_name = "lockstep-keeper";

struct lock_job {
    local_node node;
    lockstep::lock_options wanted;
    std::vector<std::string> words;  ///< the program and its arguments
    job_terminal terminal{};
    key_relay keys{};
    ::sigset_t callers_mask{};  ///< the signals that are blocked in the program
};

/// A message between `lock` and its keeper, on a pair of packet sockets.
struct keeper_note {
    enum class what : int {
        awake,        ///< `lock` echoes it. So no program starts while its job is suspended
        signal,       ///< to the keeper: `lock` has got the signal `value`
        started,      ///< the program's group is `value`
        stopped,      ///< the signal `value` has suspended the program
        interrupted,  ///< the signal `value` has ended the wait for the lock
        ended_by,     ///< the signal `value` has ended the program, or the wait for its release
        released,     ///< the program's `edits` are committed
    };
    what kind = what::awake;
    int value = 0;
    lock_edits edits{};

    void send(int channel) const { ::send(channel, this, sizeof *this, MSG_NOSIGNAL | MSG_DONTWAIT); }
    /// Returns nothing if the other process has ended, and all its notes are read.
    static std::optional<keeper_note> receive(int channel) {
        keeper_note note;
        auto count = ::recv(channel, &note, sizeof note, 0);
        if (count < 0) count = ::recv(channel, &note, sizeof note, 0);  // a reset comes ahead of the last notes
        return count > 0 ? std::optional(note) : std::nullopt;
    }
};

/// Runs in the forked process. Returns the exit status of `lock`, and has printed the reason for a failure.
int keep_lock(const lock_job& job, int channel);

}  // namespace program
