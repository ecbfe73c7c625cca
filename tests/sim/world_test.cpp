#include <sim/core/world.hpp>

#include <tests/catch.hpp>

#include <functional>

using namespace lockstep;
using namespace lockstep::sim;

TEST_CASE("endless events at one instant fail the run as a livelock") {
    world w(1);
    const std::function<void()> again = [&] { w.schedule(w.now(), trace_kind::world, nullptr, 0, [&] { again(); }); };
    again();
    w.run_until(time_point(std::chrono::seconds(10)));
    REQUIRE(w.failed());
    CHECK(w.failed()->what == exit_class::liveness);
    CHECK(w.failed()->text.find("livelock") != std::string::npos);
    CHECK(w.now() == time_point{});
}

TEST_CASE("an excessive event rate fails the run, and the most frequent event is named") {
    world w(1);
    const auto node = std::make_shared<incarnation>(incarnation{node_id(2)});
    std::function<void()> again = [&] {
        w.after(std::chrono::microseconds(1), trace_kind::timer, node, 0, [&] { again(); });
    };
    again();
    w.run_until(time_point(std::chrono::seconds(60)));
    REQUIRE(w.failed());
    CHECK(w.failed()->what == exit_class::liveness);
    CHECK(w.failed()->text.find("of kind timer, on node 2") != std::string::npos);
    CHECK(w.now() < time_point(std::chrono::seconds(12)));
}
