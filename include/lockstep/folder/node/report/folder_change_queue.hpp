// The newest changes of a folder, and the readers that wait for more. A cursor is a position in this queue, so a slow
// reader costs no memory. Does no I/O.
#pragma once

#include <lockstep/base/unique_function.hpp>
#include <lockstep/folder/node/folder_changes.hpp>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

namespace lockstep {

class folder_change_queue {
public:
    /// A reader that is further behind gets `rescan`.
    static constexpr std::size_t changes_max = 16'384;

    /// Cursors start at a point that depends on `random`, so that those of another run are unknown. None is 0.
    explicit folder_change_queue(std::uint64_t random) noexcept : first_(random / 2 + 1) {}

    void add(folder_change change) {
        changes_.push_back(std::move(change));
        if (changes_.size() <= changes_max) return;
        changes_.pop_front();
        ++first_;
    }
    /// Call if changes are left out. Every earlier cursor then gives `rescan`.
    void add_gap() {
        first_ = end() + 1;
        changes_.clear();
    }

    /// A later answer_readers() calls `done`, once there is something to tell. Returns a number for give_up().
    std::uint64_t read(std::uint64_t cursor, unique_function<void(folder_changes)> done) {
        readers_.emplace(++last_reader_, reader{cursor, std::move(done)});
        return last_reader_;
    }
    void give_up(std::uint64_t number) { readers_.erase(number); }

    /// The readers' callbacks may call read() and give_up().
    void answer_readers() {
        std::vector<std::uint64_t> due;
        for (const auto& [number, waiting] : readers_)
            if (waiting.cursor != end()) due.push_back(number);
        for (const std::uint64_t number : due)
            if (const auto taken = readers_.extract(number)) taken.mapped().done(since(taken.mapped().cursor));
    }

private:
    struct reader {
        std::uint64_t cursor;
        unique_function<void(folder_changes)> done;
    };

    std::uint64_t end() const noexcept { return first_ + changes_.size(); }

    folder_changes since(std::uint64_t cursor) const {
        if (cursor < first_ || cursor > end()) return {end(), /*rescan=*/true, {}};
        const auto next = changes_.begin() + static_cast<std::ptrdiff_t>(cursor - first_);
        return {end(), /*rescan=*/false, {next, changes_.end()}};
    }

    std::uint64_t first_;  ///< the cursor before the oldest change
    std::deque<folder_change> changes_;
    std::map<std::uint64_t, reader> readers_;
    std::uint64_t last_reader_ = 0;
};

}  // namespace lockstep
