// What real nodes report when they cannot work, and when they can again.
#include <tests/cluster/nodes.hpp>

using namespace cluster_test;

TEST_CASE("a node without a majority reports each dead peer and its missing leader once, and their return") {
    nodes n(3);
    n.start_all();
    n.destroy(2);
    n.destroy(3);
    const std::string dead = "node 2 (" + n.address(2) + ") is unreachable: connection refused\n";
    const std::string alone = "this node has no leader, so commands and reads wait: it cannot reach nodes 2 and 3\n";
    REQUIRE(n.reports_soon(dead));
    REQUIRE(n.reports_soon(alone));
    std::this_thread::sleep_for(4s);
    CHECK(times_in(n.reports(), dead) == 1);
    CHECK(times_in(n.reports(), alone) == 1);
    CHECK(!n.reported("again"));

    n.start(2);
    CHECK(n.reports_soon("node 2 is reachable again\n"));
    CHECK(n.reports_soon("this node has a leader again\n"));
    CHECK(!n.reported("node 3 is reachable again"));
}

TEST_CASE("a founder that does not answer is reported with its address") {
    nodes n(2);
    n.start(1);
    CHECK(n.reports_soon("node 2 (" + n.address(2) + ") is unreachable: connection refused\n"));
    CHECK(n.reports_soon("this node cannot take part in a cluster yet: it waits for an answer from node 2\n"));
    n.start(2);
    CHECK(n.reports_soon("this node takes part in the cluster now\n"));
}

TEST_CASE("a healthy cluster reports no outage, and a removed member does not return") {
    nodes n(3);
    n.start_all();
    std::this_thread::sleep_for(7s);
    CHECK(!n.reported("unreachable"));
    CHECK(!n.reported("wait"));

    n.destroy(3);
    REQUIRE(n.reports_soon("node 3 (" + n.address(3) + ") is unreachable"));
    get(n[1].async_remove_member(node_id(3), use_future));
    std::this_thread::sleep_for(5s);
    CHECK(!n.reported("reachable again"));
}

TEST_CASE("a state machine that hangs is reported") {
    nodes n(1);
    apply_gate.close();
    auto stuck = n.start(1).async_apply("wait", use_future);
    CHECK(n.reports_soon("the state machine has been busy"));
    apply_gate.open();
    CHECK(get(std::move(stuck)) == 1);
    CHECK(n.reports_soon("the state machine responds again"));
}
