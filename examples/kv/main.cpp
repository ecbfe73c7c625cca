// One node of a replicated key-value store, served over HTTP. README.md shows how to use it with curl.
#include "http_server.hpp"
#include "store.hpp"

#include <lockstep/cluster.hpp>

#include <charconv>
#include <iostream>
#include <sstream>

using namespace http_server;
using asio::use_awaitable, lockstep::errc, std::to_string;
using node_type = lockstep::cluster<kv::store>;

constexpr lockstep::within watch_max{std::chrono::seconds(10)};

template <class Number = std::uint64_t>
Number number(const std::string& name, std::string_view text) {
    Number n = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), n);
    if (error != std::errc() || end != text.data() + text.size()) throw std::invalid_argument(name + ": bad number");
    return n;
}

response reply(unsigned status, std::string body, std::uint64_t revision) {
    response r = reply(status, std::move(body));
    if (revision != 0) r.set(http::field::etag, '"' + to_string(revision) + '"');
    return r;
}

response reply(const lockstep::error_code& error) {
    if (error == errc::outcome_unknown) return reply(504, error.message() + '\n');  // the only error that may write
    if (error == errc::session_expired) return reply(410, error.message() + '\n');
    return reply(error == errc::stale_request ? 409 : 503, error.message() + '\n');
}

asio::awaitable<response> change(node_type& node, const request& r, kv::store::command c) {
    if (r.method() == http::verb::put) c.value = r.body();
    std::string tag(r[http::field::if_match]);
    std::erase(tag, '"');
    if (r.count(http::field::if_match) > 0) c.if_revision = number("If-Match", tag);
    else if (r[http::field::if_none_match] == "*") c.if_revision = 0;
    if (r.count("TTL") > 0) c.ttl_seconds = number<std::uint32_t>("TTL", r["TTL"]);
    kv::store::answer a;
    if (r.count("Session") > 0 || r.count("Request") > 0) {
        const lockstep::client_id session(number("Session", r["Session"]));
        const lockstep::request_id once{session, number("Request", r["Request"])};
        a = co_await node.async_apply_once(once, c, use_awaitable);
    } else a = co_await node.async_apply(c, use_awaitable);
    co_return reply(a.refused ? 412 : a.before != 0 ? 204 : a.after != 0 ? 201 : 404, {}, a.after);
}

asio::awaitable<response> begin_watch(node_type& node) {
    const kv::store::command start{.key = {}, .starts_feed = true};
    co_await node.async_apply(start, use_awaitable);
    const auto list = [](const kv::store& s) {
        std::string lines = to_string(s.changes.cursor()) + '\n';
        for (const auto& [key, entry] : s.entries) lines += to_string(entry.revision) + ' ' + key + '\n';
        return reply(200, std::move(lines));
    };
    co_return co_await node.async_read(list, use_awaitable);
}

asio::awaitable<response> watch(node_type& node, std::uint64_t cursor) {
    const auto knows = [cursor](const kv::store& s) { return s.changes.is_on() && cursor <= s.changes.cursor(); };
    const bool is_known = co_await node.async_read(knows, use_awaitable);  // fails on a node that is cut off
    if (!is_known) co_return reply(410, "unknown cursor: begin with POST /watch\n");
    const auto [error, page] = co_await async_follow(node, &kv::store::changes, cursor, watch_max, with_error);
    if (error && error != errc::timed_out) co_return reply(error);
    if (page.missed) co_return reply(410, "the cursor is too old: begin again with POST /watch\n");
    std::string lines = to_string(page.cursor) + '\n';
    for (const auto& [key, revision] : page.events) lines += to_string(revision) + ' ' + key + '\n';
    co_return reply(200, std::move(lines));
}

