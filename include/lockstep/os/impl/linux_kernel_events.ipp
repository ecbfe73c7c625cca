#pragma once

#include <lockstep/os/descriptor.hpp>
#include <lockstep/os/linux_kernel_events.hpp>

#include <boost/asio/error.hpp>

#include <cerrno>
#include <cstring>
#include <memory>
#include <string>
#include <utility>

#include <fcntl.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

namespace lockstep {
namespace detail {

/// Finds out why inotify_init1 failed. EMFILE means that either the limit of inotify instances or that of open files is
/// reached. In the second case, opening another file fails too.
inline error_code instance_error(int error) noexcept {
    if (error == ENFILE) return errc::too_many_open_files;
    if (error != EMFILE) return {error, boost::system::system_category()};
    const os::descriptor other(::open("/dev/null", O_RDONLY | O_CLOEXEC));
    return !other && errno == EMFILE ? errc::too_many_open_files : errc::instance_limit;
}

/// Converts the errno of inotify_add_watch.
inline error_code watch_error(int error) noexcept {
    switch (error) {
        case ENOSPC: return errc::watch_limit;
        case ENFILE: return errc::too_many_open_files;
        case ENOENT: return errc::not_found;
        case ENOTDIR: return errc::not_a_directory;
        case EACCES: return errc::permission_denied;
        default: return {error, boost::system::system_category()};
    }
}

inline kernel_event event_without_watch(event_kind kind) { return {.watch = -1, .kind = kind, .name = {}}; }

/// Converts an inotify event. If several bits of its mask are set, the first one in `kinds` counts.
inline std::optional<kernel_event> translate(const inotify_event& from, const char* name) {
    static constexpr struct {
        std::uint32_t bit;
        event_kind kind;
    } kinds[] = {{IN_Q_OVERFLOW, event_kind::overflow},      {IN_UNMOUNT, event_kind::unmounted},
                 {IN_IGNORED, event_kind::ignored},          {IN_CREATE, event_kind::created},
                 {IN_MOVED_FROM, event_kind::moved_from},    {IN_MOVED_TO, event_kind::moved_to},
                 {IN_DELETE, event_kind::removed},           {IN_CLOSE_WRITE, event_kind::closed_write},
                 {IN_MODIFY, event_kind::modified},          {IN_ATTRIB, event_kind::attributes},
                 {IN_DELETE_SELF, event_kind::self_removed}, {IN_MOVE_SELF, event_kind::self_moved}};
    for (const auto& known : kinds) {
        if ((from.mask & known.bit) == 0) continue;
        return kernel_event{.watch = from.wd,
                            .kind = known.kind,
                            .is_directory = (from.mask & IN_ISDIR) != 0,
                            .cookie = from.cookie,
                            .name = from.len > 0 ? name : ""};
    }
    return std::nullopt;
}

}  // namespace detail

LOCKSTEP_LAZY_DECL result<> linux_kernel_events::start(unique_function<void()> ready) {
    const int fd = ::inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    if (fd < 0) return detail::instance_error(errno);
    boost::asio::posix::stream_descriptor descriptor(context_);
    boost::system::error_code refused;
    descriptor.assign(fd, refused);
    if (refused) {
        ::close(fd);
        return refused;
    }
    descriptor_.emplace(std::move(descriptor));
    owner_ = std::make_shared<owner>(owner{std::move(ready)});
    const int list = ::open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC);
    if (list >= 0) {
        mounts_.emplace(context_);
        mounts_->assign(list, refused);
        if (refused) {
            ::close(list);
            mounts_.reset();
        }
    }
    wait();
    wait_for_mounts();
    return {};
}

/// Waits for changes of the mount table. poll() reports each change once, without reading the file.
LOCKSTEP_LAZY_DECL void linux_kernel_events::wait_for_mounts() {
    if (!mounts_ || std::exchange(owner_->waits_for_mounts, true)) return;
    mounts_->async_wait(boost::asio::posix::stream_descriptor::wait_error,
                        [weak = std::weak_ptr(owner_)](boost::system::error_code error) {
                            const auto self = weak.lock();
                            if (!self || error) return;
                            self->waits_for_mounts = false;
                            self->mounts_changed = true;
                            self->notify();
                        });
}

