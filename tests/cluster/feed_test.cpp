// A feed as a value, and its followers on real nodes.
#include <lockstep/feed.hpp>

#include <tests/cluster/nodes.hpp>

#include <boost/asio/bind_cancellation_slot.hpp>
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/io_context.hpp>

#include <limits>
#include <numeric>

namespace feed_test {
namespace {

using namespace cluster_test;
using numbers = std::vector<std::uint64_t>;

/// A command pushes that many events. Each event is the cursor before it.
struct ticker {
    using command = std::uint64_t;
    using answer = bool;

    feed<std::uint64_t> ticks{300};

    answer apply(command count) {
        for (; count > 0; --count) ticks.push(ticks.cursor());
        return true;
    }
    void serialize(auto& ar) { ar(ticks); }
};

numbers counted(std::uint64_t first, std::size_t count) {
    numbers all(count);
    std::iota(all.begin(), all.end(), first);
    return all;
}

struct incomparable {};
static_assert(std::copyable<feed<incomparable>> && !std::equality_comparable<feed<incomparable>>);

}  // namespace

TEST_CASE("a feed gives its last events in pages, and tells a follower that has missed one") {
    ticker t;
    t.apply(310);
    CHECK(t.ticks.after(10).events == counted(10, 256));
    CHECK(t.ticks.after(10).cursor == 266);
    CHECK(t.ticks.after(266).events == counted(266, 44));
    CHECK(t.ticks.after(9).missed);
    CHECK(t.ticks.after(9).events.empty());
    for (const std::uint64_t ahead : numbers{310, 311, std::numeric_limits<std::uint64_t>::max()}) {
        CHECK(t.ticks.after(ahead).cursor == ahead);
        CHECK(!t.ticks.after(ahead).missed);
    }
    t.ticks.keep(1);
    CHECK(t.ticks.after(308).missed);
    CHECK(t.ticks.after(309).events == numbers{309});
}

TEST_CASE("a default feed ignores events, but one that keeps none hides no gap") {
    feed<std::uint64_t> f;
    f.push(1);
    CHECK(f == feed<std::uint64_t>());
    f.keep(0);
    f.push(2);
    f.keep(5);
    f.push(3);
    CHECK(f.after(0).missed);
    CHECK(f.after(1).events == numbers{3});
}

TEST_CASE("a loaded feed has the count, the cursor and the events of the saved one") {
    for (ticker saved : {ticker{feed<std::uint64_t>()}, ticker{feed<std::uint64_t>(2)}}) {
        saved.apply(5);
        ticker loaded;
        CHECK(loaded.ticks != saved.ticks);
        archives::read_value(archives::to_bytes(saved, 1), loaded, 1);
        CHECK(loaded.ticks == saved.ticks);
    }
}

TEST_CASE("a follower goes on at a node that is behind its cursor, and that catches up by a snapshot") {
    nodes n(3);
    auto one = n.started<ticker>(n.options(1)), two = n.started<ticker>(n.options(2));
    auto three = n.started<ticker>(n.options(3));
    auto first = async_follow(*one, &ticker::ticks, 0, use_future);
    get(three->async_apply(2, use_future));
    CHECK(get(std::move(first)).events == counted(0, 2));

    three.reset();
    get(one->async_apply(400, use_future));
    leave_behind(*one, node_id(3));
    leave_behind(*two, node_id(3));
    one.reset();
    two.reset();
    three = n.started<ticker>(n.options(3));
    CHECK(error_of(async_follow(*three, &ticker::ticks, 200, within(50ms), use_future)) == errc::timed_out);
    auto ahead = async_follow(*three, &ticker::ticks, 200, use_future);
    one = n.started<ticker>(n.options(1));
    CHECK(get(std::move(ahead)).events == counted(200, 202));
    CHECK(get(async_follow(*three, &ticker::ticks, 2, use_future)).missed);
}

TEST_CASE("a follower keeps its cursor when it is cancelled, or its node ends") {
    nodes n(1);
    asio::io_context io;
    auto node = n.started<ticker>(n.options(1));
    std::vector<error_code> errors;
    auto note = asio::bind_executor(io, [&](error_code error, const feed_page<std::uint64_t>& page) {
        CHECK(page.cursor == 7);
        errors.push_back(error);
    });
    asio::cancellation_signal signal;
    async_follow(*node, &ticker::ticks, 7, asio::bind_cancellation_slot(signal.slot(), note));
    async_follow(*node, std::mem_fn(&ticker::ticks), 7, note);
    signal.emit(asio::cancellation_type::total);
    while (errors.empty()) io.run_one();
    node.reset();
    io.run();
    CHECK(errors == std::vector<error_code>{asio::error::operation_aborted, errc::halted});
}

TEST_CASE("a follower from before a cluster was founded anew is told that it has missed events") {
    nodes n(1);
    auto options = n.options(1);
    auto node = n.started<ticker>(options);
    get(node->async_apply(3, use_future));
    node.reset();
    options.found_anew = "rescue";
    node = n.started<ticker>(options);
    const auto follow = [&](std::uint64_t cursor) {
        return get(async_follow(*node, &ticker::ticks, cursor, use_future));
    };
    CHECK(follow(5).missed);  // before any new event
    const std::uint64_t first = get(node->async_read([](const ticker& t) { return t; }, use_future)).ticks.cursor();
    CHECK(first >= 1'000'000'000'000);

    get(node->async_apply(4, use_future));
    if (GENERATE(false, true)) get(node->async_snapshot(use_future));
    node.reset();
    node = n.started<ticker>(options);
    CHECK(follow(first).events == counted(first, 4));
    CHECK(follow(5).missed);
    CHECK(follow(first + 1'000'000'000).missed);  // of another cluster from the same backup
}

}  // namespace feed_test
