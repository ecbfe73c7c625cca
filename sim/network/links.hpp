// The links between machines: reachability, delay, bandwidth and packet loss. Both network models use them. The message
// model drops lost packets; the connection model retransmits them, as TCP does.
//
// A link with a rate or a round trip is *slow*. Both models send over it in packets, and retransmit. All connections
// of one direction share one queue. While it is full they take turns, one packet each. There is no slow start.
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/network/delays.hpp>
#include <sim/network/partition.hpp>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>

namespace lockstep::sim {

struct link_options {
    duration delay_min = std::chrono::microseconds(50);
    duration delay_max = std::chrono::milliseconds(2);
    delay_shape shape = delay_shape::uniform;
    std::uint64_t slow_one_in = 200;  ///< odds that a packet takes between `delay_max` and `slow_max`; 0: never
    duration slow_max = std::chrono::milliseconds(80);
    std::uint64_t lost_one_in = 0;  ///< odds that a packet is lost; 0: never
    /// Odds that a packet starts a burst of slow packets on its link; 0: never. Bursts average `burst_packets` packets.
    std::uint64_t burst_one_in = 0;
    std::uint64_t burst_packets = 20;
    std::uint64_t bytes_per_second = 0;        ///< rate of each direction of each link; 0: unlimited
    std::size_t queue_bytes_max = 256 * 1024;  ///< queue of a link with a rate; senders wait while it is full
    duration round_trip{};                     ///< half of it is added to each delay; calm() does not end it
};

struct link_counts {
    std::uint64_t slow = 0;
    std::uint64_t bursts = 0;
    std::uint64_t lost = 0;
    std::uint64_t queued = 0;      ///< packets that waited for bandwidth
    std::uint64_t queue_full = 0;  ///< packets that filled the queue, so that their sender waited
    std::uint64_t sent_again = 0;  ///< retransmissions on connections
    std::array<std::uint64_t, delay_shape_count> of_shape{};  ///< delays drawn from each distribution
};

class links {
public:
    links(world& w, link_options options = {})
        : world_(w), options_(options), random_(w.fork("links")), faults_(w.fork("link faults")) {}

    bool open(node_id from, node_id to) const {
        return !cut_.contains({from, to}) && !apart_.contains(from) && !apart_.contains(to);
    }
    /// Isolates a node from all others or ends its isolation, independently of other cuts.
    void set_apart(node_id node, bool is_apart) {
        if (is_apart) apart_.insert(node);
        else apart_.erase(node);
    }
    /// Cuts or restores one direction of a link.
    void set(node_id from, node_id to, bool is_open) {
        if (is_open) cut_.erase({from, to});
        else cut_.insert({from, to});
    }
    /// Adds `more` to the cut links.
    void cut(const cut_links& more) { cut_.insert(more.begin(), more.end()); }
    void heal() { cut_.clear(); }
    const cut_links& cut() const noexcept { return cut_; }
    /// Sets whether a machine is powered off. Such a machine sends no replies, not even resets.
    void set_down(node_id node, bool is_down) {
        if (is_down) down_.insert(node);
        else down_.erase(node);
    }
    bool is_down(node_id node) const { return down_.contains(node); }
    bool whole() const noexcept { return cut_.empty(); }
    /// Overrides the bandwidth of one link.
    void set_width(node_id from, node_id to, std::uint64_t bytes_per_second) {
        ways_[{from, to}].bytes_per_second = bytes_per_second;
    }
    bool has_width(node_id from, node_id to) const { return width_of(from, to) != 0; }
    bool is_slow(node_id from, node_id to) const {
        return options_.round_trip != duration::zero() || has_width(from, to);
    }
    link_options& options() noexcept { return options_; }
    const link_counts& counts() const noexcept { return counts_; }

    /// Draws the delay of a small packet that cannot be lost.
    duration delay() { return options_.round_trip / 2 + jitter(); }
    /// Draws the random part of a delay.
    duration jitter() {
        if (random_.one_in(options_.slow_one_in)) {
            ++counts_.slow;
            return draw(random_, options_.delay_max, options_.slow_max);
        }
        ++counts_.of_shape[static_cast<std::size_t>(options_.shape)];
        return draw(random_, options_.shape, options_.delay_min, options_.delay_max, options_.slow_max);
    }

