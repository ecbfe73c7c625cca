// The port of a real node that replicates a state machine. tests/program has the commands that use it.
#include <lockstep/cluster_port.hpp>

#include <tests/cluster/nodes.hpp>
#include <tests/http/port_client.hpp>

#include <filesystem>

using namespace cluster_test;
using http_test::port_client;

namespace {

std::uint16_t serve(cluster<diary<>>& node, cluster_port port = {.address = "127.0.0.1:0"}) {
    return get(node.async_serve(std::move(port), use_future)).port;
}

bool answers_soon(port_client& client, const std::string& request, const std::string& body) {
    const auto end = std::chrono::steady_clock::now() + 60s;
    for (; std::chrono::steady_clock::now() < end; std::this_thread::sleep_for(10ms))
        if (client.ask(request).body() == body) return true;
    return false;
}

constexpr const char* is_well = R"({"ok":true})";

}  // namespace

TEST_CASE("the port of a cluster gives its metrics, and its status with the members") {
    nodes net(3);
    net.start_all();
    net.write(1, "line");
    port_client client(serve(net[1]));
    REQUIRE(answers_soon(client, "GET /readyz", is_well));
    const auto metrics = client.ask("GET /metrics");
    CHECK(metrics[boost::beast::http::field::content_type] == "text/plain; version=0.0.4");
    CHECK(metrics.body().find("\nlockstep_commands_total 1\n") != std::string::npos);
    const boost::json::object status = client.status();
    CHECK(status.at("replicates") == "state_machine");
    CHECK(status.at("peers").as_array().size() == 2);
    REQUIRE(status.at("members").as_array().size() == 3);
    CHECK(status.at("members").at(2).at("address").as_string() == net.address(3));
    CHECK(client.ask("GET /tree").result_int() == 404);
    CHECK(client.ask("POST /status").result_int() == 405);
}

TEST_CASE("a follower of an idle cluster never lists the other follower as unreachable") {
    nodes net(3);
    net.start_all();
    port_client client(serve(net[2]));
    REQUIRE(port_client(net.directory(2)).ask("POST /transfer?node=1").result_int() == 200);
    REQUIRE(answers_soon(client, "GET /readyz", is_well));
    for (int look = 0; look < 24; ++look) {
        std::this_thread::sleep_for(250ms);
        const boost::json::object status = client.status();
        const boost::json::value& other = status.at("peers").at(1);
        const bool are_followers = status.at("leader") == 1;
        if (are_followers && other.at("connected") == true) CHECK(other.at("why_unreachable") == "");
    }
}

TEST_CASE("only the socket changes a cluster, even if the port is on loopback") {
    nodes net(3);
    net.start_all();
    port_client tcp(serve(net[1]));
    for (const std::string target : {"/transfer?node=2", "/remove-member?node=3", "/demote-member?node=3",
                                     "/promote-member?node=3", "/add-member?node=4&address=127.0.0.1:1", "/invite"})
        CHECK(tcp.ask("POST " + target).result_int() == 403);
    CHECK(std::ranges::count(net.status(1).members, true, &member_info::votes) == 3);

    port_client owner(net.directory(1));
    CHECK(owner.ask("GET /demote-member?node=3").result_int() == 405);
    CHECK(owner.ask("POST /secure").result_int() == 404);
    CHECK(owner.ask("POST /remove-member?node=9").result_int() == 409);
    CHECK(owner.ask("POST /demote-member?node=3").result_int() == 200);
    CHECK_FALSE(net.status(1).members.at(2).votes);
    using std::filesystem::perms;
    CHECK(std::filesystem::status(net.directory(1) + "/admin.sock").permissions() ==
          (perms::owner_read | perms::owner_write));
}

TEST_CASE("a cluster's port refuses the name of another site, except in probes") {
    nodes net(1);
    net.start_all();
    port_client client(serve(net[1], {.address = "127.0.0.1:0", .hosts = {"proxy.invalid"}}));
    CHECK(client.ask("GET /status", "other.invalid").result_int() == 403);
    CHECK(client.ask("GET /metrics", "other.invalid").result_int() == 403);
    CHECK(client.ask("GET /healthz", "other.invalid").result_int() == 200);
    CHECK(client.ask("GET /status", "proxy.invalid").result_int() == 200);
}

