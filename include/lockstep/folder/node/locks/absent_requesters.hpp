// Finds out which nodes with requests for locks are away. A waiter there must not become the holder: nobody could tell
// afterwards that its program never ran, and the lock would stay for a ttl.
#pragma once

#include <lockstep/cluster/codec/folder_wire.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/folder/node/locks/lock_service.hpp>
#include <lockstep/folder/tree/locks.hpp>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <set>

namespace lockstep {

/// `Member` is a lockstep::member. A wrong guess costs a waiter its place, and no safety. Runs on the event loop.
template <class Member>
class absent_requesters {
public:
    static constexpr duration ask_interval = std::chrono::seconds(1);
    static constexpr duration answer_max = std::chrono::seconds(2);  ///< beyond the round trip

    explicit absent_requesters(Member& member) : member_(member) {
        static_assert(detail::offers_log<Member> && detail::offers_membership<Member>);
    }

    void turn(folder::lock_requests all, time_point now) {
        std::erase_if(silent_, [&](const auto& each) {
            return all.empty() || member_.links().silence_of(each.first) < now - each.second.asked_at;
        });
        if (now < ask_at_) return;
        ask_at_ = now + ask_interval;
        ask(all, duration::zero(), now);
    }

    bool is_away(node_id node, time_point now) const {
        if (!member_.links().is_connected(node)) return true;
        return silent_.contains(node) &&
               now - silent_.at(node).asked_at >= answer_max + member_.links().round_trip(node);
    }

    /// Call when the holder of `queue` begins its release. Only a long ttl is worth waiting for a sign of life.
    void releasing(folder::lock_requests queue, time_point now) { ask(queue, lock_options{}.ttl, now); }
    bool awaits_successor(folder::lock_requests queue, time_point now) const {
        const folder::lock_requests rest = queue.subspan(1 + absent_successors(queue, now).size());
        if (rest.empty() || rest.front().ttl() <= lock_options{}.ttl) return false;
        const node_id node = rest.front().id.session.node;
        return silent_.contains(node) && !is_away(node, now);
    }

    /// Returns the waiters that must end before the holder of `queue` does.
    folder::lock_requests pass_over(folder::lock_requests queue, time_point now) {
        const folder::lock_requests absent = absent_successors(queue, now);
        for (const folder::lock_request& waiter : absent) {
            silence& known = silent_.try_emplace(waiter.id.session.node, silence{now}).first->second;
            known.passed_at = std::min(known.passed_at, member_.log().applied_index());
        }
        return absent;
    }

private:
    struct silence {
        time_point asked_at;
        /// A node that queues again after this index works, and only has no link to this one.
        log_index passed_at{std::numeric_limits<std::uint64_t>::max()};
    };

    void ask(folder::lock_requests requests, duration ttl_above, time_point now) {
        std::set<node_id> asked{member_.id()};
        for (const folder::lock_request& request : requests) {
            const node_id node = request.id.session.node;
            if (request.ttl() <= ttl_above || asked.contains(node) || !member_.links().is_connected(node)) continue;
            asked.insert(node);
            silent_.try_emplace(node, silence{now});
            member_.send(node, to_wire(life_query{}), channel::urgent);
        }
    }

    folder::lock_requests absent_successors(folder::lock_requests queue, time_point now) const {
        const folder::lock_requests waiters = queue.subspan(1);
        const auto may_work = [&](const folder::lock_request& waiter) {
            const node_id node = waiter.id.session.node;
            return !is_away(node, now) || (silent_.contains(node) && silent_.at(node).passed_at < waiter.fence);
        };
        return {waiters.begin(), std::ranges::find_if(waiters, may_work)};
    }

    Member& member_;
    std::map<node_id, silence> silent_;  ///< the nodes that have sent nothing since they were asked
    time_point ask_at_{};
};

}  // namespace lockstep
