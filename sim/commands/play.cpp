// The command `play`: serves the playground on the loopback address. The server keeps nothing between requests. The page
// sends a whole scenario, and gets its trace.
#include <sim/commands/commands.hpp>
#include <sim/commands/play/limited_run.hpp>
#include <sim/commands/play/page_connection.hpp>
#include <sim/commands/view_page.hpp>

#include <lockstep/admin/foreign_requests.hpp>
#include <lockstep/folder/http/bearer_token.hpp>
#include <lockstep/os/new_secret.hpp>

#include <cstdio>
#include <cstdlib>
#include <vector>

namespace lockstep::sim::commands {
namespace {

using boost::asio::ip::tcp;

/// The parts of the trace viewer that the playground uses, as one module. sim/view/play/viewer.d.ts has its types.
std::string viewer_module() {
    std::string all;
    for (const char* part : {"trace.js", "diagram.js", "diagram_input.js", "panels.js"}) all += view_page.at(part);
    return all + "export {NONE, Details, Diagram, Filter, Trace, byId, element, lowerBound};\n";
}

void send_page_part(page_connection& to, const std::string& target) {
    if (target == "/") return to.answer(http::status::ok, std::string(view_page.at("play/page.html")), "text/html");
    if (target == "/play/viewer.js") return to.answer(http::status::ok, viewer_module(), "text/javascript");
    const auto found = view_page.find(std::string_view(target).substr(1));
    if (found == view_page.end() || target.ends_with(".html"))
        return to.answer(http::status::not_found, "no such page");
    to.answer(http::status::ok, std::string(found->second), target.ends_with(".css") ? "text/css" : "text/javascript");
}

class play_server {
public:
    /// Throws if the port cannot be used.
    play_server(play_request wanted, std::string token) : wanted_(std::move(wanted)), token_(std::move(token)) {}

    std::string address() const {
        return "http://127.0.0.1:" + std::to_string(acceptor_.local_endpoint().port()) + "/#" + token_;
    }
    void serve() {
        accept();
        loop_.run();
    }

private:
    /// Further connections are closed at once.
    static constexpr std::size_t connections_max = 16;

    void accept() {
        acceptor_.async_accept([this](boost::system::error_code error, tcp::socket socket) {
            std::erase_if(connections_, [](const auto& one) { return one.expired() || !one.lock()->is_open(); });
            if (!error && connections_.size() < connections_max) {
                const auto connection = std::make_shared<page_connection>(std::move(socket));
                connections_.push_back(connection);
                connection->read([this](page_connection& from) { route(from); });
            }
            accept();
        });
    }

    void route(page_connection& from) {
        const auto& request = from.request();
        const std::string host(request[http::field::host]), origin(request[http::field::origin]),
            target(request.target());
        if (lockstep::detail::is_foreign_host(host, {}) ||
            (!origin.empty() && lockstep::detail::is_foreign_origin(origin, host)))
            return from.answer(http::status::forbidden, "requests of other sites are refused");
        if (request.method() != (target == "/run" ? http::verb::post : http::verb::get))
            return from.answer(http::status::method_not_allowed, "wrong method");
        if (target != "/run" && target != "/start") return send_page_part(from, target);
        if (!lockstep::detail::has_token(std::string(request[http::field::authorization]), token_))
            return from.answer(http::status::forbidden, "open the whole address that `lockstep-sim play` has printed");
        if (target == "/start") return from.answer(http::status::ok, wanted_.start_json, "application/json");
        start_run(from);
    }

    void start_run(page_connection& from) {
        if (const auto older = running_.lock()) older->stop("a newer run has replaced this one");
        const auto reply = [to = from.shared_from_this()](bool is_trace, std::string text) {
            to->answer(is_trace ? http::status::ok : http::status::unprocessable_entity, std::move(text));
        };
        const auto newer = std::make_shared<limited_run>(loop_, wanted_.limits, reply);
        running_ = newer;
        newer->start(from.request().body());
    }

    const play_request wanted_;
    const std::string token_;
    boost::asio::io_context loop_{1};
    tcp::acceptor acceptor_{loop_, {boost::asio::ip::address_v4::loopback(), wanted_.port}};
    std::vector<std::weak_ptr<page_connection>> connections_;
    std::weak_ptr<limited_run> running_;
};

}  // namespace

int play(int argc, char** argv) {
    play_request wanted;
    if (const auto code = parse_play_request(argc, argv, wanted)) return *code;
    const auto token = os::new_secret();
    if (!token) return complain("cannot make a random token: " + token.error().message());
    // There is nothing to save, and the kernel kills a running child.
    for (const int ends_it : {SIGINT, SIGTERM}) std::signal(ends_it, [](int) { std::_Exit(0); });
    try {
        play_server server(wanted, *token);
        std::printf("Open this address in a browser. Ctrl-C ends the playground.\n  %s\n", server.address().c_str());
        if (std::fflush(stdout) == 0) server.serve();
    } catch (const boost::system::system_error& error) {
        return complain("cannot serve on port " + std::to_string(wanted.port) + ": " + error.code().message());
    }
    return 0;
}

}  // namespace lockstep::sim::commands