    /// Returns a packet's travel time between two machines, or nullopt if the packet is lost.
    std::optional<duration> travel(node_id from, node_id to, std::size_t bytes) {
        way& w = ways_[{from, to}];
        const duration takes = is_in_burst(w) ? draw(random_, options_.delay_max, options_.slow_max) : jitter();
        const duration waits = queue(w, bytes);
        if (faults_.one_in(options_.lost_one_in)) {
            ++counts_.lost;
            return std::nullopt;
        }
        return waits + options_.round_trip / 2 + takes;
    }

    /// Like travel(), for a connection. A lost packet is retransmitted with exponential backoff, which delays later
    /// data.
    duration travel_surely(node_id from, node_id to, std::size_t bytes) {
        duration late{};
        for (duration pause = send_again; pause <= send_again_max; pause *= 2) {
            if (const auto takes = travel(from, to, bytes)) return late + *takes;
            late += pause;
            ++counts_.sent_again;
        }
        return late + delay();
    }

    /// The size of a packet on a slow link. It stands for many real ones, so that a run has few events.
    std::size_t packet_bytes(node_id from, node_id to) const {
        constexpr std::uint64_t packets_a_second = 50, least = 1500, most = 64 * 1024;
        const std::uint64_t width = width_of(from, to);
        return width == 0 ? most : std::clamp(width / packets_a_second, least, most);
    }
    /// When the sender of the latest packet may send its next one. It is in the past if the queue has room.
    time_point room_at(node_id from, node_id to) const {
        if (!has_width(from, to)) return {};
        return world_.now() + backlog(from, to) - time_of(options_.queue_bytes_max, width_of(from, to));
    }
    /// The time that a small packet and its answer would take now, without jitter.
    duration round_trip(node_id a, node_id b) const { return options_.round_trip + backlog(a, b) + backlog(b, a); }

    /// Ends fault injection.
    void calm() {
        heal();
        options_.slow_one_in = options_.lost_one_in = options_.burst_one_in = options_.bytes_per_second = 0;
        options_.shape = delay_shape::uniform;
        ways_.clear();
    }

    /// The retry interval of a blocked delivery or handshake.
    static constexpr duration retry = std::chrono::milliseconds(40);
    /// Linux's minimum retransmission timeout, and the maximum used in this model.
    static constexpr duration send_again = std::chrono::milliseconds(200);
    static constexpr duration send_again_max = std::chrono::milliseconds(3200);

private:
    struct way {
        std::optional<std::uint64_t> bytes_per_second;
        time_point busy_until{};
        bool in_burst = false;
    };

    std::uint64_t width_of(const way& w) const { return w.bytes_per_second.value_or(options_.bytes_per_second); }
    std::uint64_t width_of(node_id from, node_id to) const {
        const auto known = ways_.find({from, to});
        return known == ways_.end() ? options_.bytes_per_second : width_of(known->second);
    }
    /// The time until the queue is empty.
    duration backlog(node_id from, node_id to) const {
        const auto known = ways_.find({from, to});
        return known == ways_.end() ? duration::zero()
                                    : std::max(known->second.busy_until, world_.now()) - world_.now();
    }
    static duration time_of(std::size_t bytes, std::uint64_t width) {
        __extension__ using wide = unsigned __int128;
        return duration(static_cast<duration::rep>(static_cast<wide>(bytes) * 1'000'000'000 / width));
    }

    bool is_in_burst(way& w) {
        if (w.in_burst) w.in_burst = !faults_.one_in(options_.burst_packets);
        else if (faults_.one_in(options_.burst_one_in)) {
            w.in_burst = true;
            ++counts_.bursts;
        }
        return w.in_burst;
    }

    /// Returns a packet's queueing and transmission time.
    duration queue(way& w, std::size_t bytes) {
        const std::uint64_t width = width_of(w);
        if (width == 0) return duration::zero();
        if (w.busy_until > world_.now()) ++counts_.queued;
        w.busy_until = std::max(w.busy_until, world_.now()) + time_of(bytes, width);
        const duration waits = w.busy_until - world_.now();
        if (waits > time_of(options_.queue_bytes_max, width)) ++counts_.queue_full;
        return waits;
    }

    world& world_;
    link_options options_;
    random_generator random_;
    random_generator faults_;  ///< separate, so that disabling a fault does not change the delays drawn
    link_counts counts_;
    std::map<directed_link, way> ways_;
    cut_links cut_;
    std::set<node_id> down_;
    std::set<node_id> apart_;
};

}  // namespace lockstep::sim
