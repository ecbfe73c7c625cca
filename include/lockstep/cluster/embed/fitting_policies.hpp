// The policies from which `cluster` and `shared_folder` can make a node, and the messages for those that do not fit.
#pragma once

#include <lockstep/cluster/embed/hosting.hpp>
#include <lockstep/cluster/embed/option_checks.hpp>
#include <lockstep/concepts/policies.hpp>
#include <lockstep/concepts/secure_streams.hpp>
#include <lockstep/os/asio_runtime.hpp>
#include <lockstep/transport/stream_transport.hpp>

#include <concepts>

namespace lockstep {

class tls_streams;

/// The node creates all policy objects itself. Runtime and observer are those of standard_policies.
template <class P>
concept cluster_policies =
    member_policies<P> && std::same_as<typename P::runtime, asio_runtime> &&
    std::same_as<typename P::observer, handler_observer> && std::default_initializable<typename P::file_system> &&
    std::constructible_from<typename P::byte_streams, asio_runtime&>;

template <class P>
concept folder_policies =
    cluster_policies<P> && policies<P> && std::constructible_from<typename P::kernel_events, boost::asio::io_context&>;

namespace embed {

template <class P>
concept has_stream_transport =
    std::derived_from<typename P::transport, stream_transport<asio_runtime, typename P::byte_streams>>;

template <cluster_policies P>
inline constexpr policy_traits traits_of{
    .has_keys = carries_joins<typename P::transport> && secure_streams<typename P::byte_streams>,
    .has_host_ports = has_stream_transport<P>,
    .uses_tcp = has_stream_transport<P> && (std::derived_from<typename P::byte_streams, asio_streams> ||
                                            std::derived_from<typename P::byte_streams, tls_streams>)};

template <class P>
concept keeps_standard_parts =
    std::same_as<typename P::runtime, asio_runtime> && std::same_as<typename P::observer, handler_observer>;

/// Fails to compile, with one message about the first policy that does not fit.
template <class P>
void reject_cluster_policies() {
    constexpr bool fits = cluster_policies<P>;
    if constexpr (!keeps_standard_parts<P>)
        static_assert(fits, "policies must derive from standard_policies, and keep its runtime and its observer: see "
                            "docs/concepts/README.md");
    else if constexpr (!file_system<typename P::file_system>)
        static_assert(file_system<typename P::file_system>,
                      "the policy file_system does not fit: see docs/concepts/file_system.md");
    else if constexpr (!std::default_initializable<typename P::file_system>)
        static_assert(fits, "the policy file_system needs a default constructor: see docs/concepts/file_system.md");
    else if constexpr (!byte_streams<typename P::byte_streams>)
        static_assert(byte_streams<typename P::byte_streams>,
                      "the policy byte_streams does not fit: see docs/concepts/byte_streams.md");
    else if constexpr (!std::constructible_from<typename P::byte_streams, asio_runtime&>)
        static_assert(fits, "the policy byte_streams needs a constructor (runtime&): see "
                            "docs/concepts/byte_streams.md");
    else if constexpr (!transport<typename P::transport>)
        static_assert(transport<typename P::transport>,
                      "the policy transport does not fit: see docs/concepts/transport.md");
    else if constexpr (!constructs_transport<P>)
        static_assert(fits, "the policy transport needs a constructor (runtime&, byte_streams&): see "
                            "docs/concepts/transport.md");
    else if constexpr (!log_storage<typename P::log_storage>)
        static_assert(log_storage<typename P::log_storage>,
                      "the policy log_storage does not fit: see docs/concepts/log_storage.md");
    else
        static_assert(fits, "the policy log_storage needs a constructor (runtime&, file_system&, std::string): see "
                            "docs/concepts/log_storage.md");
}

template <class P>
void reject_folder_policies() {
    constexpr bool fits = folder_policies<P>;
    if constexpr (!cluster_policies<P>) reject_cluster_policies<P>();
    else if constexpr (!kernel_events<typename P::kernel_events, typename P::file_system::directory>)
        static_assert(kernel_events<typename P::kernel_events, typename P::file_system::directory>,
                      "the policy kernel_events does not fit: see docs/concepts/kernel_events.md");
    else if constexpr (!std::constructible_from<typename P::kernel_events, boost::asio::io_context&>)
        static_assert(fits, "the policy kernel_events needs a constructor (io_context&): see "
                            "docs/concepts/kernel_events.md");
    else if constexpr (!watcher<typename P::watcher, typename P::file_system::directory>)
        static_assert(watcher<typename P::watcher, typename P::file_system::directory>,
                      "the policy watcher does not fit: see docs/concepts/watcher.md");
    else
        static_assert(fits, "the policy watcher needs a constructor (runtime&, file_system&, kernel_events&, "
                            "watcher_choice): see docs/concepts/watcher.md");
}

// Use these as the condition of an `if constexpr` around the node. They name the failing function without calling it,
// so they remain constant expressions, and the compiler prints no further error.

template <class P>
constexpr bool check_cluster_policies() {
    if constexpr (!cluster_policies<P>) static_cast<void>(&reject_cluster_policies<P>);
    return cluster_policies<P>;
}

template <class P>
constexpr bool check_folder_policies() {
    if constexpr (!folder_policies<P>) static_cast<void>(&reject_folder_policies<P>);
    return folder_policies<P>;
}

}  // namespace embed
}  // namespace lockstep
