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

namespace lockstep {

/// The user creates these objects and passes them by reference. They must outlive the node:
///   runtime, file_system, byte_streams, observer
///
/// The node creates these policies, with the following constructor arguments:
///   transport    (runtime&, byte_streams&)
///   log_storage  (runtime&, file_system&, std::string state_directory)
template <class P>
concept member_policies =
    runtime<typename P::runtime> && file_system<typename P::file_system> && byte_streams<typename P::byte_streams> &&
    transport<typename P::transport> && log_storage<typename P::log_storage> && observer<typename P::observer>;

/// A folder node also takes a kernel_events by reference, and creates
///   watcher      (runtime&, file_system&, kernel_events&, watcher_choice)
template <class P>
concept policies = member_policies<P> && kernel_events<typename P::kernel_events, typename P::file_system::directory> &&
    watcher<typename P::watcher, typename P::file_system::directory>;

/// The watcher that the user selected.
enum class watcher_choice : std::uint8_t { automatic, inotify, polling };

}  // namespace lockstep
