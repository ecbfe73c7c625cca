// The node process of the commit benchmark. It replicates dummy entries, using the library without folders.
#include "commits.hpp"
#include "node_loop.hpp"

#include <lockstep/cluster/codec/envelope.hpp>
#include <lockstep/cluster/member/replica.hpp>
#include <lockstep/os/posix_file_system.hpp>
#include <lockstep/os/tls_streams.hpp>
#include <lockstep/storage/wal.hpp>
#include <lockstep/transport/stream_transport.hpp>

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <cstring>
#include <deque>
#include <memory>
#include <optional>
#include <sstream>
#include <variant>

namespace bench {
namespace {

namespace raft = lockstep::raft;

constexpr lockstep::group_id group{1};

/// Each process can work out the keys of the others. That is no secret, but costs as much to use as one.
lockstep::private_key key_of(lockstep::node_id node) { return {{static_cast<std::uint8_t>(node.value)}}; }

class commit_node {
    using log_type = lockstep::storage::wal<lockstep::asio_runtime, lockstep::os::posix_file_system>;
    using replica_type = lockstep::replica<lockstep::asio_runtime, log_type>;

public:
    commit_node(lockstep::asio_runtime& rt, node_arguments arguments)
        : arguments_(std::move(arguments)), rt_(rt), streams_(rt), transport_(rt, streams_),
          log_(rt, fs_, arguments_.directory) {
        for (auto& peer : arguments_.peers) peer.key = streams_.set_key(key_of(peer.node));
        streams_.set_key(key_of(arguments_.id));
        log_.open([this](lockstep::recovered_log log, const lockstep::storage_error& error) {
            if (error.code) return say("failed " + error.detail + ": " + error.code.message());
            start(std::move(log));
        });
    }

    /// Handles "run IN_FLIGHT MILLISECONDS": keeps IN_FLIGHT entries proposed but not yet applied. The first tenth of
    /// the time is warm-up. Handles "link clear" and "link tls": connects to the peers in that way.
    void order(const std::string& line) {
        if (line.starts_with("link ")) {
            transport_.set_peers({arguments_.peers, line == "link tls", lockstep::no_node});
            return await_links();
        }
        std::istringstream words(line);
        std::string verb;
        long milliseconds = 0;
        words >> verb >> in_flight_ >> milliseconds;
        if (!replica_ || replica_->core().state_role() != raft::role::leader) return say("failed not the leader");
        const auto now = clock::now();
        counts_from_ = now + std::chrono::milliseconds(milliseconds) / 10;
        until_ = now + std::chrono::milliseconds(milliseconds);
        times_ = {};
        running_ = true;
        for (std::size_t i = 0; i < in_flight_; ++i) propose_one(now);
    }

private:
    void start(lockstep::recovered_log log) {
        lockstep::transport_callbacks from_peers;
        from_peers.frame = [this](lockstep::node_id from, lockstep::channel, const lockstep::shared_bytes& frame) {
            auto envelope = lockstep::decode_envelope(frame);
            if (!envelope) return;
            auto* m = std::get_if<raft::message>(&envelope->body);
            if (m != nullptr && m->from == from) replica_->step(std::move(*m));
        };
        from_peers.disconnected = [this](lockstep::node_id peer) {
            replica_->step(raft::input::peer_unreachable{peer});
        };
        const lockstep::hello self{arguments_.id, lockstep::disk_id::from(1, arguments_.id.value),
                                   lockstep::cluster_id::from(1, 1)};
        raft::initial_state initial;
        initial.self = arguments_.id;
        initial.voters.insert(arguments_.id);
        for (const auto& peer : arguments_.peers) initial.voters.insert(peer.node);
        initial.hard = {log.term, log.voted_for};
        for (const auto& run : log.runs) initial.runs.push_back({run.first, run.term});
        initial.last_index = log.last_index;
        initial.seed = rt_.random();
        lockstep::replica_callbacks callbacks;
        callbacks.send = [this](const raft::message& m) {
            transport_.send(m.to, lockstep::channel::control, lockstep::encode_envelope(group, m));
        };
        callbacks.apply = [this](const raft::entry& e) { applied(e); };
        callbacks.event = [this](const raft::event& e) { heard(e); };
        callbacks.fatal = [](const lockstep::storage_error& error) { say("failed " + error.detail); };
        replica_ = std::make_unique<replica_type>(rt_, log_, raft::options{}, initial, std::move(callbacks));
        const auto listening = transport_.start(self, arguments_.listen, arguments_.peers, std::move(from_peers));
        say(listening ? "ready" : "failed " + arguments_.listen + ": " + listening.error().message());
    }

