// The shipped runtime, transport and log of a group, in wrappers that report to the checkers.
#pragma once

#include <sim/computer/sim_policies.hpp>
#include <sim/groups/checkers/announced_room.hpp>
#include <sim/groups/checkers/frame_routes.hpp>
#include <sim/groups/sim_workers.hpp>

#include <lockstep/cluster/groups/group_node.hpp>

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
        group_runtime::offload(l, as_work(std::move(job)), as_work(std::move(done)));
    }

private:
    task as_work(task f) {
        return [this, run = std::move(f)] {
            watch_.works();
            run();
        };
    }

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
        watch_.group.started(self_, self.disk, watch_.stored().bytes.log());
        callbacks.frame = [this, tell = std::move(callbacks.frame)](node_id from, channel on,
                                                                    const shared_bytes& bytes) {
            shared_bytes frame = routes_.arrived(from, bytes);
            if (frame.empty()) return;  // ballast
            watch_.pass(throw_site::frame_callback);
            if (is_traced()) trace_frame_received(watch_.w, from, self_, on, frame);
            watch_.group.tell([&](observations& seen) { seen.heard(from, self_, frame); });
            tell(from, on, std::move(frame));
        };
        callbacks.connected = [this, tell = std::move(callbacks.connected)](const hello& peer) {
            routes_.connected(peer);
            peers_.insert(peer.node);
            watch_.group.tell([&](observations& seen) { seen.connected(self_, peer.node, peer.disk); });
            tell(peer);
        };
        callbacks.gone = [this, tell = std::move(callbacks.gone)](node_id peer) {
            watch_.group.tell([&](observations& seen) { seen.told_gone(self_, peer); });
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
        if (frame.empty()) return accepted;
        watch_.works();
        if (accepted && is_traced()) trace_frame_sent(watch_.w, self_, to, on, frame);
        watch_.group.tell(
            [&](observations& seen) { accepted ? seen.said(self_, to, frame) : seen.refused(self_, to, frame); });
        return accepted;
    }

    duration round_trip(node_id peer) const {
        const duration told = group_transport::round_trip(peer);
        watch_.group.tell([&](observations& seen) { seen.told_round_trip(self_, peer, told); });
        return told;
    }

private:
    static constexpr duration look_every = std::chrono::milliseconds(200);
    static constexpr int ballast_frames = 8;

    bool is_traced() const noexcept { return watch_.place.group == first_group; }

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
    using opened_handler = unique_function<void(recovered_log, storage_error)>;

public:
    watched_log(watched_runtime& rt, sim_file_system& fs, const std::string& directory)
        : observed_log(rt, fs, directory), runtime_(rt), watch_(rt.watch()) {}

    /// Reads the whole log first, so that the checker sees all recovered bytes.
    void open(opened_handler done) {
        const bool was_whole = !watch_.stored().bytes.is_unknown();
        observed_log::open(
            [this, was_whole, tell = std::move(done)](const recovered_log& log, const storage_error& error) mutable {
                if (error.code) return tell(log, error);
                if (was_whole && watch_.stored().bytes.is_unknown()) watch_.stored().bytes.check_cut(log);
                watch_.stored().bytes.reopened();
                watch_.stored().bytes.recovered(log);
                read_rest(log, std::move(tell));
            });
    }

    void append(log_batch batch, unique_function<void(storage_error)> done) {
        watch_.host.space().appended(watch_.place.group, batch);
        observed_log::append(std::move(batch), [this, tell = checked(std::move(done))](const storage_error& error) {
            if (!error.code) watch_.stored().erasure.write_acknowledged();
            watch_.pass(throw_site::log_callback);
            tell(error);
        });
    }
    void reset(log_position at, term current, node_id voted_for, unique_function<void(storage_error)> done) {
        watch_.host.space().set_base(watch_.place.group, at.index);
        observed_log::reset(at, current, voted_for, checked(std::move(done)));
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
        watch_.host.group_that_reads = watch_.place.group;
        observed_log::read(from, to, bytes_max, std::move(check));
        watch_.host.group_that_reads.reset();
    }

private:
    /// Wraps the handler of a write that begins now. The write must fail if the log has been cut.
    unique_function<void(storage_error)> checked(unique_function<void(storage_error)> done) {
        if (unanswered_ == 0) is_cut_ |= watch_.stored().bytes.is_cut(runtime_.log().describe(watch_.place.group));
        ++unanswered_;
        return [this, must_fail = is_cut_, tell = std::move(done)](const storage_error& error) {
            if (!error.code) {
                --unanswered_;
                watch_.stored().bytes.damage().head_written();
                if (must_fail) watch_.stored().bytes.wrote_after_cut();
            }
            tell(error);
        };
    }

    void read_rest(const recovered_log& log, opened_handler done) {
        constexpr std::size_t bytes_at_once = 4 << 10;
        const log_index from = log.base.index + 1 + found_.size();
        if (from > log.last_index) return finish_open(log, done);
        auto arrived = [this, log, tell = std::move(done)](const std::vector<log_record>& got,
                                                           const storage_error& error) mutable {
            if (got.empty()) return tell(log, error);
            found_.append_range(got);
            read_rest(log, std::move(tell));
        };
        read(from, log.last_index, bytes_at_once, std::move(arrived));
    }
    void finish_open(const recovered_log& log, const opened_handler& done) {
        if (watch_.stored().bytes.is_unknown()) {
            watch_.group.lost_writes(watch_.id);
            watch_.stored().bytes.adopt(log, std::move(found_));
        }
        done(log, {});
    }

    std::vector<log_record> found_;  ///< by open()
    std::uint64_t unanswered_ = 0;   ///< writes; a failed one counts for good
    bool is_cut_ = false;
    watched_runtime& runtime_;
    member_watch& watch_;
};

struct watched_policies : lockstep::detail::borrowed_policies<sim_runtime, sim_file_system, program_observer> {
    using runtime = watched_runtime;
    using transport = watched_transport;
    using log_storage = watched_log;
};

static_assert(measures_links<watched_transport> && changes_peers<watched_transport>);

}  // namespace lockstep::sim
