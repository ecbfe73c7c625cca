#include "admin_client.hpp"

#include "../printable.hpp"
#include "machine_text.hpp"
#include "node_user.hpp"

#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/wording/summary.hpp>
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

    lockstep::result<answer> with_port(const address& admin, const std::string& token) {
        if (!token.empty()) request_.set(http::field::authorization, "Bearer " + token);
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

    lockstep::result<answer> with_socket_of(const local_node& node) {
        auto connected = connect_to_node(node);
        if (!connected) return connected.error();
        lockstep::admin_socket::protocol::socket socket(context_);
        error_code error;
        socket.assign({}, connected->get(), error);
        if (error) return error;
        connected->release();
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
        auto body = boost::json::parse(got.text, error);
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
    const node_search search = search_local_node(node, /*takes_admin=*/true);
    if (!search.node) return no_answer(search.problem, search.is_hopeless);
    auto got = request.with_socket_of(*search.node);
    if (got) return std::move(*got);
    return no_answer(unreachable_text(*search.node, got.error()),
                     /*is_hopeless=*/got.error() == lockstep::errc::permission_denied);
}

answer ask(const node_target& node, exchange& request) {
    if (!node.admin) return ask_through_socket(node, request);
    auto got = request.with_port(*node.admin, node.token);
    if (got && got->status == 401)
        return no_answer("--admin " + node.admin->text() +
                             (node.token.empty() ? ": this port needs the node's token: give --token FILE, or omit "
                                                   "--admin to use the node's socket"
                                                 : ": the file of --token does not hold this node's token"),
                         /*is_hopeless=*/true);
    if (got) return std::move(*got);
    return no_answer("--admin " + node.admin->text() + ": " + got.error().message() +
                     ". Is a node running with this --admin address?");
}

/// Recognises a status by its keys. Headers do not help, since a proxy may replace them.
bool is_status(const boost::json::object& body) {
    using boost::json::kind;
    // A node that waits for the names of its --cluster has no id yet.
    const bool is_node = number_of(body, "id") != 0 || text_of(body, "state") == "waiting";
    return is_node && has(body, "role", kind::string) && has(body, "state", kind::string) &&
           has(body, "peers", kind::array) && (has(body, "queue_depths", kind::object) || replicates_machine(body));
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
        const bool is_settled = replicates_machine(got.body) || !view::is_catching_up(got.body);
        if (!got.problem.empty() || is_settled || steady_clock::now() >= give_up_at) return got;
        wait_for(std::chrono::milliseconds(100));
    }
}

std::string ask_directory(const local_node& node) {
    const auto got = exchange(http::verb::get, "/history", {}, std::chrono::seconds(5)).with_socket_of(node);
    return got ? lockstep::detail::get_path(got->body, "directory") : "";
}

std::string unreachable_text(const local_node& node, const error_code& why) {
    const std::string socket = node.state + "/" + node.socket_name();
    if (node.is_for_user && why == lockstep::errc::permission_denied)
        return socket + ": permission denied. Run the command as the node's user, as root, or as a member of its "
                        "--user-group or --admin-group";
    if (node.is_of_machine && why == lockstep::errc::connection_refused)
        return "nothing listens on " + socket + ": the node does not run, or its program has opened no cluster_port";
    if (node.is_of_machine && why == lockstep::errc::permission_denied)
        return socket + ": permission denied. Run the command as the node's user or as root";
    if (why == lockstep::errc::connection_refused)
        return "no node is running on " + node.directory + ": nothing listens on " + socket;
    if (why == lockstep::errc::foreign_owner)
        return "the user who listens on " + socket + " does not own the node's " +
               (node.is_of_machine ? "directory" : "state and .lockstep");
    return "the node of " + node.directory + " does not answer: " + why.message();
}

std::string unexpected_answer_text(const node_target& node, const answer& got) {
    const std::string start = node.admin ? "--admin " + node.admin->text() + ": " : "";
    if (got.status == 200) return start + "the server at this address is not a lockstep node";
    const bool has_reason = has(got.body, "error", boost::json::kind::string);
    if (has_reason && (!node.admin || got.status == 409)) return text_of(got.body, "error");
    if (has_reason && got.status == 503) return start + text_of(got.body, "error");
    return start + "unexpected answer with HTTP status " + std::to_string(got.status) +
           (has_reason ? ": " + text_of(got.body, "error") : "");
}

void wait_for(steady_clock::duration time) {
    asio::io_context context;
    asio::steady_timer(context, time).wait();
}

}  // namespace program
