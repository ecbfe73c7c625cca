// Follows the `feed` of a state machine, on any node of a `cluster`: docs/calls.md.
#pragma once

#include <lockstep/base/errc.hpp>
#include <lockstep/cluster/embed/within.hpp>
#include <lockstep/cluster/machine/calls.hpp>
#include <lockstep/cluster/machine/feed_events.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

namespace lockstep {
namespace detail {

/// The wait of cluster::async_wait(), with a time limit and a page as its result.
struct feed_wait {
    template <class Cluster, class FeedOf, class Token>
    static auto start(Cluster& node, FeedOf feed_of, std::uint64_t cursor, within time, Token&& token) {
        using page = decltype(std::invoke(feed_of, Cluster::as_machine(nullptr)).after(cursor));
        auto found = std::make_shared<page>();
        auto has_news = [select = std::move(feed_of), cursor, found](const void* machine) mutable {
            *found = std::invoke(select, Cluster::as_machine(machine)).after(cursor);
            return found->cursor != cursor;
        };
        auto finish = [cursor, found](auto&& handler, error_code error) {
            std::forward<decltype(handler)>(handler)(error, error ? page{.cursor = cursor} : std::move(*found));
        };
        return node.template run_reader<void(error_code, page)>(read_kind::until_true, std::move(has_news), time,
                                                                std::forward<Token>(token), std::move(finish));
    }
};

}  // namespace detail

/// Completes with `(error_code, feed_page<Event>)` once `node` has events after `cursor`. After an error, the page is
/// empty and has the same cursor. `feed_of` is a pointer to the machine's field, or a function of the const machine
/// that returns a reference to the feed. The rules of cluster::async_wait() apply: a node that is cut off waits
/// silently. The call counts against cluster_options::reads_max.
template <class Cluster, class FeedOf, class Token>
auto async_follow(Cluster& node, FeedOf feed_of, std::uint64_t cursor, within time, Token&& token) {
    return detail::feed_wait::start(node, std::move(feed_of), cursor, time, std::forward<Token>(token));
}
/// The same without a time limit.
template <class Cluster, class FeedOf, class Token>
auto async_follow(Cluster& node, FeedOf feed_of, std::uint64_t cursor, Token&& token) {
    return lockstep::async_follow(node, std::move(feed_of), cursor, within{duration::max()},
                                  std::forward<Token>(token));
}

}  // namespace lockstep
