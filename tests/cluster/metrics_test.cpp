// The metrics of a node count what its callers have seen.
#include <tests/cluster/leaders.hpp>

#include <numeric>

using namespace cluster_test;

namespace {

cluster_metrics metrics_of(cluster<diary<>>& node) { return get(node.async_metrics(use_future)); }
std::uint64_t count_of(const duration_histogram& h) { return std::reduce(h.counts.begin(), h.counts.end()); }

}  // namespace

TEST_CASE("metrics count the commands of all nodes, and time those of their own") {
    nodes n(3);
    start_led_by_first(n);
    for (int i = 0; i < 5; ++i) n.write(1, "line");
    for (int i = 0; i < 3; ++i) n.write(2, "line");
    const cluster_metrics m = metrics_of(n[2]);
    CHECK(m.commands_applied == 8);
    CHECK(count_of(m.commit_time) == 3);
    CHECK(count_of(m.apply_time) >= 3);
    CHECK(count_of(m.log_sync_time) >= 1);
    CHECK(m.calls_failed + m.calls_unknown + m.calls_pending == 0);
    CHECK(m.log_bytes > 0);
    CHECK(m.snapshot_bytes == 0);

    n.write(2, std::string(10'000, 'x'));
    get(n[2].async_snapshot(use_future));
    CHECK(metrics_of(n[2]).snapshot_bytes > 10'000);
    make_leader(n[2]);
    CHECK(metrics_of(n[2]).leader_changes == m.leader_changes + 1);

    const std::string text = metrics_text(metrics_of(n[2]));
    for (const char* line : {"commands_total 9", "is_leader 1", "peer_connected{peer=\"3\"} 1", "calls_pending 0",
                             "commit_duration_seconds_count 4"}) {
        CAPTURE(line);
        CHECK(text.find("\nlockstep_" + std::string(line) + "\n") != std::string::npos);
    }
}

TEST_CASE("metrics tell pending, failed and unknown calls apart") {
    nodes n(1);
    auto options = n.options(1);
    options.command_bytes_max = 100;
    auto& node = n.start(options);
    CHECK(error_of(node.async_apply(std::string(101, 'x'), use_future)) == errc::too_large);
    apply_gate.close();
    auto slow = node.async_apply("wait", use_future);
    auto no_call = node.async_wait([](const diary<>&) { return false; }, use_future);
    apply_gate.await_visitors(1);
    CHECK(error_of(node.async_apply("late", within(250ms), use_future)) == errc::outcome_unknown);
    CHECK(error_of(node.async_read([](const diary<>&) {}, within(1ms), use_future)) == errc::timed_out);
    const cluster_metrics during = metrics_of(node);
    CHECK(is_waiting(node, no_call));
    CHECK(during.calls_pending == 1);
    CHECK(during.calls_failed == 2);
    CHECK(during.calls_unknown == 1);

    apply_gate.open();
    get(std::move(slow));
    const cluster_metrics after = metrics_of(node);
    CHECK(after.calls_pending == 0);
    CHECK(count_of(after.commit_time) == 1);
    CHECK(after.commit_time.sum >= 250ms);
    CHECK(after.apply_time.sum >= 250ms);
    CHECK(after.apply_time.sum < 120s);
    get(node.async_stop(use_future));
    CHECK(error_of(node.async_metrics(use_future)) == errc::halted);
}

TEST_CASE("the leader tells how many entries each member lacks") {
    nodes n(3);
    start_led_by_first(n);
    n.destroy(3);
    for (int i = 0; i < 10; ++i) n.write(1, "line");
    const cluster_status behind = n.status(1);
    CHECK(behind.members.at(0).lag == 0);
    CHECK(behind.members.at(2).lag >= 10);
    CHECK(behind.members.at(2).lag <= behind.log_end.index.value);
    CHECK(n.status(2).members.at(2).lag == 0);
    n.start(led_by_first(n, 3));
    get(n[1].async_wait_status([](const cluster_status& s) { return s.members.at(2).lag == 0; }, use_future));
}
