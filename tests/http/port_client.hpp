// Sends requests to a server that runs on another thread.
#pragma once

#include <lockstep/os/admin_socket.hpp>

#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>
#include <boost/json/parse.hpp>

#include <cstdint>
#include <string>

namespace http_test {

/// Blocking. Throws if the connection fails.
class port_client {
public:
    using response = boost::beast::http::response<boost::beast::http::string_body>;

    explicit port_client(std::uint16_t port) {
        socket_.connect(boost::asio::ip::tcp::endpoint(boost::asio::ip::address_v4::loopback(), port));
    }
    /// Connects to the Unix socket in `directory`.
    explicit port_client(const std::string& directory) {
        socket_.connect(lockstep::admin_socket::in(directory).value().endpoint());
    }

    /// `request` is such as "GET /status".
    void send(const std::string& request, const std::string& host = "localhost") {
        boost::asio::write(socket_, boost::asio::buffer(request + " HTTP/1.1\r\nHost: " + host + "\r\n\r\n"));
    }
    response receive() {
        response got;
        boost::beast::http::read(socket_, buffer_, got);
        return got;
    }
    response ask(const std::string& request, const std::string& host = "localhost") {
        send(request, host);
        return receive();
    }
    boost::json::object status() { return boost::json::parse(ask("GET /status").body()).as_object(); }

private:
    boost::asio::io_context io_;
    boost::asio::generic::stream_protocol::socket socket_{io_};
    boost::beast::flat_buffer buffer_;
};

}  // namespace http_test
