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

std::string unexpected_answer_text(const address& admin, const answer& got) {
    return "--admin " + admin.text() + ": unexpected answer with HTTP status " + std::to_string(got.status);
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
        if (got.status != 200) return complain(unexpected_answer_text(admin, got));
        if (form == status_form::json) {
            std::printf("%s\n", with_option_names(got.body).c_str());
            return 0;
        }
        error_code error;
        const auto status = boost::json::parse(got.body, error);
        if (error || !status.is_object())
            return complain("--admin " + admin.text() + ": the server at this address is not a lockstep node");
        if (is_catching_up(status.get_object()) && clock::now() < give_up_at) {
            wait_for(std::chrono::milliseconds(100));
            continue;
        }
        const auto now = std::chrono::system_clock::now();
        std::printf("%s", status_text(status.get_object(), now, form == status_form::verbose).c_str());
        return 0;
    }
}

int wait_for_barrier(const address& admin, std::chrono::milliseconds timeout) {
    const auto deadline = clock::now() + timeout;
    int code = 1;
    std::string missing = "the node did not answer";
    do {
        const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(deadline - clock::now());
        const auto wait = std::max(left, std::chrono::milliseconds(0));
        const answer got = ask(admin, http::verb::post, "/barrier?timeout_ms=" + std::to_string(wait.count()),
                               wait + std::chrono::seconds(1));
        if (!got.error && got.status == 200) return 0;
        if (got.error) {
            missing = no_answer_text(admin, got);
        } else {
            error_code error;
            const auto body = boost::json::parse(got.body, error);
            const bool is_answer = !error && body.is_object();
            for (const char* key : {"error", "missing"})
                if (is_answer && body.get_object().contains(key)) missing = text_of(body.get_object(), key);
            // Nodes of the first release give no reason.
            const std::string reason =
                is_answer && body.get_object().contains("reason") ? text_of(body.get_object(), "reason") : "late";
            if (got.status == 504 && reason != "late") {
                code = needs_person;
                break;
            }
            if (got.status == 400 || got.status == 404) return complain(unexpected_answer_text(admin, got));
        }
        wait_for(std::clamp<clock::duration>(deadline - clock::now(), {}, std::chrono::milliseconds(100)));
    } while (clock::now() < deadline);
    return complain("barrier: " + missing, code);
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
        error_code error;
        const auto body = boost::json::parse(got.body, error);
        if (got.status != 200 || error || !body.is_object() || !body.get_object().contains("paths"))
            return complain(unexpected_answer_text(admin, got));
        count += number_of(body.get_object(), "paths");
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
