// What a caller asks of a replicated machine, and what it gets back. Plain values.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/errc.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/base/unique_function.hpp>

#include <cstdint>
#include <memory>
#include <string_view>

namespace lockstep {

/// A client's session: the index of the log entry that opened it.
using client_id = strong_number<struct client_id_tag>;

/// A client has one request at a time, and gives each a higher number than the one before.
struct request_id {
    client_id client;
    std::uint64_t number = 0;
    friend bool operator==(const request_id&, const request_id&) = default;
};

struct machine_command {
    enum class what : std::uint8_t { plain = 0, request = 1, open_session = 2, in_term = 3 };
    what kind = what::plain;
    shared_bytes bytes{};            ///< the user's command; empty for `open_session`
    std::uint32_t version = 1;       ///< of the user's command
    request_id request{};            ///< for `request`
    std::uint64_t sessions_max = 0;  ///< for `open_session`
    lockstep::term term{};           ///< for `in_term`: every node skips the command if its entry has another term
    std::string_view refusal{};      ///< if set, the node reports this static text, and does not send the command
    friend bool operator==(const machine_command&, const machine_command&) = default;
};

struct machine_answer {
    shared_bytes bytes{};
    std::uint32_t version = 1;  ///< of the machine that wrote `bytes`
    log_index index{};          ///< of the command's log entry
};

enum class read_kind : std::uint8_t {
    linearizable,
    local,       ///< of whatever state this node has
    until_true,  ///< like `local`, and repeated after changes until the reader returns true
};

/// Gets a pointer to the user's machine, outside the event loop. The result counts only for read_kind::until_true.
using machine_reader = unique_function<bool(const void* machine)>;

namespace detail {

struct followed_feed {
    std::uint64_t cursor = 0;  ///< the caller's
    bool is_field = false;     ///< the caller has named the feed by a pointer to a member
    // What the reader has found last. While it is on the lane, only it may use them.
    std::uint64_t identity = 0;  ///< stays 0 for a copy of a feed, to which no command pushes
    std::uint64_t feed_cursor = 0;
};

/// Further conditions of a read of the kind `until_true`.
struct wait_terms {
    bool needs_leader = false;
    std::shared_ptr<const followed_feed> follows{};  ///< set for async_follow(), which only news of that feed wakes
};

}  // namespace detail

}  // namespace lockstep
