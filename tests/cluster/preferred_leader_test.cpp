// Leadership moves to the preferred voter, but only while that voter keeps up.
#include <tests/cluster/leaders.hpp>

using namespace cluster_test;

TEST_CASE("the preferred leader takes over under load, once its machine keeps up") {
    nodes n(3);
    for (std::uint64_t id = 1; id <= 3; ++id) {
        cluster_options o = led_by_first(n, id);
        o.preferred_leader = node_id(3);
        n.start(o);
    }
    lines_of(n[3]);
    auto leads = n[3].async_lead(use_future);
    std::uint64_t lines = 0;
    const auto leads_within = [&](duration time) {
        for (const auto end = std::chrono::steady_clock::now() + time; std::chrono::steady_clock::now() < end;) {
            ++lines;
            REQUIRE(n.write(2, "line") == lines);
            if (leads.wait_for(5ms) == std::future_status::ready) return true;
        }
        return false;
    };

    // The read keeps node 3 from applying commands. Its log still follows.
    apply_gate.close();
    auto long_read = n[3].async_read([](const diary<>&) { apply_gate.pass(); }, use_future);
    apply_gate.await_visitors(1);
    CHECK(!leads_within(17s));
    CHECK(!n.reported("handing over"));
    CHECK(!n.reported("does not prepare"));

    apply_gate.open();
    get(std::move(long_read));
    REQUIRE(leads_within(120s));
    CHECK(n.reported("handing over to node 3, the preferred leader"));
    CHECK(lines_of(n[3]).size() == lines);
}

TEST_CASE("a preferred leader that is no member is reported, and the cluster works") {
    nodes n(1);
    cluster_options o = n.options(1);
    o.preferred_leader = node_id(7);
    n.start(o);
    const auto has_warned = [&n] { return n.reported("node 7 is the preferred leader, but is not a member"); };
    for (int looks = 0; looks < 6000 && !has_warned(); ++looks) std::this_thread::sleep_for(10ms);
    CHECK(has_warned());
    CHECK(n.write(1, "line") == 1);
}

TEST_CASE("a transfer warns if the preferred leader will undo it") {
    nodes n(3);
    for (std::uint64_t id = 1; id <= 3; ++id) {
        cluster_options o = led_by_first(n, id);
        o.preferred_leader = node_id(3);
        n.start(o);
    }
    for (std::uint64_t id = 1; id <= 3; ++id) lines_of(n[id]);
    CHECK(n.status(2).preferred_leader == node_id(3));
    make_leader(n[3]);
    lines_of(n[1]);
    lines_of(n[2]);
    CHECK(!n.reported("will not last"));

    const node_id target = GENERATE(node_id(2), no_node);
    get(n[1].async_transfer_leadership(target, use_future));
    CHECK(n.reported("this transfer will not last: node 3 is the preferred leader"));
}

TEST_CASE("a node that only itself prefers says that the leader lacks the option") {
    nodes n(3);
    for (std::uint64_t id = 1; id <= 3; ++id) {
        cluster_options o = led_by_first(n, id);
        if (id == 3) o.preferred_leader = node_id(3);
        n.start(o);
    }
    const auto has_warned = [&n] { return n.reported("but node 1 does not prepare to hand over"); };
    for (int looks = 0; looks < 6000 && !has_warned(); ++looks) std::this_thread::sleep_for(10ms);
    CHECK(has_warned());
}
