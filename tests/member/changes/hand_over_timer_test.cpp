// Tests the pauses before a hand-over to the preferred leader.
#include <lockstep/cluster/member/changes/hand_over_timer.hpp>

#include <lockstep/base/random.hpp>

#include <tests/catch.hpp>

#include <set>

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

struct timed_voter {
    /// The voter answers each second. Returns the seconds from its first answer until the hand-over is due.
    int seconds_until_due(std::uint64_t random = 0) {
        int seconds = 0;
        for (timer.kept_up(now, random); !timer.is_due(); timer.kept_up(now, 0)) {
            now += 1s;
            ++seconds;
        }
        return seconds;
    }

    time_point now{24h};
    lockstep::detail::hand_over_timer timer{3s};
};

}  // namespace

TEST_CASE("the first pause before a hand-over is spread over 5 to 15 s") {
    std::set<int> pauses{timed_voter().seconds_until_due(0)};
    for (std::uint64_t seed = 0; seed < 200; ++seed) pauses.insert(timed_voter().seconds_until_due(mix64(seed)));
    CHECK(pauses == std::set{5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15});
}

TEST_CASE("a voter must keep up for a whole pause") {
    timed_voter v;
    CHECK(!v.timer.is_due());
    v.timer.kept_up(v.now, 0);
    v.now += 3s;
    SECTION("a short silence counts") { CHECK(v.seconds_until_due() == 2); }
    SECTION("a long silence restarts the pause") {
        v.now += 1ms;
        CHECK(v.seconds_until_due() == 5);
    }
    SECTION("falling behind restarts the pause") {
        v.timer.restart();
        CHECK(v.seconds_until_due() == 5);
    }
}

TEST_CASE("each attempt to hand over doubles the pause, up to a limit") {
    timed_voter v;
    for (const int expected : {5, 10, 20, 40, 80, 160, 320, 320}) {
        CHECK(v.seconds_until_due() == expected);
        v.timer.attempted(v.now);
        CHECK(!v.timer.is_due());
    }
}

TEST_CASE("attempts to hand over are forgotten only if the preferred voter leads much later") {
    timed_voter v;
    v.timer.attempted(v.now);
    v.timer.preferred_leads(v.now + 29min);
    v.now += 30min;
    SECTION("another node leads") { CHECK(v.seconds_until_due() == 10); }
    SECTION("the preferred voter leads") {
        v.timer.preferred_leads(v.now);
        CHECK(v.seconds_until_due() == 5);
    }
}
