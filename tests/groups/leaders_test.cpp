// The leaders that a host gives up spread over the other hosts.
#include <tests/groups/hosts.hpp>

using namespace groups_test;

TEST_CASE("the other hosts share the leaders of a host", "[groups]") {
    constexpr std::uint64_t count = 40;
    const node_id leaving(13);
    hosts net(3);
    net.start_hosts();
    net.found(count);
    const auto on_third_host = [&net](auto call) {
        std::vector<std::future<void>> calls;
        for (std::uint64_t id = 1; id <= count; ++id) calls.push_back(call(net.at(3, id)));
        for (auto& each : calls) get(std::move(each));
    };
    on_third_host([&](group& g) { return g.async_transfer_leadership(leaving, use_future); });

    SECTION("that stops") { get(net.host(3).async_stop(use_future)); }
    SECTION("whose members are demoted") {
        on_third_host([&](group& g) { return g.async_demote(leaving, use_future); });
    }

    const auto has_successor = [&](const cluster_status& s) { return s.leader != no_node && s.leader != leaving; };
    std::uint64_t on_first = 0;
    for (std::uint64_t id = 1; id <= count; ++id)
        if (get(net.at(1, id).async_wait_status(has_successor, use_future)).leader == node_id(11)) ++on_first;
    // A fair draw misses these bounds once in five million runs.
    CHECK(on_first >= 5);
    CHECK(on_first <= count - 5);
}