    void await_links() {
        const auto is_up = [this](const auto& p) {
            return transport_.is_connected(p.node, lockstep::channel::control);
        };
        if (std::all_of(arguments_.peers.begin(), arguments_.peers.end(), is_up)) return say("linked");
        rt_.schedule(rt_.now() + std::chrono::milliseconds(1), [this] { await_links(); });
    }

    void heard(const raft::event& e) {
        if (const auto* changed = std::get_if<raft::role_changed>(&e); changed != nullptr) {
            if (changed->role == raft::role::leader) say("leader");
            else abandon("the node lost leadership");
        }
        if (std::holds_alternative<raft::proposal_dropped>(e)) abandon("a proposal was dropped");
    }

    void abandon(const std::string& why) {
        if (!running_) return;
        running_ = false;
        proposed_.clear();
        say("failed " + why);
    }

    void propose_one(clock::time_point now) {
        lockstep::byte_buffer bytes(entry_bytes, std::byte('x'));
        const std::uint64_t number = ++number_;
        std::memcpy(bytes.data(), &number, sizeof number);
        proposed_.push_back({number, now});
        replica_->propose({lockstep::shared_bytes(std::move(bytes))});
    }

    /// Records the entry's latency. Proposes the next entry in a separate turn of the event loop, as a client would.
    void applied(const raft::entry& e) {
        if (e.kind != raft::entry_kind::command || !running_) return;
        std::uint64_t number = 0;
        std::memcpy(&number, e.data.data(), sizeof number);
        if (proposed_.empty() || proposed_.front().number != number) return;  // from an abandoned run
        const auto now = clock::now();
        if (now >= counts_from_) times_.add(microseconds(now - proposed_.front().at));
        proposed_.pop_front();
        if (now >= until_) return finish(now);
        rt_.post([this] {
            if (running_) propose_one(clock::now());
        });
    }

    void finish(clock::time_point now) {
        if (!proposed_.empty()) return;
        running_ = false;
        const double seconds = microseconds(now - counts_from_) / 1e6;
        const summary all = summarise(times_);
        say("result " + boost::json::serialize(boost::json::object{
                            {"samples", all.count},
                            {"p50_us", all.p50_us},
                            {"p99_us", all.p99_us},
                            {"max_us", all.max_us},
                            {"per_second", seconds > 0 ? static_cast<double>(all.count) / seconds : 0}}));
    }

    struct pending {
        std::uint64_t number;
        clock::time_point at;
    };

    node_arguments arguments_;
    lockstep::asio_runtime& rt_;
    lockstep::os::posix_file_system fs_;
    lockstep::tls_streams streams_;
    lockstep::stream_transport<lockstep::asio_runtime, lockstep::tls_streams> transport_;
    log_type log_;
    std::unique_ptr<replica_type> replica_;

    std::uint64_t number_ = 0;
    std::deque<pending> proposed_;
    std::size_t in_flight_ = 0;
    clock::time_point counts_from_, until_;
    samples times_;
    bool running_ = false;
};

}  // namespace

int run_commit_node(const std::vector<std::string>& arguments) {
    lockstep::asio_runtime rt;
    std::optional<commit_node> node(std::in_place, rt, read_node_arguments(arguments));
    const orders input(rt, [&](const std::string& line) { node->order(line); });
    rt.run();
    return 0;
}

}  // namespace bench
