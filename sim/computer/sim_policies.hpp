// The policies of a simulated node: the shipped log, transport and watcher on top of simulated system models.
#pragma once

#include <sim/computer/gone_reports.hpp>
#include <sim/computer/machine.hpp>

#include <lockstep/concepts/policies.hpp>
#include <lockstep/storage/wal.hpp>
#include <lockstep/transport/stream_transport.hpp>
#include <lockstep/watch/selected_watcher.hpp>

#include <functional>
#include <set>
#include <variant>

namespace lockstep::sim {

/// The shipped transport over connections, or the message-level model if the machine has one.
class chosen_transport {
    template <class F>
    auto visit(F f) {
        if (auto* t = std::get_if<sim_transport>(&which_)) return f(*t);
        return f(std::get<stream_transport<sim_runtime, sim_streams>>(which_));
    }
    template <class F>
    auto visit(F f) const {
        if (const auto* t = std::get_if<sim_transport>(&which_)) return f(*t);
        return f(std::get<stream_transport<sim_runtime, sim_streams>>(which_));
    }

public:
    chosen_transport(sim_runtime& rt, sim_streams& streams) : runtime_(rt), streams_(streams) {
        if (streams.messages()) which_.emplace<sim_transport>(rt, streams);
        else which_.emplace<stream_transport<sim_runtime, sim_streams>>(rt, streams, streams.transport_options());
    }

    result<> start(const hello& self, const std::string& listen, std::vector<peer_address> peers,
                   transport_callbacks callbacks) {
        self_ = self.node;
        callbacks.frame = [this, deliver = std::move(callbacks.frame)](node_id from, channel on,
                                                                       shared_bytes frame) mutable {
            if (!streams_.messages()) trace_frame_received(streams_.in_world(), from, self_, on, frame);
            if (streams_.taps() && streams_.who()->alive) streams_.taps()->heard(from, self_, frame);
            deliver(from, on, std::move(frame));
        };
        callbacks.connected = [this, tell = std::move(callbacks.connected)](const hello& peer) mutable {
            if (const auto* taps = live_taps(); taps && taps->connected) taps->connected(self_, peer.node, peer.disk);
            if (tell) tell(peer);
        };
        callbacks.drained = [this, tell = std::move(callbacks.drained)](node_id peer) mutable {
            awaits_room_.erase(peer);
            if (tell) tell(peer);
        };
        callbacks.gone = [this, tell = std::move(callbacks.gone)](node_id peer) mutable {
            if (const auto* taps = live_taps(); taps && taps->gone) taps->gone(self_, peer);
            if (tell) tell(peer);
        };
        arrange_gone_reports(callbacks, runtime_);
        return visit([&](auto& t) { return t.start(self, listen, std::move(peers), std::move(callbacks)); });
    }
    void set_peers(peer_list list) {
        awaits_room_.clear();  // `drained` may follow in a later event, or not at all
        visit([&](auto& t) { t.set_peers(std::move(list)); });
    }
    void ask_to_join(const std::string& address, key_hash inviter, shared_bytes request,
                     unique_function<void(result<shared_bytes>)> answered) {
        visit([&](auto& t) { t.ask_to_join(address, inviter, std::move(request), std::move(answered)); });
    }
    /// Precondition: the machine has no message-level model.
    void require_certificates() { std::get<stream_transport<sim_runtime, sim_streams>>(which_).require_certificates(); }
    void limit_upload(std::uint64_t bytes_per_second) {
        if (auto* const t = std::get_if<stream_transport<sim_runtime, sim_streams>>(&which_))
            t->limit_upload(bytes_per_second);
    }
    void set_resting(node_id peer, bool rests) {
        if (auto* const t = std::get_if<stream_transport<sim_runtime, sim_streams>>(&which_))
            t->set_resting(peer, rests);
    }
    void set_cluster(cluster_id cluster) {
        visit([&](auto& t) { t.set_cluster(cluster); });
    }
    bool send(node_id to, channel on, shared_bytes frame) {
        const shared_bytes copy = frame;
        const channel carrier = on == channel::urgent && !is_connected(to, on) ? channel::control : on;
        const bool accepted = visit([&](auto& t) { return t.send(to, on, std::move(frame)); });
        if (!streams_.who()->alive) return accepted;
        if (!accepted && on == channel::bulk) awaits_room_.insert(to);
        if (accepted && !streams_.messages()) trace_frame_sent(streams_.in_world(), self_, to, carrier, copy);
        if (const auto* taps = streams_.taps()) (accepted ? taps->said : taps->refused)(self_, to, copy);
        return accepted;
    }
    std::size_t queued_bytes(node_id to, channel on) const {
        return visit([&](const auto& t) { return t.queued_bytes(to, on); });
    }
    bool is_connected(node_id to, channel on) const {
        return visit([&](const auto& t) { return t.is_connected(to, on); });
    }
    duration round_trip(node_id peer) const {
        const duration told = visit([&](const auto& t) { return t.round_trip(peer); });
        if (const auto* taps = live_taps(); taps && taps->round_trip)
            taps->round_trip(streams_.who()->node, peer, told);
        return told;
    }
    time_point arriving_at(node_id peer, channel on) const {
        const time_point told = visit([&](const auto& t) { return t.arriving_at(peer, on); });
        if (const auto* taps = live_taps(); taps && taps->arriving) taps->arriving(streams_.who()->node, peer, told);
        return told;
    }
    std::string why_unconnected(node_id peer) const {
        return visit([&](const auto& t) { return t.why_unconnected(peer); });
    }
    transport_counters counters() const {
        return visit([](const auto& t) { return t.counters(); });
    }
    void stop() {
        visit([](auto& t) { t.stop(); });
    }

