#include "routes.hpp"

#include "json.hpp"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/use_awaitable.hpp>

#include <stdexcept>

namespace sql {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
namespace json = boost::json;
using asio::awaitable, asio::use_awaitable, http::status, lockstep::errc;

awaitable<outcome> submit(node& n, const json::object& body, bool has_newer_functions) {
    store::command command = statements_in(body, "statements");
    for (statement& s : command) s.has_newer_functions = has_newer_functions;
    if (!body.contains("session") && !body.contains("request"))
        co_return co_await n.async_apply(command, use_awaitable);
    const lockstep::request_id once{lockstep::client_id(number_in(body, "session")), number_in(body, "request")};
    co_return co_await n.async_apply_once(once, command, use_awaitable);
}

/// During an upgrade, the node refuses a command of the new version, and does not send it.
awaitable<outcome> submit_in_common_version(node& n, const json::object& body) {
    try {
        co_return co_await submit(n, body, /*has_newer_functions=*/true);
    } catch (const boost::system::system_error& failed) {
        if (failed.code() != errc::newer_format) throw;
    }
    co_return co_await submit(n, body, /*has_newer_functions=*/false);
}

awaitable<response> execute(node& n, std::string_view text) {
    const json::object body = parse_object(text, {"statements", "session", "request"});
    const outcome done = co_await submit_in_common_version(n, body);
    if (done.error) co_return failure(status::unprocessable_entity, *done.error);
    json::array results;
    for (const result& r : done.results) results.push_back(to_json(r));
    co_return success({{"results", results}});
}

awaitable<response> query(node& n, std::string_view text) {
    const statement wanted = to_statement(parse_object(text, {"sql", "parameters"}));
    const auto read = [wanted](const store& s) { return s.query(wanted); };
    const auto [error, done] = co_await n.async_read(read, asio::as_tuple(use_awaitable));
    if (error == errc::machine_failed) n.async_apply(store::command(), asio::detached);  // stops this node: see store
    if (error) throw boost::system::system_error(error);
    if (done.error) co_return failure(status::unprocessable_entity, *done.error);
    co_return success(to_json(done.results.front()));
}

awaitable<response> open_session(node& n, std::string_view text) {
    parse_object(text, {});
    const lockstep::client_id session = co_await n.async_open_session(use_awaitable);
    co_return success({{"session", session.value}});
}

awaitable<response> add_member(node& n, std::string_view text) {
    const json::object body = parse_object(text, {"id", "address", "replaces"});
    const lockstep::peer_address newcomer{lockstep::node_id(number_in(body, "id")), text_in(body, "address")};
    if (body.contains("replaces")) {
        const lockstep::node_id lost(number_in(body, "replaces"));
        co_await n.async_replace_member(lost, newcomer, use_awaitable);
    } else {
        co_await n.async_add_member(newcomer, use_awaitable);
    }
    co_return success({});
}

json::object describe(const lockstep::cluster_status& s) {
    json::array members;
    for (const lockstep::member_info& m : s.members)
        members.push_back({{"id", m.id.value}, {"address", m.address}, {"votes", m.votes}, {"reachable", m.reachable}});
    return {{"id", s.id.value},
            {"leader", s.leader.value},
            {"term", s.term.value},
            {"applied", s.applied.value},
            {"log_base", s.log_base.value},
            {"installs", s.installs},
            {"diverged", s.diverged.value},
            {"sqlite", sqlite3_libversion()},
            {"members", members}};
}

awaitable<response> report_status(node& n) {
    const lockstep::cluster_status now = co_await n.async_status(use_awaitable);
    co_return success(describe(now));
}

awaitable<response> list_requests() {
    co_return failure(status::not_found, "expected POST /execute, /query, /sessions or /members, or GET /status");
}

status status_of(const lockstep::error_code& error) {
    if (error == errc::outcome_unknown) return status::gateway_timeout;  // the only error that may have written
    if (error == errc::session_expired) return status::gone;
    if (error == errc::stale_request || error == errc::refused) return status::conflict;
    if (error == errc::invalid_argument || error == errc::address_invalid) return status::bad_request;
    return status::service_unavailable;
}

awaitable<response> dispatch(node& n, const request& r) {
    const auto is = [&r](http::verb method, const char* target) {
        return r.method() == method && r.target() == target;
    };
    if (is(http::verb::post, "/execute")) return execute(n, r.body());
    if (is(http::verb::post, "/query")) return query(n, r.body());
    if (is(http::verb::post, "/sessions")) return open_session(n, r.body());
    if (is(http::verb::post, "/members")) return add_member(n, r.body());
    if (is(http::verb::get, "/status")) return report_status(n);
    return list_requests();
}

}  // namespace

awaitable<response> route(node& n, const request& r) try {
    co_return co_await dispatch(n, r);
} catch (const boost::system::system_error& failed) {
    co_return failure(status_of(failed.code()), failed.code().message());
} catch (const std::invalid_argument& bad) {
    co_return failure(status::bad_request, bad.what());
}

}  // namespace sql
