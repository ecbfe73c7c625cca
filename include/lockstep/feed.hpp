// Follows the `feed` of a state machine, on any node of a `cluster`: docs/calls.md.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/cluster/embed/needs_leader.hpp>
#include <lockstep/cluster/embed/within.hpp>
#include <lockstep/cluster/machine/calls.hpp>
#include <lockstep/cluster/machine/feed_events.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

namespace lockstep {
namespace detail {

/// The wait of cluster::async_wait(), but woken only by its feed, and with a page as its result.
struct feed_wait {
    template <class Cluster, class FeedOf, class Token>
    static auto start(Cluster& node, FeedOf feed_of, std::uint64_t cursor, within time, wait_terms terms,
                      Token&& token) {
        using page = decltype(std::invoke(feed_of, Cluster::as_machine(nullptr)).after(cursor));
        struct findings : followed_feed {
            page news{};
        };
        const auto found = std::make_shared<findings>(findings{{cursor, std::is_member_object_pointer_v<FeedOf>}});
        auto has_news = [select = std::move(feed_of), found](const void* machine) mutable {
            auto&& chosen = std::invoke(select, Cluster::as_machine(machine));
            found->news = chosen.after(found->cursor);
            if constexpr (std::is_lvalue_reference_v<decltype(chosen)>) note(chosen, *found);
            return found->news.cursor != found->cursor;
        };
        auto finish = [found](auto&& handler, error_code error) {
            std::forward<decltype(handler)>(handler)(error,
                                                     error ? page{.cursor = found->cursor} : std::move(found->news));
        };
        terms.follows = found;
        return node.template run_reader<void(error_code, page)>(read_kind::until_true, std::move(has_news), time,
                                                                std::forward<Token>(token), std::move(finish),
                                                                std::move(terms));
    }

    template <class Event>
    static void note(const feed<Event>& chosen, followed_feed& seen) {
        seen.identity = chosen.identity_.number();
        seen.feed_cursor = chosen.cursor();
    }
};

}  // namespace detail

/// Completes with `(error_code, feed_page<Event>)` once `node` has events after `cursor`. After an error, the page is
/// empty and has the same cursor. `feed_of` is a pointer to the machine's field, or a function of the const machine
/// that returns a reference to the feed. If a command makes that function select another feed, the call notices it
/// about a second later at most. Up to cluster_options::waits_max calls may wait.
///
/// With `needs_leader`, the error is errc::no_leader if the node has lost its leader, and errc::timed_out only if the
/// feed is quiet.
template <class Cluster, class FeedOf, class Token>
auto async_follow(Cluster& node, FeedOf feed_of, std::uint64_t cursor, within time, needs_leader_t, Token&& token) {
    return detail::feed_wait::start(node, std::move(feed_of), cursor, time, {.needs_leader = true},
                                    std::forward<Token>(token));
}
/// The same without a time limit.
template <class Cluster, class FeedOf, class Token>
auto async_follow(Cluster& node, FeedOf feed_of, std::uint64_t cursor, needs_leader_t, Token&& token) {
    return detail::feed_wait::start(node, std::move(feed_of), cursor, detail::no_limit, {.needs_leader = true},
                                    std::forward<Token>(token));
}
/// Without `needs_leader`, a node that is cut off waits silently.
template <class Cluster, class FeedOf, class Token>
auto async_follow(Cluster& node, FeedOf feed_of, std::uint64_t cursor, within time, Token&& token) {
    return detail::feed_wait::start(node, std::move(feed_of), cursor, time, {}, std::forward<Token>(token));
}
template <class Cluster, class FeedOf, class Token>
auto async_follow(Cluster& node, FeedOf feed_of, std::uint64_t cursor, Token&& token) {
    return detail::feed_wait::start(node, std::move(feed_of), cursor, detail::no_limit, {}, std::forward<Token>(token));
}

/// @cond
/// Gives one sentence for a common mistake, where the compiler would list all four functions above.
template <class Cluster, class FeedOf, class Rep, class Period, class... Rest>
auto async_follow(Cluster&, FeedOf, std::uint64_t, std::chrono::duration<Rep, Period>, Rest&&...) {
    static_assert(sizeof(Rep) == 0, "pass a time limit as lockstep::within(time)");
}
/// @endcond

}  // namespace lockstep
