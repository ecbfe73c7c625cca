// Notices directories that are moved out of a reader's part. After `mv site old; mv new site`, a reader of `site` sees a
// removal, and then a new release. The removal must not begin before the second move is known, because publications.hpp
// keeps the old release whole only from then on. So all writes pause for a moment, which keeps their order. Does no I/O.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/folder/mirror/local/local_tree.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <chrono>
#include <optional>
#include <utility>

namespace lockstep::sync {

class departures {
public:
    /// The author proposes both moves together, but they may arrive in two messages.
    static constexpr duration pause = std::chrono::milliseconds(500);

    /// `whole` is null unless `shown` is a part of it. Lifetime: all arguments must outlive this object.
    departures(const folder::tree& shown, const folder::tree* whole, const local_tree& local)
        : shown_(shown), whole_(whole), local_(local) {}

    /// Call when the command at `index` has changed an entry of the part.
    void add(entry_id id, log_index index, time_point now) {
        if (!whole_ || first_ || shown_.find(id) || !local_.contains(id)) return;
        const folder::entry* const e = whole_->find(id);
        if (!e || e->type != folder::entry_type::directory || e->placement_version != index) return;
        first_ = index;
        pause_ends_at_ = now + pause;
    }

    time_point pause_ends_at() const noexcept { return pause_ends_at_; }
    /// Call once the pause has ended. Returns the index of the move that began it, and nothing at further calls.
    std::optional<log_index> take() noexcept { return std::exchange(first_, std::nullopt); }

private:
    const folder::tree& shown_;
    const folder::tree* whole_;
    const local_tree& local_;
    std::optional<log_index> first_;
    time_point pause_ends_at_{};
};

}  // namespace lockstep::sync
