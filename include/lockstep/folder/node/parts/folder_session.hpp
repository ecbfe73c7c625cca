// A session numbers the commands that a node proposes in one run. This class opens the session, and resends commands
// that may have been lost. A command is "undecided" until it is committed and applied.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/member_kind.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/cluster/member/commands/outbox.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/node/parts/commit_timer.hpp>
#include <lockstep/folder/node/parts/proposal_window.hpp>
#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

namespace lockstep {

/// What an applied command means for this run's session.
enum class command_standing : std::uint8_t {
    foreign,     ///< the command belongs to another session
    superseded,  ///< the command opened a later session of this node, so another process runs under the node's id
    opened,      ///< the command opened this session
    undecided,   ///< the command had no effect: it was a duplicate, or an earlier one is missing
    decided,     ///< the command was applied or refused
};

struct folder_session_options {
    duration resend_after{};       ///< time before undecided commands are sent again
    duration resend_lost_after{};  ///< replaces resend_after once a command is known to be lost
    bool stamps = false;           ///< whether commands get the time
    bool hides_conflicts = false;
};

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime, file_system FileSystem>
class folder_session {
public:
    /// `committed` must outlive this object.
    folder_session(Member& member, Runtime& rt, FileSystem& fs, const folder::tree& committed,
                   const folder_session_options& options)
        : member_(member), rt_(rt), fs_(fs), committed_(committed), options_(options), outbox_(options.resend_after) {
        static_assert(detail::offers_core<Member> && detail::offers_membership<Member> &&
                      detail::offers_storage<Member> && detail::offers_changes<Member>);
    }

    /// The id of the session. Its number is 0 until the session is proposed.
    session_id id() const noexcept { return id_; }
    /// Whether this node is a reader or a witness, and has caught up. Its number is only its own: it proposes nothing.
    bool is_ready_without_session() const { return id_.number != 0 && member_.kind() != member_kind::data; }
    const duration_histogram& commit_durations() const noexcept { return timer_.durations(); }
    /// The limit on the bytes of this node's undecided edits.
    std::size_t edit_bytes_max() const { return window_.bytes_max(rt_.now()); }

    /// Takes a command of the log at the start. Without a leader, none of them is applied.
    void see_logged(const shared_bytes& bytes) {
        const auto command = decode_command(bytes);
        if (!command || command->what != folder::operation::open_session) return;
        std::uint64_t& newest = logged_sessions_[command->session.node];
        newest = std::max(newest, command->session.number);
    }
    /// The number of the newest session that a node is known to have opened, or 0.
    std::uint64_t newest_of(node_id node) const {
        const std::uint64_t applied_number = committed_.session(node).value_or(folder::session_state{}).number;
        return logged_sessions_.contains(node) ? std::max(applied_number, logged_sessions_.at(node)) : applied_number;
    }

    /// Opens a session. Precondition: this node has applied all log entries that were committed before it started.
    void begin() {
        logged_sessions_.clear();
        member_.worked();
        node_identity identity = member_.records().identity();
        const auto seen = committed_.session(member_.id());
        std::uint64_t last = std::max(identity.session, seen ? seen->number : 0);
        // After a wipe or a rollback of the state, the session numbers of earlier runs are unknown. Their commands may
        // still be in transit, and only a higher session number makes the cluster reject them. The current time in
        // nanoseconds is higher than any earlier number.
        if (identity.unmatched || (identity.session == 0 && !member_.members().is_founder())) {
            sometimes(probe::session_numbers_lost);
            last = std::max(last, static_cast<std::uint64_t>(fs_.clock_ns()));
        }
        identity.session = last + 1;
        member_.write_identity(identity, [this, number = identity.session] { open(number); });
    }
    /// Call if the node has found no leader to catch up with. After a pause, is_due() returns true.
    void put_off() {
        sometimes(probe::start_waited_for_leader);
        begin_again_at_ = rt_.now() + options_.resend_lost_after;
    }
    bool is_due(time_point now) {
        if (begin_again_at_ > now) return false;
        begin_again_at_ = never;
        return true;
    }

