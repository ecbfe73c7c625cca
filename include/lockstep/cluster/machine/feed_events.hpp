// The latest events of a state machine, as a part of its state. Programs include <lockstep/feed.hpp>.
#pragma once

#include <lockstep/cluster/machine/feed_notes.hpp>

#include <cereal/types/deque.hpp>
#include <cereal/types/optional.hpp>

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep {
namespace detail {
struct feed_wait;
}

template <class Event>
struct feed_page {
    /// Commands wait while a page is copied.
    static constexpr std::ptrdiff_t events_max = 256;

    std::vector<Event> events{};  ///< oldest first
    std::uint64_t cursor = 0;     ///< pass it to the next call
    /// The feed has dropped the next event, or the cluster was founded anew. `events` is empty. Read the state again.
    bool missed = false;
};

/// A field of a state machine, which its serialize() must name. So all nodes have the same events under the same
/// cursors, also after a snapshot. `Event` is copyable, default-constructible and serializable.
template <class Event>
class feed {
public:
    using value_type = Event;

    /// Ignores push() until keep() is called. An upgrade needs that, since old commands must not change a new field.
    feed() = default;
    /// Like keep(count). A snapshot overrides this number, so only keep() in a command changes it in a running cluster.
    /// A node warns when it loads a snapshot that was made with another number here.
    explicit feed(std::uint64_t count) : events_max_(count) {}
    /// A reader's copy may leave the node's thread, where nothing tells it of a jump of the cursor. Other copies stay
    /// exact, since a state that copies on write makes them on some nodes only.
    feed(const feed& other) : events_max_(other.events_max_), cursor_(other.cursor_), events_(other.events_) {
        if (detail::cursor_floor::is_of_reader()) jump();
    }
    feed(feed&&) = default;
    feed& operator=(const feed&) = default;
    feed& operator=(feed&&) = default;
    ~feed() = default;

    /// Turns the feed on, and keeps the last `count` events from now on. A snapshot stores that number. With 0, events
    /// are still counted, and followers miss them.
    void keep(std::uint64_t count) {
        if (is_on()) detail::feed_notes::note_keep(*events_max_, count);
        events_max_ = count;
        drop_oldest();
    }
    /// Appends an event, if the feed is on.
    void push(Event event) {
        if (!is_on()) return;
        jump();
        events_.push_back(std::move(event));
        ++cursor_;
        drop_oldest();
        detail::feed_notes::note_push(identity_, cursor_);
    }

    bool is_on() const noexcept { return events_max_.has_value(); }
    /// The number of events that were pushed since the feed is on. `found_anew` makes it jump beyond 10^12.
    std::uint64_t cursor() const noexcept {
        return is_on() ? std::max(cursor_, detail::cursor_floor::value()) : cursor_;
    }
    /// The next events of a follower at the cursor `seen`. There are none if another node has taken it further.
    feed_page<Event> after(std::uint64_t seen) const {
        const std::uint64_t newest = cursor();
        // Of two clusters that were founded from one backup, the later one may have the lower cursors.
        const bool is_foreign = detail::cursor_floor::value() != 0 && seen > newest && seen - newest > lag_max;
        if (seen >= newest && !is_foreign) return {.cursor = seen};
        if (is_foreign || newest != cursor_ || newest - seen > events_.size())
            return {.cursor = newest, .missed = true};
        const auto unseen = static_cast<std::ptrdiff_t>(cursor_ - seen);
        const auto count = std::min(unseen, feed_page<Event>::events_max);
        const auto first = events_.end() - unseen;
        return {.events = std::vector<Event>(first, first + count), .cursor = seen + static_cast<std::uint64_t>(count)};
    }

    template <class Archive>
    void serialize(Archive& ar) {
        const std::optional<std::uint64_t> constructed = events_max_;
        ar(events_max_, cursor_, events_);
        if (constructed && constructed != events_max_) detail::feed_notes::note_other_count(*constructed, events_max_);
    }
    bool operator==(const feed& other) const
        requires std::equality_comparable<Event>
    {
        return events_max_ == other.events_max_ && cursor_ == other.cursor_ && events_ == other.events_;
    }

private:
    friend detail::feed_wait;

    /// No node is so many events behind another.
    static constexpr std::uint64_t lag_max = 500'000'000;

    /// The node cannot find the feeds in a state machine, so each one stores the jump only when it is used.
    void jump() {
        if (cursor() == cursor_) return;
        cursor_ = cursor();
        events_.clear();
    }
    void drop_oldest() {
        while (events_.size() > *events_max_) events_.pop_front();
    }

    std::optional<std::uint64_t> events_max_;
    std::uint64_t cursor_ = 0;
    std::deque<Event> events_;
    detail::feed_identity identity_;
};

}  // namespace lockstep
