// The option --preferred-leader of `lockstep run`.
#include <tests/program/cluster.hpp>

using namespace program_test;

TEST_CASE("the node that --preferred-leader names takes over, and a transfer says so") {
    cluster nodes;
    nodes.options.fill({"--preferred-leader", "3"});
    nodes.more[3] = {"--election-timeout", "60s"};  // it calls no election of its own
    nodes.start();
    nodes.write(1, "file", "text");
    CHECK(within(seconds(50), [&] { return nodes.is(3, "role", "leader"); }));
    nodes.settle();
    CHECK(nodes.status(1).find("\"preferred_leader\":3") != std::string::npos);
    const outcome moved = run(nodes.host, {"transfer", "1", "--admin", nodes.admin[2]});
    CHECK(moved.out == "node 1 is the leader\n");
    CHECK(moved.err.find("will not last: node 3 is the preferred leader") != std::string::npos);
}
