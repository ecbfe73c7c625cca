// The scanner counts a missing name as removed if its directory has changed. It reports any other missing name with the
// reason for holding it.
#include <tests/folder/origin.hpp>
#include <tests/mirror/disk_fixture.hpp>

using namespace lockstep;
using namespace sync_test;
using namespace std::chrono_literals;
using kind = sync::finding::kind;

namespace {

/// A file in the root, and a directory with two files. All are recorded, and a scan found both directories complete.
struct known_world : disk_world {
    known_world() {
        write("top", "text");
        make_directory("d");
        write("d/one", "1");
        write("d/two", "2");
        wait(200ms);
        local.put(record_at("top", 1));
        local.put(record_at("d", 2));
        local.put(record_at("d/one", 3, id(2)));
        local.put(record_at("d/two", 4, id(2)));
        learn(scan(local, {{.path = "", .inside = true}, {.path = "d", .inside = true}}));
    }
    /// Records the complete listings of a scan, as the node does.
    void learn(const sync::scan_result<files::directory>& found) {
        for (const auto& listing : found.complete) {
            const auto known = local.resolve(listing.path).value();
            if (known == root_entry) {
                local.set_root({listing.disk, listing.disk.mtime_ns});
                continue;
            }
            sync::local_record record = *local.find(known);
            record.listed_ns = listing.disk.mtime_ns;
            local.put(record);
        }
    }
    /// Removes a name and restores the mtime of its directory, as if the file system had lost the name.
    void lose(const std::string& path) {
        const std::string above = sync::split_path(path).parent;
        const auto fd = disk().open_directory(sim::sim_disk::user, above.empty() ? "/r" : "/r/" + above).value();
        const auto before = disk().status(fd).value();
        remove(path);
        REQUIRE(disk().set_mtime(fd, before.mtime_ns));
        disk().close(fd);
    }
    sync::hold why_missing(const std::string& path) {
        wait(200ms);
        for (const auto& found : scan_all(local))
            if (found.what == kind::vanished && found.path == path) return found.missing;
        FAIL(path << " is not missing");
        return sync::hold::none;
    }
    sync::local_tree local;
};

}  // namespace

TEST_CASE("a name that is missing from an unchanged directory is held") {
    known_world w;
    w.lose("d/one");
    w.lose("top");
    CHECK(w.why_missing("d/one") == sync::hold::unexplained);
    CHECK(w.why_missing("top") == sync::hold::unexplained);
}

TEST_CASE("a removed file, a removed directory and the files of a replaced directory count as removed") {
    known_world w;
    w.remove("d/one");
    CHECK(w.why_missing("d/one") == sync::hold::none);
    w.remove("d/two");
    w.make_directory("new");
    w.rename("new", "d");
    CHECK(w.why_missing("d/two") == sync::hold::none);
    w.remove("d");
    CHECK(w.why_missing("d") == sync::hold::none);
    w.remove("top");
    CHECK(w.why_missing("top") == sync::hold::none);
}

TEST_CASE("a file that is missing from a rolled-back disk is held, unless the clock was set back") {
    known_world w;
    const bool clock_is_back = GENERATE(false, true);
    w.remove("d/one");
    w.wait(200ms);
    sync::local_record d = *w.local.find(id(2)), one = *w.local.find(id(3));
    const std::int64_t later = w.status("d").ctime_ns + (clock_is_back ? 3'600'000'000'000 : 100'000'000);
    const bool is_entry = GENERATE(false, true);
    (is_entry ? one.disk.ctime_ns : d.listed_ns) = later;
    w.local.put(d);
    w.local.put(one);
    CHECK(w.why_missing("d/one") == (clock_is_back ? sync::hold::none : sync::hold::unexplained));
}

TEST_CASE("a missing entry with a temporary name is held only if it had that name on the disk") {
    known_world w;
    w.lose("top");
    for (const bool is_on_disk : {true, false}) {
        sync::local_record record = *w.local.find(id(1));
        record.where.name = sync::temporary_name("site", is_on_disk ? record.id : id(99));
        w.local.put(record);
        CHECK(w.why_missing(record.where.name) == (is_on_disk ? sync::hold::unexplained : sync::hold::none));
    }
}

