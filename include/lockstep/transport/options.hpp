// Time intervals and limits of a stream_transport.
#pragma once

#include <lockstep/base/time.hpp>

#include <cstddef>

namespace lockstep {

struct stream_transport_options {
    /// Bounds of the back-off between attempts to reach a peer. The back-off doubles with each attempt. The actual
    /// delay is random, between 50% and 100% of the back-off.
    duration back_off_min = std::chrono::milliseconds(25);
    duration back_off_max = std::chrono::seconds(1);
    /// Time limit to make a connection, and then again for its handshake.
    duration handshake_timeout = std::chrono::seconds(4);
    /// How long a newcomer's connection waits for the answer to its join request.
    duration join_timeout = std::chrono::seconds(15);
    duration ping_interval = std::chrono::seconds(1);
    /// A connection is closed if no byte arrives for this long and two round trips.
    duration silence_max = std::chrono::seconds(5);

    std::size_t frame_bytes_max = 65u << 20;  ///< longer frames are not sent, and close the connection if received
    std::size_t queue_bytes_max = 96u << 20;  ///< send queue limit per peer and channel, except bulk
    /// Send queue limit per peer on the bulk channel. A longer frame is accepted if the queue is empty.
    std::size_t bulk_queue_bytes_max = 8u << 20;
    std::size_t queue_frames_max = 8192;  ///< per peer and channel
    std::size_t write_bytes = 1u << 20;   ///< frames are collected into one write up to this size
    /// Accepted connections that are in their handshake, or wait to join. One more closes an old one.
    std::size_t strangers_max = 32;
    /// Each problem is reported at most once per interval, and at most `problems_max` different problems per interval.
    duration problem_interval = std::chrono::minutes(1);
    std::size_t problems_max = 64;
    std::size_t reader_queue_bytes_max = 8u << 20;    ///< send queue limit per reader and channel
    std::size_t reader_frame_bytes_max = 128u << 10;  ///< a longer frame from a reader closes its connection
};

}  // namespace lockstep
