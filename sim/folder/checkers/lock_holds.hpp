// Checks the promises of a lock: holds never overlap in true time, fences rise, and each holder finds the updates of all
// earlier holders that ended well.
// Source: docs/operating/scripts.md.
#pragma once

#include <sim/core/world.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sim {

/// A holder counts by appending this to the counter. Unlike a sum, the marks show whose update is missing.
inline std::string tally_mark(std::uint64_t fence) { return "<" + std::to_string(fence) + ">"; }

class lock_holds {
public:
    explicit lock_holds(world& w) : world_(w) {}

    void began(node_id node, std::uint64_t fence) {
        const std::string who = node_name(node) + " begins with fence " + std::to_string(fence);
        if (fence_ != 0) world_.judged(checker_id::lock_holds);
        if (is_held_)
            world_.fail(exit_class::correctness, who + " while " + std::to_string(fence_) + " holds", "two holders");
        if (fence <= fence_)
            world_.fail(exit_class::correctness, who + " after " + std::to_string(fence_), "a fence does not rise");
        is_held_ = true;
        fence_ = fence;
    }
    void ended() noexcept { is_held_ = false; }

    /// These two are for a planned job, whose scenario has no fault that could cause them.
    void lost(std::uint64_t fence) {
        world_.fail(exit_class::correctness, "the job with fence " + std::to_string(fence) + " has lost its lock",
                    "a sound holder loses its lock");
    }
    void unanswered(node_id node) {
        world_.fail(exit_class::correctness, "a request that does not wait hangs on " + node_name(node),
                    "a request for a lock hangs");
    }

    /// Call with the counter that a holder reads, and with the final one.
    void found(std::string_view counter) {
        last_found_ = counter;
        found_by_ = fence_;
        for (const std::uint64_t fence : updates_) require(fence);
    }
    /// A holder may hear of its success after the next one has begun.
    void ended_well(std::uint64_t fence) {
        updates_.push_back(fence);
        if (found_by_ > fence) require(fence);
    }
    /// A fault has brought this counter into the log, at this index.
    void overwritten(log_index index, std::string_view counter) { stale_.emplace(index.value, counter); }

private:
    void require(std::uint64_t fence) {
        const auto lacks = [mark = tally_mark(fence)](const std::string& counter) { return !counter.contains(mark); };
        // Excuse: "They replace newer files, and removed files return."
        if (std::any_of(stale_.lower_bound(fence), stale_.end(), [&](const auto& old) { return lacks(old.second); }))
            return;
        world_.judged(checker_id::lock_holds_updates);
        if (!lacks(last_found_)) return;
        world_.fail(exit_class::correctness,
                    "at fence " + std::to_string(found_by_) + ", the counter lacks the update of " +
                        std::to_string(fence),
                    "an update under a lock is lost");
    }

    world& world_;
    std::map<std::uint64_t, std::string> stale_;  ///< counters that faults have brought back, by log index
    bool is_held_ = false;
    std::uint64_t fence_ = 0;             ///< of the last holder
    std::vector<std::uint64_t> updates_;  ///< the fences of the holders that ended well
    std::string last_found_;
    std::uint64_t found_by_ = 0;
};

}  // namespace lockstep::sim
