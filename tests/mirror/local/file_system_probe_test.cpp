// What a node finds out about a file system before it uses it.
#include <tests/mirror/disk_fixture.hpp>

#include <lockstep/folder/mirror/local/file_system_probe.hpp>

using namespace lockstep;
using namespace lockstep::sync;
using namespace sync_test;

namespace {

file_system_abilities probed(disk_world& w) {
    auto staging = w.fs().open_directory("/r/.lockstep/staging").value();
    return probe_file_system(w.fs(), staging).value();
}

}  // namespace

TEST_CASE("a probe detects missing features of a file system, and leaves no files behind") {
    disk_world w;
    SECTION("everything works") {
        const auto able = probed(w);
        CHECK((able.exchanges && able.honours_no_replace && able.keeps_inodes && able.tells_case && able.keeps_names));
    }
    SECTION("names cannot be exchanged") {
        w.disk().refuse_exchanges();
        CHECK_FALSE(probed(w).exchanges);
        CHECK(refusal(probed(w)).empty());
    }
    SECTION("rename ignores its flags") {
        w.disk().ignore_rename_flags(true);
        CHECK_FALSE(refusal(probed(w)).empty());
    }
    SECTION("names are case-insensitive") {
        w.disk().fold_case();
        CHECK_FALSE(probed(w).tells_case);
        CHECK(refusal(probed(w)).empty());
    }
    CHECK(w.staging().empty());
}

TEST_CASE("a file system is refused if rename replaces a file despite RENAME_NOREPLACE") {
    file_system_abilities able;
    CHECK(refusal(able).empty());
    able.honours_no_replace = false;
    CHECK_FALSE(refusal(able).empty());
}
