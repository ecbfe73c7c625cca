// Lets a limited number of groups do one kind of work at a time. The others wait in the order of their arrival.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/concepts/runtime.hpp>

#include <algorithm>
#include <cstddef>
#include <deque>
#include <set>
#include <utility>

namespace lockstep::detail {

class turnstile {
public:
    explicit turnstile(std::size_t places) : places_(places) {}

    /// Calls `admitted` once the group has a place: in this call, or in another group's leave(). It must not call the
    /// turnstile. A second call replaces the function, and keeps the group's place or its position in the queue.
    void enter(group_id group, task admitted) {
        if (inside_.size() < places_) inside_.insert(group);
        if (is_inside(group)) return admitted();
        const auto found = std::ranges::find(waiting_, group, &waiter::group);
        if (found == waiting_.end()) waiting_.push_back({group, std::move(admitted)});
        else found->admitted = std::move(admitted);
    }

    /// Gives up the place, or the wait for one.
    void leave(group_id group) {
        if (inside_.erase(group) == 0) {
            std::erase_if(waiting_, [group](const waiter& w) { return w.group == group; });
        } else if (!waiting_.empty()) {
            waiter next = std::move(waiting_.front());
            waiting_.pop_front();
            enter(next.group, std::move(next.admitted));
        }
    }

    bool is_inside(group_id group) const { return inside_.contains(group); }
    std::size_t waiting() const noexcept { return waiting_.size(); }

private:
    struct waiter {
        group_id group;
        task admitted;
    };

    std::size_t places_;
    std::set<group_id> inside_;
    std::deque<waiter> waiting_;  ///< empty while a place is free
};

}  // namespace lockstep::detail
