// The `kernel_events` concept: notifications of changes in directories, such as inotify events.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/base/unique_function.hpp>

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep {

/// Identifies a watched directory inode. Adding the same inode again returns the same id. An id is not reused before
/// read() has returned its `ignored` event.
using watch_id = std::int64_t;

enum class event_kind : std::uint16_t {
    created = 1,       ///< a name was created, also by mkdir, link or symlink
    modified = 2,      ///< written or truncated
    closed_write = 3,  ///< a descriptor that was open for writing was closed
    attributes = 4,
    moved_from = 5,
    moved_to = 6,
    removed = 7,
    self_removed = 8,  ///< the watched directory itself was removed
    self_moved = 9,    ///< the watched directory itself was renamed
    ignored = 10,      ///< the kernel removed the watch
    overflow = 11,     ///< events were lost; `watch` is unused
    unmounted = 12,
    broken = 13,  ///< this instance delivers no more events; `watch` is unused
    mounts = 14,  ///< a mount or unmount happened somewhere, if the system reports it; `watch` is unused
};

struct kernel_event {
    watch_id watch = 0;
    event_kind kind = event_kind::created;
    bool is_directory = false;  ///< `name` is a directory
    std::uint32_t cookie = 0;   ///< the same for a moved_from and its moved_to
    std::string name;           ///< name in the watched directory; empty for the directory itself
};

/// Events of one instance arrive in kernel order. Identical adjacent events may be merged. Events are lost only if an
/// `overflow` or `broken` event says so.
///
/// All calls are made on the event loop. `ready` runs there once when events are waiting, and not again before read()
/// was called.
template <class K, class Directory>
concept kernel_events = requires(K& k, const Directory& dir, watch_id id, unique_function<void()> ready) {
    { k.start(std::move(ready)) } -> std::same_as<result<>>;  // errors: instance_limit, too_many_open_files
    { k.add(dir) } -> std::same_as<result<watch_id>>;         // error: watch_limit
    { k.remove(id) };
    { k.read() } -> std::same_as<std::vector<kernel_event>>;  // the waiting events, up to a limit; may be empty
    { k.stop() };
};

/// Optional: a `kernel_events` may watch a file itself, so that writes through any of its hard links are reported. The
/// watch delivers one event without a name (`modified`, `closed_write` or `attributes`), then `ignored`. If `name` is
/// not a regular file, add_file fails with not_found.
template <class K, class Directory>
concept file_events = requires(K& k, const Directory& dir, std::string_view name) {
    { k.add_file(dir, name) } -> std::same_as<result<watch_id>>;  // error: watch_limit
};

}  // namespace lockstep
