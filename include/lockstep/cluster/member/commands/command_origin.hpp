// Numbers the commands that a node proposes in one run, and tracks the undecided ones: those not yet committed and
// applied. The class reads no clock: its owner passes the time in.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/cluster/member/commands/outbox.hpp>
#include <lockstep/cluster/member/commands/session_table.hpp>

#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep {

struct command_origin_options {
    node_id self;
    std::size_t command_bytes_max = 0;   ///< maximum size of one command
    std::size_t proposals_max = 0;       ///< maximum number of undecided commands
    std::size_t proposal_bytes_max = 0;  ///< maximum total size of undecided commands; a single one may exceed it
    duration resend_after{};             ///< delay before undecided commands are sent again
    duration resend_lost_after{};        ///< delay before resending once a command is known to be lost
    std::uint8_t version = numbered_command_version;
    shared_bytes opening{};  ///< the payload of the command that opens the session
};

class command_origin {
public:
    using applied_handler = unique_function<void(log_index)>;

    /// `run` is random. It distinguishes the sessions that this run opens from those of earlier runs.
    command_origin(const command_origin_options& options, std::uint64_t run)
        : options_(options), run_(run), outbox_(options.resend_after) {}

    /// For a node that learns its id during its start. Call before open().
    void set_self(node_id self) noexcept { options_.self = self; }

    /// Queues a command, which is sent once the session is open. Errors: too_large, would_block.
    result<> add(shared_bytes command, applied_handler applied, time_point now) {
        if (command.size() > options_.command_bytes_max) return make_error_code(errc::too_large);
        // A command larger than proposal_bytes_max is accepted if no other command is pending. Otherwise it could never
        // be proposed.
        if (undecided_.size() >= options_.proposals_max ||
            (!undecided_.empty() && bytes_ + command.size() > options_.proposal_bytes_max))
            return make_error_code(errc::would_block);
        bytes_ += command.size();
        undecided_.push_back({++last_number_, std::move(command), std::move(applied)});
        if (is_open()) say(last_number_, undecided_.back().command, now);
        return {};
    }

    std::uint64_t last_number() const noexcept { return last_number_; }
    bool is_open() const noexcept { return session_ != log_index{}; }

    /// Sends an empty payload in place of an undecided command. Precondition: is_open().
    void withdraw(std::uint64_t number, time_point now) {
        bytes_ -= std::exchange(undecided_.at(number - undecided_.front().number).command, {}).size();
        say(number, {}, now);
    }

    /// Proposes a new session for this node. `replaced` is the node's previous session, or 0 if none is known.
    void open(log_index replaced, time_point now) {
        outbox_.add(0,
                    encode_numbered({numbered_command::what::open, options_.self, replaced, run_, options_.opening,
                                     options_.version}),
                    now);
    }

    /// Call when a command that opens a session of this node was applied. `current` is the node's session after it.
    /// Returns false if another process runs under the node's id.
    [[nodiscard]] bool opening_applied(log_index at, const numbered_command& opening, log_index current,
                                       time_point now) {
        const bool opened = current == at;
        if (session_ != log_index{}) return !opened;
        if (opening.number != run_) return true;
        outbox_.decided(0, now);
        if (!opened) {
            // The request was refused because it did not name this node's current session as the one to replace. That
            // session is known by now, so try again.
            open(current, now);
            return true;
        }
        session_ = at;
        for (const proposal& waiting : undecided_) say(waiting.number, waiting.command, now);
        return true;
    }

    /// Call when a command of this node was applied. Returns its handler if this run proposed it and it took effect.
    applied_handler command_applied(const numbered_command& command, session_table::outcome what, time_point now) {
        return take_decided(command, what, now).value_or(applied_handler());
    }
    /// The same for an owner that gives no handlers. Returns whether this run proposed the command, and it took effect.
    bool decides(const numbered_command& command, session_table::outcome what, time_point now) {
        return take_decided(command, what, now).has_value();
    }

    /// Call when a snapshot has replaced the applied state. Returns the number up to which it covers this run's
    /// commands, or nothing if another process runs under the node's id.
    std::optional<std::uint64_t> snapshot_installed(const session_table& sessions, time_point now) {
        const log_index current = sessions.session_of(options_.self);
        if (!is_open()) {
            open(current, now);  // the snapshot may cover this run's opening, and does not tell whose a session is
            return 0;
        }
        if (current != session_) return current == log_index{} ? std::optional<std::uint64_t>(0) : std::nullopt;
        const std::uint64_t last = sessions.last_of(options_.self);
        while (!undecided_.empty() && undecided_.front().number <= last) take_oldest();
        outbox_.decided_up_to(last, now);
        outbox_.resend_by(now);
        return last;
    }

    /// All pending commands are resent: after lost() with a delay and if they are not on their way, else at once.
    void lost(time_point now) { outbox_.doubt_by(now + options_.resend_lost_after); }
    void leader_came(time_point now) { outbox_.resend_by(now); }

    /// The commands to propose now, in order. For `are_settled`, see outbox::resend_due().
    template <class Settled>
    std::vector<outbox::piece> take(time_point now, Settled are_settled) {
        auto pieces = outbox_.take_leaving();
        // If a resend is due, `pieces` can be discarded: take_all() returns the new commands too.
        if (!outbox_.resend_due(now, are_settled)) return pieces;
        sometimes(probe::commands_said_again);
        return outbox_.take_all(now);
    }

    void check_invariants() const {
        std::size_t bytes = 0;
        for (const proposal& one : undecided_) bytes += one.command.size();
        LOCKSTEP_ASSERT(bytes == bytes_);
    }

private:
    struct proposal {
        std::uint64_t number = 0;
        shared_bytes command;
        applied_handler applied;
    };

    std::optional<applied_handler> take_decided(const numbered_command& command, session_table::outcome what,
                                                time_point now) {
        if (command.session != session_) return std::nullopt;
        if (what == session_table::outcome::gap) lost(now);
        if (what != session_table::outcome::next) return std::nullopt;
        outbox_.decided(command.number, now);
        LOCKSTEP_ASSERT(!undecided_.empty() && undecided_.front().number == command.number);
        return take_oldest();
    }

    applied_handler take_oldest() {
        proposal oldest = std::move(undecided_.front());
        undecided_.pop_front();
        bytes_ -= oldest.command.size();
        return std::move(oldest.applied);
    }

    void say(std::uint64_t number, const shared_bytes& command, time_point now) {
        outbox_.add(number,
                    encode_numbered(
                        {numbered_command::what::command, options_.self, session_, number, command, options_.version}),
                    now);
    }

    command_origin_options options_;
    std::uint64_t run_;
    log_index session_;  // 0 until the session is open
    std::uint64_t last_number_ = 0;
    std::deque<proposal> undecided_;  // with consecutive numbers
    std::size_t bytes_ = 0;           // total size of the undecided commands
    outbox outbox_;                   // number 0 is the command that opens the session
};

}  // namespace lockstep
