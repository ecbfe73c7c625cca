// The runtime that a host lends to a group, on real threads.
#include <lockstep/group_host.hpp>
#include <lockstep/testing/runtime_conformance.hpp>

#include <tests/catch.hpp>

#include <stdexcept>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

/// Two groups on a host that is not started.
struct two_groups {
    using runtime_type = group_runtime<asio_runtime>;
    runtime_type& rt() { return first; }

    template <class Predicate>
    bool drive(Predicate holds, duration most = 20s) {
        for (const time_point end = loop.now() + most; !holds() && loop.now() < end;) loop.context().run_one_for(10ms);
        return holds();
    }

    asio_runtime loop;
    standard_policies::file_system fs;
    asio_streams streams{loop};
    handler_observer observer;
    lockstep::detail::host_workers workers{loop, {.machine_threads = 1}};
    lockstep::detail::host_node<standard_policies> host{{.catch_ups_max = 1}, loop, fs, streams, workers, observer};
    std::string thrown;
    runtime_type first{host.parts(), group_id(1), [this](const std::string& what) { thrown += what; }};
    runtime_type second{host.parts(), group_id(2), [](const std::string&) { FAIL("the second group has thrown"); }};
};

}  // namespace

TEST_CASE("a group's runtime conforms", "[groups]") {
    CHECK(testing::check_runtime<two_groups>() == std::vector<std::string>());
}

TEST_CASE("an exception ends the tasks of its group, and no others", "[groups]") {
    two_groups f;
    const auto throws = [] { throw std::runtime_error("as asked"); };
    const auto never_runs = [] { FAIL_CHECK("a task ran after the exception"); };
    SECTION("in a task") {
        f.first.post(throws);
        f.first.post(never_runs);
    }
    SECTION("in a timer") { f.first.schedule(f.loop.now(), throws); }
    SECTION("in a job") {
        f.first.offload(lane::files, throws, never_runs);
        f.first.offload(lane::files, never_runs, never_runs);
    }
    REQUIRE(f.drive([&] { return f.thrown == "as asked"; }));
    bool has_run = false;
    f.first.post(never_runs);
    f.second.post([&] { has_run = true; });
    CHECK(f.drive([&] { return has_run; }));
}

TEST_CASE("groups take turns on a worker", "[groups]") {
    two_groups f;
    std::string order;
    const auto nothing = [] {};
    for (int i = 0; i < 3; ++i) f.first.offload(lane::scan, nothing, [&] { order += 'a'; });
    for (int i = 0; i < 3; ++i) f.second.offload(lane::scan, nothing, [&] { order += 'b'; });
    REQUIRE(f.drive([&] { return order.size() == 6; }));
    CHECK(order == "ababab");
}

TEST_CASE("a group waits to catch up until the one before it is done", "[groups]") {
    two_groups f;
    std::string order;
    f.first.await_catch_up([&] { order += 'a'; });
    f.second.await_catch_up([&] { order += 'b'; });
    f.first.follow_catch_up(true, 1);
    f.first.await_catch_up([&] { order += 'A'; });  // a newer snapshot keeps the place
    REQUIRE(f.drive([&] { return order == "aA"; }));
    CHECK(!f.drive([&] { return order != "aA"; }, 50ms));

    SECTION("it has its snapshot") { f.first.follow_catch_up(false, 2); }
    SECTION("it stops") { f.first.stop(); }
    SECTION("it gets no bytes") {
        f.loop.schedule(f.loop.now() + two_groups::runtime_type::catch_up_patience,
                        [&] { f.first.follow_catch_up(true, 1); });
    }
    CHECK(f.drive([&] { return order == "aAb"; }, 60s));
}

TEST_CASE("distant timers wake together, and near ones on time", "[groups]") {
    lockstep::detail::group_timers timers;
    const time_point start(1s);
    timers.add(start, start + 502ms, [] {});
    timers.add(start, start + 507ms, [] {});
    CHECK(timers.next_wake() == start + 510ms);
    const timer_id near = timers.add(start + 500ms, start + 504ms, [] {});
    CHECK(timers.next_wake() == start + 504ms);
    timers.remove(near);
    CHECK(timers.next_wake() == start + 510ms);
}
