#include "relay.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

namespace bench {
namespace {

using namespace std::chrono_literals;

constexpr auto queue_time = 100ms;
constexpr double packets_a_second = 200;
constexpr double packet_bytes_min = 1500, packet_bytes_max = 64 * 1024;
/// Of one flow. It stops a sender whose receiver does not read, and is more than any measured link holds.
constexpr std::size_t held_bytes_max = std::size_t{256} << 20;
/// The kernel would let megabytes wait in front of the link.
constexpr int receive_buffer_bytes = 128 * 1024;
constexpr auto stop_noticed_within = 100ms;

sockaddr_in loopback(int port) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    at.sin_port = htons(static_cast<std::uint16_t>(port));
    return at;
}

/// Accepted sockets inherit the options.
int new_socket(int flags) {
    const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | flags, 0), yes = 1;
    ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
    ::setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &receive_buffer_bytes, sizeof receive_buffer_bytes);
    return fd;
}

bool would_block() { return errno == EAGAIN || errno == EINTR; }

}  // namespace

relay::socket::~socket() {
    if (fd_ >= 0) ::close(fd_);
}

relay::relay(link_shape shape, std::size_t nodes) : shape_(shape) {
    for (std::size_t from = 0; from < nodes; ++from)
        for (std::size_t to = 0; to < nodes; ++to) {
            if (from == to) continue;
            socket s(new_socket(SOCK_NONBLOCK));
            sockaddr_in at = loopback(0);
            socklen_t size = sizeof at;
            if (::bind(s.fd(), reinterpret_cast<sockaddr*>(&at), size) != 0 || ::listen(s.fd(), SOMAXCONN) != 0 ||
                ::getsockname(s.fd(), reinterpret_cast<sockaddr*>(&at), &size) != 0)
                fail("the relay cannot listen");
            listeners_.emplace(direction(from, to), listener{std::move(s), ntohs(at.sin_port)});
        }
}

void relay::start(std::vector<int> ports) {
    ports_ = std::move(ports);
    thread_ = std::jthread([this](const std::stop_token& stop) { run(stop); });
}

std::string relay::address(std::size_t from, std::size_t to) const {
    return "127.0.0.1:" + std::to_string(listeners_.at({from, to}).port);
}

void relay::run(const std::stop_token& stop) {
    while (!stop.stop_requested()) {
        wait();
        for (const auto& [link, l] : listeners_) accept(link, l);
        for (auto c = connections_.begin(); c != connections_.end();) {
            take_in(c->there);
            take_in(c->back);
            const bool works = hand_on(c->there) && hand_on(c->back);
            c = works && !(c->there.is_over() && c->back.is_over()) ? std::next(c) : connections_.erase(c);
        }
    }
}

bool relay::has_room(const flow& f) { return !f.is_read_out && f.held_bytes < held_bytes_max; }

/// Waits until a socket is ready, a packet arrives, or a flow has its turn.
void relay::wait() const {
    const auto now = clock::now();
    auto until = now + stop_noticed_within;
    std::vector<pollfd> wanted;
    for (const auto& [link, l] : listeners_) wanted.push_back({l.on.fd(), POLLIN, 0});
    for (const connection& c : connections_)
        for (const flow* f : {&c.there, &c.back}) {
            if (f->turn > now) until = std::min(until, f->turn);
            else if (has_room(*f)) wanted.push_back({f->from, POLLIN, 0});
            if (f->packets.empty()) continue;
            if (f->packets.front().arrival > now) until = std::min(until, f->packets.front().arrival);
            else wanted.push_back({f->to, POLLOUT, 0});
        }
    const timespec limit{0, std::chrono::nanoseconds(until - now).count()};
    ::ppoll(wanted.data(), wanted.size(), &limit, nullptr);
}

/// If the dialled node does not listen yet, the dialler sees its connection end.
void relay::accept(direction link, const listener& l) {
    socket dialler(::accept4(l.on.fd(), nullptr, nullptr, SOCK_CLOEXEC));
    if (dialler.fd() < 0) return;
    socket dialled(new_socket(0));
    const sockaddr_in at = loopback(ports_[link.second]);
    if (::connect(dialled.fd(), reinterpret_cast<const sockaddr*>(&at), sizeof at) != 0) return;
    const int a = dialler.fd(), b = dialled.fd();
    connections_.push_back({std::move(dialler), std::move(dialled), {link, a, b}, {{link.second, link.first}, b, a}});
}

/// Puts one packet into the link's queue.
void relay::take_in(flow& f) {
    const auto now = clock::now();
    if (f.turn > now || !has_room(f)) return;
    char bytes[static_cast<std::size_t>(packet_bytes_max)];
    const double most = std::clamp(shape_.bytes_per_second() / packets_a_second, packet_bytes_min, packet_bytes_max);
    const ssize_t got = ::recv(f.from, bytes, static_cast<std::size_t>(most), MSG_DONTWAIT);
    if (got < 0 && would_block()) return;
    const auto size = static_cast<std::size_t>(std::max<ssize_t>(got, 0));
    const std::chrono::duration<double> takes(static_cast<double>(size) / shape_.bytes_per_second());
    clock::time_point& busy_until = busy_until_[f.link];
    busy_until = std::max(busy_until, now) + std::chrono::ceil<clock::duration>(takes);
    f.packets.push_back({busy_until + clock::duration(shape_.round_trip) / 2, std::string(bytes, size)});
    f.held_bytes += size;
    f.turn = busy_until - queue_time;
    f.is_read_out = size == 0;
    carried_ += size;
}

/// Writes the packets that have arrived. Returns false if the receiver is gone.
bool relay::hand_on(flow& f) {
    for (const auto now = clock::now(); !f.packets.empty() && f.packets.front().arrival <= now; f.packets.pop_front()) {
        std::string& bytes = f.packets.front().bytes;
        if (bytes.empty()) ::shutdown(f.to, SHUT_WR);
        while (!bytes.empty()) {
            const ssize_t sent = ::send(f.to, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
            if (sent < 0) return would_block();
            bytes.erase(0, static_cast<std::size_t>(sent));
            f.held_bytes -= static_cast<std::size_t>(sent);
        }
    }
    return true;
}

}  // namespace bench
