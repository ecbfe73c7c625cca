// The `kernel_events` of a real node: inotify, read in the event loop of an io_context.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/concepts/kernel_events.hpp>
#include <lockstep/os/posix_file_system.hpp>

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>

#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep {

class linux_kernel_events {
public:
    static constexpr std::size_t read_bytes_max = 64 * 1024;  ///< per read(); `ready` is called again for the rest

    explicit linux_kernel_events(boost::asio::io_context& context) : context_(context) {}
    linux_kernel_events(const linux_kernel_events&) = delete;
    linux_kernel_events& operator=(const linux_kernel_events&) = delete;
    ~linux_kernel_events() { stop(); }

    /// Errors: instance_limit, too_many_open_files.
    LOCKSTEP_LAZY_DECL result<> start(unique_function<void()> ready);
    /// Fails with halted after stop() or a `broken` event.
    LOCKSTEP_DECL result<watch_id> add(const os::posix_file_system::directory& dir);
    LOCKSTEP_DECL result<watch_id> add_file(const os::posix_file_system::directory& dir, std::string_view name);
    LOCKSTEP_DECL void remove(watch_id id);
    /// If the inotify descriptor fails, it is closed, and one `broken` event is returned.
    LOCKSTEP_LAZY_DECL std::vector<kernel_event> read();
    LOCKSTEP_DECL void stop();

private:
    /// The state that pending waits access. They hold a weak_ptr, so they do nothing after stop().
    struct owner {
        unique_function<void()> ready;
        bool wait_failed = false;
        bool waits = false;  ///< waiting for inotify events
        bool waits_for_mounts = false;
        bool mounts_changed = false;
        bool notified = false;  ///< `ready` was called, and read() was not called since

        void notify() {
            if (!std::exchange(notified, true)) ready();
        }
    };
    LOCKSTEP_LAZY_DECL void wait();
    LOCKSTEP_LAZY_DECL void wait_for_mounts();

    boost::asio::io_context& context_;
    std::optional<boost::asio::posix::stream_descriptor> descriptor_;
    std::optional<boost::asio::posix::stream_descriptor> mounts_;  ///< the mount table; empty without /proc
    std::shared_ptr<owner> owner_;
};

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/os/impl/linux_kernel_events.ipp>
#endif
