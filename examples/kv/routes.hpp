// Answers the clients' HTTP requests with calls of the node. README.md shows the requests.
#pragma once

#include "http_server.hpp"
#include "options.hpp"
#include "store.hpp"

#include <lockstep/cluster.hpp>
#include <lockstep/tls_policies.hpp>

namespace kv {

using namespace http_server;
using asio::use_awaitable, http_server::reply, lockstep::errc, std::to_string;
using node_type = lockstep::cluster<store, lockstep::tls_policies>;  ///< without certificates, its links are plain TCP

inline constexpr lockstep::within watch_max{std::chrono::seconds(10)};

inline response reply(unsigned status, std::string body, std::uint64_t revision) {
    response r = reply(status, std::move(body));
    if (revision != 0) r.set(http::field::etag, '"' + to_string(revision) + '"');
    return r;
}

inline response reply(const lockstep::error_code& error) {
    if (error == errc::outcome_unknown) return reply(504, error.message() + '\n');  // the only error that may write
    if (error == errc::session_expired) return reply(410, error.message() + '\n');
    return reply(error == errc::stale_request || error == errc::invalid_argument ? 409 : 503, error.message() + '\n');
}

inline asio::awaitable<response> change(node_type& node, const request& r, store::command c) {
    if (r.method() == http::verb::put) c.value = r.body();
    std::string tag(r[http::field::if_match]);
    std::erase(tag, '"');
    if (r.count(http::field::if_match) > 0) c.if_revision = number("If-Match", tag);
    else if (r[http::field::if_none_match] == "*") c.if_revision = 0;
    if (r.count("TTL") > 0) c.ttl_seconds = number<std::uint32_t>("TTL", r["TTL"]);
    store::answer a;
    if (r.count("Session") > 0 || r.count("Request") > 0) {
        const lockstep::client_id session(number("Session", r["Session"]));
        const lockstep::request_id once{session, number("Request", r["Request"])};
        a = co_await node.async_apply_once(once, c, use_awaitable);
    } else a = co_await node.async_apply(c, use_awaitable);
    co_return reply(a.refused ? 412 : a.before != 0 ? 204 : a.after != 0 ? 201 : 404, {}, a.after);
}

inline asio::awaitable<response> begin_watch(node_type& node) {
    const store::command start{.key = {}, .starts_feed = true};
    co_await node.async_apply(start, use_awaitable);
    const auto list = [](const store& s) {
        std::string lines = to_string(s.changes.cursor()) + '\n';
        for (const auto& [key, entry] : s.entries) lines += to_string(entry.revision) + ' ' + key + '\n';
        return reply(200, std::move(lines));
    };
    co_return co_await node.async_read(list, use_awaitable);
}

inline asio::awaitable<response> watch(node_type& node, std::uint64_t cursor) {
    const auto knows = [cursor](const store& s) { return s.changes.is_on() && cursor <= s.changes.cursor(); };
    const bool is_known =
        co_await node.async_read(knows, use_awaitable);  // the cursor may be from a node that is ahead
    if (!is_known) co_return reply(410, "unknown cursor: begin with POST /watch\n");
    const auto [error, page] =
        co_await async_follow(node, &store::changes, cursor, watch_max, lockstep::needs_leader, with_error);
    if (error && error != errc::timed_out) co_return reply(error);  // with needs_leader, a time-out means no change
    if (page.missed) co_return reply(410, "the cursor is too old: begin again with POST /watch\n");
    std::string lines = to_string(page.cursor) + '\n';
    for (const auto& [key, revision] : page.events) lines += to_string(revision) + ' ' + key + '\n';
    co_return reply(200, std::move(lines));
}

/// For scripts that ask on the clients' port. Your own service can leave this to the operator's port.
inline asio::awaitable<response> describe(node_type& node, const request& r) {
    if (r.target() == "/status") {
        const lockstep::cluster_status s = co_await node.async_status(use_awaitable);
        co_return reply(200, "leader " + to_string(s.leader.value) + "\napplied " + to_string(s.applied.value) +
                                 "\nlog_base " + to_string(s.log_base.value) + "\ninstalls " + to_string(s.installs));
    }
    const lockstep::cluster_metrics metrics = co_await node.async_metrics(use_awaitable);
    response text = reply(200, lockstep::metrics_text(metrics));
    text.set(http::field::content_type, "text/plain; version=0.0.4");
    co_return text;
}

inline asio::awaitable<response> route(node_type& node, const request& r) try {
    if (r.target() == "/sessions" && r.method() == http::verb::post) {
        const lockstep::client_id session = co_await node.async_open_session(use_awaitable);
        co_return reply(201, to_string(session.value) + '\n');
    }
    if ((r.target() == "/status" || r.target() == "/metrics") && r.method() == http::verb::get)
        co_return co_await describe(node, r);
    if (r.target() == "/watch" && r.method() == http::verb::post) co_return co_await begin_watch(node);
    if (r.target().starts_with("/watch/") && r.method() == http::verb::get)
        co_return co_await watch(node, number("cursor", r.target().substr(7)));
    if (!r.target().starts_with("/keys/")) co_return reply(404);
    const store::command c{std::string(r.target().substr(6))};
    if (r.method() == http::verb::put || r.method() == http::verb::delete_) co_return co_await change(node, r, c);
    if (r.method() != http::verb::get) co_return reply(405);
    const auto look_up = [key = c.key](const store& s) { return s.get(key); };
    store::entry found = co_await node.async_read(look_up, use_awaitable);
    co_return reply(found.revision != 0 ? 200 : 404, std::move(found.value), found.revision);
} catch (const boost::system::system_error& failed) {
    co_return reply(failed.code());
} catch (const std::invalid_argument& bad) {
    co_return reply(400, bad.what() + std::string("\n"));
}

}  // namespace kv
