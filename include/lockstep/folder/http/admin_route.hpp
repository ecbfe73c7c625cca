// Describes a route of the directory's admin server.
#pragma once

#include <lockstep/admin/admin_request.hpp>
#include <lockstep/folder/http/query.hpp>
#include <lockstep/folder/http/status_json.hpp>

#include <cstdint>
#include <string_view>
#include <vector>

namespace lockstep::detail {

/// The server checks the method, the token and the names of the parameters before it calls `react`.
struct admin_route {
    enum class access : std::uint8_t {
        anybody,            ///< only for an answer that names no file, to a request that changes nothing
        token_unless_open,  ///< like `token`, but free in an open cluster, where anybody can act as a member anyway
        token,              ///< on a port, the request needs the token. For every answer with contents or history
        socket,             ///< no port answers it
        session,            ///< only a page that has traded its ticket. The token does not count
    };
    std::string_view path;
    http_verb method = http_verb::get;  ///< GET also allows HEAD
    access needs = access::token;
    std::vector<std::string_view> parameters{};
    unique_function<admin_reaction(const query&, const http_request&)> react{};
};

}  // namespace lockstep::detail
