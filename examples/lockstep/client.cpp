// The commands that ask a running node: status, barrier, accept-removals and restore-removals.
#include "commands.hpp"
#include "json_fields.hpp"
#include "status_text.hpp"

#include <lockstep/os/connect_to_any.hpp>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include <algorithm>
#include <cstdio>
#include <optional>

namespace program {
namespace {

namespace http = boost::beast::http;
namespace asio = boost::asio;
using error_code = boost::system::error_code;
using clock = std::chrono::steady_clock;
using boost::json::kind;

struct answer {
    error_code error;
    unsigned status = 0;
    std::string body;
};

/// Sends one request on a connection of its own. Gives up after `limit`.
answer ask(const address& admin, http::verb verb, const std::string& target, clock::duration limit,
           std::string body = {}) {
    asio::io_context context;
    asio::ip::tcp::resolver resolver(context);
    answer out;
    const auto found = resolver.resolve(admin.host, admin.port, out.error);
    if (out.error) return out;
    http::request<http::string_body> request{verb, target, 11, std::move(body)};
    request.set(http::field::host, admin.text());
    request.prepare_payload();
    boost::beast::flat_buffer buffer;
    http::response<http::string_body> response;
    std::optional<boost::beast::tcp_stream> stream;
    asio::steady_timer deadline(context, limit);
    const auto connected = [&](lockstep::result<asio::ip::tcp::socket> socket) {
        deadline.cancel();
        if (!socket) return void(out.error = socket.error());
        stream.emplace(std::move(*socket)).expires_after(limit);
        http::async_write(*stream, request, [&](error_code written, std::size_t) {
            if (written) return void(out.error = written);
            http::async_read(*stream, buffer, response, [&](error_code read, std::size_t) {
                out.error = read;
                out.status = response.result_int();
                out.body = response.body();
            });
        });
    };
    const auto connecting = lockstep::connect_to_any::start(context, {found.begin(), found.end()}, connected);
    deadline.async_wait([&](error_code cancelled) {
        if (cancelled) return;
        connecting->cancel();
        out.error = lockstep::errc::timed_out;
    });
    context.run();
    return out;
}

std::string no_answer_text(const address& admin, const answer& got) {
    return admin.text() + ": " + got.error.message() + ". Is a node running with this --admin address?";
}

/// The body of an answer. Empty if it is not a JSON object.
boost::json::object object_of(const answer& got) {
    boost::json::parse_options options;
    options.allow_invalid_utf8 = true;  // earlier releases do not escape every text
    error_code error;
    auto body = boost::json::parse(got.body, error, {}, options);
    return !error && body.is_object() ? std::move(body.get_object()) : boost::json::object();
}

// An answer is recognised by keys that every release sends. Headers do not help, since a proxy may replace them.

bool is_status(const boost::json::object& body) {
    return number_of(body, "id") != 0 && has(body, "role", kind::string) && has(body, "state", kind::string) &&
           has(body, "peers", kind::array) && has(body, "queue_depths", kind::object);
}

bool is_barrier_result(const boost::json::object& body) {
    return has(body, "ok", kind::bool_) && has(body, "missing", kind::string);
}

std::string unexpected_answer_text(const address& admin, const answer& got) {
    const std::string start = "--admin " + admin.text() + ": ";
    if (got.status == 200) return start + "the server at this address is not a lockstep node";
    const auto body = object_of(got);
    return start + "unexpected answer with HTTP status " + std::to_string(got.status) +
           (has(body, "error", kind::string) ? ": " + text_of(body, "error") : "");
}

/// Names the nodes that a barrier did not wait for. Empty if there are none.
std::string not_waited_for_text(const boost::json::object& result) {
    if (!has(result, "not_waited_for", kind::array))
        return "the node runs an earlier release, which does not name the nodes that it did not wait for";
    std::string nodes;
    for (const auto& id : result.at("not_waited_for").get_array())
        nodes += (nodes.empty() ? "node " : ", node ") + boost::json::serialize(id);
    return nodes.empty() ? nodes : "did not wait for " + nodes + " (unreachable)";
}

/// Reports a barrier that has passed, or that lacks only paths that need a person. Returns the exit status.
int report_barrier(const boost::json::object& result, bool all) {
    const std::string absent = not_waited_for_text(result);
    if (all && !absent.empty()) return complain("barrier: --all: " + absent);
    if (is_true(result, "ok")) return absent.empty() ? 0 : complain("barrier: " + absent, 0);
    return complain("barrier: " + text_of(result, "missing") + (absent.empty() ? "" : "; " + absent), needs_person);
}

/// Edits usually arrive within this time. `lockstep status` polls for up to this long, so that it does not report edits
/// in transit as missing.
constexpr clock::duration catching_up_max = std::chrono::seconds(1);

void wait_for(clock::duration time) {
    asio::io_context context;
    asio::steady_timer(context, time).wait();
}

}  // namespace

int print_status(const address& admin, status_form form) {
    const auto give_up_at = clock::now() + catching_up_max;
    for (;;) {
        const answer got = ask(admin, http::verb::get, "/status", std::chrono::seconds(5));
        if (got.error) return complain("--admin " + no_answer_text(admin, got));
        const auto status = object_of(got);
        if (got.status != 200 || !is_status(status)) return complain(unexpected_answer_text(admin, got));
        if (form == status_form::json) {
            std::printf("%s\n", with_option_names(got.body).c_str());
            return 0;
        }
        if (is_catching_up(status) && clock::now() < give_up_at) {
            wait_for(std::chrono::milliseconds(100));
            continue;
        }
        const auto now = std::chrono::system_clock::now();
        std::printf("%s", status_text(status, now, form == status_form::verbose).c_str());
        return 0;
    }
}

int wait_for_barrier(const address& admin, std::chrono::milliseconds timeout, lockstep::barrier_scope scope) {
    const bool all = scope == lockstep::barrier_scope::all_members;
    const auto deadline = clock::now() + timeout;
    std::string missing;
    do {
        const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(deadline - clock::now());
        const auto wait = std::max(left, std::chrono::milliseconds(0));
        const std::string target = "/barrier?timeout_ms=" + std::to_string(wait.count()) + (all ? "&all=true" : "");
        const answer got = ask(admin, http::verb::post, target, wait + std::chrono::seconds(1));
        const auto body = object_of(got);
        if (got.error) {
            missing = no_answer_text(admin, got);
        } else if (is_barrier_result(body) && got.status == (is_true(body, "ok") ? 200u : 504u)) {
            // Nodes of the first release give no reason.
            const bool is_late = !body.contains("reason") || text_of(body, "reason") == "late";
            if (is_true(body, "ok") || !is_late) return report_barrier(body, all);
            missing = text_of(body, "missing");
        } else if (got.status >= 500) {  // the node is stopping or busy, or a proxy cannot reach it yet
            missing = has(body, "error", kind::string) ? text_of(body, "error") : unexpected_answer_text(admin, got);
        } else if (all && got.status == 400 && text_of(body, "error").starts_with("timeout_ms")) {
            return complain("barrier: --all: the node runs an earlier release, which cannot wait for every member");
        } else {
            return complain(unexpected_answer_text(admin, got));
        }
        wait_for(std::clamp<clock::duration>(deadline - clock::now(), {}, std::chrono::milliseconds(100)));
    } while (clock::now() < deadline);
    return complain("barrier: " + missing);
}

int decide_removals(const address& admin, const std::string& path, lockstep::removal_choice choice) {
    const bool accepts = choice == lockstep::removal_choice::accept;
    const std::string command = accepts ? "accept-removals" : "restore-removals";
    std::uint64_t count = 0;
    // The path may be a copy from `lockstep status`, where \xNN stands for a byte that a terminal cannot show.
    for (const std::string& name : {path, from_printable(path)}) {
        if (count != 0) break;
        const answer got = ask(admin, http::verb::post, "/" + command, std::chrono::seconds(30), name);
        if (got.error) return complain("--admin " + no_answer_text(admin, got));
        const auto body = object_of(got);
        if (got.status != 200 || !has(body, "paths", kind::int64)) return complain(unexpected_answer_text(admin, got));
        count += number_of(body, "paths");
    }
    if (count == 0)
        return complain(command + ": no missing files are held" +
                        (path.empty() ? " (for an unmounted disk, give its PATH; " : " at " + path + " (") +
                        "see `lockstep status`)");
    std::printf("%s %llu %s\n", accepts ? "removed" : "restoring", static_cast<unsigned long long>(count),
                count == 1 ? "path" : "paths");
    return 0;
}

}  // namespace program
