// Decides what the admin server answers to each request. Does no I/O. API: docs/http_api.md.
#pragma once

#include <lockstep/admin/admin_request.hpp>
#include <lockstep/admin/foreign_requests.hpp>
#include <lockstep/admin/request_parameters.hpp>
#include <lockstep/cluster/http/member_routes.hpp>
#include <lockstep/folder/http/admin_hooks.hpp>
#include <lockstep/folder/http/admin_route.hpp>
#include <lockstep/folder/http/announce_route.hpp>
#include <lockstep/folder/http/base_route.hpp>
#include <lockstep/folder/http/bearer_token.hpp>
#include <lockstep/folder/http/event_routes.hpp>
#include <lockstep/folder/http/history_routes.hpp>
#include <lockstep/folder/http/lock_route.hpp>
#include <lockstep/folder/http/metrics_text.hpp>
#include <lockstep/folder/http/page_sessions.hpp>
#include <lockstep/folder/http/probe_answers.hpp>
#include <lockstep/folder/http/status_json.hpp>
#include <lockstep/folder/http/tree_routes.hpp>
#include <lockstep/folder/http/untrack_route.hpp>
#include <lockstep/folder/http/verify_route.hpp>
#include <lockstep/folder/http/why_route.hpp>
#include <lockstep/folder/http/withheld_routes.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

class admin_routes {
public:
    using reaction = admin_reaction;

    explicit admin_routes(admin_hooks hooks) : hooks_(std::move(hooks)) {
        *history_ = {hooks_.history, hooks_.directory};
        add(history_routes(history_));
        add(tree_routes(history_));
        routes_.push_back(event_route(history_));
        routes_.push_back(base_route(history_));
        routes_.push_back(untrack_route(hooks_));
        routes_.push_back(release_route(hooks_));
        routes_.push_back(withhold_route(hooks_));
        routes_.push_back(announce_route(hooks_));
        routes_.push_back(why_route(hooks_));
        routes_.push_back(verify_route(hooks_));
        routes_.push_back(locks_.route(hooks_.locks));
        add(holder_routes(hooks_.locks));
    }

    /// Answers that are under way no longer use the node.
    void stop() {
        history_->reader = nullptr;
        locks_.stop();
    }

    void add(std::vector<admin_route> routes) {
        for (admin_route& route : routes) routes_.push_back(std::move(route));
    }

    void allow_host(std::string name) { host_names_.push_back(std::move(name)); }
    void set_token(std::string token) { token_ = std::move(token); }
    node_status status() const { return hooks_.status(); }
    page_sessions& sessions() noexcept { return sessions_; }

    /// An `admin_wait` refers to this object.
    reaction react(const http_request& asked, admin_caller caller) {
        using verb = boost::beast::http::verb;
        const auto [path, parameters] = split_target(asked);
        if (caller == admin_caller::monitor && !is_for_monitors(path))
            return admin_answer::failure(http_status::not_found, "no such page; use /metrics, /healthz or /readyz");
        const auto route = std::ranges::find(routes_, path, &admin_route::path);
        const access needs = route != routes_.end() ? route->needs : access_of_other(path);
        if (auto refused = guard(asked, path, caller, needs)) return std::move(*refused);
        if (!is_for_kind(path)) return admin_answer::failure(http_status::conflict, refusal_of(node_kind()));
        if (route != routes_.end()) return follow(*route, asked, parameters);
        if (path == "/status" || is_for_monitors(path)) {
            if (!is_method(asked, verb::get)) return wrong_method(verb::get);
            const node_status now = hooks_.status();
            if (path == "/metrics") return metrics_answer(metrics_text(now));
            if (path == "/readyz") return readiness_of(now);
            return path == "/status" ? admin_answer{http_status::ok, to_json(now)} : health_of(now);
        }
        const bool accepts = path == "/accept-removals", restores = path == "/restore-removals";
        if (path != "/barrier" && !accepts && !restores && !member_routes::has(path))
            return admin_answer::failure(
                http_status::not_found,
                "no such page; use /status, /healthz, /barrier, /accept-removals or /restore-removals");
        if (!is_method(asked, verb::post)) return wrong_method(verb::post);
        if (path == "/barrier") return barrier(parameters, asked.body());
        if (member_routes::has(path)) return members_.react(path, parameters, asked.body());
        // Ignoring "?path=x" would decide all paths.
        if (asked.target() != path) return bad_request(path + " takes no query: send the path as the body");
        return decide_removals(asked.body(), accepts ? removal_choice::accept : removal_choice::restore);
    }

private:
    using access = admin_route::access;

    static reaction follow(const admin_route& route, const http_request& asked, const std::string& text) {
        if (!is_method(asked, route.method)) return wrong_method(route.method);
        query given;
        if (const std::string wrong = given.read(text, route.parameters); !wrong.empty()) return bad_request(wrong);
        return route.react(given, asked);
    }

    member_kind node_kind() const { return hooks_.kind ? hooks_.kind() : member_kind::data; }
    /// Only a data member edits files, and a witness knows none.
    bool is_for_kind(const std::string& path) const {
        for (const char* edits : {"/accept-removals", "/history/purge", "/page-restore", "/page-resolve", "/untrack",
                                  "/withhold", "/announce-rights"})
            if (path == edits) return node_kind() == member_kind::data;
        for (const char* reads : {"/restore-removals", "/history", "/history/trim", "/log", "/tree", "/conflicts",
                                  "/base", "/file", "/copy", "/events", "/why", "/verify", "/release"})
            if (path == reads) return node_kind() != member_kind::witness;
        return true;
    }

    static bool is_for_monitors(const std::string& path) { return path == "/metrics" || is_probe(path); }

