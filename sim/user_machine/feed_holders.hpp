// Finds the feeds in the user's state: which types hold one, and which events a feed keeps.
#pragma once

#include <sim/user_machine/value_comparison.hpp>

#include <lockstep/cluster/machine/feed_events.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <ranges>
#include <type_traits>
#include <vector>

namespace lockstep::sim::detail {

template <class T>
concept is_feed = is_a<T, feed>;

/// `DepthLeft` ends the search in a recursive type.
template <class T, std::size_t DepthLeft>
consteval bool find_feed();

/// Whether `T` is a feed, or has one among its visible parts.
template <class T, std::size_t DepthLeft = 12>
inline constexpr bool holds_feed = find_feed<std::remove_cv_t<T>, DepthLeft>();

template <std::size_t DepthLeft>
struct feed_among {
    template <class... Fields>
    auto operator()(const Fields&...) const {
        return std::bool_constant<(holds_feed<Fields, DepthLeft> || ...)>();
    }
    template <template <class...> class Template, class... Arguments>
    static consteval bool arguments_of(std::type_identity<Template<Arguments...>>) {
        return (holds_feed<Arguments, DepthLeft> || ...);
    }
};

template <class T, std::size_t DepthLeft>
consteval bool find_feed() {
    if constexpr (DepthLeft == 0 || !complete<T>) return false;
    else if constexpr (is_feed<T>) return true;
    else if constexpr (std::is_array_v<T>) return holds_feed<std::remove_extent_t<T>, DepthLeft - 1>;
    else if constexpr (owning_pointer<T>) return holds_feed<typename T::element_type, DepthLeft - 1>;
    else if constexpr (is_a<T, std::pair> || is_a<T, std::tuple> || is_a<T, std::variant>)
        return feed_among<DepthLeft - 1>::arguments_of(std::type_identity<T>());
    else if constexpr (has_visible_fields<T>)
        return decltype(visit_fields(std::declval<const T&>(), feed_among<DepthLeft - 1>()))::value;
    else if constexpr (has_items<T>) return holds_feed<typename T::value_type, DepthLeft - 1>;
    else return false;
}

/// All events that a follower can still get, oldest first.
template <class Event>
std::vector<Event> events_in(const feed<Event>& events) {
    const auto cursors = std::views::iota(std::uint64_t{0}, events.cursor() + 1);
    const auto is_dropped = [&events](std::uint64_t seen) { return events.after(seen).missed; };
    std::vector<Event> kept;
    for (std::uint64_t cursor = *std::ranges::partition_point(cursors, is_dropped); cursor != events.cursor();) {
        const feed_page<Event> page = events.after(cursor);
        std::ranges::copy(page.events, std::back_inserter(kept));
        cursor = page.cursor;
    }
    return kept;
}

}  // namespace lockstep::sim::detail
