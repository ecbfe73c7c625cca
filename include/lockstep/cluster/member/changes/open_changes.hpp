// The changes of members that were asked for on this node. Repeats each request to whoever leads, until it is done, is
// refused, or its time has run out.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/codec/member_messages.hpp>
#include <lockstep/cluster/member/member_change.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member>
class open_changes {
public:
    static constexpr std::size_t open_max = 128;
    /// How long a promotion waits for a voter that does not answer, and may be starting with a wiped disk.
    static constexpr duration voter_patience = std::chrono::seconds(3);
    using handler = unique_function<void(change_result)>;

    explicit open_changes(Member& member) : member_(member) {
        static_assert(detail::offers_core<Member> && detail::offers_membership<Member> &&
                      detail::offers_changes<Member>);
    }

    bool empty() const noexcept { return open_.empty(); }

    /// `request.id` must be random. Calls `done` exactly once, unless the member stops first; perhaps inside this call.
    void add(change_request request, time_point now, duration timeout, handler done) {
        if (open_.size() >= open_max) return done({change_result::what::refused, "too many changes are waiting"});
        const std::uint64_t id = request.id;
        send(open_[id] = {std::move(request), now, deadline_after(now, timeout), std::move(done), {}});
    }

    void give_up(std::uint64_t id) { open_.erase(id); }

    void handle(const change_answer& answer) {
        const auto at = open_.find(answer.id);
        if (at == open_.end()) return;
        if (answer.outcome == change_answer::what::waiting) at->second.waits_for = answer.text;
        else if (answer.outcome == change_answer::what::done) finish(at, {change_result::what::done, answer.text});
        else finish(at, {change_result::what::refused, answer.text});
    }

    /// Call regularly, and when the leader or the committed configuration has changed.
    void turn(time_point now) {
        for (auto at = open_.begin(); at != open_.end();) {
            const auto each = at++;
            change_request& request = each->second.request;
            if (request.kind == change_request::what::promote)
                request.force = now - each->second.asked_at >= voter_patience;
            if (each->second.deadline > now) send(each->second);
            else finish(each, {change_result::what::waiting, waiting_for(each->second)});
        }
    }

    /// Call when this node learns that it was removed, since no leader will answer it any more.
    void removed() {
        for (auto at = open_.begin(); at != open_.end();) {
            const auto each = at++;
            const change_request& request = each->second.request;
            const node_id leaves = request.kind == change_request::what::remove ? request.node : request.replaces;
            if (leaves == member_.id()) finish(each, {change_result::what::done, {}});
        }
    }

private:
    struct open_change {
        change_request request;
        time_point asked_at;
        time_point deadline;
        handler done;
        std::string waits_for;  ///< as the leader last said
    };
    using open_map = std::map<std::uint64_t, open_change>;

    void send(open_change& open) {
        const node_id leader = member_.leader();
        if (leader == no_node) return;
        change_request& request = open.request;
        if (request.kind == change_request::what::add)
            request.seen = member_.members().known().committed().value.highest;
        else if (request.seen == no_node) request.seen = leader;
        request.known = member_.members().known().committed().index;
        member_.changes().tell(leader, request);
    }

    std::string waiting_for(const open_change& open) const {
        if (member_.leader() == no_node) return "a leader";
        return open.waits_for.empty() ? "an answer from the leader" : open.waits_for;
    }

    void finish(typename open_map::iterator at, change_result result) {
        open_.extract(at).mapped().done(std::move(result));
    }

    Member& member_;
    open_map open_;
};

}  // namespace lockstep