    /// Proposes a command. Commands of one turn of the loop are sent together, in order.
    void submit(folder::command command) {
        if (member_.kind() != member_kind::data) return;
        // An edit is recorded between taking its number and this call, so a command about a lock can overtake it.
        if (folder::is_about_lock(command.what)) ahead_.push_back(std::move(command));
        else send(std::move(command));
        for (; !ahead_.empty() && ahead_.front().sequence == last_sent_ + 1; ahead_.pop_front())
            send(std::move(ahead_.front()));
    }

    /// Call after a command was applied. Returns the command's standing in this session.
    command_standing applied(const folder::command& command, folder::outcome_kind outcome) {
        if (command.what == folder::operation::purge) return command_standing::foreign;
        const bool opens = command.what == folder::operation::open_session;
        if (command.session != id_) {
            const bool is_later =
                id_.number != 0 && command.session.node == id_.node && command.session.number > id_.number;
            return opens && is_later ? command_standing::superseded : command_standing::foreign;
        }
        if (opens) {
            outbox_.decided(0, rt_.now());
            return command_standing::opened;
        }
        if (outcome == folder::outcome_kind::gap) lost();
        if (outcome == folder::outcome_kind::gap || outcome == folder::outcome_kind::duplicate)
            return command_standing::undecided;
        outbox_.decided(command.sequence, rt_.now());
        timer_.decided(command.sequence, rt_.now());
        window_.decided(command.sequence, rt_.now());
        return command_standing::decided;
    }

    /// Call after another node's snapshot has replaced the committed tree. `newest` is this node's latest session
    /// according to the snapshot.
    command_standing installed(const folder::session_state& newest) {
        if (id_.number == 0 || newest.number < id_.number) return command_standing::foreign;
        if (newest.number > id_.number) return command_standing::superseded;
        outbox_.decided_up_to(newest.last, rt_.now());
        window_.decided(newest.last, rt_.now());
        return command_standing::decided;
    }

    /// Call when a proposal may have been lost.
    void lost() { outbox_.doubt_by(rt_.now() + options_.resend_lost_after); }
    void leader_elected() { outbox_.resend_by(rt_.now()); }

    /// Sends all undecided commands again, if it is time.
    void turn(time_point now) {
        if (outbox_.resend_due(now, member_.are_settled())) {
            sometimes(probe::commands_said_again);
            propose(outbox_.take_all(now));
        }
    }

private:
    void send(folder::command command) {
        last_sent_ = command.sequence;
        command.hides_conflicts = options_.hides_conflicts && folder::detail::has_place(command.what);
        if (options_.stamps) command.stamp_ms = fs_.clock_ns() / 1'000'000;
        if (!folder::is_about_lock(command.what)) timer_.proposed(command.sequence, rt_.now());
        if (!command.content.empty()) window_.proposed(command.sequence, command.content.size(), rt_.now());
        if (!outbox_.add(command.sequence, encode_command(command), rt_.now())) return;
        rt_.post(alive_.guard([this] { propose(outbox_.take_leaving()); }));
    }

    /// Opens the session. From then on, the cluster rejects commands of all earlier sessions of this node.
    void open(std::uint64_t number) {
        id_ = {member_.id(), number};
        if (member_.kind() != member_kind::data) return member_.turn_soon();
        folder::command command;
        command.session = id_;
        command.what = folder::operation::open_session;
        submit(std::move(command));
    }

    void propose(std::vector<outbox::piece> pieces) {
        for (auto& piece : pieces) member_.propose(std::move(piece));
    }

    Member& member_;
    Runtime& rt_;
    FileSystem& fs_;
    const folder::tree& committed_;
    folder_session_options options_;
    session_id id_;
    std::map<node_id, std::uint64_t> logged_sessions_;  ///< until this node has caught up
    time_point begin_again_at_ = never;
    std::uint64_t last_sent_ = 0;        ///< a sequence number
    std::deque<folder::command> ahead_;  ///< commands that wait for an edit with a lower number
    outbox outbox_;
    commit_timer timer_;
    detail::proposal_window window_;
    lifetime alive_;
};

}  // namespace lockstep