TEST_CASE("a removal that the kernel reported counts even if the mtime of the directory is unchanged") {
    known_world w;
    w.lose("d/one");
    w.wait(200ms);
    sync::scan_target told{.path = "d/one", .grace_over = true};
    told.removal_seen = true;
    const auto found = w.scan(w.local, {told}).findings;
    REQUIRE(found.size() == 1);
    CHECK(found.front().missing == sync::hold::none);
}

TEST_CASE("a listing is complete only if the directory's mtime is trusted and no entry is missing") {
    known_world w;
    w.write("d/three", "3");
    CHECK(w.scan(w.local, {{.path = "d", .inside = true}}).complete.empty());  // changed just now
    w.wait(200ms);
    const auto later = w.scan(w.local, {{.path = "d", .inside = true}}).complete;
    REQUIRE(later.size() == 1);
    CHECK(later.front().path == "d");
    w.learn(w.scan(w.local, {{.path = "d", .inside = true}}));
    CHECK(w.scan(w.local, {{.path = "d", .inside = true}}).complete.empty());  // already recorded
    w.remove("d/one");
    w.wait(200ms);
    CHECK(w.scan(w.local, {{.path = "d", .inside = true}}).complete.empty());
}

TEST_CASE("a missing name counts as removed if its directory has no recorded complete listing") {
    known_world w;
    sync::local_record record = *w.local.find(id(2));
    record.listed_ns = 0;
    w.local.put(record);
    w.lose("d/one");
    CHECK(w.why_missing("d/one") == sync::hold::none);
}

TEST_CASE("another disk at a mount point is detected even if its top has the same inode number and times") {
    disk_world w;
    w.make_directory("media");
    const auto first = w.disk().make_volume({}), second = w.disk().make_volume({});
    REQUIRE(w.disk().mount(first, "/r/media"));
    w.write("media/photo", "a photo");
    sync::local_tree local;
    local.put(w.record_at("media", 1));
    local.put(w.record_at("media/photo", 2, id(1)));
    const auto missing = [&] {
        for (const auto& found : w.scan_all(local))
            if (found.path == "media" && found.what == kind::vanished) return found.missing;
        return sync::hold::none;
    };

    sync::disk_action confirm;
    confirm.what = sync::disk_action::kind::confirm;
    confirm.entry = id(1);
    confirm.path = "media";
    confirm.sync_content = true;  // as for each mount point
    confirm.record = *local.find(id(1));
    sync::disk_request request{w.root(), {confirm}, 77};
    request.volume = "media";
    request.volume_entry = id(1);
    const auto told = sync::run_batch(w.fs(), w.journal(), std::move(request));
    REQUIRE(told.outcomes.at(0).record.volume == 77);
    local.put(told.outcomes.at(0).record);
    CHECK(missing() == sync::hold::none);
    REQUIRE(w.disk().unmount(first, sim::unmount_mode::lazy));
    CHECK(missing() == sync::hold::disk_absent);
    REQUIRE(w.disk().mount(second, "/r/media"));
    CHECK(sync::same_inode(w.record_at("media", 1).disk, local.find(id(1))->disk));
    CHECK(missing() == sync::hold::covered);

    // Nothing is written to the wrong disk either: those entries would be missing once the right disk is back.
    sync::disk_action make;
    make.what = sync::disk_action::kind::make_directory;
    make.entry = id(3);
    make.path = "media/album";
    make.record.id = id(3);
    make.record.where = {id(1), "album"};
    make.record.type = folder::entry_type::directory;
    make.record.mode = 0755;
    request = sync::disk_request{w.root(), {make}, 78};
    request.volume = "media";
    request.volume_entry = id(1);
    request.volume_number = 77;
    const auto refused = sync::run_batch(w.fs(), w.journal(), std::move(request));
    CHECK(refused.outcomes.at(0).what == sync::disk_outcome::status::retry);
    CHECK_FALSE(w.disk().find("/r/media/album"));
    REQUIRE(w.disk().unmount(second, sim::unmount_mode::lazy));
    REQUIRE(w.disk().mount(first, "/r/media"));
    CHECK(missing() == sync::hold::none);
}