TEST_CASE("the probes of a cluster say what its node waits for") {
    nodes net(3);
    port_client client(serve(net.start(1)));
    const auto early = client.ask("GET /healthz");
    CHECK(early.result_int() == 503);
    CHECK(early.body() == R"({"error":"waiting for an answer from nodes 2 and 3"})");
    net.start(2);
    net.start(3);
    CHECK(answers_soon(client, "GET /readyz", is_well));
    net.destroy(2);
    net.destroy(3);
    CHECK(answers_soon(client, "GET /healthz", R"({"error":"waiting for a leader"})"));
    CHECK(client.ask("GET /readyz").result_int() == 503);
}

TEST_CASE("a voter that has lost its directory is healthy, but is ready only with its vote") {
    nodes net(3);
    net.start_all();
    net.destroy(3);
    std::filesystem::remove_all(net.directory(3));
    port_client client(serve(net.start(3)));
    REQUIRE(answers_soon(client, "GET /readyz", R"({"error":"waiting for its vote"})"));
    CHECK(answers_soon(client, "GET /healthz", is_well));
    CHECK(port_client(net.directory(3)).ask("POST /promote-member?node=3").result_int() == 200);
    CHECK(answers_soon(client, "GET /readyz", is_well));
}

TEST_CASE("a port that cannot be opened leaves nothing behind, and the node goes on") {
    nodes net(1);
    const auto node = net.make(net.options(1));
    const auto error_for = [&](cluster_port port) { return error_of(node->async_serve(std::move(port), use_future)); };
    CHECK(error_for({}) == errc::halted);
    get(node->async_start(use_future));
    CHECK(error_for({.address = "localhost:0"}) == errc::address_invalid);
    CHECK(error_for({.address = "0.0.0.0:0"}) == errc::permission_denied);
    CHECK(error_for({.address = net.address(1)}) == errc::address_in_use);
    const std::string socket = net.directory(1) + "/admin.sock", address = free_address();
    CHECK_FALSE(std::filesystem::exists(socket));

    std::filesystem::create_directory(socket);
    CHECK(error_for({.address = address}));
    std::filesystem::remove(socket);
    CHECK_FALSE(error_for({.address = address}));
    CHECK(error_for({}) == errc::already_exists);
}

TEST_CASE("async_serve waits for the start, at most for its time limit") {
    nodes net(1);
    cluster_options slow = net.options(1);
    slow.founding_wait = 2s;
    const auto node = net.make(slow);
    auto started = node->async_start(use_future);
    CHECK(error_of(node->async_serve(cluster_port{}, within(1ms), use_future)) == errc::timed_out);
    CHECK(port_client(serve(*node)).status().at("id") == 1);
    get(std::move(started));
}

TEST_CASE("a second node on a directory does not take the socket of the first") {
    nodes net(1);
    net.start_all();
    CHECK(serve(net[1], {}) == 0);
    cluster_options again = net.options(1);
    again.listen = free_address();
    const auto second = net.make(again);
    auto started = second->async_start(use_future);
    CHECK(error_of(second->async_serve(cluster_port{}, use_future)) == errc::halted);
    CHECK(error_of(std::move(started)) == errc::busy);
    CHECK(port_client(net.directory(1)).status().at("id") == 1);
}

TEST_CASE("a node that fails answers the change that waits, and closes its port") {
    nodes net(1);
    net.start_all();
    const std::uint16_t port = serve(net[1]);
    port_client owner(net.directory(1));
    owner.send("POST /add-member?node=2&address=" + net.address(2));
    get(net[1].async_wait_status([](const cluster_status& s) { return s.members.size() == 2; }, use_future));
    CHECK(error_of(net[1].async_apply("throw", use_future)));
    CHECK(error_of(net[1].async_stopped(use_future)) == errc::machine_failed);
    CHECK(owner.receive().body() == R"({"error":"the node is stopping"})");
    CHECK_THROWS(port_client(port));
    CHECK_FALSE(std::filesystem::exists(net.directory(1) + "/admin.sock"));
}