LOCKSTEP_LAZY_DECL void linux_kernel_events::wait() {
    if (std::exchange(owner_->waits, true)) return;
    descriptor_->async_wait(boost::asio::posix::stream_descriptor::wait_read,
                            [weak = std::weak_ptr(owner_)](boost::system::error_code error) {
                                const auto self = weak.lock();
                                if (!self || error == boost::asio::error::operation_aborted) return;
                                self->waits = false;
                                self->wait_failed = bool(error);
                                self->notify();  // the `ready` callback calls read(), which reports any error
                            });
}

LOCKSTEP_DECL result<watch_id> linux_kernel_events::add(const os::posix_file_system::directory& dir) {
    static constexpr std::uint32_t mask = IN_CREATE | IN_MODIFY | IN_CLOSE_WRITE | IN_ATTRIB | IN_MOVED_FROM |
                                          IN_MOVED_TO | IN_DELETE | IN_DELETE_SELF | IN_MOVE_SELF | IN_ONLYDIR;
    if (!descriptor_) return make_error_code(errc::halted);
    // Use the descriptor instead of the path, which may belong to another directory by now.
    const std::string path = "/proc/self/fd/" + std::to_string(dir.native_handle());
    const int watch = ::inotify_add_watch(descriptor_->native_handle(), path.c_str(), mask);
    if (watch < 0) return detail::watch_error(errno);
    return watch_id{watch};
}

LOCKSTEP_DECL result<watch_id> linux_kernel_events::add_file(const os::posix_file_system::directory& dir,
                                                             std::string_view name) {
    // Each write also causes an event for the directory. The kernel cannot merge alternating file and directory events,
    // so they could fill its queue. IN_ONESHOT limits the file watch to one event.
    static constexpr std::uint32_t mask = IN_MODIFY | IN_CLOSE_WRITE | IN_ATTRIB | IN_ONESHOT;
    if (!descriptor_) return make_error_code(errc::halted);
    const std::string text(name);
    const os::descriptor file(::openat(dir.native_handle(), text.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
    if (!file) return detail::watch_error(errno);
    // Watch only regular files. If the name is now a directory, this watch would replace the directory's own.
    struct stat found{};
    if (::fstat(file.get(), &found) != 0 || !S_ISREG(found.st_mode)) return make_error_code(errc::not_found);
    const std::string path = "/proc/self/fd/" + std::to_string(file.get());
    const int watch = ::inotify_add_watch(descriptor_->native_handle(), path.c_str(), mask);
    if (watch < 0) return detail::watch_error(errno);
    return watch_id{watch};
}

LOCKSTEP_DECL void linux_kernel_events::remove(watch_id id) {
    if (descriptor_) ::inotify_rm_watch(descriptor_->native_handle(), static_cast<int>(id));
}

LOCKSTEP_LAZY_DECL std::vector<kernel_event> linux_kernel_events::read() {
    std::vector<kernel_event> events;
    if (!descriptor_) return events;
    owner_->notified = false;
    if (std::exchange(owner_->mounts_changed, false)) events.push_back(detail::event_without_watch(event_kind::mounts));
    alignas(inotify_event) char buffer[read_bytes_max];
    ssize_t got = 0;
    do got = ::read(descriptor_->native_handle(), buffer, sizeof buffer);
    while (got < 0 && errno == EINTR);
    const bool nothing_yet = got < 0 && errno == EAGAIN;
    if (owner_->wait_failed || (got <= 0 && !nothing_yet)) {
        // Waiting again would return at once, in an endless loop.
        descriptor_.reset();
        events.push_back(detail::event_without_watch(event_kind::broken));
        return events;
    }
    for (ssize_t at = 0; at < got;) {
        inotify_event head;
        std::memcpy(&head, buffer + at, sizeof head);
        if (auto event = detail::translate(head, buffer + at + sizeof head)) events.push_back(std::move(*event));
        at += static_cast<ssize_t>(sizeof head + head.len);
    }
    wait();
    wait_for_mounts();
    return events;
}

LOCKSTEP_DECL void linux_kernel_events::stop() {
    owner_.reset();
    descriptor_.reset();
    mounts_.reset();
}

}  // namespace lockstep
