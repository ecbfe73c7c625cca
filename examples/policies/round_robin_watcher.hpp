// A watcher (docs/concepts/watcher.md) without kernel events. It names one directory after another, and the node's scan
// finds what has changed there. So the work of a full scan is spread over time.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/policies.hpp>

#include <chrono>
#include <set>
#include <string>
#include <utility>
#include <vector>

template <lockstep::runtime Runtime>
class round_robin_watcher {
public:
    explicit round_robin_watcher(Runtime& rt) : rt_(rt) {}
    /// Nodes construct their watcher with these parameters.
    round_robin_watcher(Runtime& rt, auto& /*file_system*/, auto& /*kernel_events*/, lockstep::watcher_choice)
        : rt_(rt) {}

    lockstep::result<> start(const auto& /*marks*/, lockstep::watcher_callbacks callbacks) {
        callbacks_ = std::move(callbacks);
        hint_later();
        return {};
    }
    void stop() { alive_.end(); }

    bool add(const std::string& path, const auto& /*directory*/) { return paths_.insert(path).second; }
    void remove(const std::string& path) {
        std::erase_if(paths_,
                      [&](const std::string& p) { return path.empty() || p == path || p.starts_with(path + '/'); });
    }

    void flush(lockstep::unique_function<void(lockstep::error_code)> done) {
        rt_.post(alive_.guard([this] { hint_all(); }));
        rt_.post(alive_.guard([then = std::move(done)] { then({}); }));
    }

    lockstep::watcher_counters counters() const {
        return {.watches = paths_.size(), .polling = true, .told_within = pause * std::ssize(paths_)};
    }

private:
    static constexpr lockstep::duration pause = std::chrono::milliseconds(50);

    void hint_later() {
        rt_.schedule(rt_.now() + pause, alive_.guard([this] { hint_next(); }));
    }
    void hint_next() {
        hint_later();
        if (paths_.empty()) return;
        const auto next = paths_.upper_bound(last_);
        last_ = next == paths_.end() ? *paths_.begin() : *next;
        callbacks_.hints({{lockstep::hint::kind::directory, last_}});
    }
    void hint_all() {
        std::vector<lockstep::hint> all;
        all.reserve(paths_.size());
        for (const std::string& path : paths_) all.push_back({lockstep::hint::kind::directory, path});
        callbacks_.hints(std::move(all));
    }

    Runtime& rt_;
    lockstep::watcher_callbacks callbacks_;
    std::set<std::string> paths_;
    std::string last_;  ///< the directory of the last hint
    lockstep::lifetime alive_;
};
