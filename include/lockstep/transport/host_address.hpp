// The address of a group's member, which names the host that runs it.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/parse_number.hpp>

#include <optional>
#include <string>
#include <string_view>

namespace lockstep {

namespace detail {
inline constexpr std::string_view host_address_prefix = "host:";
}

/// The address of a member that runs on `host`, such as "host:3". It stays valid if the host moves in the network.
inline std::string on_host(node_id host) {
    return std::string(detail::host_address_prefix) + std::to_string(host.value);
}

namespace detail {

/// The inverse of on_host(). Empty for any other text, and for the id 0.
inline std::optional<node_id> host_of(std::string_view address) {
    if (!address.starts_with(host_address_prefix)) return std::nullopt;
    address.remove_prefix(host_address_prefix.size());
    const auto id = parse_number<std::uint64_t>(address);
    if (!id || address.starts_with('0')) return std::nullopt;
    return node_id(*id);
}

}  // namespace detail
}  // namespace lockstep
