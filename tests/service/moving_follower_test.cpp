// One client follows a feed, and keeps changing its node, while nodes crash, are cut off and install snapshots.
#include <sim/check_service.hpp>

#include <lockstep/feed.hpp>

#include <tests/catch.hpp>

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/detached.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/vector.hpp>

#include <algorithm>
#include <string>
#include <vector>

namespace moving_follower_test {
namespace {

namespace asio = boost::asio;
using namespace lockstep;
using namespace std::chrono_literals;

/// Each event is the log index of a command.
struct index_list {
    using command = std::string;
    using answer = bool;

    std::vector<log_index> applied;
    feed<log_index> news{4096};

    answer apply(const command&, log_index index) {
        applied.push_back(index);
        news.push(index);
        return true;
    }
    void serialize(auto& ar) { ar(applied, news); }
};

struct client {
    std::vector<log_index> seen;
    std::uint64_t cursor = 0;
    node_id server;
    int moves = 0;
};

/// With `asks_for_cursor`, the client makes a mistake: it goes on at the cursor of its new node.
asio::awaitable<void> serve(cluster<index_list>& node, client& c, sim::process& self, bool asks_for_cursor) {
    const auto cursor_of = [](const index_list& m) { return m.news.cursor(); };
    for (steady_timer pause(node.get_executor());;) {
        pause.expires_after(std::chrono::milliseconds(self.random().below(400)));
        co_await pause.async_wait(asio::use_awaitable);
        c.moves += c.server != self.id();
        c.server = self.id();
        if (asks_for_cursor) c.cursor = co_await node.async_read_local(cursor_of, asio::use_awaitable);
        node.async_apply(std::string(100, 'x'), asio::detached);
        const auto [error, page] = co_await async_follow(node, &index_list::news, c.cursor, within(300ms), needs_leader,
                                                         asio::as_tuple(asio::use_awaitable));
        if (c.server != self.id()) continue;  // the client has moved on, so the answer is lost
        c.seen.insert(c.seen.end(), page.events.begin(), page.events.end());
        c.cursor = page.cursor;
    }
}

sim::machine_report check_follower(bool asks_for_cursor) {
    sim::service_test<index_list, client> test{.seeds = 20};
    test.run = [=](cluster<index_list>& node, client& c, sim::process& self) {
        return serve(node, c, self, asks_for_cursor);
    };
    test.holds = [](const index_list& m, const client& c) -> sim::judgement {
        if (std::ranges::mismatch(c.seen, m.applied).in1 != c.seen.end()) return "a gap or a repeat";
        return true;
    };
    test.eventually = [](const index_list& m, const client& c) { return c.moves >= 100 && c.seen == m.applied; };
    return sim::check_service(test);
}

}  // namespace

TEST_CASE("a follower that changes nodes under faults sees each event once") {
    const sim::machine_report told = check_follower(/*asks_for_cursor=*/false);
    INFO(told.text);
    CHECK(told.passed);
    CHECK(told.counts.crashes > 0);
    CHECK(told.counts.snapshots_installed > 0);
}

TEST_CASE("a follower that takes the cursor of its new node is caught") {
    const sim::machine_report told = check_follower(/*asks_for_cursor=*/true);
    INFO(told.text);
    CHECK(!told.passed);
    CHECK(told.text.find("a gap or a repeat") != std::string::npos);
}

}  // namespace moving_follower_test
