// Provides unused listen addresses for test nodes.
#pragma once

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <string>

/// Returns an unused local address that stays free before its node starts and while the node is down. Each test process
/// gets its own IP address in 127.0.0.0/8. On 127.0.0.1, an outgoing connection could take the port.
inline std::string free_address() {
    static std::atomic<std::uint16_t> next = 10'000;
    const auto process = static_cast<std::uint32_t>(::getpid());  // below 2^22
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(0x7f010000 + process);
    for (bool free = false; !free;) {  // a listener on 0.0.0.0 also occupies its port on this address
        at.sin_port = htons(next++);
        const int probe = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        free = ::bind(probe, reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0;
        ::close(probe);
    }
    char host[INET_ADDRSTRLEN];
    return ::inet_ntop(AF_INET, &at.sin_addr, host, sizeof host) + (":" + std::to_string(ntohs(at.sin_port)));
}
