// The reads that callers on this node wait for. Linearizable reads of one turn share one read barrier.
//
// A reader may refer to objects that its caller destroys after the call. So a call never ends while its reader is on the
// lane. Readers go there only when the lane is idle, which keeps a slow apply() from delaying a time-out.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/machine/calls.hpp>
#include <lockstep/cluster/machine/machine_state.hpp>
#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>
#include <vector>

namespace lockstep {

using read_handler = unique_function<void(error_code)>;

/// `Member` is a lockstep::member and `Machine` an applied_machine. Runs on the event loop.
template <class Member, class Machine, runtime Runtime>
class read_calls {
public:
    read_calls(Member& member, Machine& machine, Runtime& rt, std::size_t reads_max)
        : member_(member), machine_(machine), rt_(rt), reads_max_(reads_max) {
        static_assert(detail::offers_core<Member>);
    }
    read_calls(const read_calls&) = delete;
    read_calls& operator=(const read_calls&) = delete;
    ~read_calls() { stop(); }

    /// May call `done` inside this call.
    void add(std::uint64_t ticket, read_kind kind, machine_reader reader, time_point deadline, read_handler done) {
        if (calls_.size() >= reads_max_) return done(errc::would_block);
        const timer_id timer =
            deadline == never ? 0 : rt_.schedule(deadline, [this, ticket] { give_up(ticket, errc::timed_out); });
        calls_.try_emplace(ticket, call{kind, std::move(reader), timer, std::move(done)});
        (kind == read_kind::linearizable ? unconfirmed_ : ready_).insert(ticket);
        member_.turn_soon();
    }

    void give_up(std::uint64_t ticket, error_code why) {
        const auto at = calls_.find(ticket);
        if (at == calls_.end()) return;
        const bool is_on_lane = !at->second.reader;
        if (is_on_lane) at->second.given_up = why;
        else finish(ticket, why);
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
    void state_changed() { ready_.merge(asleep_); }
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
    void run_ready() {
        if (ready_.empty()) return;
        std::vector<reading> batch;
        for (const std::uint64_t ticket : std::exchange(ready_, {})) {
            call& c = calls_.at(ticket);
            batch.push_back({ticket, c.kind, std::move(c.reader)});
        }
        auto job = [readings = std::move(batch), note = note_shown_](const machine_state& state) mutable {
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
        if (r.error) finish(r.ticket, errc::machine_failed);
        else if (r.holds || c.kind != read_kind::until_true) finish(r.ticket, {});
        else if (c.given_up) finish(r.ticket, c.given_up);
        else asleep_.insert(r.ticket);
    }

    void finish(std::uint64_t ticket, error_code error) {
        for (auto* tickets : {&unconfirmed_, &ready_, &asleep_}) tickets->erase(ticket);
        auto ended = calls_.extract(ticket);
        rt_.cancel(ended.mapped().timer);
        ended.mapped().reader = {};
        ended.mapped().done(error);
    }

    Member& member_;
    Machine& machine_;
    Runtime& rt_;
    const std::size_t reads_max_;
    std::map<std::uint64_t, call> calls_;  ///< by ticket
    std::set<std::uint64_t> unconfirmed_;  ///< linearizable reads that need a read barrier
    std::set<std::uint64_t> ready_;
    std::set<std::uint64_t> asleep_;  ///< reads that wait for a change of the state
    std::function<void(log_position)> note_shown_;
    bool was_confirmed_ = false;
    lifetime alive_;
};

}  // namespace lockstep
