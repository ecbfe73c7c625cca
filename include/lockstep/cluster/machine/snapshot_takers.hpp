// The followers that catch up from this leader's snapshot. A newer snapshot would make them start over, and a node that
// fetches for longer than the log takes to fill would never arrive.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/raft/progress.hpp>

#include <chrono>
#include <map>

namespace lockstep {

class snapshot_takers {
public:
    /// How long a follower may show no progress. It shows none while it loads the snapshot.
    static constexpr duration silence_max = std::chrono::seconds(60);

    /// Call when a follower that installs the snapshot asks for chunks.
    void asked(node_id peer, time_point now) { takers_[peer].progressed_at = now; }

    /// Whether a follower still fetches the snapshot, or the entries behind it. `Member` is a lockstep::member.
    template <class Member>
    bool any(const Member& member, time_point now) {
        static_assert(detail::offers_core<Member> && detail::offers_log<Member>);
        for (auto at = takers_.begin(); at != takers_.end();) {
            const raft::progress* const known = member.progress_of(at->first);
            taker& t = at->second;
            if (known && known->match > t.match) t = {known->match, now};
            const bool goes_on = known && t.match < member.log().applied_index() && now - t.progressed_at < silence_max;
            at = goes_on ? std::next(at) : takers_.erase(at);
        }
        return !takers_.empty();
    }

private:
    struct taker {
        log_index match;
        time_point progressed_at{};
    };
    std::map<node_id, taker> takers_;
};

}  // namespace lockstep
