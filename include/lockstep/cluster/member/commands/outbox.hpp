// Buffers proposed commands until they are decided, that is, committed and applied. New commands are sent at the end of
// the current turn of the event loop. All are resent when a new leader is elected, or if the oldest is lost. That is in
// doubt after a timeout without progress, which doubles with each resend. The class reads no clock: callers pass the
// time in.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/time.hpp>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

namespace lockstep {

class outbox {
public:
    using piece = std::vector<shared_bytes>;
    /// The approximate size of one message to the leader, which passes on only whole messages.
    static constexpr std::size_t piece_bytes = 64 << 10;

    /// The longest pause between resends, unless `resend_after` is longer. The back-off is capped because a leader may
    /// drop a command, which then waits for the next resend.
    static constexpr duration patience_max = std::chrono::seconds(5);

    explicit outbox(duration resend_after) : resend_after_(resend_after), patience_(resend_after) {}

    /// Queues a command. Returns true if it is the first since take_leaving(). The caller must then call take_leaving()
    /// at the end of this turn of the event loop.
    bool add(std::uint64_t sequence, shared_bytes bytes, time_point now) {
        const auto at = place_of(sequence);
        if (at != undecided_.end() && at->first == sequence) at->second = bytes;
        else undecided_.emplace(at, sequence, bytes);
        if (resend_at_ == never) wait(now);
        leaving_.push_back(std::move(bytes));
        return leaving_.size() == 1;
    }

    void decided(std::uint64_t sequence, time_point now) {
        if (const auto at = place_of(sequence); at != undecided_.end() && at->first == sequence) undecided_.erase(at);
        heard(now);
    }

    /// Call when all commands up to sequence number `last` are committed and applied.
    void decided_up_to(std::uint64_t last, time_point now) {
        while (!undecided_.empty() && undecided_.front().first <= last) undecided_.pop_front();
        heard(now);
    }

    /// Schedules a resend of all undecided commands no later than `at`.
    void resend_by(time_point at) {
        doubt_by(at);
        is_certain_ = !undecided_.empty();
    }
    /// Call when commands may be lost. Ends the timeout no later than `at`.
    void doubt_by(time_point at) {
        if (!undecided_.empty()) resend_at_ = std::min(resend_at_, at);
    }

    bool resend_due(time_point now) const noexcept { return resend_at_ <= now; }
    /// The same, unless the commands are still on their way. `are_settled(time)` tells whether each command that was
    /// sent until `time` is decided or lost.
    template <class Settled>
    bool resend_due(time_point now, Settled are_settled) const {
        return resend_due(now) && (is_certain_ || are_settled(waiting_since_));
    }

    std::vector<piece> take_leaving() { return cut(std::exchange(leaving_, {})); }

    /// Returns all pending commands for a resend, in order. Resending is safe: if a command is in the log twice, every
    /// node ignores the second copy.
    std::vector<piece> take_all(time_point now) {
        patience_ = std::min(2 * patience_, std::max(resend_after_, patience_max));
        heard(now);
        piece all;
        for (const auto& [sequence, bytes] : undecided_) all.push_back(bytes);
        return cut(std::move(all));
    }

private:
    using command_list = std::deque<std::pair<std::uint64_t, shared_bytes>>;

    /// The first command whose sequence number is not lower. Commands usually come at the end, and go at the front.
    command_list::iterator place_of(std::uint64_t sequence) {
        if (undecided_.empty() || undecided_.back().first < sequence) return undecided_.end();
        if (undecided_.front().first >= sequence) return undecided_.begin();
        return std::ranges::lower_bound(undecided_, sequence, {}, &command_list::value_type::first);
    }

    void wait(time_point now) {
        waiting_since_ = now;
        resend_at_ = now + patience_;
        is_certain_ = false;
    }
    void heard(time_point now) {
        if (!undecided_.empty()) return wait(now);
        patience_ = resend_after_;
        resend_at_ = never;
    }

    static std::vector<piece> cut(piece commands) {
        std::vector<piece> pieces;
        std::size_t bytes = piece_bytes;
        for (auto& command : commands) {
            if (bytes >= piece_bytes) {
                pieces.emplace_back();
                bytes = 0;
            }
            bytes += command.size();
            pieces.back().push_back(std::move(command));
        }
        return pieces;
    }

    duration resend_after_;
    duration patience_;       ///< the current pause between resends
    command_list undecided_;  ///< in the order of their sequence numbers
    piece leaving_;
    time_point resend_at_ = never;
    time_point waiting_since_{};
    bool is_certain_ = false;  ///< the resend needs no proof of a loss
};

}  // namespace lockstep
