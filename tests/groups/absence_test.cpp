// Real hosts return after their groups have moved, or after their service was set up anew.
#include <tests/groups/hosts.hpp>

#include <filesystem>
#include <fstream>

using namespace groups_test;

TEST_CASE("a voter returns after all other members have moved", "[groups]") {
    hosts net(5);
    net.start_hosts();
    net.found(1);
    net.destroy_host(3);
    for (const std::uint64_t from : {1U, 2U}) {
        net.start(from + 3, 1);
        const peer_address newcomer{node_id(from + 13), on_host(node_id(from + 3))};
        get(net.at(from, 1).async_replace_member(node_id(from + 10), newcomer, use_future));
        read_all(net.at(from + 3, 1));
        net.destroy_host(from);
    }
    net.start_host(3);
    CHECK(add_line(net.start(3, 1), "back") == 1);
}

TEST_CASE("a host remembers its service, and starts even if that file is damaged", "[groups]") {
    hosts net(2);
    net.start_hosts();
    net.found(1);
    net.destroy_host(1);
    net.destroy_host(2);
    SECTION("a new service refuses it") {
        std::filesystem::remove_all(net.directory(1));
        const group_host_options former = net.host_options(2);
        net.all[1].address = free_address();
        net.start_host(1);
        net.start_host(former);
        CHECK(net.reports_soon("belongs to another service"));
    }
    SECTION("its own service admits it") {
        std::ofstream(net.directory(2) + "/badges") << "damaged";
        net.start_hosts();
        CHECK(net.reports_soon("/badges: "));
        net.start(1, 1);
        CHECK(add_line(net.start(2, 1), "linked") == 1);
    }
}
