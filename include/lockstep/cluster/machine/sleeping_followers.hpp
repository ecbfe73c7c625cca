// The calls of async_follow() that have found no event, sorted by feed, so that a command wakes only those whose feed it
// has pushed to. No I/O; the caller passes in the time.
//
// A feed can also change without a push to it: a command may assign to it, erase it, or make the caller's function
// select another one. A sweep finds such changes, at most once a second and only after commands.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/cluster/machine/calls.hpp>

#include <chrono>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>

namespace lockstep::detail {

/// A feed is the number of its feed_identity, and a follower is the ticket of its call. Woken ones go into `awake`.
class sleeping_followers {
public:
    using tickets = std::set<std::uint64_t>;
    static constexpr duration sweep_interval = std::chrono::seconds(1);

    void add(std::uint64_t ticket, const followed_feed& seen) {
        sleepers& all = by_feed_[seen.identity];
        all.followers.insert(ticket);
        all.feed_cursor = seen.feed_cursor;
        all.has_functions = all.has_functions || !seen.is_field;
    }
    void remove(std::uint64_t feed, std::uint64_t ticket) {
        const auto at = by_feed_.find(feed);
        if (at == by_feed_.end()) return;
        at->second.followers.erase(ticket);
        if (at->second.followers.empty()) by_feed_.erase(at);
    }

    void wake(std::uint64_t feed, tickets& awake) {
        if (auto all = by_feed_.extract(feed)) awake.merge(all.mapped().followers);
    }
    void wake_all(tickets& awake) {
        while (!by_feed_.empty()) wake(by_feed_.begin()->first, awake);
    }
    /// A follower that has slept on `feed` has looked again. If it saw a change, the others must look too.
    void compare(std::uint64_t feed, const followed_feed& seen, tickets& awake) {
        const auto at = by_feed_.find(feed);
        if (at != by_feed_.end() && (seen.identity != feed || seen.feed_cursor != at->second.feed_cursor))
            wake(feed, awake);
    }

    void state_changed() noexcept { needs_sweep_ = !by_feed_.empty(); }
    /// Call regularly. One follower can look for all that name the same field, but each function must run itself.
    void sweep(time_point now, tickets& awake) {
        if (!needs_sweep_ || now < next_sweep_) return;
        needs_sweep_ = false;
        next_sweep_ = now + sweep_interval;
        for (auto at = by_feed_.begin(); at != by_feed_.end();) {
            tickets& followers = at->second.followers;
            if (at->second.has_functions) awake.merge(followers);
            else awake.insert(followers.extract(followers.begin()));
            at = followers.empty() ? by_feed_.erase(at) : std::next(at);
        }
    }

private:
    struct sleepers {
        tickets followers;  ///< never empty
        std::uint64_t feed_cursor = 0;
        bool has_functions = false;
    };

    std::map<std::uint64_t, sleepers> by_feed_;
    bool needs_sweep_ = false;
    time_point next_sweep_ = time_point::min();
};

}  // namespace lockstep::detail
