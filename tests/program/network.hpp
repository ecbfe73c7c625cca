// Hosts in network name spaces of their own, joined by a bridge in one more. The machine's own network is untouched, and
// the name spaces end with the test.
#pragma once

#include <tests/program/process.hpp>

#include <linux/if_ether.h>
#include <sched.h>

#include <atomic>
#include <future>
#include <memory>
#include <string_view>
#include <thread>

namespace program_test {

class network {
public:
    static constexpr std::size_t hosts = 3;  ///< numbered from 1

    static bool is_possible(const scratch& s) {
        const std::string links = "ip link add br0 type bridge && ip link add port1 type veth peer name eth0";
        return process(s, {"--net", "sh", "-c", links}, {}, "unshare").wait().code == 0;
    }

    explicit network(const scratch& s) : host_(s) {
        for (std::size_t n = 0; n <= hosts; ++n) {
            spaces_.push_back(std::make_unique<process>(s, arguments{"--net", "sh", "-c", "echo made; exec sleep 900"},
                                                        arguments{}, "unshare"));
            REQUIRE(within(seconds(20), [&] { return !spaces_[n]->said().empty(); }));
        }
        shell(0, "ip link add br0 up type bridge");
        for (std::size_t n = 1; n <= hosts; ++n) {
            shell(0, "ip link add port" + std::to_string(n) + " up master br0 type veth peer name eth0 netns " +
                         std::to_string(spaces_[n]->pid()));
            shell(n, "ip address add " + ip(n) + "/24 dev eth0 && ip link set eth0 up && ip link set lo up");
        }
    }

    static std::string ip(std::size_t n) { return "10.0.0." + std::to_string(n); }
    /// The file of host `n`'s name space. 0 is that of the bridge.
    std::string space(std::size_t n) const { return "/proc/" + std::to_string(spaces_[n]->pid()) + "/ns/net"; }
    /// The wrapper that runs a command on host `n`.
    arguments on(std::size_t n) const { return {"nsenter", "--net=" + space(n)}; }

private:
    void shell(std::size_t n, const std::string& script) const {
        const outcome ran = process(host_, {"-c", script}, on(n), "sh").wait();
        INFO(script << ": " << ran.err);
        REQUIRE(ran.code == 0);
    }

    const scratch& host_;
    std::vector<std::unique_ptr<process>> spaces_;  ///< each keeps a name space alive
};

/// Records the packets that cross the bridge of a `network`.
class capture {
public:
    static constexpr std::size_t bytes_max = 256 << 20;

    explicit capture(const network& net) {
        // A socket stays in the name space in which it was made. Only the thread that makes it enters there.
        socket_ = std::async(std::launch::async, [path = net.space(0)] {
                      const int space = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
                      const bool entered = ::setns(space, CLONE_NEWNET) == 0;
                      ::close(space);
                      return entered ? ::socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, htons(ETH_P_ALL)) : -1;
                  }).get();
        REQUIRE(socket_ >= 0);
        const int buffer_bytes = 64 << 20;
        ::setsockopt(socket_, SOL_SOCKET, SO_RCVBUFFORCE, &buffer_bytes, sizeof buffer_bytes);
        reader_ = std::thread([this] { record(); });
    }
    capture(const capture&) = delete;
    capture& operator=(const capture&) = delete;
    ~capture() {
        end();
        ::close(socket_);
    }

    /// Stops recording, and returns all packets so far, one after the other.
    const std::string& end() {
        ending_ = true;
        if (reader_.joinable()) reader_.join();
        return packets_;
    }

private:
    void record() {
        std::string packet(128 << 10, '\0');
        while (packets_.size() < bytes_max) {
            const ssize_t size = ::recv(socket_, packet.data(), packet.size(), MSG_DONTWAIT);
            if (size > 0) packets_.append(packet, 0, static_cast<std::size_t>(size));
            else if (ending_) return;
            else pause(milliseconds(5));
        }
    }

    int socket_ = -1;
    std::atomic<bool> ending_ = false;
    std::string packets_;
    std::thread reader_;
};

}  // namespace program_test
