// Decides how long a leader holds its commit notices, in the hope that its own caller proposes again. The append of
// that proposal tells the commit index too. Reads no clock.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/raft/io.hpp>

#include <chrono>
#include <variant>

namespace lockstep {

class notice_pause {
public:
    /// A pause begins only between proposals that are closer. A slower commit gains little from a saved message.
    static constexpr duration quick_gap = std::chrono::milliseconds(2);
    /// Counts from the proposal. A busy leader's timer expires about this often.
    static constexpr duration length = std::chrono::milliseconds(5);
    /// A caller on a follower waits for the notices. So no pause begins for this long after its command or read.
    static constexpr duration follower_calls_for = std::chrono::seconds(1);

    void see(const raft::input_value& in, time_point now) {
        if (std::holds_alternative<raft::input::propose>(in)) {
            const bool is_quick = now < proposed_at_ + quick_gap;
            proposed_at_ = now;
            if (is_quick && now >= not_before_) end_ = now + length;
        } else if (const auto* m = std::get_if<raft::message>(&in); m != nullptr && is_call(m->body)) {
            not_before_ = now + follower_calls_for;
            end_ = {};
        }
    }
    time_point end() const noexcept { return end_; }

private:
    static bool is_call(const raft::message_body& body) {
        return std::holds_alternative<raft::forwarded_proposal>(body) ||
               std::holds_alternative<raft::read_request>(body);
    }

    time_point proposed_at_{};
    time_point not_before_{};
    time_point end_{};
};

}  // namespace lockstep
