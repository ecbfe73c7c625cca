// Three processes of the example kv, and a small HTTP client for them that any thread may use.
#pragma once

#include <tests/program/process.hpp>

#include <array>
#include <cstdint>
#include <optional>
#include <string>

namespace kv_test {

inline constexpr int not_sent = -1;  ///< in place of a status: no connection
inline constexpr int no_reply = 0;   ///< the connection ended, or stayed silent

struct reply {
    int status = not_sent;
    std::string etag{}, body{};
    friend bool operator==(const reply&, const reply&) = default;
};

inline reply parse_reply(const std::string& text) {
    const std::size_t body = text.find("\r\n\r\n");
    if (body == std::string::npos) return {no_reply};
    const auto header = [&](const std::string& name) {
        const std::size_t at = text.find("\r\n" + name + ": "), from = at + name.size() + 4;
        return at < body ? text.substr(from, text.find('\r', from) - from) : "";
    };
    reply r{std::stoi(text.substr(9, 3)), header("ETag"), text.substr(body + 4)};
    return std::stoul("0" + header("Content-Length")) == r.body.size() ? r : reply{no_reply};
}

inline reply send_text(const std::string& address, const std::string& request) {
    const std::size_t colon = address.find(':');
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(static_cast<std::uint16_t>(std::stoi(address.substr(colon + 1))));
    ::inet_pton(AF_INET, address.substr(0, colon).c_str(), &to.sin_addr);
    const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const timeval patience{30, 0};
    ::setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    std::string text;
    const bool is_connected = ::connect(socket, reinterpret_cast<sockaddr*>(&to), sizeof to) == 0;
    if (is_connected) {
        ::send(socket, request.data(), request.size(), MSG_NOSIGNAL);
        char piece[4096];
        for (ssize_t n; (n = ::recv(socket, piece, sizeof piece, 0)) > 0;) text.append(piece, piece + n);
    }
    ::close(socket);
    return is_connected ? parse_reply(text) : reply{not_sent};
}

/// Each of the `headers` ends with a line break.
inline reply ask(const std::string& address, const std::string& method_and_target, const std::string& headers = {},
                 const std::string& body = {}) {
    return send_text(address, method_and_target + " HTTP/1.1\r\nConnection: close\r\n" + headers +
                                  "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
}

/// Nodes are counted from 0.
struct kv_cluster {
    kv_cluster() {
        for (std::size_t n = 0; n < 3; ++n) start(n);
        for (std::size_t n = 0; n < 3; ++n)
            REQUIRE(program_test::within(program_test::seconds(60),
                                         [&] { return ask(http[n], "GET /keys/a").status == 404; }));
    }

    void start(std::size_t n) {
        const std::size_t colon = http[n].find(':');
        nodes[n].emplace(files, program_test::arguments{"--dir", (files.path / std::to_string(n)).string(), "--id",
                                                        std::to_string(n + 1), "--nodes", links, "--host",
                                                        http[n].substr(0, colon), "--port", http[n].substr(colon + 1),
                                                        "--log-bytes", "16384"});
    }
    /// A figure of /status, or 0 if the node does not answer.
    std::uint64_t status(std::size_t n, const std::string& name) const {
        const std::string text = ask(http[n], "GET /status").body;
        const std::size_t at = text.find(name + ' ');
        return at == std::string::npos ? 0 : std::stoull(text.substr(at + name.size()));
    }
    std::size_t leader() const {
        std::uint64_t id = 0;
        REQUIRE(program_test::within(program_test::seconds(60), [&] { return (id = status(0, "leader")) != 0; }));
        return id - 1;
    }

    program_test::scratch files;
    const std::array<std::string, 3> http{free_address(), free_address(), free_address()};
    const std::string links = free_address() + ',' + free_address() + ',' + free_address();
    std::array<std::optional<program_test::process>, 3> nodes;
};

}  // namespace kv_test
