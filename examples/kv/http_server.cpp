// Beast takes long to compile. In a source of its own, it is not compiled again after an edit of the service.
#include "http_server.hpp"

#include <boost/beast/core.hpp>
#include <boost/beast/http.hpp>

#include <chrono>

namespace http_server {
namespace {

constexpr std::size_t body_bytes_max = 1 << 20;
constexpr std::chrono::seconds idle_max{30};

asio::awaitable<void> serve_client(boost::beast::tcp_stream stream, request_handler handle) {
    boost::beast::flat_buffer buffer;
    for (bool goes_on = true; goes_on;) {
        http::request_parser<http::string_body> parser;
        parser.body_limit(body_bytes_max);
        stream.expires_after(idle_max);
        const auto [error, bytes] = co_await http::async_read(stream, buffer, parser, with_error);
        if (error == http::error::end_of_stream) break;
        response r = reply(error == http::error::body_limit ? 413 : 400);
        if (!error) r = co_await handle(parser.get());
        goes_on = !error && parser.keep_alive();
        r.keep_alive(goes_on);
        r.prepare_payload();
        stream.expires_after(idle_max);
        co_await http::async_write(stream, r, asio::use_awaitable);
    }
}

}  // namespace

asio::awaitable<void> serve(asio::ip::tcp::acceptor& listener, request_handler handle) {
    const auto executor = listener.get_executor();
    for (asio::steady_timer pause(executor);;) {
        auto [error, socket] = co_await listener.async_accept(with_error);
        pause.expires_after(std::chrono::milliseconds(100));
        if (error) co_await pause.async_wait(asio::use_awaitable);  // out of descriptors, for example
        else
            asio::co_spawn(executor, serve_client(boost::beast::tcp_stream(std::move(socket)), handle), asio::detached);
    }
}

}  // namespace http_server
