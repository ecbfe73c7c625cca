// Tests which events of a trace a story tells, and its limit of lines.
#include <tests/catch.hpp>

#include <sim/commands/story.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

trace_event event_at(std::uint64_t node, traced what, trace_values state = {}) {
    trace_event e;
    e.at = time_point(std::chrono::milliseconds(1500));
    e.where = trace_lane::of(node_id(node));
    e.what = what;
    e.state = std::move(state);
    return e;
}

}  // namespace

TEST_CASE("a story leaves out first starts and followers, and tells a conflict once") {
    commands::story told(9);
    for (const std::uint64_t node : {1U, 2U}) {
        told.add(event_at(node, traced::start));
        told.add(event_at(node, traced::role, trace_values().add("role", "follower")));
        told.add(event_at(node, traced::conflict, trace_values().add("conflicts", 1)));
    }
    REQUIRE(told.lines().size() == 1);
    CHECK(told.lines()[0].ends_with("conflict copy"));
}

TEST_CASE("a story that is too long counts the events that it leaves out") {
    commands::story told(2);
    for (std::uint64_t number = 1; number <= 4; ++number)
        told.add(event_at(3, traced::role, trace_values().add("role", "leader").add("term", number)));
    CHECK(told.lines() == std::vector<std::string>{" 1.50 s  node 3 is elected leader of term 1", "and 3 more events"});
}
