// Wrong options, wrong directories and limits get an error with one clear line.
#include <tests/groups/hosts.hpp>

#include <filesystem>

#include <sys/resource.h>

using namespace groups_test;
namespace fs = std::filesystem;

TEST_CASE("a host names its wrong option, and creates nothing", "[groups]") {
    hosts net(2);
    const auto refuses = [&](auto change, const std::string& text) {
        group_host_options o = net.host_options(1);
        change(o);
        check_refusal(net.make_host(o), errc::invalid_argument, text);
    };
    refuses([](auto& o) { o.id = no_node; }, "id: ");
    refuses([](auto& o) { o.listen = "7000"; }, "listen: ");
    refuses([](auto& o) { o.listen = "0.0.0.0:0"; }, "listen: 0.0.0.0:0 is not a loopback address");
    refuses([](auto& o) { o.hosts.back().address = "0.0.0.0:1"; }, "hosts: 0.0.0.0:1 is not a loopback address");
    refuses([](auto& o) { o.machine_threads = 0; }, "machine_threads: ");
    refuses([](auto& o) { o.hosts.push_back(o.hosts.back()); }, "listed twice");
    refuses([](auto& o) { o.hosts.back().key.bytes[0] = 1; }, "hosts: a key needs tls_policies");
    CHECK(!fs::exists(net.directory(1)));

    CHECK(error_of(net.start_host(1).async_set_hosts({{node_id(2), "nowhere"}}, use_future)) == errc::invalid_argument);
    CHECK(net.reports_soon("\"nowhere\" is not an address"));
    CHECK(error_of(net.host(1).async_key(use_future)) == errc::unsupported);
}

TEST_CASE("a host with insecure listens on any address, and a group's report handler may wait for it", "[groups]") {
    hosts net(1);
    group_host_options o = net.host_options(1);
    o.listen = "0.0.0.0:0";
    o.insecure = true;
    std::promise<std::size_t> stored;
    group member(net.start_host(o), group_id(1), net.options(1), [&](const report& r) {
        if (r.text.contains("leads")) stored.set_value(net.host(1).async_groups(use_future).get().size());
    });
    get(member.async_start(use_future));
    CHECK(get(stored.get_future()) == 1);
}

TEST_CASE("a host refuses a directory that is locked, foreign or incomplete", "[groups]") {
    hosts net(1);
    net.start_hosts();
    net.found(1);
    check_refusal(net.make_host(net.host_options(1)), errc::busy, "directory: ");
    net.destroy_host(1);
    check_refusal(net.make_host({.id = node_id(2), .directory = net.directory(1)}), errc::wrong_node, "to host 1");
    check_refusal(net.make_host({.id = node_id(1), .directory = net.directory(1) + "/groups/1"}), errc::wrong_cluster,
                  "a single node");
    fs::rename(net.directory(1) + "/host", net.directory(1) + "/aside");
    check_refusal(net.make_host(net.host_options(1)), errc::corrupt, "/host is missing");
    fs::rename(net.directory(1) + "/aside", net.directory(1) + "/host");
    net.start_host(1);
}

TEST_CASE("a group names its wrong option, and stores nothing", "[groups]") {
    hosts net(3);
    net.start_host(1);
    const auto refuses = [&](auto change, errc expected, const std::string& text) {
        cluster_options o = net.options(1);
        change(o);
        check_refusal(net.make(1, 1, o), expected, text);
    };
    refuses([](auto& o) { o.founding_wait = 1s; }, errc::invalid_argument, "group_options()");
    refuses([](auto& o) { o.found_anew_at = log_index(2); }, errc::invalid_argument, "must be 0 for a group");
    refuses([](auto& o) { o.directory = "mine"; }, errc::invalid_argument, "directory: ");
    refuses([](auto& o) { o.founders[1].address = "127.0.0.1:7000"; }, errc::invalid_argument, "on_host()");
    refuses([](auto& o) { o.id = node_id(12); }, errc::invalid_argument, "listed on host 2, but this is host 1");
    refuses([](auto& o) { o.may_found = false; }, errc::wrong_cluster, "may_found is false");
    CHECK(net.stored(1).empty());
}

TEST_CASE("a member that has not joined its group does not reopen without the founders", "[groups]") {
    hosts net(4);
    const std::uint64_t on = GENERATE(1U, 4U);  // a founder whose peers are away, or a newcomer
    net.start_host(on);
    net.start(on, 1);
    net.destroy(on, 1);
    net.destroy_host(on);

    net.start_host(on);
    REQUIRE(net.stored(on).size() == 1);
    cluster_options o = net.options(on);
    o.may_found = false;
    const auto founders = std::exchange(o.founders, {});
    check_refusal(net.make(on, 1, o), errc::wrong_cluster, "has not joined its group yet");
    o.founders = founders;
    CHECK(get(net.start(on, 1, o).async_status(use_future)).leader == no_node);
}

TEST_CASE("a host runs each group once, and at most groups_max", "[groups]") {
    hosts net(1);
    group_host_options o = net.host_options(1);
    o.groups_max = 2;
    const auto unstarted = net.make_host(o);
    check_refusal(std::make_unique<group>(*unstarted, group_id(1), net.options(1)), errc::halted, "does not run");
    net.start_host(o);
    net.found(2);
    check_refusal(net.make(1, 1), errc::busy, "runs on this host already");
    check_refusal(net.make(1, 3), errc::would_block, "groups_max: ");
    net.destroy(1, 2);
    net.start(1, 3);
    CHECK(add_line(net.at(1, 1), "undisturbed") == 1);
}

TEST_CASE("a group does not start near the limit of descriptors", "[groups]") {
    hosts net(1);
    net.start_hosts();
    rlimit before{};
    REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
    const rlimit low{100, before.rlim_max};
    REQUIRE(::setrlimit(RLIMIT_NOFILE, &low) == 0);
    check_refusal(net.make(1, 1), errc::too_many_open_files, "ulimit -n");
    REQUIRE(::setrlimit(RLIMIT_NOFILE, &before) == 0);
    net.start(1, 1);
}
