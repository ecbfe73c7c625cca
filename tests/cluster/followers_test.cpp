// What idle calls of async_follow() cost, when they need a leader, and what a new count of a feed does.
#include <lockstep/feed.hpp>

#include <tests/cluster/nodes.hpp>

#include <cereal/types/map.hpp>

namespace followers_test {
namespace {

using namespace cluster_test;

std::atomic<std::uint64_t> count_in_source = 8;  ///< stands for a constant that a new release changes

struct topics {
    using command = std::string;
    using answer = bool;

    feed<int> busy{count_in_source};
    feed<int> quiet{8};
    std::map<std::string, feed<int>> named;

    answer apply(const command& what) {
        if (what == "busy") busy.push(1);
        if (what == "quiet") quiet.push(2);
        if (what == "assign") quiet = busy;
        if (what == "keep 50") busy.keep(50);
        if (what == "keep 1000") busy.keep(1000);
        if (what == "create") named.try_emplace("a", 8).first->second.push(3);
        if (what == "erase") named.clear();
        return true;
    }
    void serialize(auto& ar) { ar(busy, quiet, named); }
};

using node_type = cluster<topics>;
using page = feed_page<int>;

void send(node_type& node, const std::string& what) { get(node.async_apply(what, use_future)); }
/// The calls before it have looked at the state by then.
void settle(node_type& node) {
    get(node.async_read([](const topics&) {}, use_future));
}

}  // namespace

TEST_CASE("waits have a limit and a metric of their own") {
    nodes n(1);
    cluster_options options = n.options(1);
    options.reads_max = 2;
    options.waits_max = GENERATE(0U, 5U);
    const std::size_t limit = options.waits_max == 0 ? 2 : 5;
    const auto node = n.started<topics>(options);
    std::vector<std::future<page>> followers;
    while (followers.size() < limit) followers.push_back(async_follow(*node, &topics::busy, 0, use_future));
    CHECK(error_of(node->async_wait([](const topics&) { return false; }, use_future)) == errc::would_block);
    settle(*node);
    const std::string text = metrics_text(get(node->async_metrics(use_future)));
    CHECK(text.find("\nlockstep_waits_pending " + std::to_string(limit) + "\n") != std::string::npos);

    send(*node, "busy");
    for (auto& each : followers) CHECK(get(std::move(each)).events == std::vector{1});
    CHECK(get(node->async_metrics(use_future)).waits_pending == 0);
}

TEST_CASE("a follower wakes for its own feed, and not for each command") {
    nodes n(1);
    const auto node = n.started<topics>(n.options(1));
    std::atomic<int> looks = 0;
    const auto counted = [&looks](const topics& t) -> const feed<int>& {
        ++looks;
        return t.quiet;
    };
    const auto begin = std::chrono::steady_clock::now();
    auto follower = async_follow(*node, counted, 0, use_future);
    for (int i = 0; i < 100; ++i) send(*node, i % 2 == 0 ? "busy" : "nothing");
    CHECK(looks <= 3 + (std::chrono::steady_clock::now() - begin) / 1s);

    // A sweep would take longer than this read.
    send(*node, "quiet");
    settle(*node);
    CHECK(get(node->async_metrics(use_future)).waits_pending == 0);
    CHECK(get(std::move(follower)).events == std::vector{2});
}

TEST_CASE("followers notice a feed that is assigned, created or erased") {
    nodes n(1);
    const auto node = n.started<topics>(n.options(1));
    const auto named_or_quiet = [](const topics& t) -> auto& { return t.named.empty() ? t.quiet : t.named.at("a"); };
    auto early = async_follow(*node, named_or_quiet, 0, use_future);
    settle(*node);
    send(*node, "create");
    CHECK(get(std::move(early)).events == std::vector{3});

    const auto named = [](const topics& t) -> auto& { return t.named.at("a"); };
    auto orphan = async_follow(*node, named, 1, use_future);
    settle(*node);
    send(*node, "erase");
    CHECK(error_of(std::move(orphan)) == errc::machine_failed);

    const auto copied = [](const topics& t) { return t.busy; };
    auto of_copy = async_follow(*node, copied, 0, use_future);
    auto ahead = async_follow(*node, &topics::quiet, 99, use_future);
    auto behind = async_follow(*node, &topics::quiet, 0, use_future);
    settle(*node);
    send(*node, "busy");
    send(*node, "assign");
    CHECK(get(std::move(of_copy)).events == std::vector{1});
    CHECK(get(std::move(behind)).events == std::vector{1});
    CHECK(ahead.wait_for(0s) == std::future_status::timeout);
}

TEST_CASE("a wait that needs a leader tells a quiet feed from a node that is cut off") {
    nodes n(2);
    cluster_options options = n.options(1);
    options.raft.election_timeout_min = 1s;  // so that a busy computer causes no election
    options.raft.election_timeout_max = 2s;
    const auto node = n.started<topics>(options);
    options.id = node_id(2);
    options.directory = n.directory(2);
    options.listen = n.address(2);
    auto other = n.started<topics>(options);
    send(*node, "busy");
    CHECK(error_of(async_follow(*node, &topics::busy, 1, within(100ms), needs_leader, use_future)) == errc::timed_out);

    const auto never_holds = [](const topics&) { return false; };
    auto patient = async_follow(*node, &topics::busy, 1, use_future);
    auto follower = async_follow(*node, &topics::busy, 1, needs_leader, use_future);
    auto waiter = node->async_wait(never_holds, needs_leader, use_future);
    other.reset();
    CHECK(error_of(std::move(follower)) == errc::no_leader);
    CHECK(error_of(std::move(waiter)) == errc::no_leader);
    CHECK(error_of(node->async_wait(never_holds, within(0s), needs_leader, use_future)) == errc::no_leader);
    CHECK(error_of(async_follow(*node, &topics::busy, 1, within(10ms), use_future)) == errc::timed_out);
    CHECK(get(async_follow(*node, &topics::busy, 0, needs_leader, use_future)).events == std::vector{1});

    other = n.started<topics>(options);
    send(*other, "busy");
    CHECK(get(std::move(patient)).cursor == 2);
}

TEST_CASE("a new count in the source is reported until a command sets it, but a count from a command is not") {
    nodes n(1);
    count_in_source = 8;
    auto node = n.started<topics>(n.options(1));
    const auto restart_with = [&](std::uint64_t count) {
        send(*node, "nothing");
        get(node->async_snapshot(use_future));
        node.reset();
        count_in_source = count;
        node = n.started<topics>(n.options(1));
        settle(*node);
        return times_in(n.reports(), "constructs a feed");
    };
    CHECK(restart_with(8) == 0);
    send(*node, "keep 50");
    CHECK(restart_with(8) == 0);
    CHECK(restart_with(8) == 0);
    CHECK(restart_with(1000) == 1);
    CHECK(n.reported("with a count of 1000, but the snapshot's count of 50 applies"));
    CHECK(restart_with(1000) == 2);
    send(*node, "keep 1000");
    CHECK(restart_with(1000) == 2);
    count_in_source = 8;
}

}  // namespace followers_test
