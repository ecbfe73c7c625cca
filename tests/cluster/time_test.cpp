// The nodes agree on a time that never gains on the real one, and on when a machine's timers fire.
#include <tests/cluster/leaders.hpp>

#include <cereal/types/chrono.hpp>  // a program may include it beside the library's functions for cluster_time
#include <cereal/types/map.hpp>

using namespace cluster_test;

namespace {

using real_clock = std::chrono::steady_clock;

/// A command sets an alarm that many milliseconds ahead, and gets the time. 0 sets none. A negative one never ends.
struct alarms {
    using command = std::int64_t;
    using answer = cluster_time;

    std::multimap<cluster_time, command> set;
    std::vector<cluster_time> rings;

    answer apply(command ms, const apply_context& at) {
        if (ms != 0) set.emplace(at.now + std::chrono::milliseconds(ms), ms);
        return at.now;
    }
    std::optional<cluster_time> next_due() const {
        if (set.empty()) return std::nullopt;
        return set.begin()->first;
    }
    void on_time(const apply_context& at) {
        rings.push_back(at.now);
        std::erase_if(set, [&](const auto& alarm) { return alarm.first <= at.now && alarm.second > 0; });
    }
    void serialize(auto& ar) { ar(set, rings); }
};

using alarm_node = cluster<alarms>;
using alarm_nodes = std::array<std::unique_ptr<alarm_node>, 3>;

alarm_nodes start_alarms(nodes& n) {
    alarm_nodes all;
    for (std::uint64_t id = 1; id <= 3; ++id) all.at(id - 1) = n.started<alarms>(led_by_first(n, id));
    for (const auto& node : all) get(node->async_apply(0, use_future));
    return all;
}

/// Returns the times of the first rings, once the node has that many.
std::vector<cluster_time> await_rings(alarm_node& node, std::size_t count) {
    get(node.async_wait([count](const alarms& a) { return a.rings.size() >= count; }, use_future));
    auto rings = get(node.async_read_local([](const alarms& a) { return a.rings; }, use_future));
    rings.resize(count);
    return rings;
}

template <class Machine>
log_index log_end_of(cluster<Machine>& node) {
    return get(node.async_status(use_future)).log_end.index;
}

}  // namespace

TEST_CASE("timers fire without commands, at the same times on every node") {
    nodes n(3);
    const alarm_nodes all = start_alarms(n);
    const auto sent = real_clock::now();
    const cluster_time set_at = get(all[1]->async_apply(300, use_future));
    const std::vector<cluster_time> rings = await_rings(*all[1], 1);
    CHECK(real_clock::now() - sent >= 300ms);
    CHECK(rings[0] >= set_at + 300ms);
    for (const auto& node : all) CHECK(await_rings(*node, 1) == rings);
}

TEST_CASE("a lease does not end early across elections, also after a long time without commands") {
    nodes n(3);
    const alarm_nodes all = start_alarms(n);
    auto never_ends = all[0]->async_deposed(get(all[0]->async_lead(use_future)), use_future);
    const log_index idle_from = log_end_of(*all[0]);
    CHECK(never_ends.wait_for(1200ms) == std::future_status::timeout);
    CHECK(log_end_of(*all[0]) - idle_from <= 1);  // no timer is set; a mark may come

    const auto sent = real_clock::now();
    const cluster_time granted = get(all[2]->async_apply(2500, use_future));
    get(all[2]->async_apply(500, use_future));
    const cluster_time before_elections = await_rings(*all[2], 1).front();
    for (const std::size_t next : {1U, 2U, 0U, 1U}) make_leader(*all.at(next));
    CHECK(get(all[0]->async_apply(0, use_future)) >= before_elections);
    get(all[2]->async_wait([](const alarms& a) { return a.set.empty(); }, use_future));
    const cluster_time ended = get(all[2]->async_apply(0, use_future));
    CHECK(ended >= granted + 2500ms);
    CHECK(real_clock::now() - sent >= ended - granted);
}

TEST_CASE("the time stands still without a leader, and goes on from a snapshot with its timers") {
    nodes n(3);
    alarm_nodes all = start_alarms(n);
    const auto sent = real_clock::now();
    const cluster_time before = get(all[0]->async_apply(1500, use_future));
    get(all[0]->async_snapshot(use_future));
    for (const std::size_t at : {2U, 1U, 0U}) all.at(at).reset();  // the leader last, so that it gets no successor
    all = start_alarms(n);                                         // the election takes 3 s
    const cluster_time after = get(all[0]->async_apply(0, use_future));
    CHECK(after >= before);
    CHECK(after - before <= real_clock::now() - sent - 3s);
    const std::vector<cluster_time> rings = await_rings(*all[0], 1);
    CHECK(rings[0] >= before + 1500ms);
    CHECK(await_rings(*all[2], 1) == rings);
}

TEST_CASE("an on_time that leaves next_due in the past does not flood the log") {
    nodes n(1);
    const auto node = n.started<alarms>(n.options(1));
    const auto sent = real_clock::now();
    get(node->async_apply(-1, use_future));
    const log_index from = log_end_of(*node);
    await_rings(*node, 3);
    const std::uint64_t entries = log_end_of(*node) - from;
    const auto seconds = (real_clock::now() - sent) / 1s;
    CHECK(seconds >= 1);
    CHECK(std::cmp_less_equal(entries, 2 * seconds + 3));
}

TEST_CASE("only a machine that uses the time gets time entries") {
    const auto entries_for_twenty = [](auto& node, const auto& command) {
        get(node.async_apply(command, use_future));
        const log_index from = log_end_of(node);
        for (int i = 0; i < 20; ++i) get(node.async_apply(command, use_future));
        return log_end_of(node) - from;
    };
    nodes plain(1), timed(1);
    CHECK(entries_for_twenty(plain.start(1), std::string("line")) < 25);  // marks may come
    CHECK(entries_for_twenty(*timed.started<alarms>(timed.options(1)), 0) >= 40);
}
