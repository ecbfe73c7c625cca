// The policies from which `cluster` and `shared_folder` can make a node.
#pragma once

#include <lockstep/concepts/policies.hpp>
#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/embed/hosting.hpp>
#include <lockstep/embed/option_checks.hpp>
#include <lockstep/os/asio_runtime.hpp>
#include <lockstep/transport/stream_transport.hpp>

#include <concepts>

namespace lockstep {

/// The node creates all policy objects itself. Runtime and observer are those of standard_policies.
template <class P>
concept cluster_policies = member_policies<P> && std::same_as<typename P::runtime, asio_runtime> &&
    std::same_as<typename P::observer, handler_observer> && std::default_initializable<typename P::file_system> &&
    std::constructible_from<typename P::byte_streams, asio_runtime&>;

namespace embed {

template <cluster_policies P>
inline constexpr policy_traits traits_of{
    .has_keys = carries_joins<typename P::transport> && secure_streams<typename P::byte_streams>,
    .has_host_ports =
        std::derived_from<typename P::transport, stream_transport<asio_runtime, typename P::byte_streams>>};

}  // namespace embed
}  // namespace lockstep
