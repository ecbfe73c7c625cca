// The `watcher` concept: hints that something below a directory may have changed.
#pragma once

#include <lockstep/base/result.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep {

/// A path to scan. Paths are relative to the root, with components joined by '/'. The root is "".
struct hint {
    enum class kind : std::uint8_t {
        name,        ///< `path` was created, changed or removed; for the root: something was mounted below it
        directory,   ///< the attributes of `path`, or anything directly inside it, changed
        everything,  ///< anything may have changed: events were lost, or a periodic scan is due
    };
    kind what = kind::everything;
    std::string path;
    bool open_for_write = false;  ///< a program wrote to the file and, as far as known, still has it open
    bool removed = false;         ///< kind `name` only: `path` was removed or renamed away; false if unknown
    bool by_file = false;         ///< the hint comes from a file watch, which has now ended: see add_file()
    bool moved_here = false;      ///< kind `name` only: a program renamed something to this path. false if not known
    bool changed_again = false;   ///< with `moved_here`: the hint also stands for a later change of the path
    bool closed_write = false;    ///< a program closed the file, and could write to it until then; false if not known
    bool written = false;         ///< a program wrote to the file; false if not known
    std::vector<std::string> came_from{};  ///< with `moved_here`: the former paths, as far as they are known
    friend bool operator==(const hint&, const hint&) = default;
};

struct watcher_counters {
    std::uint64_t watches = 0;
    std::uint64_t events = 0;
    std::uint64_t overflows = 0;
    std::uint64_t polls = 0;
    bool polling = false;    ///< true if the watcher polls, by choice or as a fallback
    duration told_within{};  ///< the longest delay between a change and its hint when polling; 0 with kernel events
};

/// The result of add_file().
enum class file_watch : std::uint8_t {
    known,    ///< the file was already watched
    added,    ///< now watched; scan the file once more, because earlier changes were not reported
    refused,  ///< too many watches, or the file cannot be watched
};

struct watcher_callbacks {
    unique_function<void(std::vector<hint>)> hints;
    unique_function<void(std::string)> problem;  ///< a message for the operator, such as "no watches left"
};

/// A `watcher` reports where to scan; only a scan shows what changed. After each change below an added directory, a
/// hint that covers it follows within bounded time. Hints may also be wrong, repeated, merged or late.
///
/// Add a directory before listing it: a change after add() then shows in the listing or in a hint.
///
/// A watch follows the inode of its directory. After a rename the caller adds the directory again under its new path;
/// changes before that are reported under the old path.
///
/// flush(done): calls `done` after the hints for all changes that were made before the flush() call.
///
/// All calls and callbacks run on the event loop; no callback runs inside a call.
template <class W, class Directory>
concept watcher = requires(W& w, const W& cw, const std::string& path, const Directory& dir,
                           watcher_callbacks callbacks, unique_function<void(error_code)> done) {
    { w.start(dir, std::move(callbacks)) } -> std::same_as<result<>>;  // flush() may create marker files in `dir`
    { w.add(path, dir) } -> std::same_as<bool>;                        // true if the directory is new at this path
    { w.remove(path) };                                                // also removes all watches below the path
    { w.flush(std::move(done)) };
    { cw.counters() } -> std::same_as<watcher_counters>;
    { w.stop() };
};

/// Optional: a `watcher` may watch files themselves, to notice writes through hard links outside the added directories.
/// A file watch reports the first write, as a hint with `by_file`, and ends. To notice the next write, add the file
/// again before scanning it.
template <class W, class Directory>
concept file_watcher =
    requires(W& w, const std::string& path, const Directory& dir, std::string_view name, std::uint64_t inode) {
        // Watches the file `name` in `dir`. Hints report the file as `path`.
        { w.add_file(path, dir, name, inode) } -> std::same_as<file_watch>;
    };

}  // namespace lockstep
