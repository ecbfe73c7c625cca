// GET /why: how one path stands on this node. API: docs/http_api.md.
#pragma once

#include <lockstep/folder/http/admin_hooks.hpp>
#include <lockstep/folder/http/history_json.hpp>
#include <lockstep/folder/http/history_source.hpp>
#include <lockstep/folder/node/path_explanation.hpp>

#include <boost/json/serialize.hpp>

#include <cstddef>
#include <string>
#include <utility>

namespace lockstep::detail {

inline boost::json::object to_json_object(const path_explanation& about) {
    static constexpr const char* states[] = {"in_sync",    "sending", "arriving", "ignored", "skipped",
                                             "unwritable", "held",    "removed",  "unknown", "outside"};
    boost::json::object out;
    put_path(out, "path", about.path);
    out["state"] = states[static_cast<std::size_t>(about.state)];
    out["reason"] = json_text(about.reason);
    out["last"] = about.last ? boost::json::value(to_json_object(*about.last)) : boost::json::value();
    out["rule"] = nullptr;
    if (about.rule)
        out["rule"] = boost::json::object{{"line", about.rule->line}, {"pattern", json_text(about.rule->pattern)}};
    boost::json::array& behind = out["behind"].emplace_array();
    for (const node_id node : about.behind) behind.emplace_back(node.value);
    return out;
}

/// Lifetime: `hooks` must outlive the route.
inline admin_route why_route(const admin_hooks& hooks) {
    auto react = [&hooks](const query& given, const http_request&) -> admin_reaction {
        if (!hooks.why) return admin_answer::failure(http_status::not_implemented, "this server explains no paths");
        return plain_wait([&hooks, path = given.path()](answer_taker take) {
            hooks.why(path, [send = std::move(take)](const path_explanation& about) {
                send({http_status::ok, boost::json::serialize(to_json_object(about))});
            });
        });
    };
    return {"/why", http_verb::get, admin_route::access::token, {"path"}, std::move(react)};
}

}  // namespace lockstep::detail
