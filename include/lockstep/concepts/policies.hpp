// The types that a node is built from: `member_policies` for a replicated state machine, `policies` for a folder.
#pragma once

#include <lockstep/concepts/byte_streams.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/kernel_events.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/observer.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/concepts/watcher.hpp>

#include <cstdint>
#include <string>
#include <type_traits>

namespace lockstep {

/// The watcher that the user selected.
enum class watcher_choice : std::uint8_t { automatic, inotify, polling };

// The node creates these three policies. It passes lvalues, which outlive the policy.

template <class P>
concept constructs_transport =
    std::is_constructible_v<typename P::transport, typename P::runtime&, typename P::byte_streams&>;

/// The string is the path of the state directory.
template <class P>
concept constructs_log_storage =
    std::is_constructible_v<typename P::log_storage, typename P::runtime&, typename P::file_system&, std::string&>;

template <class P>
concept constructs_watcher =
    std::is_constructible_v<typename P::watcher, typename P::runtime&, typename P::file_system&,
                            typename P::kernel_events&, watcher_choice&>;

/// The user creates these objects and passes them by reference. They must outlive the node:
///   runtime, file_system, byte_streams, observer
template <class P>
concept member_policies =
    runtime<typename P::runtime> && file_system<typename P::file_system> && byte_streams<typename P::byte_streams> &&
    transport<typename P::transport> && constructs_transport<P> && log_storage<typename P::log_storage> &&
    constructs_log_storage<P> && observer<typename P::observer>;

/// A folder node also takes a kernel_events by reference.
template <class P>
concept policies = member_policies<P> && kernel_events<typename P::kernel_events, typename P::file_system::directory> &&
                   watcher<typename P::watcher, typename P::file_system::directory> && constructs_watcher<P>;

}  // namespace lockstep
