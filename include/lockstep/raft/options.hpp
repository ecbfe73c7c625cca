// Time intervals and limits of a core.
#pragma once

#include <lockstep/base/time.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace lockstep::raft {

struct options {
    duration heartbeat_interval = std::chrono::milliseconds(100);
    /// For a network without delay. The minimum grows by two of input::round_trip, and the maximum by four.
    duration election_timeout_min = std::chrono::milliseconds(500);
    duration election_timeout_max = std::chrono::milliseconds(1000);
    std::size_t append_bytes_max = 1 << 20;        ///< per append; a larger entry is sent alone
    std::size_t append_entries_max = 1024;         ///< per append
    std::size_t inflight_messages_max = 64;        ///< unacknowledged appends per follower
    std::size_t inflight_bytes_max = 16 << 20;     ///< unacknowledged bytes per follower
    std::size_t uncommitted_bytes_max = 64 << 20;  ///< above this limit, proposals are dropped and an event is emitted
    std::size_t window_bytes_max = 32 << 20;       ///< recent entries kept in memory
    std::size_t apply_bytes_max = 16 << 20;        ///< entries returned for application and not yet applied
    std::size_t persist_bytes_max = 16 << 20;      ///< per durable write
    /// Enables lease reads: while a quorum has promised to elect no other leader, the leader answers reads without a
    /// heartbeat round. The value is the largest clock drift of any node, in millionths. It must be the same on all
    /// nodes and below 1'000'000. 0 disables leases, and every read asks a quorum.
    ///
    /// Leases are unsafe if a monotonic clock stops while its machine is suspended.
    std::uint32_t lease_drift_ppm = 0;
    /// For how long after the leader's last whole message input::arriving keeps a follower from an election. Without a
    /// limit, the files that a former leader sends would keep the cluster from electing another.
    duration arriving_max = std::chrono::seconds(10);
    /// How much longer than an election time-out a leader waits for answers before it steps down. That outlasts a sudden
    /// rise of the round trip, and delays no election: the other nodes keep their own time.
    duration quorum_grace{};
    /// For each reader, in place of inflight_bytes_max and append_bytes_max. A cluster may have hundreds of readers.
    std::size_t reader_bytes_max = 256 << 10;
};

/// Longer round trips stretch no time-out any further.
inline constexpr duration round_trip_max = std::chrono::seconds(5);

/// An election takes one round trip for the votes, and a follower's read takes two. Each gets twice that time.
constexpr duration timeout_min(const options& o, duration round_trip) noexcept {
    return o.election_timeout_min + 2 * round_trip;
}
constexpr duration timeout_max(const options& o, duration round_trip) noexcept {
    return o.election_timeout_max + 4 * round_trip;
}

}  // namespace lockstep::raft
