// A group is founded, reopened, moved and erased, on real hosts.
#include <tests/groups/hosts.hpp>

#include <filesystem>

using namespace groups_test;
namespace fs = std::filesystem;

TEST_CASE("groups keep their own commands, and reopen from the host's list alone", "[groups]") {
    hosts net(3);
    net.start_hosts();
    net.found(4);
    for (std::uint64_t id = 1; id <= 4; ++id) CHECK(add_line(net.at(id % 3 + 1, id), std::to_string(id)) == 1);
    get(net.host(1).async_stop(use_future));
    for (std::uint64_t on = 1; on <= 3; ++on) net.destroy_host(on);

    net.start_hosts();
    for (std::uint64_t on = 1; on <= 3; ++on) {
        REQUIRE(net.stored(on).size() == 4);
        for (const auto& [id, member] : net.stored(on)) {
            cluster_options o = group_options();
            o.id = member;
            o.timeout = 60s;
            net.start(on, id.value, o);
        }
    }
    for (std::uint64_t id = 1; id <= 4; ++id) CHECK(read_all(net.at(1, id)) == lines{std::to_string(id)});
}

TEST_CASE("a member moves to another host and back", "[groups]") {
    hosts net(4);
    net.start_hosts();
    net.found(2);
    add_line(net.at(1, 1), "moved");
    add_line(net.at(1, 2), "stays");
    const auto move = [&](std::uint64_t from, node_id old, std::uint64_t to, node_id newcomer) {
        cluster_options o = net.options(to);
        o.id = newcomer;
        net.start(to, 1, o);
        get(net.at(1, 1).async_replace_member(old, {newcomer, on_host(node_id(to))}, use_future));
        CHECK(error_of(net.at(from, 1).async_stopped(use_future)) == errc::removed);
        CHECK(net.at(from, 1).failure().find("async_erase") != std::string::npos);
        get(net.host(from).async_erase(group_id(1), use_future));
        CHECK(read_all(net.at(to, 1)) == lines{"moved"});
    };
    move(3, node_id(13), 4, node_id(14));
    CHECK(net.stored(3) == std::vector<stored_group>{{group_id(2), node_id(13)}});
    move(4, node_id(14), 3, node_id(15));
    CHECK(net.stored(4).empty());
    CHECK(read_all(net.at(3, 2)) == lines{"stays"});
}

TEST_CASE("groups that need a snapshot get it one after the other", "[groups]") {
    hosts net(3);
    net.start_hosts();
    net.found(4);
    net.destroy_host(3);
    for (std::uint64_t id = 1; id <= 4; ++id) {
        add_line(net.at(1, id), "missed");
        for (const std::uint64_t on : {1U, 2U}) leave_behind(net.at(on, id), node_id(13));
    }
    group_host_options one_at_a_time = net.host_options(3);
    one_at_a_time.catch_ups_max = 1;
    net.start_host(one_at_a_time);
    for (std::uint64_t id = 1; id <= 4; ++id) net.start(3, id);
    for (std::uint64_t id = 1; id <= 4; ++id) {
        CHECK(read_all(net.at(3, id)) == lines{"missed"});
        CHECK(get(net.at(3, id).async_status(use_future)).installs == 1);
        net.destroy(3, id);
        CHECK(read_all(net.start(3, id)) == lines{"missed"});
    }
}

TEST_CASE("an erased group begins empty, and its neighbour is untouched", "[groups]") {
    hosts net(1);
    net.start_hosts();
    net.found(2);
    add_line(net.at(1, 1), "erased");
    add_line(net.at(1, 2), "kept");
    CHECK(error_of(net.host(1).async_erase(group_id(1), use_future)) == errc::busy);
    net.destroy(1, 1);
    const fs::path groups = net.directory(1) + "/groups";

    SECTION("by a call, which may be repeated") {
        get(net.host(1).async_erase(group_id(1), use_future));
        get(net.host(1).async_erase(group_id(1), use_future));
    }
    SECTION("by the start after an interrupted erasure") { fs::rename(groups / "1", groups / "erased-1"); }
    SECTION("after it got the directory of another group") {
        fs::remove_all(groups / "1");
        fs::copy(groups / "2", groups / "1", fs::copy_options::recursive);
        check_refusal(net.make(1, 1), errc::corrupt, "does not belong to the group");
        get(net.host(1).async_erase(group_id(1), use_future));
    }
    SECTION("after its directory was lost") {
        fs::remove_all(groups / "1");
        check_refusal(net.make(1, 1), errc::corrupt, "async_erase");
        CHECK(net.stored(1).at(0) == stored_group{group_id(1), no_node});
        get(net.host(1).async_erase(group_id(1), use_future));
    }

    net.destroy_host(1);
    net.start_host(1);
    CHECK(net.stored(1) == std::vector<stored_group>{{group_id(2), node_id(11)}});
    CHECK(std::distance(fs::directory_iterator(groups), {}) == 1);
    CHECK(read_all(net.start(1, 1)).empty());
    CHECK(read_all(net.start(1, 2)) == lines{"kept"});
}