    /// Asserts the invariants of the shipped transport's queues, and that no sender waits for room in an empty one.
    void check_invariants() const {
        const auto* const shipped = std::get_if<stream_transport<sim_runtime, sim_streams>>(&which_);
        if (shipped == nullptr) return;
        shipped->check_invariants();
        for (const node_id peer : awaits_room_)
            LOCKSTEP_ASSERT(!is_connected(peer, channel::bulk) || queued_bytes(peer, channel::bulk) != 0);
    }

private:
    const sim_streams::frame_taps* live_taps() const { return streams_.who()->alive ? streams_.taps() : nullptr; }

    sim_runtime& runtime_;
    sim_streams& streams_;
    node_id self_;
    std::set<node_id> awaits_room_;  ///< the peers with a refused bulk frame, until `drained`
    std::variant<std::monostate, sim_transport, stream_transport<sim_runtime, sim_streams>> which_;
};

static_assert(rests_links<chosen_transport> && limits_upload<chosen_transport>);

/// The shipped log, with the options of its machine.
class sim_wal : public storage::wal<sim_runtime, sim_file_system> {
public:
    sim_wal(sim_runtime& rt, sim_file_system& fs, std::string state_directory)
        : wal(rt, fs, std::move(state_directory), rt.policies().log), runtime_(rt) {}

    /// A node's first write, in term 0, takes no time. A drawn delay would shift all later delays of the node, and
    /// many scenarios depend on their exact values. Faults at file-system calls still reach this write.
    void append(log_batch batch, appended_handler done) {
        runtime_.set_instant_jobs(batch.term.value == 0);
        wal::append(std::move(batch), std::move(done));
        runtime_.set_instant_jobs(false);
    }

private:
    sim_runtime& runtime_;
};

static_assert(bypasses_page_cache<sim_wal>);

/// The shipped watcher, with the options of its machine. Counts its polls.
class sim_watcher : public selected_watcher<sim_runtime, sim_file_system, sim_kernel_events> {
public:
    sim_watcher(sim_runtime& rt, sim_file_system& fs, sim_kernel_events& kernel, watcher_choice choice)
        : selected_watcher(rt, fs, kernel, choice, rt.policies().watcher), kernel_(kernel) {}

    result<> start(const sim_file_system::directory& marks, watcher_callbacks callbacks) {
        callbacks.hints = [this, tell = std::move(callbacks.hints)](std::vector<hint> hints) mutable {
            if (counters().polling && hints.size() == 1 && hints.front() == hint{}) kernel_.polled();
            tell(std::move(hints));
        };
        return selected_watcher::start(marks, std::move(callbacks));
    }

private:
    sim_kernel_events& kernel_;
};

/// All kinds of simulated node use this observer, so that they share one instantiation of `member`.
struct program_observer {
    std::function<void(const report&)> tell;
    void observe(const report& r) const { tell(r); }
};

template <class Observer>
struct sim_policies {
    using runtime = sim_runtime;
    using file_system = sim_file_system;
    using byte_streams = sim_streams;
    using kernel_events = sim_kernel_events;
    using transport = chosen_transport;
    using log_storage = sim_wal;
    using watcher = sim_watcher;
    using observer = Observer;
};

}  // namespace lockstep::sim
