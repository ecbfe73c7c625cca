#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>
#include <tests/mirror/unprivileged.hpp>

#include <sys/stat.h>

#include <map>

using sync_test::unprivileged;
using sync_test::world;

TEST_CASE("a flush is dropped when its deadline passes") {
    world w(1);
    w.write(1, "f", "text");
    bool early = false, late = false;
    const auto in = [&](std::chrono::seconds time) {
        return std::make_shared<lockstep::time_point>(w.runtime().now() + time);
    };
    w[1].sync->flush([&] { early = true; }, in(std::chrono::seconds(2)));
    w[1].sync->flush([&] { late = true; }, in(std::chrono::seconds(20)));
    w.pass_seconds(3);
    CHECK_FALSE(w[1].sync->idle());  // undecided
    w.settle();
    CHECK_FALSE(early);
    CHECK(late);
}

TEST_CASE("barriers pass during continuous edits, since each waits only for earlier ones") {
    constexpr std::size_t decided_after = 20;  // ticks of 10 ms
    constexpr int barriers = 30;
    world w(1);
    auto& site = w[1];
    std::vector<std::size_t> proposed;
    std::map<int, std::size_t> passed;
    for (std::size_t tick = 0; tick < 1000 && passed.size() < barriers; ++tick) {
        const std::string name = "f" + std::to_string(tick % 60);
        w.write(1, name, std::to_string(tick));
        site.sync->hinted({lockstep::hint{lockstep::hint::kind::name, name, false}});
        if (const int n = static_cast<int>(tick) - 60; n >= 0 && n < barriers)
            site.sync->flush([&passed, &proposed, n, tick] { passed[n] = proposed.size() - tick; });
        w.runtime().run_until_idle();
        w.runtime().advance(std::chrono::milliseconds(10));
        proposed.push_back(w.log().size());
        w.deliver(1, tick < decided_after ? 0 : proposed[tick - decided_after]);
    }
    REQUIRE(passed.size() == barriers);
    for (const auto& [n, ticks] : passed) CHECK(ticks < 4 * decided_after);
}

TEST_CASE("barriers that pile up behind one scan do not each wait for another try of an unreadable file") {
    constexpr int barriers = 30;
    world w(1);
    const unprivileged user(w);
    w.write(1, "f", "secret");
    REQUIRE(::chmod(w.path(1, "f").c_str(), 0) == 0);
    w.settle();
    int passed = 0;
    w.runtime().hold(lockstep::lane::scan);
    for (int n = 0; n < barriers; ++n) {
        w[1].sync->flush([&passed] { ++passed; });
        w.runtime().run_until_idle();
    }
    REQUIRE(passed == 0);
    w.runtime().hold(lockstep::lane::scan, false);
    w.runtime().run_until_idle();
    CHECK(passed == barriers);
}
