// Tells a lost command from one that is still on its way. A time-out cannot: on a slow link, a command waits behind
// others for minutes.
//
// The node sends a query behind its commands, and the leader answers with the end of its log. Whatever is undecided
// once that index is applied never reached the log.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/cluster/codec/member_messages.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/transport.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

namespace lockstep {

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member>
class proposal_receipts {
public:
    /// The query or its answer may be lost too.
    static constexpr duration ask_again_after = std::chrono::seconds(1);

    explicit proposal_receipts(Member& member) : member_(member) {
        static_assert(detail::offers_core<Member> && detail::offers_log<Member> && detail::offers_peers<Member>);
    }

    /// Whether each command that was proposed until `time` is applied or lost. If that is not known yet, call again.
    bool are_settled(time_point time, time_point now) {
        if (std::exchange(time_, time) != time) forget();
        const node_id leader = member_.leader();
        if (member_.is_leader() && !log_end_) log_end_ = member_.log().last_index();
        if (log_end_) return leader == no_node || member_.log().applied_index() >= *log_end_;
        if (leader == no_node) return true;
        if (asked_ && now < asked_at_ + ask_again_after) return false;
        asked_ = true;
        asked_at_ = now;
        member_.send(leader, member_message{log_end_query{number_}});
        return false;
    }

    void handle(node_id from, const log_end_query& query) {
        const log_index end = member_.is_leader() ? member_.log().last_index() : log_index{};
        member_.send(from, member_message{log_end_answer{query.number, end}}, channel::urgent);
    }
    /// The first answer counts, however late it is.
    void handle(const log_end_answer& answer) {
        if (!asked_ || answer.number != number_ || log_end_) return;
        log_end_ = answer.end;
        member_.turn_soon();
    }

private:
    void forget() {
        ++number_;
        asked_ = false;
        log_end_.reset();
    }

    Member& member_;
    time_point time_ = never;
    std::uint64_t number_ = 0;  ///< of the queries for `time_`
    bool asked_ = false;
    time_point asked_at_{};
    std::optional<log_index> log_end_;
};

}  // namespace lockstep
