// One node of an explored cluster: the production core, its disk and its pending write. It handles the core's output as
// cluster/member/replica.hpp does. It is a value type: an exploration copies it and steps the copy.
#pragma once

#include <sim/explore/bounds.hpp>
#include <sim/explore/fingerprint.hpp>
#include <sim/explore/member_rules.hpp>
#include <sim/explore/packed_log.hpp>

#include <lockstep/raft/core.hpp>
#include <lockstep/raft/fingerprint.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim::explore {

/// An exploration has two time scales: the heartbeat interval is one nanosecond, the election timeout eighteen minutes.
/// So heartbeats never make another timer expire, and `long_time` makes all timers expire.
/// See docs/internals/decisions/0021-exploration.md.
inline raft::options explored_options() {
    raft::options o;
    o.heartbeat_interval = std::chrono::nanoseconds(1);
    o.election_timeout_min = o.election_timeout_max = std::chrono::nanoseconds(std::int64_t{1} << 40);
    return o;
}
inline constexpr duration long_time = 5 * std::chrono::nanoseconds(std::int64_t{1} << 40);

/// The inputs of member::step(). Its argument `what` is the number of a command or read barrier, and `received` is the
/// message for `receive`.
enum class happening : std::uint8_t {
    time_out,
    lapse,
    beat,
    receive,
    written,
    crash,
    crash_written,
    propose,
    read,
    change,
    rely,
    alarm
};

/// A node's outputs in one step.
struct doings {
    std::vector<raft::message> sent;
    std::vector<raft::read_result> reads;
    std::vector<raft::entry> applied;
    std::string wrong;  ///< a rule of member_rules.hpp that it broke
};

/// Behaves like the production driver. Tests substitute faulty drivers, whose bugs the explorer must find.
struct faithful_driver {
    /// Called when a write starts. Sends none of the messages that must wait until it is durable.
    static void began(const raft::persist_request&, std::vector<raft::message>&) {}
    /// Called when the node restarts. Leaves the disk unchanged.
    static void start(disk_image&) {}
    /// Called before a core is created. Leaves the state that was read from the disk unchanged.
    static void recovered(raft::initial_state&) {}
    /// A write becomes durable.
    static void write(disk_image& disk, const raft::persist_request& r) {
        disk.hard = r.hard;
        if (r.entries.empty()) return;
        disk.entries.resize(static_cast<std::size_t>(r.entries.front().index.value - 1));
        disk.entries.append_range(r.entries);
    }
};

inline shared_bytes command_bytes(std::uint64_t number) {
    return shared_bytes::copy_of(std::string(1, static_cast<char>('a' + number - 1)));
}
inline raft::configuration configuration_in(const raft::entry& e) {
    return raft::decode_configuration(e.data.view()).value();
}
inline std::uint64_t command_of(const raft::entry& e) {
    if (e.kind == raft::entry_kind::configuration)
        return configuration_in(e).is_joint() ? packed_log::joint_configuration : packed_log::final_configuration;
    return e.data.empty() ? 0 : static_cast<std::uint64_t>(std::to_integer<char>(e.data.view()[0]) - 'a' + 1);
}

template <class Driver = faithful_driver>
class member {
public:
    member(node_id self, const bounds& b)
        : nodes_(b.nodes), change_(b.change), has_witness_(b.witness), core_(started(self, time_point{})) {
        doings nothing;
        pump(nothing);
    }

    const raft::core& core() const noexcept { return core_; }
    const disk_image& disk() const noexcept { return disk_; }
    const std::optional<raft::persist_request>& write() const noexcept { return writing_; }
    bool may_change() const {
        return change_ && core_.may_change_configuration() && core_.configuration().index.value == 0;
    }

    /// Precondition: `h` is possible. Depending on `h`, the node must have a pending write, be leader, or
    /// have a leader. A change needs may_change().
    doings step(happening h, std::uint64_t what, const raft::message* received) {
        doings done;
        const before_step before = before_step::of(core_);
        switch (h) {
            case happening::time_out: pass(long_time), input(raft::input::wake{}); break;
            // Advance the core's time with an empty input, without firing its timers.
            case happening::lapse: pass(long_time), input(raft::input::applied{}); break;
            case happening::alarm: input(raft::input::peer_gone{core_.leader()}); break;
            case happening::beat: pass(explored_options().heartbeat_interval), input(raft::input::wake{}); break;
            case happening::receive: receive(*received); break;
            case happening::written: finish_write(done); break;
            case happening::crash: restart(); break;
            case happening::crash_written:
                Driver::write(disk_, *writing_);
                restart();
                break;
            case happening::propose: input(raft::input::propose{{command_bytes(what)}}); break;
            case happening::read: reading_ = what, input(raft::input::read_barrier{what}); break;
            case happening::rely: input(raft::input::rely_on_witness{!core_.relies_on_witness()}); break;
            case happening::change:
                input(raft::input::change_configuration{configuration_of(nodes_, change_->after)});
                break;
        }
        pump(done);
        const bool restarted = h == happening::crash || h == happening::crash_written;
        if (done.wrong.empty()) done.wrong = check_step(before, core_, disk_, received, restarted);
        return done;
    }

