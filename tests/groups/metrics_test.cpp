// One call gives the metrics of a host and of all its groups.
#include <tests/groups/hosts.hpp>

using namespace groups_test;

TEST_CASE("the text of a host has each metric once, with a sample for each group", "[groups]") {
    hosts net(4);
    for (std::uint64_t id = 1; id <= 3; ++id) net.start_host(id);
    net.found(2);
    for (const std::uint64_t id : {1U, 2U, 2U}) add_line(net.at(1, id), "line");

    const host_metrics m = get(net.host(1).async_metrics(use_future));
    CHECK(m.bytes_sent > 0);
    CHECK(m.bytes_received > 0);
    const std::string text = metrics_text(m);
    for (const char* part : {"# TYPE lockstep_commands_total counter\n"
                             "lockstep_commands_total{group=\"1\"} 1\n"
                             "lockstep_commands_total{group=\"2\"} 2\n#",
                             "# TYPE lockstep_term ", "\nlockstep_build_info{version=", "\nlockstep_host_log_bytes ",
                             "\nlockstep_peer_connected{group=\"2\",peer=\"13\"} 1\n",
                             "\nlockstep_commit_duration_seconds_bucket{group=\"2\",le=\"+Inf\"} 2\n",
                             "\nlockstep_commit_duration_seconds_count{group=\"1\"} 1\n",
                             "\nlockstep_host_connected{host=\"3\"} 1\nlockstep_host_connected{host=\"4\"} 0\n"}) {
        CAPTURE(part);
        CHECK(text.find(part) != std::string::npos);
        CHECK(text.find(part) == text.rfind(part));
    }
    const std::string alone = metrics_text(get(net.at(1, 2).async_metrics(use_future)));
    CHECK(alone.find("\nlockstep_commands_total{group=\"2\"} 2\n") != std::string::npos);

    net.all.resize(2);
    get(net.host(1).async_set_hosts(net.all, use_future));
    CHECK(get(net.host(1).async_metrics(use_future)).connected == std::map<node_id, bool>{{node_id(2), true}});
}

TEST_CASE("the metrics of a host show a stopped group until it is erased", "[groups]") {
    hosts net(1);
    auto& host = net.start_host(1);
    net.found(2);
    add_line(net.at(1, 2), std::string(100'000, 'x'));
    get(net.at(1, 2).async_stop(use_future));

    const host_metrics stopped = get(host.async_metrics(use_future));
    CHECK(stopped.running == std::map<group_id, bool>{{group_id(1), true}, {group_id(2), false}});
    REQUIRE(stopped.groups.size() == 1);
    CHECK(stopped.groups.front().group == group_id(1));
    CHECK(stopped.log_live_bytes > 100'000);
    CHECK(stopped.log_bytes >= stopped.log_live_bytes);

    get(host.async_erase(group_id(2), use_future));
    const host_metrics erased = get(host.async_metrics(use_future));
    CHECK(!erased.running.contains(group_id(2)));
    CHECK(erased.log_live_bytes < 100'000);

    get(host.async_stop(use_future));
    CHECK(error_of(host.async_metrics(use_future)) == errc::halted);
}
