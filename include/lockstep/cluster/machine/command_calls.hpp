// The commands that callers on this node wait for. Each call ends once: with its answer, or with an error that says
// whether the command may have been applied.
//
// A command gets its number, and leaves the node, only while a leader is known. Until then, giving up is certain.
// Afterwards the node sends a withdrawal under the same number, and the first of the two in the log counts. So once a
// later command of this node is answered, all earlier ones are settled.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/cluster/machine/batch_timer.hpp>
#include <lockstep/cluster/machine/command_format.hpp>
#include <lockstep/cluster/machine/machine_state.hpp>
#include <lockstep/cluster/machine/shape_gate.hpp>
#include <lockstep/cluster/machine/time_proposer.hpp>
#include <lockstep/cluster/member/commands/command_origin.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <limits>
#include <utility>
#include <vector>

namespace lockstep {

using answer_handler = unique_function<void(error_code, machine_answer)>;

/// `Member` is a lockstep::member. Runs on the event loop.
template <class Member, runtime Runtime>
class command_calls {
public:
    /// `options` limits the calls. `machine_version` is told to the other members.
    command_calls(Member& member, Runtime& rt, const command_origin_options& options, std::uint32_t machine_version)
        : member_(member), rt_(rt), limits_(options), machine_version_(machine_version),
          origin_(of_origin(options, machine_version), rt.random()) {
        static_assert(detail::offers_core<Member> && detail::offers_changes<Member>);
    }
    command_calls(const command_calls&) = delete;
    command_calls& operator=(const command_calls&) = delete;
    ~command_calls() { stop(); }

    /// May call `done` inside this call.
    void add(std::uint64_t ticket, const machine_command& command, time_point deadline, answer_handler done) {
        LOCKSTEP_ASSERT(calls_.empty() || ticket > calls_.back().ticket);
        const std::size_t bytes = command.bytes.size();
        if (bytes > limits_.command_bytes_max) return done(errc::too_large, {});
        if (command.version > machine_version_) return done(errc::newer_format, {});
        if (calls_.size() >= limits_.proposals_max || (!calls_.empty() && bytes_ + bytes > limits_.proposal_bytes_max))
            return done(errc::would_block, {});
        bytes_ += bytes;
        calls_.push_back({ticket, encode_machine_command(command, payloads_), bytes, command.version,
                          command.kind == machine_command::what::in_term, 0, deadline, std::move(done)});
        wake_by(deadline);
        if (!gathers()) member_.turn_soon();
    }

    /// Ends a call with `why`, or with outcome_unknown if its command has left the node.
    void give_up(std::uint64_t ticket, error_code why) {
        const auto at = std::ranges::lower_bound(calls_, ticket, {}, &call::ticket);
        if (at != calls_.end() && at->ticket == ticket) give_up(at, why);
    }

    bool is_empty() const noexcept { return calls_.empty(); }
    bool has_left(std::uint64_t ticket) const {
        const auto at = std::ranges::lower_bound(calls_, ticket, {}, &call::ticket);
        return at != calls_.end() && at->ticket == ticket && at->number != 0;
    }
    /// Ends the calls whose commands have not left the node with halted.
    void halt_waiting() {
        auto at = calls_.begin() + static_cast<std::ptrdiff_t>(numbered_);
        while (at != calls_.end()) at = finish(at, errc::halted);
    }

    /// No callback follows, until abandon() ends all calls.
    void stop() {
        rt_.cancel(std::exchange(timer_, 0));
        batch_timer_.stop();
    }
    void abandon() {
        while (!calls_.empty()) finish(calls_.begin(), numbered_ != 0 ? errc::outcome_unknown : errc::halted);
    }

    /// Opens this node's session. Call once the cluster is known.
    void open(const session_table& sessions) {
        origin_.set_self(member_.id());
        origin_.open(sessions.session_of(member_.id()), rt_.now());
    }
    /// Both return false if another process runs under this node's id.
    [[nodiscard]] bool applied(std::vector<own_command> batch) {
        const time_point now = rt_.now();
        for (own_command& own : batch) {
            if (own.command.kind != numbered_command::what::open) command_applied(own, now);
            else if (!opening_applied(own)) return false;
        }
        return true;
    }
    [[nodiscard]] bool installed(const session_table& sessions) {
        const auto covered = origin_.snapshot_installed(sessions, rt_.now());
        if (!covered) return false;
        while (numbered_ != 0 && calls_.front().number <= *covered) finish(calls_.begin(), errc::outcome_unknown);
        return true;
    }

    std::uint32_t version_reached() const noexcept { return version_reached_; }
    void set_version_reached(std::uint32_t version) noexcept { version_reached_ = version; }
    /// Call when a member has connected. It may have been upgraded, and its opening is about to tell so.
    void expect_versions() { versions_due_by_ = rt_.now() + limits_.resend_after; }

    void lost() { origin_.lost(rt_.now()); }
    void leader_came() { origin_.leader_came(rt_.now()); }

    /// Proposes what is due. Do not call while a snapshot is fetched: the node cannot see what is committed.
    void turn(shape_gate& shapes, time_proposer<Member, Runtime>& time) {
        const bool may_send = origin_.is_open() && member_.leader() != no_node && numbered_ < calls_.size();
        const bool has_more = may_send && !gathers() && number_waiting(shapes);
        for (auto& piece : origin_.take(rt_.now(), member_.are_settled())) {
            time.stamp();
            member_.propose(std::move(piece));
        }
        if (has_more) member_.turn_soon();
    }

