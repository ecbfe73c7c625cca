#include <lockstep/os/asio_runtime.hpp>
#include <lockstep/testing/runtime_conformance.hpp>

#include <tests/catch.hpp>
#include <tests/os/asio_fixture.hpp>

#include <boost/asio/post.hpp>

#include <atomic>
#include <future>
#include <stdexcept>
#include <vector>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

/// Records the thread that destroyed it.
struct grave {
    explicit grave(std::thread::id* where) : where_(where) {}
    grave(const grave&) = delete;
    grave& operator=(const grave&) = delete;
    ~grave() { *where_ = std::this_thread::get_id(); }
    std::thread::id* where_;
};

struct loop_fixture {
    using runtime_type = asio_runtime;
    explicit loop_fixture(bool lends_loop) {
        if (lends_loop) loop.lend_loop_to(lane::files);
    }
    runtime_type& rt() { return loop; }
    template <class Predicate>
    bool drive(Predicate holds, duration most) {
        return testing::drive(loop, holds, most);
    }
    asio_runtime loop;
};

}  // namespace

TEST_CASE("asio_runtime passes the runtime conformance tests") {
    for (const auto& failure : testing::check_runtime<loop_fixture>(GENERATE(false, true))) FAIL_CHECK(failure);
}

TEST_CASE("asio_runtime: the loop runs a brief job only if it is lent to the lane, and that is idle") {
    asio_runtime rt;
    rt.lend_loop_to(lane::log);
    std::string places = "???";
    const auto add = [&](std::size_t job, lane l) {
        offload(
            rt, l, [] { return std::this_thread::get_id(); },
            [&, job](std::thread::id id) { places[job] = id == std::this_thread::get_id() ? 'L' : 't'; },
            job_length::brief);
    };
    add(0, lane::log);
    add(1, lane::log);
    add(2, lane::scan);
    CHECK(testing::drive(rt, [&] { return places.find('?') == std::string::npos; }, 20s));
    CHECK(places == "Ltt");
}

TEST_CASE("asio_runtime: timers that are always due do not starve posted tasks") {
    asio_runtime rt;
    const time_point now = rt.now();
    std::function<void()> again = [&] { rt.schedule(now, [&] { again(); }); };
    again();
    int posts = 0;
    std::function<void()> post = [&] {
        if (++posts < 100) rt.post([&] { post(); });
    };
    post();
    CHECK(testing::drive(rt, [&] { return posts == 100; }, 30s));
}

TEST_CASE("asio_runtime runs jobs in other threads and their callbacks on the event loop") {
    asio_runtime rt;
    const auto loop = std::this_thread::get_id();
    std::thread::id job = loop, end;
    rt.offload(lane::files, [&] { job = std::this_thread::get_id(); }, [&] { end = std::this_thread::get_id(); });
    REQUIRE(testing::drive(rt, [&] { return end != std::thread::id(); }, 30s));
    CHECK(job != loop);
    CHECK(end == loop);
}

TEST_CASE("asio_runtime: a blocked lane does not delay other lanes") {
    asio_runtime rt;
    std::promise<void> release;
    bool stuck_done = false, other_done = false;
    rt.offload(lane::files, [&] { release.get_future().wait(); }, [&] { stuck_done = true; });
    rt.offload(lane::log, [] {}, [&] { other_done = true; });
    CHECK(testing::drive(rt, [&] { return other_done; }, 30s));
    CHECK_FALSE(stuck_done);
    release.set_value();
    CHECK(testing::drive(rt, [&] { return stuck_done; }, 30s));
}

TEST_CASE("asio_runtime: stop() waits for running jobs and destroys pending callbacks on the event loop") {
    std::thread::id first_end, second_end;
    std::atomic<bool> started = false, finished = false;
    bool end_ran = false;
    {
        asio_runtime rt;
        std::promise<void> release;
        rt.offload(
            lane::log,
            [&] {
                started = true;
                release.get_future().wait();
                finished = true;
            },
            [&, g = std::make_unique<grave>(&first_end)] { end_ran = true; });
        rt.offload(lane::log, [] {}, [&, g = std::make_unique<grave>(&second_end)] { end_ran = true; });
        while (!started) std::this_thread::yield();
        rt.post([&] {
            release.set_value();
            rt.stop();
            CHECK(finished);
        });
        rt.run();
        rt.post([&] { end_ran = true; });
        CHECK(rt.schedule(rt.now(), [&] { end_ran = true; }) == 0);
        rt.offload(lane::log, [&] { end_ran = true; }, [] {});
        rt.stop();
    }
    CHECK_FALSE(end_ran);
    CHECK(first_end == std::this_thread::get_id());
    CHECK(second_end == std::this_thread::get_id());
}

TEST_CASE("a lane shows progress while its job works, and none while the job is blocked") {
    asio_runtime rt;
    CHECK_FALSE(rt.progress_of(lane::files));
    std::atomic<bool> works = true;
    std::promise<void> release;
    const std::future<void> released = release.get_future();
    rt.offload(
        lane::files,
        [&] {
            while (works) std::this_thread::yield();
            released.wait();
        },
        [] {});
    const auto eventually = [&](bool changes) {
        for (int i = 0; i < 1000; ++i) {
            const auto before = rt.progress_of(lane::files);
            std::this_thread::sleep_for(20ms);
            if (before && (rt.progress_of(lane::files) != before) == changes) return true;
        }
        return false;
    };
    CHECK(eventually(/*changes=*/true));
    works = false;
    CHECK(eventually(/*changes=*/false));
    release.set_value();
    rt.stop();
}

TEST_CASE("asio_runtime: a chain of posted tasks needs few handlers of Asio") {
    asio_runtime rt;
    int left = 1000;
    std::function<void()> next = [&] {
        if (--left > 0) rt.post(next);
    };
    rt.post(next);
    CHECK(rt.context().poll() < 500);
    CHECK(left == 0);
}

TEST_CASE("asio_runtime: a chain of posted tasks does not starve timers") {
    asio_runtime rt;
    const time_point end = rt.now() + 30s;
    std::function<void()> next = [&] {
        if (rt.now() < end) rt.post(next);
    };
    rt.post(next);
    rt.schedule(rt.now() + 10ms, [&] { rt.stop(); });
    rt.run();
    CHECK(rt.now() < end);
}

TEST_CASE("asio_runtime: after an exception or a stop of the context, posted tasks wait for the next run") {
    asio_runtime rt;
    bool has_run = false;
    rt.post([] { throw std::runtime_error("from a task"); });
    rt.post([&] { rt.context().stop(); });
    rt.post([&] { has_run = true; });
    CHECK_THROWS_AS(rt.run(), std::runtime_error);
    rt.context().poll();
    CHECK_FALSE(has_run);
    rt.context().restart();
    rt.context().poll();
    CHECK(has_run);
}

TEST_CASE("asio_runtime: a dispatched task runs at once, unless posted tasks wait") {
    asio_runtime rt;
    const bool has_posted = GENERATE(false, true);
    std::string order;
    boost::asio::post(rt.context(), [&] {
        if (has_posted) rt.post([&] { order += 'p'; });
        rt.dispatch([&] { order += 'd'; });
        order += '.';
    });
    rt.context().poll();
    CHECK(order == (has_posted ? ".pd" : "d."));
}
