// Old versions of files that programs may have open: when they are checked, and what a check does with them.
#include <tests/mirror/disk_fixture.hpp>

#include <lockstep/folder/mirror/displaced/check_kept.hpp>
#include <lockstep/folder/mirror/displaced/kept_files.hpp>

using namespace lockstep;
using namespace sync_test;
using namespace std::chrono_literals;
using sync::kept_files;
using look_state = sync::kept_check::state;

namespace {

const time_point start{};

sync::displaced_item kept(const std::string& staged, std::uint64_t size = 100, std::uint64_t links = 1) {
    sync::displaced_item item{staged, "path/of/" + staged, {}, true};
    item.expected.disk.size = size;
    item.expected.disk.links = links;
    return item;
}

sync::kept_check unchanged(const sync::kept_request& request, std::uint64_t bytes = 100) {
    sync::kept_check check;
    check.item = request.item;
    check.bytes = bytes;
    return check;
}

/// Reports all due files as unchanged, and returns their number.
std::size_t check(kept_files& files, std::uint64_t began, time_point now) {
    const auto due = files.due(now, 1000);
    for (const auto& request : due) files.checked(unchanged(request), began, now);
    return due.size();
}

/// Calls make_room(), and returns the names of the files that give way.
std::string giving_way_at(kept_files& files, std::uint64_t bytes_max, time_point now) {
    const auto none_is_removed = [](const sync::displaced_item&) { return false; };
    files.make_room(bytes_max, none_is_removed, now);
    std::string names;
    for (const auto& request : files.due(now, 1000))
        if (request.gives_way) names += request.item.staged;
    return names;
}

/// A kept file in staging, on a disk that cannot report whether a file is open.
struct kept_world : disk_world {
    kept_world() {
        write("f", "known");
        wait(5s);
        rename("f", staged());
        item = {"new-7-0", "f", record_at(staged(), 1), true};
        disk().refuse_leases(1);
    }
    static std::string staged() { return ".lockstep/staging/new-7-0"; }
    sync::kept_check check(bool closed = false, bool thorough = true) {
        auto checks = sync::kept_examiner<files, journal_type>(fs(), journal()).run(root(), {{item, closed, thorough}});
        REQUIRE(checks.checks.size() == 1);
        return checks.checks.front();
    }
    sync::displaced_item item;
};

}  // namespace

TEST_CASE("kept files are checked at growing intervals") {
    kept_files files(24h);
    files.add(kept("a"), std::nullopt, start);
    CHECK(files.next_due() == start + 1s);
    std::size_t checks = 0;
    for (time_point now = start; now < start + 1h; now += 1s) checks += check(files, 2, now);
    CHECK(checks > 100);
    CHECK(checks < 150);
    CHECK(files.next_due() <= start + 1h + 30s);
}

TEST_CASE("a barrier waits for one check of each kept file") {
    kept_files files(24h);
    files.add(kept("a"), std::nullopt, start);
    files.add(kept("b"), std::nullopt, start);
    CHECK_FALSE(files.oldest_generation());
    files.ask(5, start);
    CHECK(files.oldest_generation() == 5u);
    const auto due = files.due(start, 1);
    REQUIRE(due.size() == 1);
    CHECK(due[0].thorough);
    files.checked(unchanged(due[0]), 6, start);
    CHECK(files.oldest_generation() == 5u);
    CHECK(check(files, 6, start) == 1);
    CHECK_FALSE(files.oldest_generation());

    // A barrier that begins during a check waits for another check. Earlier barriers do not.
    files.ask(6, start);
    const auto under_way = files.due(start, 10);
    files.ask(7, start);
    for (const auto& request : under_way) files.checked(unchanged(request), 7, start);
    CHECK(files.oldest_generation() == 7u);
    CHECK(check(files, 8, start) == 2);
    CHECK_FALSE(files.oldest_generation());
}

TEST_CASE("no barrier waits for a kept file whose disk is not mounted, and the file is checked again") {
    kept_files files(24h);
    files.add(kept("a"), std::nullopt, start);
    files.ask(5, start);
    for (const auto& request : files.due(start, 10)) {
        auto away = unchanged(request, 0);
        away.what = look_state::away;
        files.checked(away, 6, start);
    }
    CHECK_FALSE(files.oldest_generation());
    CHECK(files.size() == 1);
    CHECK(files.bytes() == 100);
    CHECK(files.next_due() == start + 1s);
}

