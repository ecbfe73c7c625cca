// POST /untrack: stops replicating the paths that an ignore rule matches. API: docs/http_api.md.
#pragma once

#include <lockstep/folder/http/admin_hooks.hpp>
#include <lockstep/folder/http/admin_route.hpp>

#include <utility>

namespace lockstep::detail {

/// Lifetime: `hooks` must outlive the route.
inline admin_route untrack_route(const admin_hooks& hooks) {
    auto react = [&hooks](const query& given, const http_request& asked) -> admin_reaction {
        if (!hooks.untrack) return admin_answer::failure(http_status::not_implemented, "this server untracks no paths");
        // Ignoring a path in the body would untrack all paths.
        if (!asked.body().empty()) return bad_request("/untrack takes no body: send ?path=PATH");
        const result<> begun = hooks.untrack(given.path());
        if (begun) return ok_answer();
        if (begun.error() == errc::not_found)
            return admin_answer::failure(http_status::not_found, given.path() + " is not replicated");
        return busy_answer();
    };
    return {"/untrack", http_verb::post, admin_route::access::socket, {"path"}, std::move(react)};
}

}  // namespace lockstep::detail
