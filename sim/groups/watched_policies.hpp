// The shipped runtime, transport and log of a group, in wrappers that report to the checkers.
#pragma once

#include <sim/groups/checkers/announced_room.hpp>
#include <sim/groups/checkers/frame_routes.hpp>
#include <sim/groups/sim_workers.hpp>
#include <sim/machine/sim_policies.hpp>

#include <lockstep/groups/group_node.hpp>

#include <chrono>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

class watched_runtime : public group_runtime<sim_runtime> {
public:
    watched_runtime(lockstep::detail::shared_parts<sim_runtime>& host, group_id id,
                    unique_function<void(std::string)> threw)
        : group_runtime(host, id, std::move(threw)), watch_(dynamic_cast<sim_workers&>(host.system).watches.at(id)) {}

    member_watch& watch() const noexcept { return watch_; }
    log_ledger* ledger() const { return &watch_.stored().bytes.ledger(); }

    void offload(lane l, task job, task done) {
        if (watch_.throws_at == throw_site::job) job = [this] { throw watch_.failures.planted(); };
        group_runtime::offload(l, std::move(job), std::move(done));
    }

private:
    member_watch& watch_;
};

class watched_transport : public group_transport<watched_runtime> {
public:
    watched_transport(watched_runtime& rt, lockstep::detail::no_streams& streams)
        : group_transport(rt, streams), runtime_(rt), watch_(rt.watch()) {}

    result<> start(const hello& self, const std::string& listen, std::vector<peer_address> peers,
                   transport_callbacks callbacks) {
        self_ = self.node;
        routes_.started(self);
        callbacks.frame = [this, tell = std::move(callbacks.frame)](node_id from, channel on,
                                                                    const shared_bytes& bytes) {
            shared_bytes frame = routes_.arrived(from, bytes);
            if (frame.empty()) return;  // ballast
            watch_.pass(throw_site::frame_callback);
            if (watch_.taps) {
                trace_frame_received(watch_.w, from, self_, on, frame);
                watch_.taps->heard(from, self_, frame);
            }
            tell(from, on, std::move(frame));
        };
        callbacks.connected = [this, tell = std::move(callbacks.connected)](const hello& peer) {
            routes_.connected(peer);
            peers_.insert(peer.node);
            if (watch_.taps) watch_.taps->connected(self_, peer.node, peer.disk);
            tell(peer);
        };
        callbacks.drained = [this, tell = std::move(callbacks.drained)](node_id peer) {
            room_.drained(peer);
            tell(peer);
        };
        look();
        return group_transport::start(self, listen, std::move(peers), std::move(callbacks));
    }

    bool send(node_id to, channel on, const shared_bytes& frame) {
        const bool accepted = group_transport::send(to, on, routes_.with_label(to, frame));
        if (!accepted && on == channel::bulk) room_.refused(to);
        if (!watch_.taps || frame.empty()) return accepted;
        if (accepted) trace_frame_sent(watch_.w, self_, to, on, frame);
        (accepted ? watch_.taps->said : watch_.taps->refused)(self_, to, frame);
        return accepted;
    }

    duration round_trip(node_id peer) const {
        const duration told = group_transport::round_trip(peer);
        if (watch_.taps) watch_.taps->round_trip(watch_.place.host, peer, told);
        return told;
    }

private:
    static constexpr duration look_every = std::chrono::milliseconds(200);
    static constexpr int ballast_frames = 8;

    void look() {
        room_.look(
            [this](node_id to) { return is_connected(to, channel::bulk) && queued_bytes(to, channel::bulk) == 0; });
        if (watch_.w.now() < watch_.ballast_until) send_ballast();
        const time_point next = runtime_.now() + look_every - runtime_.now().time_since_epoch() % look_every;
        runtime_.schedule(next, [this] { runtime_.post([this] { look(); }); });
    }
    /// Snapshots alone seldom fill the bulk queues of two groups at once.
    void send_ballast() {
        for (const node_id peer : peers_)
            for (int sent = 0; sent < ballast_frames && is_connected(peer, channel::control) && !room_.awaits(peer);
                 ++sent)
                send(peer, channel::bulk, {});
    }

    watched_runtime& runtime_;
    member_watch& watch_;
    node_id self_;
    std::set<node_id> peers_;
    frame_routes routes_{watch_.w, watch_.place};
    announced_room room_{watch_.w, watch_.place};
};

class watched_log : public observed_log<storage::group_log<watched_runtime>> {
public:
    watched_log(watched_runtime& rt, sim_file_system& fs, const std::string& directory)
        : observed_log(rt, fs, directory), watch_(rt.watch()) {}

    /// Reads the whole log first, so that the checker sees all recovered bytes.
    void open(unique_function<void(recovered_log, storage_error)> done) {
        observed_log::open(
            [this, tell = std::move(done)](const recovered_log& log, const storage_error& error) mutable {
                if (error.code) return tell(log, error);
                watch_.stored().bytes.recovered(log);
                read_all(log.base.index + 1, log.last_index, [log, then = std::move(tell)] { then(log, {}); });
            });
    }

    void append(log_batch batch, unique_function<void(storage_error)> done) {
        watch_.host.space().appended(watch_.place.group, batch);
        observed_log::append(std::move(batch), [this, tell = std::move(done)](const storage_error& error) {
            if (!error.code) watch_.stored().erasure.write_acknowledged();
            watch_.pass(throw_site::log_callback);
            tell(error);
        });
    }
    void reset(log_position at, term current, node_id voted_for, unique_function<void(storage_error)> done) {
        watch_.host.space().set_base(watch_.place.group, at.index);
        observed_log::reset(at, current, voted_for, std::move(done));
    }
    void drop_prefix(log_position to) {
        watch_.host.space().set_base(watch_.place.group, to.index);
        watch_.stored().bytes.dropped(to.index);
        observed_log::drop_prefix(to);
    }

    void read(log_index from, log_index to, std::size_t bytes_max,
              unique_function<void(std::vector<log_record>, storage_error)> done) {
        auto check = [this, from, tell = std::move(done)](std::vector<log_record> records, const storage_error& error) {
            watch_.stored().bytes.was_read(from, records, error);
            tell(std::move(records), error);
        };
        observed_log::read(from, to, bytes_max, std::move(check));
    }

private:
    void read_all(log_index from, log_index to, task done) {
        constexpr std::size_t bytes_at_once = 4 << 10;
        if (from > to) return done();
        read(
            from, to, bytes_at_once,
            [this, from, to, then = std::move(done)](const std::vector<log_record>& got, const storage_error&) mutable {
                read_all(from + got.size(), to, std::move(then));
            });
    }

    member_watch& watch_;
};

struct watched_policies : lockstep::detail::borrowed_policies<sim_runtime, sim_file_system, program_observer> {
    using runtime = watched_runtime;
    using transport = watched_transport;
    using log_storage = watched_log;
};

static_assert(measures_links<watched_transport> && changes_peers<watched_transport>);

}  // namespace lockstep::sim
