// A group has a cluster_port of its own.
#include <lockstep/cluster_port.hpp>
#include <lockstep/tls_policies.hpp>

#include <tests/groups/hosts.hpp>
#include <tests/http/port_client.hpp>

#include <filesystem>

using namespace groups_test;

TEST_CASE("a group serves its status and takes changes until it ends, while its host goes on", "[groups]") {
    hosts net(4);
    for (std::uint64_t id = 1; id <= 3; ++id) net.start_host(id);
    net.found(2);
    const std::string directory = net.directory(1) + "/groups/2";
    http_test::port_client tcp(get(net.at(1, 2).async_serve(cluster_port{.address = "127.0.0.1:0"}, use_future)).port);
    CHECK(tcp.status().at("group") == 2);
    CHECK(tcp.status().at("encrypted") == false);
    CHECK(tcp.ask("GET /metrics").body().find("lockstep_term{group=\"2\"}") != std::string::npos);

    http_test::port_client owner(directory);
    CHECK(owner.ask("POST /transfer?node=12").result_int() == 200);
    owner.send("POST /add-member?node=14&address=host:4");
    get(net.at(1, 2).async_wait_status([](const cluster_status& s) { return s.members.size() == 4; }, use_future));
    net.destroy(1, 2);
    CHECK(owner.receive().result_int() == 503);
    CHECK_THROWS(tcp.status());
    CHECK_FALSE(std::filesystem::exists(directory + "/admin.sock"));
    CHECK(add_line(net.at(1, 1), "line") == 1);
}

TEST_CASE("the status of a group says that the links of its host are encrypted", "[groups]") {
    hosts<tls_policies> net(1);
    net.start_hosts();
    get(net.start(1, 1).async_serve(cluster_port{}, use_future));
    CHECK(http_test::port_client(net.directory(1) + "/groups/1").status().at("encrypted") == true);
}