    void check_invariants() const {
        std::size_t bytes = 0, numbered = 0;
        for (const call& one : calls_) {
            bytes += one.bytes;
            numbered += one.number != 0;
        }
        LOCKSTEP_ASSERT(bytes == bytes_ && numbered == numbered_);
        origin_.check_invariants();
    }

private:
    struct call {
        std::uint64_t ticket = 0;
        shared_bytes payload;  ///< empty once the origin has it
        std::size_t bytes = 0;
        std::uint32_t version = 1;
        bool needs_marks = false;
        std::uint64_t number = 0;  ///< 0 until the command leaves the node
        time_point deadline{};
        answer_handler done;
    };
    using place = typename std::deque<call>::iterator;
    /// Calls whose deadlines are closer than this share one run of the timer, which looks at all calls.
    static constexpr duration timer_grain = std::chrono::milliseconds(1);
    static constexpr std::size_t batches_in_flight = 2;
    static constexpr std::size_t batch_min = 16;
    static constexpr duration gather_time_max = std::chrono::milliseconds(3);

    /// The origin also counts withdrawn commands, so its limit of commands stays. Sizes are limited here.
    static command_origin_options of_origin(command_origin_options o, std::uint32_t machine_version) {
        o.command_bytes_max = o.proposal_bytes_max = std::numeric_limits<std::size_t>::max();
        o.version = machine_commands_version;
        o.opening = encode_opening(machine_version);
        return o;
    }

    void command_applied(own_command& own, time_point now) {
        if (!origin_.decides(own.command, own.what, now)) return;
        // Commands are decided in order, so this is the oldest call, unless it was given up.
        if (numbered_ != 0 && calls_.front().number == own.command.number)
            finish(calls_.begin(), own.error, std::move(own.answer));
    }

    bool opening_applied(const own_command& own) {
        const bool was_open = origin_.is_open();
        const bool is_alone = origin_.opening_applied(own.answer.index, own.command, own.session, rt_.now());
        if (was_open || !origin_.is_open()) return is_alone;
        member_.worked();
        expect_versions();
        return is_alone;
    }

    /// Under load, commands leave in equal batches, so that the disks work on one while the processors work on another.
    /// Batches that form by chance are often tiny, and each costs a sync on every node.
    std::size_t batch_size() const { return std::max(load_, calls_.size()) / batches_in_flight; }
    bool gathers() {
        return batch_size() >= batch_min && calls_.size() - numbered_ < batch_size() * 3 / 4 && batch_timer_.goes_on();
    }

    shape_gate::verdict judge(const call& c, shape_gate& shapes, bool may_wait) const {
        const bool is_too_new = c.version > version_reached_ || (c.needs_marks && !shapes.has_marks());
        if (is_too_new) return may_wait ? shape_gate::verdict::wait : shape_gate::verdict::refuse;
        return shapes.is_open() ? shape_gate::verdict::send : shapes.judge(c.payload, may_wait);
    }

    /// Returns whether it has left commands for another batch.
    bool number_waiting(shape_gate& shapes) {
        const std::size_t size = batch_size(), waiting = calls_.size() - numbered_;
        const bool splits = size >= batch_min && waiting > size * 3 / 2;
        sometimes(probe::commands_split_into_batches, splits);
        const std::size_t end = numbered_ + (splits ? size : waiting);
        load_ = waiting < size / 2 ? calls_.size() : std::max(calls_.size(), load_ - load_ / 16);
        batch_timer_.batch_left();
        const time_point now = rt_.now();
        while (numbered_ < calls_.size()) {
            if (numbered_ == end) return true;
            const auto at = calls_.begin() + static_cast<std::ptrdiff_t>(numbered_);
            const shape_gate::verdict verdict = judge(*at, shapes, now < versions_due_by_);
            if (verdict == shape_gate::verdict::wait) break;
            if (verdict == shape_gate::verdict::refuse) {
                finish(at, errc::newer_format);
                continue;
            }
            if (!origin_.add(at->payload, {}, now)) break;
            at->payload = {};
            at->number = origin_.last_number();
            ++numbered_;
        }
        return false;
    }

    void wake_by(time_point deadline) {
        if (deadline >= wake_at_) return;
        rt_.cancel(timer_);
        wake_at_ = deadline;
        timer_ = rt_.schedule(deadline, [this] { expire(); });
    }

    void expire() {
        const time_point now = rt_.now();
        time_point next = wake_at_ = never;
        for (auto at = calls_.begin(); at != calls_.end();) {
            const bool lacks_version = origin_.is_open() && at->version > version_reached_;
            if (at->deadline <= now) at = give_up(at, lacks_version ? errc::newer_format : errc::timed_out);
            else next = std::min(next, (at++)->deadline);
        }
        wake_by(std::max(next, now + timer_grain));
    }

    /// Both return the next call.
    place give_up(place at, error_code why) {
        member_.turn_soon();
        if (at->number == 0) return finish(at, why);
        origin_.withdraw(at->number, rt_.now());
        return finish(at, errc::outcome_unknown);
    }
    place finish(place at, error_code error, machine_answer answer = {}) {
        bytes_ -= at->bytes;
        if (at->number != 0) --numbered_;
        at->done(error, std::move(answer));
        return calls_.erase(at);
    }

    Member& member_;
    Runtime& rt_;
    const command_origin_options limits_;
    const std::uint32_t machine_version_;
    command_origin origin_;
    batch_timer<Member, Runtime> batch_timer_{member_, rt_, gather_time_max};
    byte_arena payloads_{16 << 10};
    std::deque<call> calls_;    ///< in the order of their tickets
    std::size_t numbered_ = 0;  ///< this many calls, from the front, have left the node
    std::size_t load_ = 0;      ///< the most pending calls of late
    std::size_t bytes_ = 0;
    timer_id timer_ = 0;
    time_point wake_at_ = never;
    std::uint32_t version_reached_ = 1;
    time_point versions_due_by_{};
};

}  // namespace lockstep
