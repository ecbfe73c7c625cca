// A transport (docs/concepts/transport.md) between the nodes of one process. It uses no sockets.
// A sender queues its frames at its own station. Each millisecond, a receiver collects them from its peers.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/transport.hpp>

#include <chrono>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

/// It has none of the optional abilities, so its cluster has fixed members and no keys.
template <lockstep::runtime Runtime>
class in_process_transport {
    using channel = lockstep::channel;
    using node_id = lockstep::node_id;
    using callbacks = lockstep::transport_callbacks;

public:
    explicit in_process_transport(Runtime& rt) : rt_(rt) {}
    /// Nodes construct their transport with these parameters.
    in_process_transport(Runtime& rt, auto& /*byte_streams*/) : rt_(rt) {}
    ~in_process_transport() { stop(); }

    lockstep::result<> start(const lockstep::hello& self, const std::string& listen,
                             const std::vector<lockstep::peer_address>& peers, callbacks to_node) {
        const std::lock_guard lock(mutex);
        if (!stations.emplace(listen, own_).second) return make_error_code(lockstep::errc::address_in_use);
        own_->self = self;
        for (const lockstep::peer_address& peer : peers) own_->links[peer.node].address = peer.address;
        callbacks_ = std::make_shared<callbacks>(std::move(to_node));
        poll_later();
        return {};
    }
    void stop() {
        const std::lock_guard lock(mutex);
        alive_.end();
        std::erase_if(stations, [this](const auto& listed) { return listed.second == own_; });
        own_->links.clear();
    }
    void set_cluster(lockstep::cluster_id cluster) {
        const std::lock_guard lock(mutex);
        own_->self.cluster = cluster;
    }

    bool send(node_id to, channel on, lockstep::shared_bytes frame) {
        const std::lock_guard lock(mutex);
        queue* const q = queue_to(to, on);
        if (!q || !q->takes(frame.size())) {
            if (q && frame.size() <= queue_bytes_max) q->has_refused = true;
            ++own_->counters.frames_dropped;
            return false;
        }
        ++own_->counters.frames_sent;
        own_->counters.bytes_sent += frame.size();
        if (on == channel::bulk) own_->counters.bulk_bytes_sent += frame.size();
        q->bytes += frame.size();
        q->frames.push_back(std::move(frame));
        return true;
    }

    std::size_t queued_bytes(node_id to, channel on) const {
        const std::lock_guard lock(mutex);
        const queue* const q = queue_to(to, on);
        return q ? q->bytes : 0;
    }
    bool is_connected(node_id to, channel on) const {
        const std::lock_guard lock(mutex);
        const queue* const q = queue_to(to, on);
        return q && q->is_open;
    }
    lockstep::transport_counters counters() const {
        const std::lock_guard lock(mutex);
        return own_->counters;
    }

private:
    static constexpr lockstep::duration poll_interval = std::chrono::milliseconds(1);
    static constexpr std::size_t queue_bytes_max = 64 << 20;
    static constexpr std::size_t queue_frames_max = 4096;

    struct queue {
        std::deque<lockstep::shared_bytes> frames{};
        std::size_t bytes = 0;
        bool is_open = false;
        bool has_refused = false;  ///< on bulk, the node then waits for `drained`

        bool takes(std::size_t more) const {
            return is_open && bytes + more <= queue_bytes_max && frames.size() < queue_frames_max;
        }
        bool is_half_empty() const { return bytes <= queue_bytes_max / 2 && frames.size() <= queue_frames_max / 2; }
    };
    struct station;
    struct link {
        std::string address;
        std::shared_ptr<station> peer;  ///< null while there is no connection
        queue control, bulk;            ///< the frames for the peer
    };
    /// The part of a transport that other threads see.
    struct station {
        lockstep::hello self;
        std::map<node_id, link> links;
        std::set<std::string> problems;
        lockstep::transport_counters counters;
    };

    void poll_later() {
        rt_.schedule(rt_.now() + poll_interval, alive_.guard([this] { poll(); }));
    }
    void poll() {
        poll_later();
        {
            const std::lock_guard lock(mutex);
            for (auto& [id, to] : own_->links) poll_link(id, to);
            for (const std::string& text : own_->problems)
                if (reported_.insert(text).second) tell(&callbacks::problem, text);
        }
        // A callback may call this transport, or destroy it. So callbacks run last, and without the lock.
        for (const lockstep::task& callback : std::exchange(due_, {})) callback();
    }
    void tell(auto callback, auto... arguments) {
        due_.emplace_back(alive_.guard([all = callbacks_, callback, arguments...] { (*all.*callback)(arguments...); }));
    }

    // The caller of the following functions holds the lock.

    void poll_link(node_id id, link& to) {
        const auto listener = stations.contains(to.address) ? stations.at(to.address) : nullptr;
        if (to.peer && to.peer != listener) disconnect(id, to);
        if (!to.peer && listener) connect(id, to, listener);
        if (!to.peer) return;

        link& back = to.peer->links.at(own_->self.node);
        while (!back.control.frames.empty()) receive(id, channel::control, back.control);
        if (!back.bulk.frames.empty()) receive(id, channel::bulk, back.bulk);  // only one, so control never waits long
        if (to.bulk.has_refused && to.bulk.is_half_empty()) {
            to.bulk.has_refused = false;
            to.bulk.is_open = true;  // the first refused frame opens this channel
            tell(&callbacks::drained, id);
        }
    }

    void connect(node_id id, link& to, const std::shared_ptr<station>& listener) {
        const lockstep::hello &ours = own_->self, &theirs = listener->self;
        const auto refuse = [&](const char* why) {
            for (station* end : {own_.get(), listener.get()}) {
                ++end->counters.rejected;
                end->problems.insert("node " + std::to_string(ours.node.value) + " dials " + to.address + ", " + why);
            }
        };
        if (theirs.node != id) return refuse("where another node listens");
        if (!listener->links.contains(ours.node)) return refuse("which does not list it as a peer");
        if (!ours.cluster.empty() && !theirs.cluster.empty() && ours.cluster != theirs.cluster) {
            tell(&callbacks::another_cluster, id);
            return refuse("which belongs to another cluster");
        }
        to.peer = listener;
        to.control.is_open = true;
        ++own_->counters.connects;
        tell(&callbacks::connected, theirs);
    }

    void disconnect(node_id id, link& to) {
        to.peer = nullptr;
        to.control = {};
        to.bulk = {.has_refused = to.bulk.has_refused};
        tell(&callbacks::disconnected, id);
    }

    void receive(node_id from, channel on, queue& q) {
        const lockstep::shared_bytes frame = std::move(q.frames.front());
        q.frames.pop_front();
        q.bytes -= frame.size();
        ++own_->counters.frames_received;
        own_->counters.bytes_received += frame.size();
        if (on == channel::bulk) own_->counters.bulk_bytes_received += frame.size();
        tell(&callbacks::frame, from, on, frame);
    }

    queue* queue_to(node_id peer, channel on) const {
        const auto found = own_->links.find(peer);
        if (found == own_->links.end()) return nullptr;
        return on == channel::bulk ? &found->second.bulk : &found->second.control;
    }

    static inline std::mutex mutex;  ///< guards all stations, since each node has its own thread
    static inline std::map<std::string, std::shared_ptr<station>> stations;  ///< by address

    Runtime& rt_;
    const std::shared_ptr<station> own_ = std::make_shared<station>();
    std::shared_ptr<callbacks> callbacks_;
    std::vector<lockstep::task> due_;
    std::set<std::string> reported_;
    lockstep::lifetime alive_;
};
