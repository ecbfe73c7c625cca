// Slow links between nodes on one machine: a TCP relay on the loopback that delays bytes and limits their rate.
#pragma once

#include <bench/replication_latency/measure.hpp>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace bench {

struct link_shape {
    double megabits_per_second = 0;
    std::chrono::milliseconds round_trip{};
    double bytes_per_second() const { return megabits_per_second * 1e6 / 8; }
};

/// Each pair of nodes has a link of its own, with the full rate in each direction. The connections of one direction
/// share a queue. While it is full, they take turns. Nothing is lost. The relay runs on a thread of its own.
class relay {
public:
    /// Listens for each ordered pair of nodes.
    relay(link_shape shape, std::size_t nodes);
    relay(const relay&) = delete;
    relay& operator=(const relay&) = delete;

    /// Begins to relay. `ports` are those on which the nodes listen.
    void start(std::vector<int> ports);
    /// The address at which node `from` reaches node `to`.
    std::string address(std::size_t from, std::size_t to) const;
    /// Of all links together.
    std::uint64_t bytes_carried() const noexcept { return carried_; }

private:
    /// Owns a descriptor.
    class socket {
    public:
        explicit socket(int fd) noexcept : fd_(fd) {}
        socket(socket&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
        socket& operator=(socket&&) = delete;
        ~socket();
        int fd() const noexcept { return fd_; }

    private:
        int fd_;
    };
    using direction = std::pair<std::size_t, std::size_t>;
    struct listener {
        socket on;
        int port;
    };
    struct packet {
        clock::time_point arrival;
        std::string bytes;  ///< empty: the sender has closed its end
    };
    /// One direction of a connection.
    struct flow {
        direction link;
        int from, to;
        std::deque<packet> packets = {};
        std::size_t held_bytes = 0;
        clock::time_point turn{};  ///< the link's queue has room for the next packet from then on
        bool is_read_out = false;
        bool is_over() const { return is_read_out && packets.empty(); }
    };
    struct connection {
        socket dialler, dialled;
        flow there, back;
    };

    void run(const std::stop_token& stop);
    void wait() const;
    void accept(direction link, const listener& l);
    void take_in(flow& f);
    static bool hand_on(flow& f);
    static bool has_room(const flow& f);

    link_shape shape_;
    std::vector<int> ports_;
    std::map<direction, listener> listeners_;
    std::map<direction, clock::time_point> busy_until_;
    std::list<connection> connections_;
    std::atomic<std::uint64_t> carried_ = 0;
    std::jthread thread_;  ///< last, so that it ends first
};

}  // namespace bench
