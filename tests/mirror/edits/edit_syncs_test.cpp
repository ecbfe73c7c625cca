// An edit survives a power failure once sync_edits() has returned, even if users have gone on working since its scan.
#include <lockstep/folder/mirror/edits/edit_syncs.hpp>

#include <tests/mirror/disk_fixture.hpp>

using namespace sync_test;

namespace {

/// "top/d/f" is durable.
struct edited_world : disk_world {
    edited_world() {
        make_directory("top");
        make_directory("top/d");
        write("top/d/f", "old");
        make_durable();
    }
    void add_inode(const std::string& path) { wanted.add({path, status(path)}); }
    void add_names(const std::string& path) { wanted.directories.emplace(path, status(path)); }
    result<> run() { return sync::sync_edits(fs(), root(), wanted); }

    /// The disk after the syncs, and a power failure that loses everything else.
    std::map<std::string, std::string> survivors() {
        REQUIRE(run());
        wanted = {};
        disk().doom_unsynced();
        box().crash(crash_kind::power);
        return picture();
    }

    sync::edit_syncs wanted;
};

}  // namespace

TEST_CASE("the bytes, the mode and the name of an edit become durable, and other files need not") {
    edited_world w;
    w.write("top/d/new", "text");
    w.set_mode("top/d/new", 0600);
    w.write("top/d/f", "unrelated");
    w.add_inode("top/d/new");
    w.add_names("top/d");
    auto found = w.survivors();
    CHECK(found["top/d/new"] == "file 0600 text");
    CHECK(found["top/d/f"] == "file 0644 old");
}

TEST_CASE("an edited file becomes durable although a user has renamed it since its scan") {
    const bool has_descriptor = GENERATE(false, true);
    const bool is_name_taken = GENERATE(false, true);
    CAPTURE(has_descriptor, is_name_taken);
    edited_world w;
    w.write("top/d/f", "new");
    w.add_inode("top/d/f");
    if (has_descriptor) {
        auto parent = w.fs().open_directory("/r/top/d").value();
        auto file = w.fs().open_file(parent, "f", open_mode::read, 0).value();
        w.wanted.inodes.back().sync = sync::sync_through(w.fs(), std::make_shared<files::file>(std::move(file)));
    }
    w.rename("top/d/f", "top/d/g");
    if (is_name_taken) w.write("top/d/f", "another file");
    auto found = w.survivors();
    CHECK(found[found.contains("top/d/g") ? "top/d/g" : "top/d/f"] == "file 0644 new");
}

TEST_CASE("a removal becomes durable although its directory has gone since") {
    edited_world w;
    w.remove("top/d/f");
    w.add_names("top/d");
    w.remove("top/d");
    SECTION("alone") {}
    SECTION("with its parent") { w.remove("top"); }
    SECTION("and another has its name") { w.make_directory("top/d"); }
    CHECK_FALSE(w.survivors().contains("top/d/f"));
}

TEST_CASE("a failed fsync of an edit is final, and a lack of descriptors is not") {
    edited_world w;
    w.write("top/d/f", "new");
    w.add_inode("top/d/f");
    w.box().fail_at_call(1, errc::too_many_open_files, &sim::is_any);
    CHECK(sync::must_sync_again(w.run().error()));
    w.box().fail_at_call(1, GENERATE(errc::io_error, errc::too_many_open_files), &sim::is_sync);
    CHECK(w.run().error() == errc::io_error);
}

TEST_CASE("the next fsync of an edit writes the bytes that a failed one has dropped") {
    edited_world w;
    // A failed fsync may also have written all bytes.
    const std::string paths[] = {"top/a", "top/b", "top/c", "top/e", "top/f", "top/g"};
    for (const std::string& path : paths) w.write(path, "old");
    w.make_durable();
    for (const std::string& path : paths) {
        w.write(path, "new");
        w.add_inode(path);
        w.box().fail_at_call(1, errc::io_error, &sim::is_sync);
        REQUIRE(w.run().error() == errc::io_error);
        REQUIRE(w.run());
        w.wanted = {};
    }
    auto found = w.survivors();
    for (const std::string& path : paths) CHECK(found[path] == "file 0644 new");
}

TEST_CASE("an edit that cannot be opened waits until a sync of its device has succeeded") {
    edited_world w;
    w.write("top/d/f", "new");
    w.add_inode("top/d/f");
    w.rename("top/d/f", "top/d/g");
    w.box().fail_at_call(1, errc::io_error, &sim::is_sync);
    CHECK(sync::must_sync_again(w.run().error()));
    CHECK(w.survivors()["top/d/g"] == "file 0644 new");
}

TEST_CASE("many directories of a mounted disk share one sync") {
    edited_world w;
    w.make_directory("media");
    REQUIRE(w.disk().mount(w.disk().make_volume(), "/r/media"));
    for (int n = 0; n < 40; ++n) {
        const std::string path = "media/" + std::to_string(n);
        w.make_directory(path);
        w.add_names(path);
    }
    w.add_names("media");
    w.box().fail_at_call(5, errc::io_error, &sim::is_sync);
    CHECK(w.run());
}

TEST_CASE("an edit does not count as durable while the root cannot be opened") {
    edited_world w;
    w.add_names("top/d");
    w.remove(".lockstep/marker");
    CHECK(sync::must_sync_again(w.run().error()));
}

TEST_CASE("edits that wait for their fsync keep a bounded number of descriptors") {
    sync::edit_syncs wanted;
    for (int i = 0; i < 100; ++i) wanted.add({"f", {}, [] { return result<>(); }});
    CHECK(wanted.inodes.size() == 100);
    const auto kept = std::ranges::count_if(wanted.inodes, [](const auto& one) { return one.sync != nullptr; });
    CHECK(static_cast<std::size_t>(kept) == sync::edit_syncs::descriptors_max);
}
