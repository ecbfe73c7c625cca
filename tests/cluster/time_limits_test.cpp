// Every call that can wait takes `within`.
#include <tests/cluster/nodes.hpp>

using namespace cluster_test;

TEST_CASE("each call that waits for a cluster ends when its time is up") {
    nodes n(2);
    auto& node = n.start(1);
    const within soon(20ms);
    const auto never_holds = [](const auto&) { return false; };
    const peer_address newcomer{node_id(3), n.address(3)};
    CHECK(error_of(node.async_wait(never_holds, soon, use_future)) == errc::timed_out);
    CHECK(error_of(node.async_wait_status(never_holds, soon, use_future)) == errc::timed_out);
    CHECK(error_of(node.async_lead(soon, use_future)) == errc::timed_out);
    CHECK(error_of(node.async_stopped(soon, use_future)) == errc::timed_out);
    CHECK(error_of(node.async_add_member(newcomer, soon, use_future)) == errc::timed_out);
    CHECK(error_of(node.async_replace_member(node_id(2), newcomer, soon, use_future)) == errc::timed_out);
    CHECK(error_of(node.async_remove_member(node_id(2), soon, use_future)) == errc::timed_out);
    CHECK(error_of(node.async_promote(node_id(2), soon, use_future)) == errc::timed_out);
    CHECK(error_of(node.async_demote(node_id(2), soon, use_future)) == errc::timed_out);
    CHECK(error_of(node.async_transfer_leadership(node_id(2), soon, use_future)) == errc::timed_out);
    CHECK(error_of(node.async_invite(soon, use_future)) == errc::timed_out);
    const std::uint64_t cursor = get(node.async_events(0, soon, use_future)).cursor;
    CHECK(error_of(node.async_events(cursor, soon, use_future)) == errc::timed_out);

    n.start(2);
    CHECK(n.write(1, "a") == 1);
    CHECK(n.status(1).members.size() == 2);
}

TEST_CASE("a time limit ends the calls that wait for a slow machine, or for the end of a term") {
    nodes n(1);
    auto& node = n.start(1);
    const within soon(20ms), late(1h);
    const term mine = get(node.async_lead(late, use_future));
    CHECK(error_of(node.async_deposed(mine, soon, use_future)) == errc::timed_out);

    n.write(1, "a");
    save_gate.close();
    CHECK(error_of(node.async_snapshot(soon, use_future)) == errc::timed_out);
    save_gate.open();

    apply_gate.close();
    auto slow = node.async_apply("wait", use_future);
    apply_gate.await_visitors(1);
    CHECK(error_of(node.async_read_local([](const diary<>&) {}, soon, use_future)) == errc::timed_out);
    apply_gate.open();
    CHECK(get(std::move(slow)) == 2);

    auto pending = node.async_deposed(mine, late, use_future);
    get(node.async_stop(late, use_future));
    CHECK(error_of(std::move(pending)) == errc::halted);
    CHECK(!error_of(node.async_stopped(soon, use_future)));
}

TEST_CASE("a node that has not started in time ends") {
    nodes n(1);
    cluster_options options = n.options(1);
    options.founding_wait = 1h;
    const auto node = n.make(options);
    CHECK(error_of(node->async_start(within(50ms), use_future)) == errc::timed_out);
    CHECK(error_of(node->async_status(use_future)) == errc::halted);
}
