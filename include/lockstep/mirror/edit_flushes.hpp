// Barriers wait here until all edits of this disk are decided. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/sync/edit_tracker.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace lockstep {

class edit_flushes {
public:
    /// Calls `done` once all edits are decided that scans of this generation or earlier ones find. After `*until`,
    /// `done` is never called. `*until` may change to an earlier time; null means no limit.
    void add(std::uint64_t generation, unique_function<void()> done, std::shared_ptr<const time_point> until) {
        flushes_.emplace(generation, open_flush{std::move(done), std::move(until), {}});
        hurry_ = generation;
    }

    bool empty() const noexcept { return flushes_.empty(); }
    /// The oldest generation that a barrier waits for.
    std::optional<std::uint64_t> oldest() const {
        return flushes_.empty() ? std::nullopt : std::optional(flushes_.begin()->first);
    }
    /// Scans of this generation and earlier ones run at once, without their wait.
    std::optional<std::uint64_t> hurry() const noexcept { return hurry_; }

    /// Answers barriers that have nothing left to wait for. `queued` is the oldest generation of the queued scans.
    /// `others()` returns that of all other work that may still find an edit. It is expensive, so it is called only if
    /// no queued scan blocks a barrier.
    template <class F>
    void finish(time_point now, const sync::edit_tracker& tracker, std::optional<std::uint64_t> queued, F others) {
        std::erase_if(flushes_, [now](const auto& f) { return f.second.until && *f.second.until <= now; });
        if (flushes_.empty()) return hurry_.reset();
        if (queued && *queued <= flushes_.begin()->first) return;
        std::optional<std::uint64_t> oldest = others();
        if (queued) oldest = std::min(oldest.value_or(*queued), *queued);
        // Once all its scans have ended, a barrier waits for all edits that are proposed by then, whichever scan found
        // them.
        for (auto& [generation, open] : flushes_) {
            if (oldest && *oldest <= generation) break;
            if (!open.proposed) open.proposed = tracker.last_proposed();
        }
        while (!flushes_.empty() && flushes_.begin()->second.proposed) {
            if (!is_decided(tracker, *flushes_.begin()->second.proposed)) return;
            auto node = flushes_.extract(flushes_.begin());
            node.mapped().done();
        }
        if (flushes_.empty()) hurry_.reset();
    }

private:
    struct open_flush {
        unique_function<void()> done;
        std::shared_ptr<const time_point> until;
        std::optional<std::uint64_t> proposed;  ///< the last edit that it waits for, set once all its scans have ended
    };

    /// Whether every proposal up to this sequence number is decided.
    static bool is_decided(const sync::edit_tracker& tracker, std::uint64_t sequence) {
        const auto& undecided = tracker.proposals();
        return undecided.empty() || undecided.begin()->first > sequence;
    }

    std::map<std::uint64_t, open_flush> flushes_;  ///< by generation
    std::optional<std::uint64_t> hurry_;
};

}  // namespace lockstep
