// An HTTP server for JSON. It limits what clients may send, and keeps web pages out.
#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/http/message.hpp>
#include <boost/beast/http/string_body.hpp>
#include <boost/json.hpp>

#include <functional>
#include <string>

namespace sql {

using request = boost::beast::http::request<boost::beast::http::string_body>;
using response = boost::beast::http::response<boost::beast::http::string_body>;
using request_handler = std::function<boost::asio::awaitable<response>(const request&)>;

response success(const boost::json::object& body);
response failure(boost::beast::http::status status, const std::string& message);

/// Serves until the executor stops. The executor must run on one thread.
boost::asio::awaitable<void> serve(boost::asio::ip::tcp::acceptor listener, request_handler handle);

}  // namespace sql
