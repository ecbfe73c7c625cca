// A small HTTP server on Boost.Beast. Nothing here knows of Lockstep.
#pragma once

#include <boost/asio.hpp>
#include <boost/beast/http/message.hpp>
#include <boost/beast/http/string_body.hpp>

#include <functional>
#include <string>

namespace http_server {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using request = http::request<http::string_body>;
using response = http::response<http::string_body>;
using request_handler = std::function<asio::awaitable<response>(const request&)>;

inline constexpr auto with_error = asio::as_tuple(asio::use_awaitable);

inline response reply(unsigned status, std::string body = {}) {
    return {http::int_to_status(status), 11, std::move(body)};
}

/// Accepts clients, and gives each of their requests to `handle`.
asio::awaitable<void> serve(asio::ip::tcp::acceptor& listener, request_handler handle);

}  // namespace http_server
