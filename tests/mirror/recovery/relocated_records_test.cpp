// Synced records of a directory that was copied.
#include <lockstep/folder/mirror/recovery/relocated_records.hpp>

#include <tests/mirror/disk_fixture.hpp>

using namespace sync_test;

namespace {

struct copied_world : disk_world {
    /// A record from before the copy. It differs only in inode and birth time, which a copy cannot keep.
    sync::local_record before_copy(const std::string& path, std::uint64_t n, entry_id parent = root_entry) {
        auto record = record_at(path, n, parent);
        record.disk.inode += 1000;
        record.disk.birth_ns -= 1;
        return record;
    }
    sync::journal_state relocate(sync::journal_state state) {
        auto root = fs().open_directory("/r").value();
        auto staging = fs().open_directory("/r/.lockstep/staging").value();
        return sync::relocated_records<files>(fs(), root, staging).run(std::move(state));
    }
};

}  // namespace

TEST_CASE("records of a copied directory are matched with the files at their paths") {
    copied_world w;
    w.make_directory("d");
    w.write("d/same", "same");
    w.write("d/edited", "before");
    w.write("d/missing", "missing");
    sync::journal_state state;
    state.synced.put(w.before_copy("d", 1));
    state.synced.put(w.before_copy("d/same", 2, id(1)));
    state.synced.put(w.before_copy("d/edited", 3, id(1)));
    state.synced.put(w.before_copy("d/missing", 4, id(1)));
    w.remove("d/missing");
    w.wait(std::chrono::seconds(1));
    w.write("d/edited", "edited since");
    const auto now = w.relocate(std::move(state)).synced;
    CHECK(sync::same_inode(now.find(id(1))->disk, w.status("d")));
    CHECK(sync::same_state(now.find(id(2))->disk, w.status("d/same")));
    CHECK(!now.find(id(3))->stamps_trusted);  // and the hash is the recorded one
    CHECK(now.find(id(3))->hash == sha256(as_bytes("before")));
    CHECK(!now.find(id(4)));  // an incomplete copy removes nothing
}

TEST_CASE("a copied file that is older than its record is not an edit") {
    copied_world w;
    w.write("f", "from an earlier backup");
    auto record = w.before_copy("f", 1);
    const bool is_older = GENERATE(false, true);
    record.disk.mtime_ns += is_older ? 1 : -1;
    sync::journal_state state;
    state.synced.put(record);
    CHECK(w.relocate(std::move(state)).synced.find(id(1))->doubted == is_older);
}

TEST_CASE("a copied file with other permissions than its record gets those of the cluster again") {
    copied_world w;
    w.write("f", "text");
    auto record = w.before_copy("f", 1);
    record.mode = 0755;
    record.disk.mode = (record.disk.mode & ~0777u) | 0755;
    sync::journal_state state;
    state.synced.put(record);
    const std::uint32_t here = w.status("f").mode & 0777;
    REQUIRE(here != 0755);
    const auto known = w.relocate(std::move(state)).synced;
    CHECK(known.find(id(1))->mode == here);  // so that the planner restores the committed mode
}

TEST_CASE("a file that cannot be looked up for lack of descriptors keeps its record") {
    copied_world w;
    w.write("f", "text");
    sync::journal_state state;
    state.synced.put(w.before_copy("f", 1));
    w.box().fail_at_call(GENERATE(3u, 4u), errc::too_many_open_files, &sim::is_any);
    CHECK_THROWS_AS(w.relocate(state), sync::detail::shortage);
}
