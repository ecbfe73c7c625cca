#include "server.hpp"

#include "json.hpp"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http.hpp>

#include <chrono>
#include <memory>

namespace sql {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using asio::use_awaitable, boost::beast::tcp_stream;

constexpr std::size_t body_bytes_max = 1 << 20;
constexpr std::size_t connections_max = 256;  ///< further clients wait
constexpr std::chrono::seconds idle_max{30};
constexpr std::chrono::milliseconds accept_pause{100};

response reply(http::status status, const boost::json::object& body) {
    response r(status, 11, boost::json::serialize(body) + '\n');
    r.set(http::field::content_type, "application/json");
    return r;
}

/// A browser adds `Origin` to each POST. It also asks the server before it sends JSON to another site.
asio::awaitable<response> admit(const request& r, const request_handler& handle) {
    if (r.count(http::field::origin) > 0) co_return failure(http::status::forbidden, "web pages may not send requests");
    if (r.method() == http::verb::post && !r[http::field::content_type].starts_with("application/json"))
        co_return failure(http::status::unsupported_media_type, "Content-Type must be application/json");
    co_return co_await handle(r);
}

response unreadable(const boost::system::error_code& error) {
    if (error != http::error::body_limit) return failure(http::status::bad_request, error.message());
    return failure(http::status::payload_too_large, "the body exceeds " + std::to_string(body_bytes_max) + " bytes");
}

/// Closing a socket with unread bytes resets the connection, and the client might never see its response.
asio::awaitable<void> discard_rest(tcp_stream& stream) {
    stream.socket().shutdown(asio::socket_base::shutdown_send);
    for (char unread[4096];;) co_await stream.async_read_some(asio::buffer(unread), use_awaitable);
}

/// Ends with an exception if the connection is lost.
asio::awaitable<void> converse(tcp_stream stream, request_handler handle) {
    boost::beast::flat_buffer buffer;
    for (bool goes_on = true; goes_on;) {
        http::request_parser<http::string_body> parser;
        parser.body_limit(body_bytes_max);
        stream.expires_after(idle_max);
        const auto [error, bytes] = co_await http::async_read(stream, buffer, parser, asio::as_tuple(use_awaitable));
        if (error == http::error::end_of_stream) co_return;
        response r;
        if (error) r = unreadable(error);
        else r = co_await admit(parser.get(), handle);
        goes_on = !error && parser.keep_alive();
        r.keep_alive(goes_on);
        r.prepare_payload();
        stream.expires_after(idle_max);
        co_await http::async_write(stream, r, use_awaitable);
    }
    co_await discard_rest(stream);
}

}  // namespace

response success(const boost::json::object& body) { return reply(http::status::ok, body); }

response failure(http::status status, const std::string& message) {
    return reply(status, {{"error", valid_utf8(message)}});
}

asio::awaitable<void> serve(asio::ip::tcp::acceptor listener, request_handler handle) {
    const auto executor = listener.get_executor();
    const auto connections = std::make_shared<std::size_t>(0);
    for (asio::steady_timer pause(executor);;) {
        while (*connections < connections_max) {
            auto [error, socket] = co_await listener.async_accept(asio::as_tuple(use_awaitable));
            if (error) break;  // out of descriptors, for example
            ++*connections;
            asio::co_spawn(executor, converse(tcp_stream(std::move(socket)), handle),
                           [connections](const std::exception_ptr&) { --*connections; });
        }
        pause.expires_after(accept_pause);
        co_await pause.async_wait(use_awaitable);
    }
}

}  // namespace sql
