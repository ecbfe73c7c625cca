// The option --preferred-leader of `lockstep run`.
#include <tests/program/cluster.hpp>

using namespace program_test;

TEST_CASE("the node that --preferred-leader names takes over") {
    cluster nodes;
    nodes.options.fill({"--preferred-leader", "3"});
    nodes.more[3] = {"--election-timeout", "60s"};  // it calls no election of its own
    nodes.start();
    nodes.write(1, "file", "text");
    CHECK(within(seconds(50), [&] { return nodes.is(3, "role", "leader"); }));
    nodes.settle();
}