TEST_CASE("kept files are counted by the disk space that they use") {
    kept_files files(24h);
    files.add(kept("a", 1000), std::nullopt, start);
    files.add(kept("b", 1000, 2), std::nullopt, start);  // half of the size belongs to the other hard link
    CHECK(files.bytes() == 1500);
    for (const auto& request : files.due(start + 1s, 10))
        files.checked(unchanged(request, 10), 1, start + 1s);  // the files are sparse
    CHECK(files.bytes() == 20);
    for (const auto& request : files.due(start + 2s, 10)) {
        auto gone = unchanged(request);
        gone.what = look_state::gone;
        files.checked(gone, 1, start + 2s);
    }
    CHECK(files.bytes() == 0);
    CHECK(files.size() == 0);
    CHECK(files.next_due() == never);
}

TEST_CASE("a kept file counts as closed a day after its last change, or after a reboot") {
    kept_files files(24h);
    files.add(kept("a"), std::nullopt, start);
    auto old = kept("b");
    old.expected.doubted = true;
    files.add(old, std::nullopt, start);
    const auto due = files.due(start + 1s, 10);
    REQUIRE(due.size() == 2);
    CHECK_FALSE(due[0].closed);
    CHECK(due[1].closed);
    files.checked(unchanged(due[0]), 1, start + 1s);
    CHECK_FALSE(files.due(start + 23h, 10).back().closed);
    CHECK(files.due(start + 25h, 10).front().closed);
}

TEST_CASE("an unchanged kept file is not read, and is deleted only when no program can have it open") {
    kept_world w;
    w.box().fail_at_call(1, errc::io_error,
                         [](sim::fs_call c) { return c == sim::fs_call::read; });  // the marker is read first
    CHECK(sync::kept_examiner<files, disk_world::journal_type>(w.fs(), w.journal()).run(w.root(), {}).root_error ==
          errc::io_error);
    w.wait(5s);
    w.box().fail_at_call(2, errc::io_error, [](sim::fs_call c) { return c == sim::fs_call::read; });
    CHECK(w.check().what == look_state::unchanged);  // nothing else is read
    CHECK(w.staging().size() == 1);
    w.box().fail_at_call(1, errc::io_error, [](sim::fs_call) { return false; });
    CHECK(w.check(true).what == look_state::gone);
    CHECK(w.staging().empty());
}

TEST_CASE("a write to a kept file is reported, even when the file already counts as closed") {
    kept_world w;
    const bool closed = GENERATE(false, true);
    w.write(w.staged(), "KNOWN");
    CHECK(w.check(closed).what == look_state::changed);
    CHECK(w.staging().size() == 1);
    w.write(w.staged(), "known");
    const auto touched = w.check(closed);
    CHECK(touched.what == look_state::unchanged);  // it was just written, so a program may have it open
    w.item = touched.item;
    CHECK(w.check().what == look_state::unchanged);
}

TEST_CASE("no kept file gives way for the holes of a sparse one") {
    kept_files files(24h);
    files.add(kept("a"), std::nullopt, start);
    files.add(kept("b", 1'000'000), std::nullopt, start);
    CHECK(giving_way_at(files, 1000, start).empty());
    CHECK(check(files, 1, start) == 2);
    CHECK(giving_way_at(files, 1000, start).empty());
}

TEST_CASE("kept files give way on the volume that is short of space") {
    kept_files files(24h);
    files.add(kept("a"), std::nullopt, start);
    for (const char* name : {"b", "c"}) {
        auto item = kept(name);
        item.volume = "media";
        files.add(item, std::nullopt, start);
    }
    REQUIRE(check(files, 1, start + 1s) == 3);
    files.measured("", 1'000'000);
    files.measured("media", 400);  // a quarter of 600 bytes is room for one file
    CHECK(giving_way_at(files, 1000, start + 1s) == "b");
}

TEST_CASE("a kept file that could not give way is chosen again only after its next check") {
    kept_files files(24h);
    files.add(kept("a"), std::nullopt, start);
    REQUIRE(check(files, 1, start + 1s) == 1);
    CHECK(giving_way_at(files, 0, start + 1s) == "a");
    REQUIRE(check(files, 1, start + 1s) == 1);
    CHECK(giving_way_at(files, 0, start + 1s).empty());
    REQUIRE(check(files, 1, start + 2s) == 1);
    CHECK(giving_way_at(files, 0, start + 2s) == "a");
}
