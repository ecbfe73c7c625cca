// How the scan queue merges, delays and orders requests.
#include <lockstep/folder/mirror/scan/scan_queue.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using sync::open_file;
using sync::scan_queue;
using sync::scan_target;

namespace {

time_point at(int ms) { return time_point{} + std::chrono::milliseconds(ms); }

scan_target grace_over(const std::string& path) { return {.path = path, .grace_over = true}; }

}  // namespace

TEST_CASE("requests for one place merge into one scan with all their flags and the oldest generation") {
    scan_queue queue;
    queue.add({.path = "a", .inside = true}, 3);
    queue.add({.path = "a", .inside = true, .deep = true}, 2);
    queue.add({.path = "a", .written = open_file::between_writes}, 4);
    const auto batch = queue.take(10);
    REQUIRE(batch.targets.size() == 2);
    CHECK(batch.targets[0].deep);
    CHECK(batch.targets[1].written == open_file::between_writes);
    CHECK(batch.generation == 2);
    CHECK(queue.idle());
}

TEST_CASE("a batch takes few whole directories, and an edit does not wait for the others") {
    scan_queue queue;
    for (std::size_t i = 0; i < 100; ++i) queue.add({.path = std::to_string(i), .inside = true, .deep = true}, 1);
    queue.add({.path = "edited"}, 2);
    const auto batch = queue.take(512);
    CHECK(batch.targets.size() == scan_queue::deep_listings_max + 1);
    CHECK(batch.targets.back().path == "edited");
    CHECK(queue.size() == 100 - scan_queue::deep_listings_max);
    CHECK(queue.take(512).targets.front().path == std::to_string(scan_queue::deep_listings_max));
}

TEST_CASE("a delayed scan runs when it is due, or at once for a barrier") {
    scan_queue queue;
    queue.add_at(at(30), grace_over("a"), 1);
    queue.add_at(at(90), {.path = "b", .written = open_file::between_writes}, 2);
    queue.turn(at(29), {});
    CHECK(queue.idle());
    queue.turn(at(30), {});
    CHECK(queue.take(10).targets.size() == 1);
    queue.turn(at(31), 1);
    CHECK(queue.idle());
    queue.turn(at(31), 2);
    const auto batch = queue.take(10);
    REQUIRE(batch.targets.size() == 1);
    CHECK(batch.targets[0].grace_over);
    CHECK(batch.targets[0].written == open_file::take);
}

// A file may go missing while a scan for its untrusted timestamps is pending. That scan must not confirm a removal.
TEST_CASE("an earlier scan of the same place does not shorten a grace period") {
    scan_queue queue;
    const bool settled_first = GENERATE(true, false);
    const auto ask = [&](bool is_settled) {
        if (is_settled) queue.add_at(at(200), grace_over("a"), 1);
        else queue.add_at(at(60), {.path = "a"}, 2);
    };
    ask(settled_first);
    ask(!settled_first);
    CHECK(queue.size() == 1);
    queue.turn(at(60), {});
    const auto earlier = queue.take(10);
    REQUIRE(earlier.targets.size() == 1);
    CHECK_FALSE(earlier.targets[0].grace_over);
    CHECK(queue.next_due() == at(200));
    CHECK(queue.oldest_generation() == 1);
    SECTION("a second scan follows at the end of the period") {
        queue.turn(at(200), {});
        const auto later = queue.take(10);
        REQUIRE(later.targets.size() == 1);
        CHECK(later.targets[0].grace_over);
        CHECK(queue.next_due() == never);
    }
    SECTION("a change at the place cancels the period") {
        queue.add_changed({.path = "a"}, 3);
        queue.turn(at(200), {});
        const auto later = queue.take(10);
        REQUIRE(later.targets.size() == 1);
        CHECK_FALSE(later.targets[0].grace_over);
    }
    SECTION("a barrier ends the period at once") {
        queue.turn(at(61), 1);
        const auto later = queue.take(10);
        REQUIRE(later.targets.size() == 1);
        CHECK(later.targets[0].grace_over);
        CHECK(queue.next_due() == never);
    }
}

TEST_CASE("a scan at the end of a grace period also satisfies a later request") {
    scan_queue queue;
    queue.add_at(at(30), grace_over("a"), 1);
    queue.add_at(at(60), {.path = "a"}, 1);
    queue.turn(at(30), {});
    CHECK(queue.take(10).targets.at(0).grace_over);
    CHECK(queue.next_due() == never);
}

