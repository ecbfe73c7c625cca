// A sender fills its window on a link with an endless buffer.
#include <lockstep/transport/send_window.hpp>

#include <tests/catch.hpp>

#include <deque>
#include <utility>

namespace send_window_test {

using namespace lockstep;
using namespace std::chrono_literals;
using framing::send_window;

struct buffered_link {
    static constexpr std::size_t frame_bytes = 16'000;

    /// Offers frames at each multiple of `pause`: one, or all that fit if the pause is 1 ms.
    void run(duration time, duration pause = 1ms) {
        idle = longest_wait = {};
        for (const time_point end = now + time; now < end; now += 1ms) {
            for (; !pongs.empty() && pongs.front().second <= now; pongs.pop_front())
                window.confirm(pongs.front().first, now, round_trip);
            probe();
            if (pause == 1ms)
                while (window.room(now) > 0) write();
            else if (now.time_since_epoch() % pause == 0ms) write();
            if (free_at <= now) idle += 1ms;
            longest_wait = std::max(longest_wait, free_at - now);
        }
    }
    void write() {
        free_at = std::max(free_at, now) + duration(8us) * std::int64_t{frame_bytes} / mbit;
        window.add_written(frame_bytes, now);
        probe();
    }
    void probe() {
        if (!window.needs_probe(now)) return;
        stamp = std::max(stamp + 1us, now);
        window.add_probe(stamp);
        pongs.emplace_back(stamp, std::max(free_at, now) + round_trip);
    }

    std::int64_t mbit;
    duration round_trip;
    send_window window{};
    time_point now{}, free_at{}, stamp{};
    std::deque<std::pair<time_point, time_point>> pongs{};  ///< when the ping left, and when the pong arrives
    duration idle{}, longest_wait{};
};

TEST_CASE("the window keeps any link busy, and its queue short") {
    const std::int64_t mbit = GENERATE(1, 8, 100, 1000);
    const duration round_trip = GENERATE(1ms, 100ms, 600ms);
    CAPTURE(mbit, round_trip.count());
    buffered_link link{mbit, round_trip};
    link.run(10s);
    CHECK(link.idle <= 6 * round_trip);
    link.run(20s);
    CHECK(link.idle == 0ms);
    CHECK(link.longest_wait < 700ms + 2 * round_trip);
}

TEST_CASE("the window follows a link whose rate changes") {
    buffered_link link{100, 20ms};
    link.run(2s);
    link.mbit = 8;
    link.run(5s);
    link.run(2s);
    CHECK(link.longest_wait < 400ms);
    link.mbit = 1000;
    link.run(2s);
    CHECK(link.idle < 200ms);
}

TEST_CASE("neither a trickle nor an old measurement vouches for a burst") {
    buffered_link link{1000, 1ms};
    link.run(1s);
    link.mbit = 8;
    link.run(30s, 40ms);
    CHECK(link.window.room(link.now) <= send_window::initial_bytes);
}

TEST_CASE("bytes that were probed only after a pause do not widen the window") {
    send_window window;
    window.add_written(120'000, time_point(1s));
    window.add_probe(time_point(2s));
    window.confirm(time_point(2s), time_point(2001ms), 1ms);
    CHECK(window.room(time_point(3s)) == send_window::initial_bytes);
}

}  // namespace send_window_test
