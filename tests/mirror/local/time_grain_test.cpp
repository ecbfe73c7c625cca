// When the timestamps of a file can be trusted, on file systems that do not report their resolution.
#include <tests/catch.hpp>
#include <tests/mirror/disk_fixture.hpp>

#include <lockstep/folder/mirror/local/time_grain.hpp>

using namespace lockstep;
using namespace sync_test;
using namespace std::chrono_literals;
using sync::keeps_mtime;
using sync::stamps_reveal_writes;
using sync::until_time_tells;

namespace {

constexpr std::int64_t second = 1'000'000'000;
constexpr std::int64_t grain = 50'000'000;

file_status stamped(std::int64_t mtime_ns, std::int64_t ctime_ns) {
    file_status disk;
    disk.mtime_ns = mtime_ns;
    disk.ctime_ns = ctime_ns;
    return disk;
}

}  // namespace

TEST_CASE("a stamp with a fraction of a second can be trusted once the clock has passed its grain") {
    const std::int64_t at = 1000 * second + 1;
    CHECK(until_time_tells(at, at, grain) == grain + 1);
    CHECK(until_time_tells(at, at + grain, grain) == 1);
    CHECK(until_time_tells(at, at + grain + 1, grain) == 0);
}

TEST_CASE("a stamp of whole seconds can be trusted two seconds later") {
    const std::int64_t at = 1000 * second;
    CHECK(until_time_tells(at, at + second, grain) == second + grain + 1);
    CHECK(until_time_tells(at, at + 2 * second + grain + 1, grain) == 0);
    CHECK_FALSE(stamps_reveal_writes(stamped(at + 1, at), at + second, grain));
    CHECK_FALSE(stamps_reveal_writes(stamped(at, at + 1), at + second, grain));
    CHECK(stamps_reveal_writes(stamped(at + 1, at + 1), at + second, grain));
    CHECK(stamps_reveal_writes(stamped(at - 100 * second, at + 1), at + second, grain));
}

TEST_CASE("a disk with coarse stamps keeps the time that a file was given, rounded down") {
    const std::int64_t wanted = 1001 * second + 123'456'789;
    CHECK(keeps_mtime(stamped(wanted, 7), wanted));
    CHECK(keeps_mtime(stamped(1001 * second, 2000 * second), wanted));
    CHECK(keeps_mtime(stamped(1000 * second, 2000 * second), wanted));
    CHECK(keeps_mtime(stamped(1001 * second + 120'000'000, 2000 * second + 30'000'000), wanted));
    CHECK(keeps_mtime(stamped(wanted - 89, 2000 * second + 500), wanted));
    // Either the ctime shows that the disk has a finer resolution, or rounding does not explain the difference.
    CHECK_FALSE(keeps_mtime(stamped(1001 * second, 2000 * second + 1), wanted));
    CHECK_FALSE(keeps_mtime(stamped(999 * second, 2000 * second), wanted));
    CHECK_FALSE(keeps_mtime(stamped(1002 * second, 2000 * second), wanted));
}

TEST_CASE("extreme times are compared without overflow") {
    constexpr std::int64_t first = std::numeric_limits<std::int64_t>::min(),
                           last = std::numeric_limits<std::int64_t>::max();
    CHECK_FALSE(keeps_mtime(stamped(first, 7), last));
    CHECK_FALSE(keeps_mtime(stamped(last, 7), first));
    CHECK(keeps_mtime(stamped(last, 7), last));
    CHECK(until_time_tells(last, 1000 * second, grain) == 0);
}

TEST_CASE("an mtime that is set back by a second is an edit on a disk with whole seconds") {
    const std::int64_t wanted = 1001 * second + 5;
    const file_status known = stamped(1001 * second, 2000 * second);
    file_status disk = stamped(1000 * second, 3000 * second);
    CHECK_FALSE(sync::has_known_mtime(disk, known, wanted));
    CHECK(sync::has_known_mtime(disk, stamped(wanted, 2000 * second + 7), wanted));  // a cache had not rounded yet
    disk.inode = known.inode + 1;                                                    // a copy on a coarser disk
    CHECK(sync::has_known_mtime(disk, known, wanted));
}

TEST_CASE("an mtime beyond the range of the disk is preserved until the file gets another one") {
    const std::int64_t in_2100 = 4'102'444'800 * second + 5, in_2038 = 2'147'483'647 * second;
    const file_status known = stamped(in_2038, 1000 * second), edited = stamped(2000 * second, 2000 * second);
    CHECK(sync::has_known_mtime(stamped(in_2038, 3000 * second), known, in_2100));
    CHECK_FALSE(sync::has_known_mtime(edited, known, in_2100));
    CHECK(sync::mtime_of_edit(edited, known, in_2100) == 2000 * second);
    CHECK(sync::mtime_of_edit(stamped(in_2038, 2000 * second), known, in_2100) == in_2100);
}

TEST_CASE("an edit in the same whole second as the previous version gets a later mtime") {
    const std::int64_t known_ns = 1000 * second + 123'456'789;
    const file_status known = stamped(1000 * second, 1000 * second);
    CHECK(sync::mtime_of_edit(known, known, known_ns) == known_ns + 1);
    CHECK(sync::mtime_of_edit(stamped(1001 * second, 1001 * second), known, known_ns) == 1001 * second);
}

TEST_CASE("on a disk with whole seconds, timestamps are trusted only once a write would change them") {
    disk_world w;
    sim::disk_options coarse;
    coarse.stamp_grain_ns = second;
    w.make_directory("mounted");
    REQUIRE(w.disk().mount(w.disk().make_volume(coarse), "/r/mounted"));
    w.wait(duration(second + 300'000'000 - w.fs().clock_ns() % second));
    w.write("mounted/f", "old");
    sync::local_tree local;
    const auto look = [&] { return w.scan(local, {{.path = "mounted/f"}}).findings.back(); };
    w.wait(500ms);
    CHECK_FALSE(look().stamps_trusted);
    CHECK(look().trusted_in_ns > 1'200'000'000);
    CHECK(look().trusted_in_ns < 1'300'000'000);
    w.wait(1300ms);
    CHECK(look().stamps_trusted);
}
