// Tests whether a type fulfils the requirements of `runtime` (docs/concepts/runtime.md).
//
// A Fixture provides the event loop of a node. A new one is created for each test; its destructor stops the runtime:
//     using runtime_type = …;                    the type to test
//     runtime_type& rt();
//     bool drive(predicate, duration most);      runs the event loop until predicate() is true; false after a timeout
//
// check_runtime<Fixture>(args...) creates fixtures from args, and returns one line per failure.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/testing/fixture.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::testing {

template <class Fixture>
class runtime_check : conformance_suite<Fixture> {
    using suite = conformance_suite<Fixture>;
    using suite::expect, suite::fixture_, suite::failures_;
    static_assert(runtime<typename Fixture::runtime_type>);

public:
    explicit runtime_check(fixture_maker<Fixture> fixtures) : suite(std::move(fixtures)) {}
    std::vector<std::string> run() {
        run("posted tasks run in order", [](auto& c) { c.posts(); });
        run("timers run in order of time", [](auto& c) { c.timers(); });
        run("a cancelled timer does not run", [](auto& c) { c.cancelled_timers(); });
        run("jobs of a lane run one at a time, in order", [](auto& c) { c.jobs_of(lane::files); });
        if constexpr (has_side_lanes<typename Fixture::runtime_type>)
            run("jobs of a side lane run one at a time, in order", [](auto& c) { c.jobs_of(side_lane::hashes); });
        run("the result of a job reaches `done`", [](auto& c) { c.result_of_a_job(); });
        run("stopping destroys tasks that have not run", [](auto& c) { c.stopped(); });
        run("random() returns different numbers",
            [](auto& c) { c.expect(c.rt().random() != c.rt().random(), "two calls returned the same number"); });
        return std::move(failures_);
    }

private:
    static constexpr duration patience = std::chrono::seconds(20);

    template <class Check>
    void run(std::string name, Check check) {
        suite::with_fixture(std::move(name), [&] { check(*this); });
    }
    template <class Predicate>
    bool wait(Predicate p) {
        return expect(fixture_->drive(p, patience), "timeout");
    }
    typename Fixture::runtime_type& rt() { return fixture_->rt(); }

    void posts() {
        std::vector<int> order;
        rt().post([&] {
            rt().post([&] { order.push_back(3); });
            order.push_back(1);
        });
        rt().post([&] { order.push_back(2); });
        expect(order.empty(), "a task ran inside post()");
        if (wait([&] { return order.size() == 3; })) expect(order == std::vector{1, 2, 3}, "wrong order");
    }

    void timers() {
        using std::chrono::milliseconds;
        std::vector<int> order;
        bool early = false;
        const time_point start = rt().now();
        const auto set = [&](int n, time_point at) {
            const timer_id id = rt().schedule(at, [this, &order, &early, n, at] {
                early = early || rt().now() < at;
                order.push_back(n);
            });
            expect(id != 0, "schedule() returned 0");
        };
        set(3, start + milliseconds(30));
        set(1, start + milliseconds(10));
        set(2, start + milliseconds(20));
        set(0, start - milliseconds(10));
        set(4, never);
        expect(order.empty(), "a timer ran inside schedule()");
        if (!wait([&] { return order.size() >= 4; })) return;
        expect(order == std::vector{0, 1, 2, 3}, "wrong order");
        expect(!early, "a timer ran too early");
    }

    void cancelled_timers() {
        using std::chrono::milliseconds;
        bool ran = false, over = false;
        const time_point start = rt().now();
        const timer_id unwanted = rt().schedule(start + milliseconds(5), [&] { ran = true; });
        rt().cancel(unwanted);
        rt().cancel(unwanted);
        rt().cancel(0);
        // Cancel from the callback of another timer that is also due.
        timer_id later = 0;
        const timer_id first = rt().schedule(start + milliseconds(6), [&] { rt().cancel(later); });
        later = rt().schedule(start + milliseconds(6) + duration(1), [&] { ran = true; });
        rt().schedule(start + milliseconds(20), [&] {
            rt().cancel(first);
            over = true;
        });
        wait([&] { return over; });
        expect(!ran, "a cancelled timer ran");
    }

    template <class Lane>
    void jobs_of(Lane which) {
        constexpr std::size_t count = 100;
        std::atomic<int> at_work = 0;
        std::atomic<bool> together = false;
        std::vector<std::size_t> jobs, ends;
        for (std::size_t i = 0; i < count; ++i)
            offload_tasks(
                rt(), which,
                [&, i] {
                    if (++at_work != 1) together = true;
                    jobs.push_back(i);
                    --at_work;
                },
                [&, i] { ends.push_back(i); }, i % 3 == 0 ? job_length::brief : job_length::any);
        expect(ends.empty(), "`done` ran inside offload()");
        if (!wait([&] { return ends.size() == count; })) return;
        expect(!together, "two jobs ran at the same time");
        expect(std::ranges::is_sorted(jobs), "wrong order");
        expect(std::ranges::is_sorted(ends), "the `done` callbacks ran in the wrong order");
    }

    void result_of_a_job() {
        int result = 0;
        offload(
            rt(), lane::scan, [input = std::make_unique<int>(6)] { return 7 * *input; }, [&](int r) { result = r; });
        if (wait([&] { return result != 0; })) expect(result == 42, "wrong result");
    }

    void stopped() {
        const auto held = std::make_shared<int>(0);  // its use_count() shows how many tasks still exist
        bool ran = false;
        const auto callback = [&ran, held] { ran = true; };
        rt().post(callback);
        rt().schedule(rt().now() + std::chrono::hours(1), callback);
        rt().offload(lane::log, [held] {}, callback);
        offload_tasks(rt(), lane::files, [held] {}, callback, job_length::brief);
        offload_tasks(rt(), side_lane::syncs, [held] {}, callback, job_length::any);
        fixture_ = nullptr;
        expect(!ran, "a task ran after the runtime stopped");
        expect(held.use_count() == 2, "a task was not destroyed");  // only `held` and `callback` remain
    }
};

/// Runs all tests and returns the failures.
template <class Fixture, class... Args>
std::vector<std::string> check_runtime(const Args&... args) {
    return runtime_check<Fixture>(fixtures_from<Fixture>(args...)).run();
}

}  // namespace lockstep::testing
