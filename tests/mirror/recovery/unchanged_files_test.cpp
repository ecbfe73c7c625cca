// Which files the first scan after a boot must read.
#include <lockstep/folder/mirror/recovery/unchanged_files.hpp>

#include <tests/mirror/disk_fixture.hpp>

using namespace sync_test;

namespace {

struct booted_world : disk_world {
    booted_world() {
        make_directory("d");
        write("d/f", "text");
        state.synced.put(record_at("d", 1));
        state.synced.put(record_at("d/f", 2, id(1)));
        wait(std::chrono::seconds(1));
    }
    /// Returns the record of "d/f".
    sync::local_record boot() {
        auto top = fs().open_directory("/r").value();
        sync::doubt_changed_files(fs(), top, state);
        return state.synced.find(id(2)).value();
    }

    sync::journal_state state;
};

}  // namespace

TEST_CASE("after a boot, no scan reads a file with the stat result of its record") {
    booted_world w;
    const sync::local_record file = w.boot();
    CHECK(file.unverified);
    CHECK_FALSE(file.doubted);
    CHECK_FALSE(sync::needs_read(file, w.status("d/f")));
    CHECK(w.boot() == file);  // a second boot before the check has reached it
}

TEST_CASE("after a boot, a file is doubted unless its timestamps rule out a write") {
    booted_world w;
    SECTION("written") { w.write("d/f", "next"); }
    SECTION("written after an earlier boot") {
        w.boot();
        w.write("d/f", "next");
    }
    SECTION("in a directory that has moved") { w.rename("d", "e"); }
    SECTION("recorded within the tick of its last write") {
        sync::local_record fresh = w.record_at("d/f", 2, id(1));
        fresh.stamps_trusted = false;
        w.state.synced.put(fresh);
    }
    const sync::local_record file = w.boot();
    CHECK(file.doubted);
    CHECK_FALSE(file.unverified);
    CHECK_FALSE(file.stamps_trusted);
}

TEST_CASE("unchanged links and empty files leave nothing to verify after a boot") {
    booted_world w;
    w.write("empty", "");
    w.make_symlink("link", "d");
    const auto records = {w.record_at("empty", 3), w.record_at("link", 4)};
    for (const sync::local_record& record : records) w.state.synced.put(record);
    w.boot();
    for (const sync::local_record& record : records) CHECK(w.state.synced.find(record.id) == record);
}
