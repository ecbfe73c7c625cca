// Tells systemd when the node has started, so that other services can wait until its files are repaired.
// The protocol is that of sd_notify(3): datagrams to the socket that NOTIFY_SOCKET names.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/folder/node/status.hpp>

#include <optional>
#include <string>

namespace program {

/// A node that cannot repair its files in time counts as started too, since it must neither fail nor block the boot.
/// docs/operating/service.md names both limits.
class start_notice {
public:
    static constexpr lockstep::duration interval = std::chrono::milliseconds(500);  ///< between two calls of update()
    /// How long the start waits for anything but a repair: a majority, the founders, a first copy, or a person.
    static constexpr lockstep::duration wait_max = std::chrono::seconds(30);
    /// How long the whole start takes at most.
    static constexpr lockstep::duration start_max = std::chrono::minutes(5);

    start_notice();

    /// Whether systemd still waits. Never true without NOTIFY_SOCKET.
    bool is_awaited() const { return !socket_name_.empty(); }

    /// `is_serving` says that the node has opened its state and answers commands. Never blocks.
    /// Returns a warning if the start ends without a repair, or if systemd cannot be told. Precondition: is_awaited().
    std::optional<lockstep::report> update(const lockstep::node_status& status, bool is_serving,
                                           lockstep::time_point now);

private:
    std::string socket_name_;
    std::optional<lockstep::time_point> began_;
    lockstep::time_point waits_since_{};
};

}  // namespace program
