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

namespace lockstep {

class edit_flushes {
public:
    /// Calls `done` once all scans up to barrier generation `generation` have ended, and their edits are committed and
    /// applied. After `*until`, `done` is never called. `*until` may move to an earlier time; null means no deadline.
    void add(std::uint64_t generation, unique_function<void()> done, std::shared_ptr<const time_point> until) {
        flushes_.emplace(generation, open_flush{std::move(done), std::move(until), {}});
        hurry_ = generation;
    }

    bool empty() const noexcept { return flushes_.empty(); }
    /// The generation of the oldest waiting barrier, if any.
    std::optional<std::uint64_t> oldest() const {
        return flushes_.empty() ? std::nullopt : std::optional(flushes_.begin()->first);
    }
    /// The generation of the newest barrier, while any barrier waits. Scans up to it skip their usual delay.
    std::optional<std::uint64_t> hurry() const noexcept { return hurry_; }

    /// Calls `done` for barriers that have nothing left to wait for. `queued` is the oldest barrier generation among
    /// the queued scans. `others()` returns the oldest generation among all other work that may still find an edit.
    /// Since `others()` is expensive, it is not called while a queued scan blocks all barriers.
    template <class F>
    void finish(time_point now, const sync::edit_tracker& tracker, std::optional<std::uint64_t> queued, F others) {
        std::erase_if(flushes_, [now](const auto& f) { return f.second.until && *f.second.until <= now; });
        if (flushes_.empty()) return hurry_.reset();
        if (queued && *queued <= flushes_.begin()->first) return;
        std::optional<std::uint64_t> oldest = others();
        if (queued) oldest = std::min(oldest.value_or(*queued), *queued);
        // Once its scans have ended, a barrier waits for every edit proposed so far. A scan of a later generation may
        // have been the first to find an edit from before the barrier.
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
        /// Sequence number of the last proposal to wait for. Set once the barrier's scans have ended.
        std::optional<std::uint64_t> proposed;
    };

    /// Whether every proposal up to this sequence number is committed and applied.
    static bool is_decided(const sync::edit_tracker& tracker, std::uint64_t sequence) {
        const auto& undecided = tracker.proposals();
        return undecided.empty() || undecided.begin()->first > sequence;
    }

    std::map<std::uint64_t, open_flush> flushes_;  ///< by barrier generation
    std::optional<std::uint64_t> hurry_;
};

}  // namespace lockstep
