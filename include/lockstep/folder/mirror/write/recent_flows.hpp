// Tells several users at work from one user whose bulk work spans many directories. Does no I/O; the caller passes in
// the time.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/folder/mirror/write/write_flow.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <vector>

namespace lockstep::sync::detail {

class recent_flows {
public:
    /// Call for each committed change.
    void note(const write_flow& flow, time_point now) {
        std::erase_if(seen_, [&](const sighting& s) { return s.flow == flow || s.at + kept_for < now; });
        if (seen_.size() == flows_max) seen_.erase(seen_.begin());
        seen_.push_back({flow, now});
    }

    /// Whether a flow other than the latest has had a change after `since`.
    bool has_other(time_point since) const { return seen_.size() > 1 && seen_[seen_.size() - 2].at > since; }
    /// Whether the node changes more directories than its users would by hand, as with `cp -r src/* .`.
    bool is_sweeping(node_id author) const {
        return std::ranges::count_if(seen_, [&](const sighting& s) { return s.flow.author == author; }) > by_hand_max;
    }

private:
    static constexpr duration kept_for = std::chrono::seconds(10);
    static constexpr std::size_t flows_max = 32;
    static constexpr std::ptrdiff_t by_hand_max = 6;

    struct sighting {
        write_flow flow;
        time_point at;
    };
    std::vector<sighting> seen_;  ///< the latest is last
};

}  // namespace lockstep::sync::detail
