// Files without records are recognised by the versions in the log.
#include <lockstep/folder/mirror/recovery/past_versions.hpp>

#include <tests/mirror/disk_fixture.hpp>

using namespace sync_test;

namespace {

struct unrecorded_world : disk_world {
    /// The entry that is at `path` on the disk, as the command at `index` has committed it.
    folder::entry entry_at(const std::string& path, std::uint64_t n, std::uint64_t index,
                           entry_id parent = root_entry) {
        const sync::local_record r = record_at(path, n, parent);
        return {r.id, r.where, r.type, r.mode, r.mtime_ns, r.hash, r.size, {}, log_index(index), log_index(index)};
    }
    void commit(const folder::entry& e) {
        past.newest.put(e);
        past.add(past.newest, {e.id});
    }
    void commit_edit(folder::entry e, const std::string& text, std::uint64_t index) {
        e.hash = sha256(as_bytes(text));
        e.size = text.size();
        e.mtime_ns += 10'000'000'000;
        e.content_version = log_index(index);
        commit(e);
    }
    sync::local_tree match(sync::local_tree local = {}) {
        return sync::match_past_files(fs(), root(), std::move(local), past).value();
    }

    sync::past_versions past;
};

}  // namespace

TEST_CASE("a file with the place, size and mtime of an earlier version is that version") {
    unrecorded_world w;
    w.write("f", "second");
    const folder::entry second = w.entry_at("f", 1, 20);
    SECTION("from the snapshot") { w.past.oldest.put(second); }
    SECTION("from the log") { w.commit(second); }
    w.commit_edit(second, "the third", 30);
    const sync::known_record record = w.match().find(id(1));
    REQUIRE(record);
    CHECK(record->content_version == log_index(20));
    CHECK(record->doubted);  // not hashed yet: different content becomes a conflict copy
}

TEST_CASE("files that the cluster has removed or renamed get records, and a user's new file gets none") {
    unrecorded_world w;
    w.make_directory("d");
    for (const char* path : {"d/inside", "removed", "new"}) w.write(path, path);
    folder::entry directory = w.entry_at("d", 1, 10);
    w.commit(directory);
    w.commit(w.entry_at("d/inside", 2, 11, id(1)));
    w.commit(w.entry_at("removed", 3, 12));
    w.past.newest.erase(id(3));
    directory.where.name = "renamed";
    directory.placement_version = log_index(14);
    w.commit(directory);

    const sync::local_tree local = w.match();
    CHECK(local.resolve("d/inside") == id(2));
    CHECK(local.resolve("removed") == id(3));
    CHECK_FALSE(local.resolve("new"));
}

TEST_CASE("with another mtime, only the bytes of the newest version are recognised") {
    unrecorded_world w;
    w.write("f", "text");
    const folder::entry first = w.entry_at("f", 1, 10);
    w.commit(first);
    w.set_mtime("f", 1);
    CHECK(w.match().contains(id(1)));

    SECTION("other bytes") { w.write("f", "next"); }
    SECTION("a replaced version") { w.commit_edit(first, "next", 20); }
    SECTION("a removed version") { w.past.newest.erase(id(1)); }
    w.set_mtime("f", 1);
    CHECK_FALSE(w.match().contains(id(1)));
}

TEST_CASE("a copy under the old name of a renamed file is a new file") {
    unrecorded_world w;
    w.write("old", "text");
    w.write("new", "text");
    w.set_mtime("new", w.status("old").mtime_ns);
    w.commit(w.entry_at("old", 1, 10));
    w.commit(w.entry_at("new", 1, 11));
    const sync::local_tree local = w.match();
    CHECK(local.resolve("new") == id(1));
    CHECK_FALSE(local.resolve("old"));
}

TEST_CASE("a valid record stays, and an outdated one is replaced") {
    unrecorded_world w;
    w.write("valid", "text");
    w.write("outdated", "text");
    sync::local_tree local;
    local.put(w.record_at("valid", 1));
    local.put(w.record_at("outdated", 2));
    w.commit(w.entry_at("valid", 1, 1));
    w.write("outdated", "a later text");
    w.commit(w.entry_at("outdated", 2, 20));
    const sync::local_tree matched = w.match(local);
    CHECK(matched.find(id(1)) == local.find(id(1)));
    CHECK(matched.find(id(2))->content_version == log_index(20));
}

TEST_CASE("a mode is a user's edit only if it takes a right away") {
    unrecorded_world w;
    w.write("f", "text", 0640);
    w.commit(w.entry_at("f", 1, 10));
    w.set_mode("f", 0666);
    CHECK(w.match().find(id(1))->mode == 0666);  // so that the planner restores the committed mode
    w.set_mode("f", GENERATE(0600u, 0604u));
    CHECK(w.match().find(id(1))->disk.mode == 0640);  // so that a scan finds a chmod
}

TEST_CASE("a narrower mode is a user's edit even if an earlier version had it") {
    unrecorded_world w;
    w.write("f", "text", 0600);
    folder::entry e = w.entry_at("f", 1, 10);
    w.commit(e);
    e.mode = 0644;
    w.commit(e);
    CHECK(w.match().find(id(1))->disk.mode == 0644);
}
