// The policies of the lower layer, `replicated` and `folder_node`, with an observer of your own.
// Most programs use `cluster` or `shared_folder` with standard_policies.hpp, which has the same parts.
#pragma once

#include <lockstep/concepts/policies.hpp>
#include <lockstep/os/asio_runtime.hpp>
#include <lockstep/os/asio_streams.hpp>
#include <lockstep/os/platform.hpp>
#include <lockstep/os/portable_file_system.hpp>
#include <lockstep/storage/wal.hpp>
#include <lockstep/transport/stream_transport.hpp>

#ifndef LOCKSTEP_PORTABLE
#include <lockstep/os/linux_kernel_events.hpp>
#include <lockstep/os/posix_file_system.hpp>
#include <lockstep/watch/selected_watcher.hpp>
#endif

namespace lockstep {

/// `folder_node<default_policies<my_observer>>`
template <class Observer>
struct default_policies {
    using runtime = asio_runtime;
    using byte_streams = asio_streams;
#ifdef LOCKSTEP_PORTABLE
    using file_system = os::portable_file_system;
#else
    using file_system = os::posix_file_system;
    using kernel_events = linux_kernel_events;
    using watcher = selected_watcher<runtime, file_system, kernel_events>;
#endif
    using transport = stream_transport<runtime, byte_streams>;
    using log_storage = storage::wal<runtime, file_system>;
    using observer = Observer;
};

}  // namespace lockstep
