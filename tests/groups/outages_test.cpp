// A host reports an outage in a few lines, however many groups it affects.
#include <tests/groups/hosts.hpp>

using namespace groups_test;

TEST_CASE("a dead host is reported once, and the groups that wait for it share their lines") {
    constexpr int groups = 30;
    hosts<> h(3);
    h.only_reporter = node_id(1);  // on a slow disk, host 3 outlives host 2 for long enough to report it too
    h.start_hosts();
    h.found(groups);
    auto follower = h.at(1, 1).async_wait([](const diary<>&) { return false; }, needs_leader, use_future);
    h.destroy_host(2);
    h.destroy_host(3);
    CHECK(error_of(std::move(follower)) == errc::no_leader);
    CHECK(error_of(h.at(1, 1).async_lead(within(20ms), use_future)) == errc::timed_out);
    const std::string dead = "host 2 (" + h.all[1].address + ") is unreachable: connection refused\n";
    REQUIRE(h.reports_soon(dead));
    REQUIRE(h.reports_soon(" more: this node has no leader, so commands and reads wait"));
    std::this_thread::sleep_for(4s);
    INFO(h.reports());
    CHECK(times_in(h.reports(), dead) == 1);
    CHECK(times_in(h.reports(), "unreachable") == 2);
    CHECK(times_in(h.reports(), "has no leader") <= 2);

    h.start_host(2);
    CHECK(h.reports_soon("host 2 is reachable again\n"));
    CHECK(h.reports_soon(" more: node 12 (host:2) is unreachable: its host does not run this group\n"));
    for (std::uint64_t id = 1; id <= groups; ++id) h.start(2, id);
    CHECK(h.reports_soon(" more: this node has a leader again\n"));
    CHECK(h.reports_soon(" more: node 12 is reachable again\n"));
    CHECK(times_in(h.reports(), "again") < groups / 2);
}
