// The reads and waits of the callers on this node. Linearizable reads of one turn share one read barrier.
//
// A reader may refer to objects that its caller destroys after the call. So a call never ends while its reader is on the
// lane. Readers go there only when the lane is idle, which keeps a slow apply() from delaying a time-out.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/machine/calls.hpp>
#include <lockstep/cluster/machine/machine_state.hpp>
#include <lockstep/cluster/machine/sleeping_followers.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/start/new_cluster.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

namespace lockstep {

using read_handler = unique_function<void(error_code)>;

/// `Member` is a lockstep::member and `Machine` an applied_machine. Runs on the event loop.
template <class Member, class Machine, runtime Runtime>
class read_calls {
public:
    read_calls(Member& member, Machine& machine, Runtime& rt, std::size_t reads_max, std::size_t waits_max)
        : member_(member), machine_(machine), rt_(rt), reads_max_(reads_max), waits_max_(waits_max) {
        static_assert(detail::offers_core<Member>);
    }
    read_calls(const read_calls&) = delete;
    read_calls& operator=(const read_calls&) = delete;
    ~read_calls() { stop(); }

    /// May call `done` inside this call.
    void add(std::uint64_t ticket, read_kind kind, machine_reader reader, time_point deadline, read_handler done,
             detail::wait_terms terms) {
        const bool is_wait = kind == read_kind::until_true;
        if (is_wait ? waits_ >= waits_max_ : calls_.size() - waits_ >= reads_max_) return done(errc::would_block);
        if (is_wait) ++waits_;
        if (terms.needs_leader) needing_leader_.insert(ticket);
        const timer_id timer = deadline == never ? 0 : rt_.schedule(deadline, [this, ticket] { time_out(ticket); });
        calls_.try_emplace(ticket, call{kind, std::move(reader), timer, std::move(done), std::move(terms.follows)});
        (kind == read_kind::linearizable ? unconfirmed_ : ready_).insert(ticket);
        member_.turn_soon();
    }

    void give_up(std::uint64_t ticket, error_code why) {
        const auto at = calls_.find(ticket);
        if (at == calls_.end()) return;
        const bool is_on_lane = !at->second.reader;
        if (!is_on_lane) finish(ticket, why);
        else if (!at->second.given_up) at->second.given_up = why;
    }

    /// No callback follows, until abandon() ends all calls.
    void stop() {
        alive_.end();
        for (auto& [ticket, c] : calls_) rt_.cancel(std::exchange(c.timer, 0));
    }
    /// Precondition: no background job runs.
    void abandon() {
        while (!calls_.empty()) finish(calls_.begin()->first, errc::halted);
    }

    bool is_empty() const noexcept { return calls_.empty(); }
    std::size_t waits() const noexcept { return waits_; }
    /// `pushed_feeds` have new events.
    void state_changed(const std::vector<std::uint64_t>& pushed_feeds) {
        const std::uint64_t first_cursor = first_cursor_in(machine_.applied().term);
        if (std::exchange(first_cursor_, first_cursor) != first_cursor) return state_replaced();
        ready_.merge(asleep_);
        for (const std::uint64_t feed : pushed_feeds) followers_.wake(feed, ready_);
        followers_.state_changed();
    }
    void state_replaced() {
        ready_.merge(asleep_);
        followers_.wake_all(ready_);
    }
    /// Call after run_ready(), so that a new call still gets the events that this node has.
    void fail_without_leader() {
        for (const std::uint64_t ticket : std::exchange(needing_leader_, {})) give_up(ticket, errc::no_leader);
    }
    /// `note` runs on the lane, before a local read or a wait ends with the state at that position.
    void note_shown_with(std::function<void(log_position)> note) { note_shown_ = std::move(note); }
    /// Whether a read barrier has passed.
    bool was_confirmed() const noexcept { return was_confirmed_; }

    /// Asks the leader to confirm the new reads. If none does, the next turn asks again.
    void confirm() {
        if (unconfirmed_.empty() || member_.leader() == no_node) return;
        member_.read_barrier(alive_.guard([this, tickets = std::exchange(unconfirmed_, {})](bool ok, log_index) {
            for (const std::uint64_t ticket : tickets)
                if (calls_.contains(ticket)) (ok ? ready_ : unconfirmed_).insert(ticket);
            was_confirmed_ = was_confirmed_ || ok;
            if (ok) member_.turn_soon();
        }));
    }

