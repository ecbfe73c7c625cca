// Decides for how long a node leaves the chunks of a slow peer to a relay. No I/O; the caller passes in the time.
//
// All members fetch a new content at once. If each of them asked its author, it would cross the author's link several
// times. So if that link is slow, only one member asks the author. It is the relay, and the others ask it.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/content/chunk.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace lockstep::content::detail {

class relay_wait {
public:
    /// Bytes a second to one member. On a faster link, a detour costs more time than it saves.
    static constexpr std::uint64_t slow_rate = 8 << 20;
    /// The relay does not announce its chunks. So it is asked for the next few again after a short pause.
    static constexpr std::size_t polled_chunks = 16;
    static constexpr duration poll_interval = std::chrono::milliseconds(100);

    /// `no_node` if the peer is asked itself.
    node_id relay() const noexcept { return relay_; }

    /// `rate` is that of the slow peer.
    void use(node_id relay, std::uint64_t rate, time_point now) {
        if (std::exchange(relay_, relay) != relay) progressed_at_ = now;
        const std::uint64_t queue_ms = 2000 * std::uint64_t{chunk_bytes_max} / std::max<std::uint64_t>(rate, 1);
        patience_ = patience_min + std::min<duration>(std::chrono::milliseconds(queue_ms), 2 * patience_min);
    }
    void end() noexcept { *this = {}; }

    /// Call when another member has passed on one of the peer's chunks.
    void passed_on(std::uint64_t bytes, time_point now) noexcept {
        if (relay_ == no_node) return;
        progressed_at_ = now;
        bytes_ += bytes;
    }
    /// Whether the peer's rate must be measured anew, since its link may have become fast.
    bool is_outdated() const noexcept { return bytes_ >= bytes_per_measurement; }

    /// Until when a chunk that has waited since `since` is left to the relay. If that is not after `now`, the peer is
    /// asked itself: the relay may have a full disk, or no link to the peer. The relay gets another chance later, since
    /// a node that keeps pace with it would never find a chunk there.
    time_point waits_until(time_point since, time_point now) const noexcept {
        const duration idle = now - std::max(since, progressed_at_);
        return now + patience_ - idle % (patiences_per_chance * patience_);
    }

private:
    /// Longer than the back-off for a chunk that is not polled. The time for two chunks is added.
    static constexpr duration patience_min = std::chrono::seconds(5);
    static constexpr int patiences_per_chance = 8;
    static constexpr std::uint64_t bytes_per_measurement = 32 << 20;

    node_id relay_;
    duration patience_ = patience_min;
    time_point progressed_at_{};
    std::uint64_t bytes_ = 0;  ///< that were passed on
};

}  // namespace lockstep::content::detail
