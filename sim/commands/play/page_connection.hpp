// One HTTP connection of the playground. It reads one request, and writes one answer.
#pragma once

#include <sim/commands/play/play_request.hpp>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/beast/http/write.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace lockstep::sim::commands {

namespace http = boost::beast::http;

class page_connection : public std::enable_shared_from_this<page_connection> {
public:
    explicit page_connection(boost::asio::ip::tcp::socket socket)
        : socket_(std::move(socket)), timer_(socket_.get_executor()) {
        parser_.header_limit(header_bytes_max);
        parser_.body_limit(play_scenario_mib_max << 20);
    }

    /// Calls `on_request` if a whole request arrives in time. That function must lead to one call of answer().
    void read(std::function<void(page_connection&)> on_request) {
        limit_transfer();
        http::async_read(
            socket_, buffer_, parser_,
            [self = shared_from_this(), then = std::move(on_request)](boost::system::error_code error, std::size_t) {
                self->timer_.cancel();
                if (error) self->refuse(error);
                else then(*self);
            });
    }
    const http::request<http::string_body>& request() const { return parser_.get(); }
    bool is_open() const { return socket_.is_open(); }

    void answer(http::status status, std::string body, const std::string& type = "text/plain") {
        response_.result(status);
        response_.set(http::field::content_type, type + "; charset=utf-8");
        response_.set(http::field::cache_control, "no-store");
        response_.set("X-Content-Type-Options", "nosniff");
        response_.set("Content-Security-Policy",
                      "default-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'");
        response_.keep_alive(false);
        response_.body() = std::move(body);
        response_.prepare_payload();
        limit_transfer();
        http::async_write(socket_, response_,
                          [self = shared_from_this()](boost::system::error_code error, std::size_t) {
                              self->socket_.shutdown(boost::asio::socket_base::shutdown_send, error);
                              self->drain();
                          });
    }

private:
    static constexpr std::chrono::seconds transfer_time_max{10};
    /// A browser sends the cookies of all other servers on this machine, too.
    static constexpr std::uint32_t header_bytes_max = 1 << 15;
    static constexpr std::size_t drained_bytes = 1 << 16;

    void limit_transfer() {
        timer_.expires_after(transfer_time_max);
        timer_.async_wait([weak = weak_from_this()](boost::system::error_code error) {
            if (const auto self = weak.lock(); self && !error) self->socket_.close(error);
        });
    }
    void refuse(boost::system::error_code error) {
        if (error != http::error::body_limit)
            return answer(http::status::bad_request, "bad request: " + error.message());
        answer(http::status::payload_too_large,
               "the scenario is larger than " + std::to_string(play_scenario_mib_max) + " MiB");
    }
    /// Closing a socket with unread bytes would reset the connection, and the client could lose the answer.
    void drain() {
        socket_.async_read_some(buffer_.prepare(drained_bytes),
                                [self = shared_from_this()](boost::system::error_code error, std::size_t) {
                                    if (!error) self->drain();
                                });
    }

    boost::asio::ip::tcp::socket socket_;
    boost::asio::steady_timer timer_;
    boost::beast::flat_buffer buffer_{play_scenario_mib_max << 20};
    http::request_parser<http::string_body> parser_;
    http::response<http::string_body> response_;
};

}  // namespace lockstep::sim::commands