    /// Feeds `sink` all state that determines the node's future behaviour.
    template <class Sink>
    void fingerprint_into(Sink& sink) const {
        core_.fingerprint_into(sink);
        raft::fingerprint_into(sink, disk_.hard);
        raft::fingerprint_into(sink, disk_.entries);
        sink.number(writing_.has_value());
        if (writing_) {
            raft::fingerprint_into(sink, writing_->hard);
            raft::fingerprint_into(sink, writing_->entries);
            raft::fingerprint_of_sent_into(sink, writing_->send_durable);
        }
        sink.number(asked_.size());
        for (const asked_read& a : asked_) sink.number(a.number);
    }

private:
    /// A follower's core picks a random id (`name`) for each read that it forwards. Messages carry the read's number
    /// instead, which merges states that differ only in random ids. Numbers are never reused, so they are unique too.
    struct asked_read {
        std::uint64_t number;
        std::uint64_t name;
    };

    raft::initial_state initial(node_id self) const {
        raft::initial_state s;
        s.self = self;
        for (std::size_t i = 1; i <= nodes_; ++i) s.voters.insert(node_id(i));
        s.hard = disk_.hard;
        for (const raft::entry& e : disk_.entries)
            if (s.runs.empty() || s.runs.back().term != e.term) s.runs.push_back({e.index, e.term});
        s.last_index = log_index(disk_.entries.size());
        if (change_ || has_witness_) {
            s.disk = disk_of(self);
            s.configuration = raft::configuration_at{
                {}, change_ ? founding_configuration(*change_) : configuration_with_witness(nodes_)};
            for (const raft::entry& e : disk_.entries)
                if (e.kind == raft::entry_kind::configuration)
                    s.later_configurations.push_back({e.index, configuration_in(e)});
        }
        Driver::recovered(s);
        return s;
    }

    raft::core started(node_id self, time_point now) const {
        raft::core fresh(explored_options(), initial(self), now);
        for (node_id peer(1); peer <= node_id(nodes_); ++peer)
            if (peer != self) fresh.step(raft::input::peer_standing{.peer = peer, .disk = disk_of(peer)}, now);
        return fresh;
    }

    void pass(duration d) { now_ += d; }
    void input(const raft::input_value& in) { core_.step(in, now_); }

    void restart() {
        writing_.reset();
        asked_.clear();
        Driver::start(disk_);
        core_ = started(core_.self(), now_);
    }

    void receive(raft::message m) {
        if (auto* reply = std::get_if<raft::read_reply>(&m.body)) {
            const auto asked =
                std::find_if(asked_.begin(), asked_.end(), [&](const asked_read& a) { return a.number == reply->id; });
            // The reply is for an earlier process of this node, so the core would not know its id.
            if (asked == asked_.end()) return;
            reply->id = asked->name;
            asked_.erase(asked);
        }
        input(raft::input_value(std::move(m)));
    }

    void finish_write(doings& done) {
        const raft::persist_request finished = std::move(*writing_);
        writing_.reset();
        Driver::write(disk_, finished);
        for (const raft::message& m : finished.send_durable) send(m, done);
        input(raft::input::persisted{finished.ticket});
    }

    /// Handles the core's output until none is left. Entries are applied and read from the disk without delay.
    void pump(doings& done) {
        for (bool stepped = true; stepped;) {
            stepped = false;
            raft::output out = core_.take_output();
            for (raft::message& m : out.send) send(std::move(m), done);
            if (out.persist) {
                std::vector<raft::message> hasty;
                Driver::began(*out.persist, hasty);
                for (raft::message& m : hasty) send(std::move(m), done);
                writing_ = std::move(out.persist);
            }
            for (const raft::entry& e : out.commit) {
                if (done.wrong.empty()) done.wrong = check_applied(disk_, e);
                done.applied.push_back(e);
            }
            done.reads.append_range(out.reads);
            if (!out.commit.empty()) {
                input(raft::input::applied{out.commit.back().index});
                stepped = true;
            }
            if (out.fetch) {
                input(raft::input::fetched{read_back(*out.fetch)});
                stepped = true;
            }
        }
        // Forget forwarded reads that completed in another way or failed.
        for (const raft::read_result& r : done.reads)
            std::erase_if(asked_, [&](const asked_read& a) { return a.number == r.id; });
    }

    void send(raft::message m, doings& done) {
        if (done.wrong.empty()) done.wrong = check_said(disk_, m);
        if (auto* request = std::get_if<raft::read_request>(&m.body)) {
            const std::uint64_t number = reading_;
            asked_.push_back({number, request->id});
            request->id = number;
        }
        done.sent.push_back(std::move(m));
    }

    std::vector<raft::entry> read_back(const raft::fetch_request& f) const {
        const auto first = static_cast<std::ptrdiff_t>(f.from.value - 1);
        const auto last = static_cast<std::ptrdiff_t>(std::min<std::uint64_t>(f.to.value, disk_.entries.size()));
        if (first >= last) return {};
        return {disk_.entries.begin() + first, disk_.entries.begin() + last};
    }

    std::size_t nodes_;
    std::optional<member_change> change_;
    bool has_witness_;
    disk_image disk_;
    raft::core core_;
    std::optional<raft::persist_request> writing_;
    std::vector<asked_read> asked_;
    std::uint64_t reading_ = 0;  // the read being registered
    time_point now_{};
};

}  // namespace lockstep::sim::explore