    /// Gives the readers that are ready to the lane.
    void run_ready(time_point now) {
        followers_.sweep(now, ready_);
        if (ready_.empty()) return;
        std::vector<reading> batch;
        for (const std::uint64_t ticket : std::exchange(ready_, {})) {
            call& c = calls_.at(ticket);
            batch.push_back({ticket, c.kind, std::move(c.reader)});
        }
        auto job = [readings = std::move(batch), note = note_shown_](const machine_state& state) mutable {
            const detail::cursor_floor cursors(first_cursor_in(state.position().term),
                                               detail::cursor_floor::use::reading);
            for (reading& r : readings) r.error = run_guarded([&] { r.holds = r.reader(state.machine()); }).code;
            if (note && std::ranges::any_of(readings, &reading::shows_local_state)) note(state.position());
            return std::move(readings);
        };
        machine_.run(std::move(job), [this](std::vector<reading> readings) {
            for (reading& r : readings) has_read(r);
        });
    }

private:
    struct call {
        read_kind kind = read_kind::local;
        machine_reader reader;  ///< empty while it is on the lane
        timer_id timer = 0;
        read_handler done;
        std::shared_ptr<const detail::followed_feed> follows;
        std::uint64_t feed = 0;  ///< the identity of the feed on which it has slept last
        error_code given_up{};
    };
    struct reading {
        std::uint64_t ticket = 0;
        read_kind kind = read_kind::local;
        machine_reader reader;
        bool holds = false;
        error_code error{};

        bool shows_local_state() const { return kind == read_kind::local || (kind == read_kind::until_true && holds); }
    };

    void has_read(reading& r) {
        call& c = calls_.at(r.ticket);
        c.reader = std::move(r.reader);
        if (c.follows) followers_.compare(c.feed, *c.follows, ready_);
        if (r.error) finish(r.ticket, errc::machine_failed);
        else if (r.holds || c.kind != read_kind::until_true) finish(r.ticket, {});
        else if (c.given_up) finish(r.ticket, c.given_up);
        else sleep(r.ticket, c);
    }
    void sleep(std::uint64_t ticket, call& c) {
        if (c.follows && c.follows->identity != 0) {
            c.feed = c.follows->identity;
            followers_.add(ticket, *c.follows);
        } else {
            asleep_.insert(ticket);
        }
    }

    /// So for a call that needs a leader, timed_out always means that nothing has happened.
    void time_out(std::uint64_t ticket) {
        const bool lacks_leader = needing_leader_.contains(ticket) && member_.leader() == no_node;
        give_up(ticket, lacks_leader ? errc::no_leader : errc::timed_out);
    }

    void finish(std::uint64_t ticket, error_code error) {
        for (auto* tickets : {&unconfirmed_, &ready_, &asleep_, &needing_leader_}) tickets->erase(ticket);
        auto ended = calls_.extract(ticket);
        if (ended.mapped().kind == read_kind::until_true) --waits_;
        followers_.remove(ended.mapped().feed, ticket);
        rt_.cancel(ended.mapped().timer);
        ended.mapped().reader = {};
        ended.mapped().done(error);
    }

    Member& member_;
    Machine& machine_;
    Runtime& rt_;
    const std::size_t reads_max_;
    const std::size_t waits_max_;
    std::size_t waits_ = 0;                ///< the calls of the kind `until_true`
    std::map<std::uint64_t, call> calls_;  ///< by ticket
    std::set<std::uint64_t> unconfirmed_;  ///< linearizable reads that need a read barrier
    std::set<std::uint64_t> ready_;
    std::set<std::uint64_t> asleep_;  ///< waits for any change of the state
    detail::sleeping_followers followers_;
    std::uint64_t first_cursor_ = 0;  ///< a change makes the cursors of all feeds jump
    std::set<std::uint64_t> needing_leader_;
    std::function<void(log_position)> note_shown_;
    bool was_confirmed_ = false;
    lifetime alive_;
};

}  // namespace lockstep
