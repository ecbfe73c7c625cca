// The settings of a state machine, as docs/running_a_service.md shows them.
#include <manual/settings.hpp>

#include <tests/manual/lone_node.hpp>

TEST_CASE(
    "the recipe for settings replays each payment with the limit of its time, and keeps the limit in a snapshot") {
    lone_node<limited_bank> site;
    const bank::command withdrawal{"alice", -150};
    CHECK(site.apply(bank::command{"alice", 1000}).accepted);
    CHECK(!site.apply(withdrawal).accepted);
    CHECK(site.apply(limited_bank::settings{200}).accepted);
    CHECK(site.apply(withdrawal).balance == 850);
    site.restart();
    CHECK(site.apply(withdrawal).balance == 700);
    site.node->async_snapshot(boost::asio::use_future).get();
    site.restart();
    CHECK(site.apply(withdrawal).balance == 550);
}
