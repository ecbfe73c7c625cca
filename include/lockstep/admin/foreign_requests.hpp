// Recognises requests that a browser sends to the admin port for a page of another site.
#pragma once

#include <boost/asio/ip/address.hpp>
#include <boost/beast/core/string.hpp>

#include <algorithm>
#include <string>
#include <vector>

namespace lockstep::detail {

/// Whether the page that made a request came from another server than the request's `host`.
inline bool is_foreign_origin(const std::string& origin, const std::string& host) {
    return !boost::beast::iequals(origin, "http://" + host) && !boost::beast::iequals(origin, "https://" + host);
}

/// Whether the Host header has a name that a site could own, other than `own_names`. A site can make its name resolve
/// to 127.0.0.1, and its pages then have the same origin as the admin port. No site owns an IP address or a name
/// without a dot.
inline bool is_foreign_host(const std::string& host, const std::vector<std::string>& own_names) {
    const bool has_brackets = host.starts_with('[');
    const std::string name = has_brackets ? host.substr(1, host.find(']') - 1) : host.substr(0, host.rfind(':'));
    if (!name.contains('.')) return false;
    boost::system::error_code not_an_address;
    boost::asio::ip::make_address(name, not_an_address);
    const auto is_name = [&](const std::string& own) { return boost::beast::iequals(own, name); };
    return not_an_address && std::ranges::none_of(own_names, is_name);
}

}  // namespace lockstep::detail
