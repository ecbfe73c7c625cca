// Checks the token that a request for contents or history must have on a port.
#pragma once

#include <lockstep/base/hmac.hpp>

#include <boost/beast/core/string.hpp>

#include <algorithm>
#include <string_view>

namespace lockstep::detail {

/// Whether the value of an Authorization header has this token. Nothing matches an empty token. The time does not depend
/// on where the two differ.
inline bool has_token(std::string_view authorization, std::string_view token) {
    constexpr std::string_view scheme = "Bearer ";
    if (token.empty() || !boost::beast::iequals(authorization.substr(0, scheme.size()), scheme)) return false;
    authorization.remove_prefix(std::min(authorization.find_first_not_of(' ', scheme.size()), authorization.size()));
    return is_same_secret(as_bytes(authorization), as_bytes(token));
}

}  // namespace lockstep::detail
