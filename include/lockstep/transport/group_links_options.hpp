// Time intervals and limits of group_links, and of the group_transports that use it.
#pragma once

#include <lockstep/base/time.hpp>

#include <cstddef>

namespace lockstep {

struct group_links_options {
    /// Bounds of the back-off between greetings that get no welcome. The back-off doubles with each greeting. The
    /// delay is random, between 50% and 100% of the back-off. A member or host that starts is greeted at once.
    duration back_off_min = std::chrono::milliseconds(100);
    duration back_off_max = std::chrono::seconds(5);

    /// Longer frames are not sent. The transport between the hosts must take frames that are 1 MiB longer.
    std::size_t frame_bytes_max = 64u << 20;
    /// Send queue limits per group, peer and channel. An empty queue also accepts a longer frame.
    std::size_t queue_bytes_max = 48u << 20;
    std::size_t bulk_queue_bytes_max = 4u << 20;
    std::size_t queue_frames_max = 8192;

    /// The transport between the hosts gets no bundle while it queues this much for a host and channel, or has no
    /// room(). The frames then wait in the queues of their groups, which take turns.
    std::size_t window_bytes = 4u << 20;
    /// How often a full window is checked. A transport does not report that its queue has become shorter.
    duration window_check_interval = std::chrono::milliseconds(2);

    /// How often a member that lacks a link asks one more host whether the group has removed it.
    duration inquiry_interval = std::chrono::seconds(1);
};

}  // namespace lockstep
