// POST /lock: the connection leaves HTTP, and belongs to one request for a lock. API: docs/http_api.md.
// Also the two routes that serve it: POST /unlock and POST /replaced.
#pragma once

#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/http/admin_route.hpp>
#include <lockstep/folder/http/lock_lines.hpp>
#include <lockstep/folder/tree/locks.hpp>

#include <array>
#include <list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

/// Kept alive by its pending read. It has no time limit, and the node's limit of requests bounds the number.
class lock_connection : public std::enable_shared_from_this<lock_connection> {
public:
    lock_connection(admin_stream socket, lock_service& locks, bool tells_edits)
        : socket_(std::move(socket)), locks_(locks), tells_edits_(tells_edits) {}

    void begin(lock_options wanted) {
        call_ = locks_.take(std::move(wanted), [connection = weak_from_this()](const lock_event& event) {
            if (const auto self = connection.lock()) self->tell(event);
        });
        error_code ignored;
        socket_.non_blocking(true, ignored);
        send("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: lockstep-lock\r\n\r\n");
        read();
    }

    /// The node is not used afterwards.
    void close() {
        error_code ignored;
        socket_.close(ignored);
    }

private:
    static constexpr std::size_t line_bytes_max = 16;

    void tell(const lock_event& event) {
        if (tells_edits_ && event.kind == lock_event::what::released) send(edits_line(event.edited) + "\n");
        send(lock_line(event) + "\n");
        if (event.kind >= lock_event::what::released) close();
    }

    /// Only a client that asks without reading can fill the socket's buffer. After an error, the read still gets what
    /// the client has sent, such as its release.
    void send(const std::string& text) {
        error_code ignored;
        if (socket_.write_some(boost::asio::buffer(text), ignored) != text.size())
            socket_.shutdown(admin_stream::shutdown_both, ignored);
    }

    void read() {
        socket_.async_read_some(boost::asio::buffer(received_),
                                [self = shared_from_this()](error_code error, std::size_t count) {
                                    if (!self->socket_.is_open()) return;
                                    if (!error && self->take({self->received_.data(), count})) self->read();
                                    else self->locks_.abandon(self->call_);
                                });
    }

    /// These two return false for anything but the lines of the protocol.
    bool take(std::string_view bytes) {
        for (const char c : bytes) {
            if (c != '\n') line_ += c;
            else if (!follow(std::exchange(line_, {}))) return false;
        }
        return line_.size() <= line_bytes_max;
    }
    bool follow(const std::string& line) {
        if (line == "renew") locks_.renew(call_);
        else if (line == "release") locks_.release(call_);
        else if (line == "ping") send("pong\n");
        else return false;
        return true;
    }

    admin_stream socket_;
    lock_service& locks_;
    bool tells_edits_;
    std::uint64_t call_ = 0;
    std::array<char, line_bytes_max> received_{};
    std::string line_;
};

class lock_route {
public:
    static constexpr std::uint64_t time_ms_max = 24 * 3600 * 1000ull;

    /// The route refers to this object. `locks` may be null.
    admin_route route(lock_service* locks) {
        return {"/lock",
                http_verb::post,
                admin_route::access::socket,
                {"name", "ttl_ms", "timeout_ms", "path"},
                [this, locks](const query& given, const http_request& request) {
                    return answer(given, locks, /*tells_edits=*/request.count(std::string(edits_header)) != 0);
                }};
    }

    void stop() {
        for (const auto& connection : std::exchange(open_, {}))
            if (const auto alive = connection.lock()) alive->close();
    }

private:
    static bool read_time(const std::string& text, duration& time) {
        const auto ms = parse_number<std::uint64_t>(text);
        if (!ms || *ms > time_ms_max) return text.empty();
        time = std::chrono::milliseconds(*ms);
        return true;
    }

    admin_answer answer(const query& given, lock_service* locks, bool tells_edits) {
        if (!locks) return admin_answer::failure(http_status::not_implemented, "this server has no locks");
        lock_options wanted{given.text("name")};
        wanted.path = given.path();
        if (!folder::valid_lock_name(wanted.name))
            return bad_request("name must have 1 to 255 bytes, and no control characters");
        if (!read_time(given.text("ttl_ms"), wanted.ttl) || !folder::valid_lock_ttl(wanted.ttl))
            return bad_request("ttl_ms must be a number from 2000 to 3600000");
        if (!read_time(given.text("timeout_ms"), wanted.timeout))
            return bad_request("timeout_ms must be a number of milliseconds");
        return {.takes_over = [this, locks, wanted, tells_edits](admin_stream socket) {
            const auto connection = std::make_shared<lock_connection>(std::move(socket), *locks, tells_edits);
            open_.remove_if([](const auto& former) { return former.expired(); });
            open_.push_back(connection);
            connection->begin(wanted);
        }};
    }

    std::list<std::weak_ptr<lock_connection>> open_;
};

/// `locks` may be null.
inline std::vector<admin_route> holder_routes(lock_service* locks) {
    const auto unlock = [locks](const query& given, const http_request&) {
        const auto fence = given.number("fence", 0);
        if (!fence) return bad_request("fence must be a number");
        const std::string refusal = locks->evict(given.text("name"), *fence);
        if (!refusal.empty()) return admin_answer::failure(http_status::conflict, refusal);
        return admin_answer{http_status::ok, "{}"};
    };
    const auto replaced = [locks](const query& given, const http_request&) {
        std::string path = locks->replaced_path(given.text("name"));
        if (path.empty()) return admin_answer::failure(http_status::not_found, "no replaced file has this name");
        return admin_answer{http_status::ok, std::move(path), "application/octet-stream"};
    };
    std::vector<admin_route> routes;
    if (!locks) return routes;
    routes.push_back({"/unlock", http_verb::post, admin_route::access::socket, {"name", "fence"}, unlock});
    routes.push_back({"/replaced", http_verb::post, admin_route::access::socket, {"name"}, replaced});
    return routes;
}

}  // namespace lockstep::detail
