// An admin server whose node the test plays, and a client for it.
#pragma once

#include <lockstep/folder/http/admin_server.hpp>

#include <tests/catch.hpp>

#include <boost/json/parse.hpp>

#include <chrono>
#include <list>
#include <set>
#include <string>
#include <vector>

namespace http_test {

using namespace lockstep;
namespace asio = boost::asio;
namespace http = boost::beast::http;

using response = http::response<http::string_body>;

/// A server whose answers the test defines. Everything runs in the test's thread.
struct served {
    explicit served(history::reader* past = nullptr) {
        status.id = node_id(1);
        status.state = "ready";
        status.role = "follower";
        status.leader = node_id(2);
        admin_hooks hooks;
        hooks.history = past;
        hooks.is_open_cluster = [this] { return !status.members.encrypted; };
        hooks.status = [this] { return status; };
        hooks.barrier = [this](const covered_edits&, duration timeout, barrier_scope,
                               unique_function<void(barrier_result)> done) {
            timeouts.push_back(std::chrono::duration_cast<std::chrono::milliseconds>(timeout).count());
            if (verdict) done(*verdict);
            else waiting.push_back(std::move(done));
            return unique_function<void()>();
        };
        hooks.removals = [this](const std::string& path, removal_choice) { return held.erase(path); };
        hooks.invite = [](node_id replaces, newcomer_role) {
            if (replaces == node_id(7)) return invite_result{"", "node 7 is no member"};
            return invite_result{"for-" + std::to_string(replaces.value), ""};
        };
        hooks.change_members = [this](member_change asked, duration, unique_function<void(change_result)> done) {
            changes.push_back(asked);
            done(changed);
        };
        server.emplace(context, std::move(hooks));
        REQUIRE(server->listen("127.0.0.1", "0"));
    }

    /// Runs the server until `done` returns true. Returns false if the server hangs.
    template <class Done>
    bool run_until(Done done) {
        const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
        while (!done()) {
            if (std::chrono::steady_clock::now() > deadline) return false;
            context.restart();
            context.run_one_for(std::chrono::milliseconds(5));
        }
        return true;
    }

    asio::io_context context;
    node_status status;
    std::set<std::string> held{""};  ///< the empty path stands for all paths
    std::vector<std::int64_t> timeouts;
    std::optional<barrier_result> verdict = barrier_result{true, {}};
    std::list<unique_function<void(barrier_result)>> waiting;
    std::vector<member_change> changes;
    change_result changed{change_result::what::done, {}};
    std::optional<admin_server> server;
};

/// A connection that sends the given bytes unchanged.
struct client {
    explicit client(served& s) : host(s), socket(io) {
        socket.connect(asio::ip::tcp::endpoint(asio::ip::make_address("127.0.0.1"), host.server->port()));
        socket.non_blocking(true);
    }
    /// Connects to the Unix socket in `directory`.
    client(served& s, const std::string& directory) : host(s), socket(io) {
        const auto place = admin_socket::in(directory);
        socket.connect(place.value().endpoint());
        socket.non_blocking(true);
    }

    void send(const std::string& bytes) {
        std::size_t sent = 0;
        REQUIRE(host.run_until([&] {
            boost::system::error_code error;
            sent += socket.write_some(asio::buffer(bytes.data() + sent, bytes.size() - sent), error);
            return sent == bytes.size() || (error && error != asio::error::would_block);
        }));
    }

    /// Returns the next complete answer. The status is 0 if the connection was closed without one.
    response receive(bool to_head = false) {
        response out;
        out.result(0);
        REQUIRE(host.run_until([&] {
            pump();
            http::response_parser<http::string_body> parser;
            parser.eager(true);
            parser.skip(to_head);
            boost::system::error_code error;
            const auto used = parser.put(asio::buffer(received), error);
            if (!error && parser.is_done()) {
                received.erase(0, used);
                out = parser.release();
                return true;
            }
            return ended;
        }));
        return out;
    }

    response ask(const std::string& method, const std::string& target, const std::string& body = {}) {
        std::string text = method + " " + target + " HTTP/1.1\r\nHost: x\r\n" + headers;
        if (!body.empty()) text += "Content-Length: " + std::to_string(body.size()) + "\r\n";
        send(text + "\r\n" + body);
        return receive(method == "HEAD");
    }

    /// The status of the answer to a request, such as "GET /status", with these header lines.
    unsigned status_for(const std::string& request, const std::string& lines) {
        send(request + " HTTP/1.1\r\n" + lines + "\r\n\r\n");
        return receive().result_int();
    }

    bool is_closed() {
        return host.run_until([&] { return pump(), ended; });
    }

    void pump() {
        char bytes[4096];
        boost::system::error_code error;
        while (!error) received.append(bytes, socket.read_some(asio::buffer(bytes), error));
        if (error != asio::error::would_block) ended = true;
    }

    served& host;
    asio::io_context io;
    asio::generic::stream_protocol::socket socket;
    std::string headers;  ///< further lines for ask()
    std::string received;
    bool ended = false;
};

inline std::string error_of(const response& r) {
    return std::string(boost::json::parse(r.body()).as_object().at("error").as_string());
}

}  // namespace http_test
