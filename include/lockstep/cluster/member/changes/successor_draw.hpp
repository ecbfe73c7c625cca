// Draws the next leader among the voters that keep up. Pure: the caller gives time and chance.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

namespace lockstep::detail {

/// The longest log alone would be a poor guide. A host acknowledges the entries of all its groups together, so under
/// load one host is ahead in all of them. Instead, the drawn voter gets a moment to reach the length of that log.
class successor_draw {
public:
    struct candidate {
        node_id id;
        log_index match;  ///< the last entry that it has acknowledged
    };
    /// A wait that was not looked at for this long belongs to an abandoned request.
    static constexpr duration forget_after = std::chrono::seconds(5);

    explicit successor_draw(duration patience) noexcept : patience_(patience) {}

    /// Returns `no_node` while the drawn voter may still catch up: call again with the same `random`.
    /// Precondition: there is a candidate.
    node_id choose(std::vector<candidate> all, std::uint64_t random, time_point now) {
        const log_index longest = std::ranges::max(all, {}, &candidate::match).match;
        if (!wait_ || now >= wait_->until + forget_after) wait_ = wait{longest, now + patience_};
        const log_index goal = std::min(wait_->goal, longest);
        const auto lags = [goal](const candidate& c) { return c.match < goal; };
        if (lags(all[random % all.size()])) {
            if (now < wait_->until) return no_node;
            random /= all.size();
            std::erase_if(all, lags);
        }
        wait_.reset();
        return all[random % all.size()].id;
    }

private:
    struct wait {
        log_index goal;
        time_point until;
    };

    duration patience_;
    std::optional<wait> wait_;
};

}  // namespace lockstep::detail