    /// For a path that is not in `routes_`. A port proves nobody's identity, so only the named paths are free.
    static access access_of_other(const std::string& path) {
        if (is_for_monitors(path)) return access::anybody;
        return path == "/invite" ? access::socket : access::token_unless_open;
    }

    bool is_open_cluster() { return hooks_.is_open_cluster && hooks_.is_open_cluster(); }

    /// The session of a page stands for the token only in requests that read.
    bool is_authorised(const http_request& asked) const {
        const std::string_view shown = asked["Authorization"];
        return has_token(shown, token_) || (is_method(asked, http_verb::get) && sessions_.has_session(shown));
    }

    /// The answer to a caller who may not send this request.
    std::optional<admin_answer> guard(const http_request& asked, const std::string& path, admin_caller caller,
                                      access needs) {
        const bool is_owner = caller == admin_caller::owner;
        if (needs == access::token_unless_open) needs = is_owner || is_open_cluster() ? access::anybody : access::token;
        if (const std::string why = is_owner ? "" : refusal(asked, path, caller, needs); !why.empty())
            return admin_answer::failure(http_status::forbidden, why);
        if (needs == access::session && !sessions_.has_session(asked["Authorization"]))
            return admin_answer::failure(http_status::forbidden, "to edit, open a new address from `lockstep page`");
        if (needs == access::token && !is_owner && !is_authorised(asked)) return without_token();
        return std::nullopt;
    }

    /// Why a port or another user gets no answer to this request, whatever secret it has. Empty if there is no reason.
    std::string refusal(const http_request& asked, const std::string& path, admin_caller caller, access needs) {
        namespace http = boost::beast::http;
        if (caller == admin_caller::other_user) return other_user_refusal;
        const bool is_for_page =
            is_method(asked, http_verb::get) || path == "/page-session" || needs == access::session;
        if (caller == admin_caller::viewer && !is_for_page) return "this port serves the page, and takes no commands";
        if (needs == access::socket) return path + " is answered only on the node's Unix socket";
        if (change_at(path) && (caller != admin_caller::loopback || !port_takes_change(path)))
            return path + " is answered only on the node's Unix socket, and on a loopback port in an open cluster";
        const std::string host(asked[http::field::host]), origin(asked[http::field::origin]);
        const bool is_local = caller == admin_caller::loopback || caller == admin_caller::viewer;
        const bool needs_secret = needs != access::anybody;
        const bool checks_host = needs_secret || (is_local && !is_probe(path));
        if (checks_host && is_foreign_host(host, host_names_))
            return "the Host " + host +
                   " is not a name of this node: use its IP address, or allow the name (--admin-host)";
        const bool has_origin = asked.count(http::field::origin) != 0;
        if ((needs_secret || asked.method() == http::verb::post) && has_origin && is_foreign_origin(origin, host))
            return "a page of another site may not send this request";
        return {};
    }

    /// /secure changes nothing in a cluster with keys. Its sender repeats it until every member has switched.
    bool port_takes_change(const std::string& path) {
        return path == "/secure" || (is_open_cluster() && !hooks_.status().members.list.empty());
    }

    /// A node gets its token only with its state. Until then a caller must try again, and not doubt the token.
    admin_answer without_token() {
        if (token_.empty() && hooks_.status)
            if (const node_status now = hooks_.status(); !now.works()) return health_of(now);
        return with_header(admin_answer::failure(http_status::unauthorized,
                                                 "send the token of this node as Authorization: Bearer TOKEN"),
                           "WWW-Authenticate", "Bearer");
    }

    admin_answer decide_removals(const std::string& path, removal_choice choice) {
        auto& decide = hooks_.removals;
        std::size_t paths = decide ? decide(path, choice) : 0;
        const std::string unescaped = path_shown_as(path);
        if (decide && paths == 0 && unescaped != path) paths = decide(unescaped, choice);
        return {http_status::ok, "{\"paths\":" + std::to_string(paths) + "}"};
    }

    reaction barrier(const std::string& parameters, const std::string& body) {
        request_parameters given;
        if (!given.read(parameters, body, {"timeout_ms", "all", "readers", "path", "search"}) ||
            given.timeout_ms > request_parameters::timeout_ms_max)
            return bad_request(
                "timeout_ms must be a number of milliseconds, and all and readers must be true or false");
        if (given.path.size() > 1 && given.path.ends_with('/')) given.path.pop_back();
        if (!folder::is_tree_path(given.path)) return bad_request(query::wrong_path);
        const barrier_scope scope = scope_with(given.all, given.readers);
        if (!hooks_.barrier) return bad_request("this node has no barrier");
        if (const std::string why = refusal_of(node_kind(), scope); !why.empty())
            return admin_answer::failure(http_status::conflict, why);
        return admin_wait([this, given, scope](unique_function<void(admin_answer)> answer) -> unique_function<void()> {
            auto done = [past = history_, send = std::move(answer)](const barrier_result& ended) {
                std::optional<log_index> index;
                if (past->reader) index = past->reader->range().newest;
                send(admin_answer{ended.ok ? http_status::ok : http_status::gateway_timeout, to_json(ended, index)});
            };
            const duration timeout = std::chrono::milliseconds(given.timeout_ms);
            return hooks_.barrier({given.path, given.search}, timeout, scope, std::move(done));
        });
    }

    admin_hooks hooks_;  ///< without those that `members_` has taken
    member_routes members_{{std::move(hooks_.invite), std::move(hooks_.change_members)}};
    std::vector<std::string> host_names_;
    std::string token_;
    page_sessions sessions_;
    lock_route locks_;
    shared_history history_ = std::make_shared<history_source>();
    std::vector<admin_route> routes_;
};

}  // namespace lockstep::detail
