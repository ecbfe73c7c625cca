#include "admin_client.hpp"

#include "json_fields.hpp"
#include "state_place.hpp"
#include "status_text.hpp"

#include <lockstep/os/admin_socket.hpp>
#include <lockstep/os/connect_to_any.hpp>

#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/basic_stream.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>
#include <boost/json/parse.hpp>

namespace program {
namespace {

namespace http = boost::beast::http;
namespace asio = boost::asio;
using any_protocol = asio::generic::stream_protocol;
using lockstep::error_code;
using std::chrono::steady_clock;

/// One request and its answer.
class exchange {
public:
    exchange(http::verb verb, const std::string& target, std::string body, steady_clock::duration limit)
        : request_(verb, target, 11, std::move(body)), limit_(limit) {
        request_.prepare_payload();
    }

    lockstep::result<answer> with_port(const address& admin) {
        error_code error;
        const auto found = asio::ip::tcp::resolver(context_).resolve(admin.host, admin.port, error);
        if (error) return error;
        lockstep::result<asio::ip::tcp::socket> connected = make_error_code(lockstep::errc::timed_out);
        asio::steady_timer deadline(context_, limit_);
        const auto connecting = lockstep::connect_to_any::start(context_, {found.begin(), found.end()},
                                                                [&](lockstep::result<asio::ip::tcp::socket> socket) {
                                                                    deadline.cancel();
                                                                    connected = std::move(socket);
                                                                });
        deadline.async_wait([&](error_code cancelled) {
            if (!cancelled) connecting->cancel();
        });
        context_.run();
        if (!connected) return connected.error();
        return over(std::move(*connected), admin.text());
    }

    lockstep::result<answer> with_socket_in(const std::string& state) {
        const auto place = lockstep::admin_socket::in(state);
        if (!place) return place.error();
        lockstep::admin_socket::protocol::socket socket(context_);
        error_code error;
        socket.async_connect(place->endpoint(), [&](error_code connected) { error = connected; });
        context_.run();  // connecting to a Unix socket never waits
        if (error) return error;
        return over(std::move(socket), "localhost");
    }

private:
    lockstep::result<answer> over(any_protocol::socket socket, const std::string& host) {
        request_.set(http::field::host, host);
        boost::beast::basic_stream<any_protocol> stream(std::move(socket));
        boost::beast::flat_buffer buffer;
        http::response<http::string_body> response;
        error_code error;
        stream.expires_after(limit_);
        http::async_write(stream, request_, [&](error_code written, std::size_t) {
            error = written;
            if (!error) http::async_read(stream, buffer, response, [&](error_code read, std::size_t) { error = read; });
        });
        context_.restart();
        context_.run();
        if (error) return error;
        answer got;
        got.status = response.result_int();
        got.text = std::move(response.body());
        boost::json::parse_options options;
        options.allow_invalid_utf8 = true;  // earlier releases do not escape every text
        auto body = boost::json::parse(got.text, error, {}, options);
        if (!error && body.is_object()) got.body = std::move(body.get_object());
        return got;
    }

    asio::io_context context_;
    http::request<http::string_body> request_;
    steady_clock::duration limit_;
};

answer no_answer(std::string problem, bool is_hopeless = false) {
    answer none;
    none.problem = std::move(problem);
    none.is_hopeless = is_hopeless;
    return none;
}

answer ask_through_socket(const node_target& node, exchange& request) {
    const auto start = real_directory(node.directory.value_or("."));
    if (!start) return no_answer(node.directory.value_or(".") + ": " + start.error().message(), /*is_hopeless=*/true);
    found_state found = find_state_upwards(*start);
    // Members of --admin-group cannot look into `.lockstep`, so they name the state directory.
    if (found.kind == found_state::what::none && node.directory && holds_state(*start))
        found = {found_state::what::apart, *start, *start};
    // The first start of a node may be under way in a directory that the user has named.
    if (found.kind == found_state::what::none)
        return no_answer(*start + " is not in a replicated directory. Name one with -C DIR, or a node with --admin",
                         /*is_hopeless=*/!node.directory);
    // A first start writes the marker a moment before it names the state.
    if (!found.is_usable()) return no_answer(found.problem(), /*is_hopeless=*/!found.state.empty());
    auto got = request.with_socket_in(found.state);
    if (got) return std::move(*got);
    if (got.error() == boost::system::errc::no_such_file_or_directory || got.error() == asio::error::connection_refused)
        return no_answer("no node is running on " + found.directory + ": nothing listens on " + found.state + "/" +
                         lockstep::admin_socket::name);
    return no_answer("the node of " + found.directory + " does not answer: " + got.error().message(),
                     /*is_hopeless=*/got.error() == asio::error::access_denied);
}

answer ask(const node_target& node, exchange& request) {
    if (!node.admin) return ask_through_socket(node, request);
    auto got = request.with_port(*node.admin);
    if (got) return std::move(*got);
    return no_answer("--admin " + node.admin->text() + ": " + got.error().message() +
                     ". Is a node running with this --admin address?");
}

/// Recognises a status by keys that every release sends. Headers do not help, since a proxy may replace them.
bool is_status(const boost::json::object& body) {
    using boost::json::kind;
    return number_of(body, "id") != 0 && has(body, "role", kind::string) && has(body, "state", kind::string) &&
           has(body, "peers", kind::array) && has(body, "queue_depths", kind::object);
}

}  // namespace

answer post(const node_target& node, const std::string& target, steady_clock::duration limit, std::string body) {
    exchange request(http::verb::post, target, std::move(body), limit);
    return ask(node, request);
}

answer ask_status(const node_target& node) {
    exchange request(http::verb::get, "/status", {}, std::chrono::seconds(5));
    answer got = ask(node, request);
    if (got.problem.empty() && (got.status != 200 || !is_status(got.body)))
        got.problem = unexpected_answer_text(node, got);
    return got;
}

answer ask_settled_status(const node_target& node) {
    const auto give_up_at = steady_clock::now() + std::chrono::seconds(1);
    for (;;) {
        answer got = ask_status(node);
        if (!got.problem.empty() || !is_catching_up(got.body) || steady_clock::now() >= give_up_at) return got;
        wait_for(std::chrono::milliseconds(100));
    }
}

std::string unexpected_answer_text(const node_target& node, const answer& got) {
    const std::string start = node.admin ? "--admin " + node.admin->text() + ": " : "";
    if (got.status == 200) return start + "the server at this address is not a lockstep node";
    const bool has_reason = has(got.body, "error", boost::json::kind::string);
    if (has_reason && (!node.admin || got.status == 409)) return text_of(got.body, "error");
    return start + "unexpected answer with HTTP status " + std::to_string(got.status) +
           (has_reason ? ": " + text_of(got.body, "error") : "");
}

void wait_for(steady_clock::duration time) {
    asio::io_context context;
    asio::steady_timer(context, time).wait();
}

}  // namespace program
