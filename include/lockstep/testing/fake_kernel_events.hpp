// A `kernel_events` whose events are supplied by the test. As with inotify, each inode has at most one watch.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/kernel_events.hpp>

#include <algorithm>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::testing {

/// give() queues events. deliver() calls `ready` until read() has returned them, at most `batch_max` at a time.
template <file_system FileSystem>
class fake_kernel_events {
public:
    explicit fake_kernel_events(FileSystem& fs) : fs_(fs) {}
    fake_kernel_events(const fake_kernel_events&) = delete;
    fake_kernel_events& operator=(const fake_kernel_events&) = delete;

    // --- the concept ---

    result<> start(unique_function<void()> ready) {
        if (start_error != errc{}) return make_error_code(start_error);
        ready_ = std::move(ready);
        return {};
    }
    result<watch_id> add(const typename FileSystem::directory& dir) { return watch(fs_.status(dir)); }
    result<watch_id> add_file(const typename FileSystem::directory& dir, std::string_view name) {
        return watch(fs_.status_at(dir, name));
    }
    void remove(watch_id id) {
        removed.push_back(id);
        drop(id);
    }
    std::vector<kernel_event> read() {
        was_read_ = true;
        const auto count = static_cast<std::ptrdiff_t>(std::min(batch_max, queue_.size()));
        std::vector<kernel_event> out(queue_.begin(), queue_.begin() + count);
        queue_.erase(queue_.begin(), queue_.begin() + count);
        return out;
    }
    void stop() { ready_ = nullptr; }

    // --- for tests ---

    void give(kernel_event event) {
        if (event.kind == event_kind::ignored) drop(event.watch);
        queue_.push_back(std::move(event));
    }
    /// Calls `ready` until all events are read, or the watcher puts its read off.
    void deliver() {
        was_read_ = true;
        while (ready_ && !queue_.empty() && std::exchange(was_read_, false)) ready_();
    }
    watch_id last_watch() const noexcept { return last_watch_; }

    errc start_error{};
    errc add_error{};
    std::size_t watches_max = static_cast<std::size_t>(-1);
    std::size_t batch_max = 1024;
    std::vector<watch_id> removed;

private:
    result<watch_id> watch(const result<file_status>& status) {
        if (add_error != errc{}) return make_error_code(add_error);
        if (!status) return status.error();
        if (const auto known = watches_.find(status->inode); known != watches_.end()) return known->second;
        if (watches_.size() >= watches_max) return make_error_code(errc::watch_limit);
        const watch_id id = ++last_watch_;
        watches_.emplace(status->inode, id);
        return id;
    }
    void drop(watch_id id) {
        std::erase_if(watches_, [id](const auto& watch) { return watch.second == id; });
    }

    FileSystem& fs_;
    unique_function<void()> ready_;
    std::map<std::uint64_t, watch_id> watches_;
    std::vector<kernel_event> queue_;
    bool was_read_ = false;
    watch_id last_watch_ = 0;
};

}  // namespace lockstep::testing