asio::awaitable<response> route(node_type& node, const request& r) try {
    if (r.target() == "/sessions" && r.method() == http::verb::post) {
        const lockstep::client_id session = co_await node.async_open_session(use_awaitable);
        co_return reply(201, to_string(session.value) + '\n');
    }
    if (r.target() == "/status" && r.method() == http::verb::get) {
        const lockstep::cluster_status s = co_await node.async_status(use_awaitable);
        co_return reply(200, "leader " + to_string(s.leader.value) + "\napplied " + to_string(s.applied.value) +
                                 "\nlog_base " + to_string(s.log_base.value) + "\ninstalls " + to_string(s.installs));
    }
    if (r.target() == "/metrics" && r.method() == http::verb::get) {
        const lockstep::cluster_metrics metrics = co_await node.async_metrics(use_awaitable);
        response text = reply(200, lockstep::metrics_text(metrics));
        text.set(http::field::content_type, "text/plain; version=0.0.4");
        co_return text;
    }
    if (r.target() == "/watch" && r.method() == http::verb::post) co_return co_await begin_watch(node);
    if (r.target().starts_with("/watch/") && r.method() == http::verb::get)
        co_return co_await watch(node, number("cursor", r.target().substr(7)));
    if (!r.target().starts_with("/keys/")) co_return reply(404);
    const kv::store::command c{std::string(r.target().substr(6))};
    if (r.method() == http::verb::put || r.method() == http::verb::delete_) co_return co_await change(node, r, c);
    if (r.method() != http::verb::get) co_return reply(405);
    const auto look_up = [key = c.key](const kv::store& s) { return s.get(key); };
    kv::store::entry found = co_await node.async_read(look_up, use_awaitable);
    co_return reply(found.revision != 0 ? 200 : 404, std::move(found.value), found.revision);
} catch (const boost::system::system_error& failed) {
    co_return reply(failed.code());
} catch (const std::invalid_argument& bad) {
    co_return reply(400, bad.what() + std::string("\n"));
}

asio::ip::tcp::acceptor listen_on(asio::io_context& io, const std::string& host, const std::string& port) try {
    return {io, {asio::ip::make_address(host), number<std::uint16_t>("--port", port)}};
} catch (const boost::system::system_error& failed) {
    throw std::runtime_error("cannot listen on " + host + ':' + port + ": " + failed.code().message());
}

int main(int argc, char** argv) try {
    std::map<std::string, std::string> given{{"--dir", ""},   {"--id", "1"},           {"--port", "8080"},
                                             {"--nodes", ""}, {"--host", "127.0.0.1"}, {"--log-bytes", "67108864"}};
    for (int i = 1; i < argc; i += 2)
        if (i + 1 < argc && given.contains(argv[i])) given[argv[i]] = argv[i + 1];
        else throw std::invalid_argument("usage: --dir DIR [--id N --nodes HOST:PORT,...] [--host IP] [--port N]");
    lockstep::cluster_options options{lockstep::node_id(number("--id", given["--id"])), given["--dir"]};
    options.log_bytes_max = number("--log-bytes", given["--log-bytes"]);
    std::istringstream nodes(given["--nodes"]);
    for (std::string address; std::getline(nodes, address, ',');)
        options.founders.push_back({lockstep::node_id(options.founders.size() + 1), address});
    if (options.id.value - 1 < options.founders.size()) options.listen = options.founders[options.id.value - 1].address;
    else if (options.id.value != 1) throw std::invalid_argument("--id: must be a position in --nodes, from 1");

    asio::io_context io;
    asio::ip::tcp::acceptor listener = listen_on(io, given["--host"], given["--port"]);
    node_type node(io.get_executor(), options, [](const lockstep::report& r) {
        std::cout << r.text << '\n' << std::flush;
    });
    asio::signal_set signals(io, SIGINT, SIGTERM);
    signals.async_wait([&](lockstep::error_code, int) { node.async_stop(asio::detached); });  // hands leadership over
    node.async_start(asio::detached);
    node.async_stopped([&](lockstep::error_code) { io.stop(); });  // also after a failed start
    asio::co_spawn(io, serve(listener, [&](const request& r) { return route(node, r); }), asio::detached);
    io.run();
    if (!node.failure().empty()) throw std::runtime_error(node.failure());
} catch (const std::exception& e) {
    std::cerr << "lockstep-kv: " << e.what() << '\n';
    return 1;
}