TEST_CASE("in records of the first format, mounts are recognised by their device numbers") {
    sync::local_tree tree;
    const auto add = [&](std::uint64_t n, entry_id parent, const char* name, file_type type, std::uint64_t device) {
        sync::local_record record;
        record.id = id(n);
        record.where = {parent, name};
        record.type = sync::entry_type_of(type);
        record.disk.type = type;
        record.disk.device = device;
        record.disk.inode = n;
        tree.put(record);
    };
    add(1, root_entry, "file", file_type::regular, 7);
    add(2, root_entry, "plain", file_type::directory, 7);
    add(3, root_entry, "disk", file_type::directory, 8);
    add(4, id(3), "below", file_type::directory, 8);
    add(5, id(4), "nested", file_type::directory, 9);
    add(6, root_entry, "recorded in another boot", file_type::directory, 10);
    sync::mark_mounts(tree, [](const sync::local_record& r) { return r.id == id(2) || r.id == id(6); });
    std::map<std::string, bool> marked;
    tree.for_each_mount_or_held([&](const auto&, const std::string& path) { marked[path] = true; });
    CHECK(marked == std::map<std::string, bool>{{"disk", true}, {"disk/below/nested", true}});
}

TEST_CASE("a scan reports a new mount before the files on it") {
    disk_world w;
    w.make_directory("media");
    sync::local_tree local;
    local.put(w.record_at("media", 1));
    REQUIRE(w.disk().mount(w.disk().make_volume(), "/r/media"));
    w.write("media/photo", "text");
    const auto found = w.scan(local, {{.path = "media/photo"}}).findings;
    REQUIRE(found.size() == 2);
    CHECK(found[0].path == "media");
    CHECK(found[0].disk.mount == mount_point::yes);
    CHECK(found[1].path == "media/photo");
}

TEST_CASE("an empty disk that is unmounted is held, so that nothing is written below its mount point") {
    disk_world w;
    w.make_directory("media");
    const auto disk = w.disk().make_volume();
    REQUIRE(w.disk().mount(disk, "/r/media"));
    sync::local_tree local;
    local.put(w.record_at("media", 1));
    CHECK(w.scan(local, {{.path = "media"}}).findings.empty());
    REQUIRE(w.disk().unmount(disk));
    const auto found = w.scan(local, {{.path = "media"}}).findings;
    REQUIRE_FALSE(found.empty());
    for (const auto& missing : found) CHECK(missing.missing == sync::hold::disk_absent);
}

TEST_CASE("an empty directory at the committed path of an unmounted disk is its mount point") {
    folder::test::history log;
    folder::test::origin peer(2);
    log.add(peer.open());
    log.add(peer.create(log.committed, "pictures", folder::entry_type::directory));
    disk_world w;
    w.make_directory("media");
    const auto disk = w.disk().make_volume();
    REQUIRE(w.disk().mount(disk, "/r/media"));
    sync::local_record media = w.record_at("media", 1);
    media.id = log.at("pictures").id;
    sync::local_tree local;
    local.put(media);
    w.make_directory("pictures");
    w.make_directory("other");
    const auto found_at = [&](const std::string& path) {
        const auto add_tree = [&](sync::scan_request& request) { request.committed = log.committed; };
        return w.scan(local, {{.path = path}}, add_tree).findings.back();
    };

    CHECK(found_at("pictures").what == kind::appeared);
    REQUIRE(w.disk().unmount(disk));
    CHECK(found_at("pictures").what == kind::new_mount_point);
    CHECK(found_at("other").what == kind::appeared);
    w.write("pictures/new", "text");
    CHECK(found_at("pictures").what == kind::appeared);
}

TEST_CASE("the control directory on a newly mounted disk is not replicated") {
    disk_world w;
    w.make_directory("media");
    sync::local_tree local;
    local.put(w.record_at("media", 1));
    REQUIRE(w.disk().mount(w.disk().make_volume(), "/r/media"));
    w.make_directory("media/.lockstep");
    w.write("media/photo", "text");
    for (const auto& found : w.scan(local, {{.path = "media", .inside = true}, {.path = "media/.lockstep"}}).findings)
        CHECK(found.path != "media/.lockstep");
}