TEST_CASE("a change at a place restarts its grace period") {
    scan_queue queue;
    queue.add_at(at(30), grace_over("a"), 1);
    queue.add_changed({.path = "a"}, 5);
    auto batch = queue.take(10);
    REQUIRE(batch.targets.size() == 1);
    CHECK(!batch.targets[0].grace_over);
    CHECK(batch.generation == 1);  // a barrier that waits for the first scan waits for this one
    queue.add_at(at(50), grace_over("a"), 5);
    CHECK(queue.next_due() == at(50));

    // Due, but not taken yet.
    queue.turn(at(50), {});
    queue.add_changed({.path = "a"}, 5);
    CHECK(!queue.take(10).targets.at(0).grace_over);
}

TEST_CASE("a change to an open file does not reschedule its delayed scan") {
    scan_queue queue;
    queue.add_at(at(1000), {.path = "log", .grace_over = true, .written = open_file::between_writes}, 1);
    queue.add_changed({.path = "log"}, 1);
    CHECK(queue.next_due() == at(1000));
    CHECK(queue.take(10).targets.at(0).written == open_file::wait);
    queue.turn(at(1000), {});
    const auto batch = queue.take(10);
    CHECK(batch.targets.at(0).written == open_file::between_writes);
    CHECK(!batch.targets.at(0).grace_over);
}

TEST_CASE("full scans repeat in the background, one at a time") {
    scan_queue queue;
    queue.schedule_full_scan(at(0), std::chrono::seconds(60));
    queue.schedule_full_scan(at(500), std::chrono::seconds(60));
    CHECK(queue.next_due() == at(60000));
    CHECK(queue.size() == 0);
    queue.turn(at(60000), {});
    REQUIRE(!queue.idle());
    auto batch = queue.take(10);
    REQUIRE(batch.targets.size() == 1);
    CHECK(batch.targets[0].deep);
    CHECK(batch.targets[0].written == open_file::between_writes);
    CHECK(batch.generation == scan_queue::background);
    queue.add({.path = "d", .inside = true, .deep = true}, scan_queue::background);
    queue.schedule_full_scan(at(61000), std::chrono::seconds(60));
    CHECK(queue.next_due() == never);  // the full scan is still running
    CHECK(queue.take(10).targets.size() == 1);
    queue.schedule_full_scan(at(62000), std::chrono::seconds(60));
    CHECK(queue.next_due() == at(122000));

    scan_queue idle;
    idle.schedule_full_scan(at(0), {});
    CHECK(idle.next_due() == never);
}

TEST_CASE("a background scan runs last, delays no barrier, and merges with other requests") {
    scan_queue queue;
    queue.schedule_full_scan(at(0), std::chrono::seconds(60));
    queue.turn(at(10), 1000);
    CHECK(queue.idle());  // a barrier does not hurry it
    queue.add({.path = "a", .inside = true, .deep = true}, scan_queue::background);
    queue.add({.path = "b", .inside = true, .deep = true}, scan_queue::background);
    CHECK(*queue.oldest_generation() == scan_queue::background);
    queue.add({.path = "x"}, 7);
    queue.add({.path = "b", .inside = true}, 7);
    const auto batch = queue.take(10);
    REQUIRE(batch.targets.size() == 2);
    CHECK(batch.targets[0].path == "x");
    CHECK(batch.targets[1].path == "b");
    CHECK(batch.targets[1].deep);
    CHECK(batch.generation == 7);
    const auto passing = queue.take(10);
    REQUIRE(passing.targets.size() == 1);
    CHECK(passing.targets[0].path == "a");
    CHECK(queue.take(10).targets.empty());
}

TEST_CASE("a waiting barrier does not make each turn visit all queued scans") {
    constexpr std::uint64_t count = 1000;
    scan_queue queue;
    for (std::uint64_t i = 0; i < count; ++i) queue.add({.path = "ready " + std::to_string(i)}, 1);
    for (std::uint64_t i = 0; i < count; ++i) queue.add_at(at(1000), {.path = "later " + std::to_string(i)}, 3);
    for (int turn = 0; turn < 1000; ++turn) queue.turn(at(turn), 2);
    CHECK(queue.walked() <= 3 * count);
    CHECK(queue.oldest_generation() == 1);
    for (std::uint64_t taken = 0; taken < count; taken += 100)
        for (const auto& target : queue.take(100).targets) CHECK(target.grace_over);
    CHECK(queue.oldest_generation() == 3);
    CHECK(queue.idle());
}

