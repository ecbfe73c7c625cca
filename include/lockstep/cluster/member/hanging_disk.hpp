// Notices that a disk hangs: a background job makes no progress. Such a job returns no error, and the event loop goes
// on, so the node would look well to its peers and to monitoring.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/cluster/codec/envelope.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

namespace lockstep {

/// Finds no hang unless the runtime models `watches_lanes`. Runs on the event loop.
class hanging_disk {
public:
    static constexpr duration hang_after = std::chrono::seconds(10);
    static constexpr duration stall_after = std::chrono::seconds(3);

    /// The jobs of these lanes wait for nothing but disks. A side lane that hangs counts as its main lane.
    explicit hanging_disk(const std::vector<lane>& lanes) {
        for (const lane which : lanes) lanes_.push_back({which});
        for (const side_lane side : {side_lane::peers, side_lane::syncs})
            if (std::ranges::contains(lanes, main_lane_of(side))) lanes_.push_back({main_lane_of(side), side});
    }

    /// Call a few times a second.
    template <class Runtime>
    void look(Runtime& rt) {
        if constexpr (watches_lanes<Runtime>) {
            // A longer gap means that the whole process was suspended, which is not the disk's fault.
            const time_point now = rt.now();
            const duration gap = std::min(now - std::exchange(looked_at_, now), hang_after / 4);
            for (watched& w : lanes_) {
                const std::optional<std::uint64_t> progress = progress_of(rt, w);
                w.still_for = progress && progress == w.progress ? w.still_for + gap : duration::zero();
                w.progress = progress;
            }
        }
    }

    bool hangs() const { return std::ranges::any_of(lanes_, &watched::hangs); }
    /// An earlier sign, for a cluster whose every commit waits for this disk.
    bool stalls_commits() const {
        return std::ranges::any_of(lanes_, [](const watched& w) {
            return (w.which == lane::log || w.which == lane::chunks) && w.still_for >= stall_after;
        });
    }
    /// Whether a message to or from this node must be dropped, because it would make the node stand for election.
    bool bars_sending(const envelope_body& message) const {
        const auto* const m = std::get_if<raft::message>(&message);
        return m && std::holds_alternative<raft::vote_request>(m->body) && hangs();
    }
    bool bars_receiving(const raft::message& m) const {
        return std::holds_alternative<raft::timeout_now>(m.body) && hangs();
    }
    bool hangs(lane which) const {
        return std::ranges::any_of(lanes_, [which](const watched& w) { return w.which == which && w.hangs(); });
    }

private:
    struct watched {
        lane which;
        std::optional<side_lane> side{};
        std::optional<std::uint64_t> progress{};
        duration still_for{};
        bool hangs() const noexcept { return still_for >= hang_after; }
    };

    template <class Runtime>
    static std::optional<std::uint64_t> progress_of(Runtime& rt, const watched& w) {
        if (!w.side) return rt.progress_of(w.which);
        if constexpr (watches_side_lanes<Runtime>) return rt.progress_aside(*w.side);
        else return std::nullopt;
    }

    std::deque<watched> lanes_;
    time_point looked_at_{};
};

}  // namespace lockstep
