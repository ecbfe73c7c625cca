// Carries out `lockstep untrack`: walks the committed tree, and has the edit tracker propose the removal of each entry
// that an ignore rule matches. The files stay on this disk. Does no I/O.
#pragma once

#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/tree/ignore_rules.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

namespace lockstep::sync {

/// Lifetime: `committed` and `tracker` must outlive this object.
class untrack_queue {
public:
    static constexpr std::size_t requests_max = 64;

    untrack_queue(const folder::tree& committed, edit_tracker& tracker) : committed_(committed), tracker_(tracker) {}

    /// Queues `top` and all below it. Barriers from `generation` on wait for that. Returns false if the queue is full.
    bool add(entry_id top, std::uint64_t generation) {
        if (requests_.size() >= requests_max) return false;
        requests_.push_back({{{top}}, generation});
        return true;
    }
    bool empty() const noexcept { return requests_.empty(); }
    std::optional<std::uint64_t> oldest_generation() const {
        return empty() ? std::nullopt : std::optional(requests_.front().generation);
    }

    /// Takes at most `steps` steps, of which each proposes one removal at most. `rules` may be null. Returns whether it
    /// could go on at once; otherwise it has ended, or waits for the decision about an earlier edit.
    bool advance(const folder::ignore_rules* rules, std::size_t steps) {
        for (; steps != 0 && !empty(); --steps) {
            request& oldest = requests_.front();
            if (!rules || oldest.stack.empty()) requests_.pop_front();
            else if (!step(oldest, *rules)) return false;
        }
        return !empty();
    }

private:
    struct visit {
        entry_id id;
        bool is_entered = false;  ///< its children are on the stack, or done
    };
    struct request {
        std::vector<visit> stack;
        std::uint64_t generation = 0;
    };

    /// A directory follows all that is in it, since only an empty one can be removed. Returns false if it has to wait.
    bool step(request& asked, const folder::ignore_rules& rules) {
        const visit at = asked.stack.back();
        const bool is_directory = committed_.is_directory(at.id);
        if (is_directory && !at.is_entered) {
            asked.stack.back().is_entered = true;
            for (const entry_id child : committed_.children(at.id)) asked.stack.push_back({child});
            return true;
        }
        const folder::entry* const entry = committed_.find(at.id);
        const bool matches = entry && rules.find(*committed_.path_of(at.id), is_directory) != nullptr;
        if (matches && !tracker_.untrack(*entry, committed_, asked.generation)) return false;
        asked.stack.pop_back();
        return true;
    }

    const folder::tree& committed_;
    edit_tracker& tracker_;
    std::deque<request> requests_;
};

}  // namespace lockstep::sync