TEST_CASE("a scan requested during a barrier is hurried if its generation is old enough") {
    scan_queue queue;
    queue.turn(at(0), 2);
    queue.add({.path = "old"}, 2);
    queue.add({.path = "new"}, 3);
    queue.add({.path = "older than it looked"}, 3);
    queue.add({.path = "older than it looked"}, 1);
    const auto batch = queue.take(10);
    REQUIRE(batch.targets.size() == 3);
    CHECK(batch.targets[0].grace_over);
    CHECK(!batch.targets[1].grace_over);
    CHECK(batch.targets[2].grace_over);
    queue.turn(at(1), {});
    queue.add({.path = "old"}, 2);
    CHECK(!queue.take(10).targets.at(0).grace_over);
    CHECK(!queue.oldest_generation());
}

TEST_CASE("the oldest generation stays correct as scans are merged and taken") {
    scan_queue queue;
    queue.add_at(at(10), {.path = "a"}, 4);
    queue.add_at(at(20), {.path = "a"}, 2);
    queue.add({.path = "b"}, 5);
    queue.add({.path = "b"}, 3);
    CHECK(queue.oldest_generation() == 2);
    queue.add_changed({.path = "a"}, 9);
    CHECK(queue.oldest_generation() == 2);
    CHECK(queue.next_due() == never);
    CHECK(queue.take(1).generation == 3);
    CHECK(queue.take(1).generation == 2);
    CHECK(!queue.oldest_generation());
}

TEST_CASE("a barrier hurries repeated scans of one place only a limited number of times") {
    scan_queue queue;
    int looks = 0;
    const auto ask = [&](int now) {  // requests scans until one has to wait
        for (;; ++looks) {
            REQUIRE(looks < 100);
            queue.add_at(at(now + 30), grace_over("a"), 1);
            queue.turn(at(now), 5);
            if (queue.idle()) return;
            queue.take(10);
        }
    };
    ask(0);
    CHECK(looks > 5);  // enough scans to accept a removal
    CHECK(queue.next_due() == at(30));
    CHECK(queue.oldest_generation() == 1);
    SECTION("the next scan runs when it is due") {
        queue.turn(at(30), 5);
        CHECK(queue.take(10).targets.at(0).grace_over);
    }
    SECTION("the next barrier hurries it again") {
        queue.turn(at(1), 6);
        CHECK(queue.take(10).targets.size() == 1);
    }
}

TEST_CASE("the pause between full scans grows with a large tree, and zero stays zero") {
    using std::chrono::seconds;
    CHECK(lockstep::sync::full_scan_pause(seconds(60), 0) == seconds(60));
    CHECK(lockstep::sync::full_scan_pause(seconds(60), 20'000) == seconds(60));
    CHECK(lockstep::sync::full_scan_pause(seconds(60), 1'000'000) == seconds(3000));
    CHECK(lockstep::sync::full_scan_pause(seconds(0), 1'000'000) == seconds(0));
    CHECK(lockstep::sync::full_scan_pause(lockstep::duration::max(), 1'000'000) == lockstep::duration::max());
}

TEST_CASE("a scan overtakes those in other top-level directories, and none in its own") {
    scan_queue queue;
    for (int n = 0; n < 100; ++n) queue.add({.path = "tree/" + std::to_string(n)}, 1);
    for (const char* path : {"tree/last", "notes/a", "notes/gone", "notes/b", "locked", "locked/a"})
        queue.add({.path = path}, 2);
    const auto overtaking = [&] {
        const auto batch = queue.take_overtaking(8, [](const scan_target& t) { return t.path != "notes/gone"; });
        std::vector<std::string> paths;
        for (const scan_target& target : batch.targets) paths.push_back(target.path);
        return paths;
    };
    CHECK(overtaking() == std::vector<std::string>{"notes/a", "locked"});
    CHECK(overtaking() == std::vector<std::string>{"locked/a"});
    CHECK(overtaking().empty());
    CHECK(queue.oldest_generation() == 1U);
    const auto rest = queue.take(200).targets;
    REQUIRE(rest.size() == 103);
    CHECK(rest.back().path == "notes/b");
}
