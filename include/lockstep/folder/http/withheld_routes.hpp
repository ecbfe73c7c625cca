// POST /release and POST /withhold, for the files that a node withholds. API: docs/http_api.md.
#pragma once

#include <lockstep/folder/http/admin_hooks.hpp>
#include <lockstep/folder/http/admin_route.hpp>

#include <cstddef>
#include <string>
#include <utility>

namespace lockstep::detail {

inline admin_answer not_scanned_yet() {
    return admin_answer::failure(http_status::service_unavailable, "the node has not scanned its directory: try again");
}

/// Lifetime: `hooks` must outlive the route.
inline admin_route release_route(const admin_hooks& hooks) {
    auto react = [&hooks](const query& given, const http_request& asked) -> admin_reaction {
        if (!hooks.release) return admin_answer::failure(http_status::not_implemented, "this server releases no paths");
        // Ignoring a path in the body would release all paths.
        if (!asked.body().empty()) return bad_request("/release takes no body: send ?path=PATH");
        const result<std::size_t> count = hooks.release(given.path());
        if (!count) return not_scanned_yet();
        return admin_answer{http_status::ok, R"({"released":)" + std::to_string(*count) + "}"};
    };
    return {"/release", http_verb::post, admin_route::access::socket, {"path"}, std::move(react)};
}

/// Lifetime: `hooks` must outlive the route.
inline admin_route withhold_route(const admin_hooks& hooks) {
    auto react = [&hooks](const query&, const http_request&) -> admin_reaction {
        if (!hooks.withhold)
            return admin_answer::failure(http_status::not_implemented, "this server withholds nothing");
        if (!hooks.withhold()) return not_scanned_yet();
        return ok_answer();
    };
    return {"/withhold", http_verb::post, admin_route::access::socket, {}, std::move(react)};
}

}  // namespace lockstep::detail
