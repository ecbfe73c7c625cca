// The first phase of a barrier: waits until all earlier edits on this disk are found, committed and applied. Does no
// I/O.
//
// The barrier generation is a counter that each barrier increments. A scan carries the value from when it was
// requested. A barrier waits only for scans up to its own generation, so later edits cannot delay it forever.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

inline std::optional<std::uint64_t> older_generation(std::optional<std::uint64_t> a, std::optional<std::uint64_t> b) {
    return a && b ? std::min(a, b) : a ? a : b;
}

class edit_flushes {
public:
    /// Calls `done` once all scans up to barrier generation `generation` have ended, and their edits are committed and
    /// applied. After `*until`, `done` is never called. `*until` may move to an earlier time; null means no deadline.
    /// `path` is passed to the functions of finish().
    void add(std::uint64_t generation, unique_function<void()> done, std::shared_ptr<const time_point> until,
             const std::string& path = {}) {
        lines_[path].emplace(generation, open_flush{std::move(done), std::move(until), {}});
        hurry_ = generation;
    }

    bool empty() const noexcept { return lines_.empty(); }
    /// The generation of the oldest waiting barrier, if any.
    std::optional<std::uint64_t> oldest() const {
        std::optional<std::uint64_t> first;
        for (const auto& [path, flushes] : lines_)
            first = std::min(first.value_or(flushes.begin()->first), flushes.begin()->first);
        return first;
    }
    /// The generation of the newest barrier, while any barrier waits. Scans up to it skip their usual delay.
    std::optional<std::uint64_t> hurry() const noexcept { return hurry_; }

    /// Calls `done` for barriers that have nothing left to wait for. `queued(path)` returns the oldest barrier generation
    /// among the queued scans, and `others(path)` that among all other work that may still find an edit of the path.
    /// Since `others` is expensive, it is not called while a queued scan blocks all barriers of the path.
    template <class Queued, class Others>
    void finish(time_point now, const sync::edit_tracker& tracker, Queued queued, Others others) {
        std::vector<unique_function<void()>> ended;
        for (auto& [path, flushes] : lines_) {
            std::erase_if(flushes, [now](const auto& f) { return f.second.until && *f.second.until <= now; });
            if (flushes.empty()) continue;
            const std::optional<std::uint64_t> scan = queued(path);
            if (scan && *scan <= flushes.begin()->first) continue;
            std::optional<std::uint64_t> oldest = others(path);
            if (scan) oldest = std::min(oldest.value_or(*scan), *scan);
            take_ended(flushes, oldest, tracker, ended);
        }
        std::erase_if(lines_, [](const auto& each) { return each.second.empty(); });
        if (lines_.empty()) hurry_.reset();
        for (auto& done : ended) done();
    }

private:
    struct open_flush {
        unique_function<void()> done;
        std::shared_ptr<const time_point> until;
        /// Sequence number of the last proposal to wait for. Set once the barrier's scans have ended.
        std::optional<std::uint64_t> proposed;
    };
    using line = std::map<std::uint64_t, open_flush>;  ///< by barrier generation

    /// `oldest` is the oldest generation among the work that may still find an edit.
    static void take_ended(line& flushes, std::optional<std::uint64_t> oldest, const sync::edit_tracker& tracker,
                           std::vector<unique_function<void()>>& ended) {
        // Once its scans have ended, a barrier waits for every edit proposed so far. A scan of a later generation may
        // have been the first to find an edit from before the barrier.
        for (auto& [generation, open] : flushes) {
            if (oldest && *oldest <= generation) break;
            if (!open.proposed) open.proposed = tracker.last_proposed();
        }
        while (!flushes.empty() && flushes.begin()->second.proposed) {
            if (!is_decided(tracker, *flushes.begin()->second.proposed)) return;
            ended.push_back(std::move(flushes.extract(flushes.begin()).mapped().done));
        }
    }

    /// Whether every proposal up to this sequence number is committed and applied.
    static bool is_decided(const sync::edit_tracker& tracker, std::uint64_t sequence) {
        const auto& undecided = tracker.proposals();
        return undecided.empty() || undecided.begin()->first > sequence;
    }

    std::map<std::string, line> lines_;  ///< by path; none is empty
    std::optional<std::uint64_t> hurry_;
};

}  // namespace lockstep
