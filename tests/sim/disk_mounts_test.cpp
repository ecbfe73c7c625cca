// Tests mounting and unmounting file systems on a simulated disk.
#include <tests/catch.hpp>

#include <sim/disk/sim_disk.hpp>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

/// Records directory events as text.
struct listener final : disk_observer {
    void changed(const disk_inode& directory, event_kind kind, bool, std::uint32_t, std::string_view name) override {
        told.push_back(std::to_string(directory.serial) + " " + std::to_string(static_cast<int>(kind)) + " " +
                       std::string(name));
    }
    std::vector<std::string> told;
};

struct fixture {
    explicit fixture(std::uint64_t seed = 1) : w(seed), disk(w, 1) { make("/", "data"), make("/data", "media"); }

    sim_disk::fd open(const std::string& path) { return disk.open_directory(sim_disk::user, path).value(); }
    void make(const std::string& above, std::string_view name) {
        const auto d = open(above);
        REQUIRE(disk.make_directory(d, name, 0755));
        REQUIRE(disk.sync_directory(d));
        disk.close(d);
    }
    void write(const std::string& above, std::string_view name, std::string_view text, bool synced = true) {
        const auto d = open(above);
        const auto file = disk.open_file(sim_disk::user, d, name, open_mode::create_or_open, 0644).value();
        REQUIRE(disk.write_at(file, 0, as_bytes(text)));
        if (synced) REQUIRE(disk.sync(file, true));
        disk.close(file);
        if (synced) REQUIRE(disk.sync_directory(d));
        disk.close(d);
    }
    std::string read(std::string_view path) const {
        const inode_ptr inode = disk.find(path);
        return inode ? std::string(as_text(inode->content)) : "(none)";
    }
    file_status status(const std::string& path) {
        const auto slash = path.rfind('/');
        const auto d = open(path.substr(0, slash + 1));
        const auto s = disk.status_at(d, path.substr(slash + 1)).value();
        disk.close(d);
        return s;
    }
    void pass(duration time) { w.run_until(w.now() + time); }

    world w;
    sim_disk disk;
};

using std::chrono::seconds;

}  // namespace

TEST_CASE("a mount hides a directory, which reappears unchanged after the unmount") {
    fixture f;
    f.write("/data/media", "old", "covered");
    const file_status covered = f.status("/data/media"), above = f.status("/data");
    const auto id = f.disk.make_volume();
    f.pass(seconds(10));
    REQUIRE(f.disk.mount(id, "/data/media"));
    CHECK(f.read("/data/media/old") == "(none)");
    f.write("/data/media", "photo", "P");
    const file_status root = f.status("/data/media");
    CHECK(root.device != covered.device);
    CHECK(root.inode == f.disk.root()->number);  // each file system numbers its inodes itself
    CHECK(root.mount == mount_point::yes);
    CHECK(covered.mount == mount_point::no);
    CHECK(f.status("/data") == above);
    CHECK(f.disk.mount(id, "/data").error() == errc::mounted);

    f.pass(seconds(10));
    REQUIRE(f.disk.unmount(id));
    CHECK(f.disk.unmount(id).error() == errc::invalid_argument);
    CHECK(f.status("/data/media") == covered);
    CHECK(f.status("/data") == above);
    CHECK(f.read("/data/media/old") == "covered");
    REQUIRE(f.disk.mount(id, "/data/media"));
    CHECK(f.read("/data/media/photo") == "P");
    CHECK(f.status("/data/media") == root);
    CHECK(f.disk.mount(f.disk.make_volume(), "/data/none").error() == errc::not_found);
    CHECK(f.disk.mount(f.disk.make_volume(), "/data/media/photo").error() == errc::not_a_directory);
}

TEST_CASE("a nested mount disappears when the outer disk is unmounted") {
    fixture f;
    const auto outer = f.disk.make_volume(), inner = f.disk.make_volume();
    REQUIRE(f.disk.mount(outer, "/data/media"));
    f.make("/data/media", "more");
    REQUIRE(f.disk.mount(inner, "/data/media/more"));
    f.write("/data/media/more", "photo", "P");
    CHECK(f.status("/data/media/more").device != f.status("/data/media").device);
    CHECK(f.disk.unmount(outer).error() == errc::mounted);
    REQUIRE(f.disk.unmount(outer, unmount_mode::lazy));
    CHECK_FALSE(f.disk.is_mounted(inner));
    REQUIRE(f.disk.mount(outer, "/data/media"));
    CHECK(f.read("/data/media/more/photo") == "(none)");
    REQUIRE(f.disk.mount(inner, "/data/media/more"));
    CHECK(f.read("/data/media/more/photo") == "P");
    // A disk can also be mounted over another one.
    const auto over = f.disk.make_volume();
    REQUIRE(f.disk.mount(over, "/data/media"));
    CHECK(f.read("/data/media/more/photo") == "(none)");
    REQUIRE(f.disk.unmount(over));
    CHECK(f.read("/data/media/more/photo") == "P");
}

TEST_CASE("renames and links cannot cross file systems, and mount points cannot be removed or replaced") {
    fixture f;
    const auto id = f.disk.make_volume();
    f.write("/data", "f", "F");
    REQUIRE(f.disk.mount(id, "/data/media"));
    f.write("/data/media", "photo", "P");
    f.make("/data", "empty");
    const auto data = f.open("/data"), media = f.open("/data/media");
    CHECK(f.disk.rename(data, "f", media, "f", rename_mode::replace).error() == errc::cross_device);
    CHECK(f.disk.rename(media, "photo", data, "f", rename_mode::exchange).error() == errc::cross_device);
    CHECK(f.disk.make_hard_link(data, "f", media, "g").error() == errc::cross_device);
    CHECK(f.disk.rename(data, "media", data, "m", rename_mode::replace).error() == errc::mounted);
    CHECK(f.disk.rename(data, "empty", data, "media", rename_mode::replace).error() == errc::mounted);
    CHECK(f.disk.rename(data, "empty", data, "media", rename_mode::exchange).error() == errc::mounted);
    CHECK(f.disk.remove_directory(data, "media").error() == errc::mounted);
    CHECK(f.disk.rename(media, "photo", media, "picture", rename_mode::no_replace));
}

TEST_CASE("watchers get no event for a mount, and unmount events only after the last close") {
    fixture f;
    const auto id = f.disk.make_volume();
    listener heard;
    f.disk.add_observer(heard);
    REQUIRE(f.disk.mount(id, "/data/media"));
    CHECK(heard.told.empty());
    f.make("/data/media", "d");
    const auto d = f.open("/data/media/d");
    const std::string root = std::to_string(f.disk.root_of(id)->serial),
                      inner = std::to_string(f.disk.find("/data/media/d")->serial);
    const std::vector<std::string> gone{root + " 12 ", root + " 10 ", inner + " 12 ", inner + " 10 "};
    heard.told.clear();
    CHECK(f.disk.unmount(id).error() == errc::mounted);
    REQUIRE(f.disk.unmount(id, unmount_mode::lazy));
    CHECK(heard.told.empty());
    REQUIRE(f.disk.make_directory(d, "written behind the unmount", 0755));
    heard.told.clear();
    f.disk.close(d);
    CHECK(heard.told.size() == 6);
    CHECK(std::vector<std::string>(heard.told.begin(), heard.told.begin() + 4) == gone);
    REQUIRE(f.disk.mount(id, "/data/media"));
    CHECK(f.disk.find("/data/media/d/written behind the unmount"));
    heard.told.clear();
    REQUIRE(f.disk.unmount(id));
    CHECK(std::vector<std::string>(heard.told.begin(), heard.told.begin() + 4) == gone);
}

TEST_CASE("a mounted file system has its own capacity and timestamp granularity") {
    fixture f;
    disk_options coarse;
    coarse.capacity_bytes = 10;
    coarse.clock_grain_ns = coarse.stamp_grain_ns = 2'000'000'000;
    const auto id = f.disk.make_volume(coarse);
    REQUIRE(f.disk.mount(id, "/data/media"));
    f.pass(std::chrono::milliseconds(3500));
    f.write("/data/media", "photo", "12345678");
    const auto media = f.open("/data/media"), data = f.open("/data");
    const auto file = f.disk.open_file(sim_disk::user, media, "photo", open_mode::read_write, 0).value();
    CHECK(f.disk.write_at(file, 8, as_bytes("901")).error() == errc::no_space);
    CHECK(f.disk.available_bytes(media) == 2);
    CHECK(f.disk.available_bytes(data) > 1000);
    CHECK(f.disk.status(file)->mtime_ns % 2'000'000'000 == 0);
    CHECK(f.disk.clock_ns(media) % 2'000'000'000 == 0);
    CHECK(f.disk.clock_ns(data) > f.disk.clock_ns(media));
    REQUIRE(f.disk.set_mtime(file, 5'999'999'999));
    CHECK(f.disk.status(file)->mtime_ns == 4'000'000'000);
    REQUIRE(f.disk.set_mtime(file, -1));
    CHECK(f.disk.status(file)->mtime_ns == -2'000'000'000);
}

TEST_CASE("a power failure follows the durability rules of each file system, and all are remounted") {
    std::set<std::string> seen;
    for (std::uint64_t seed = 0; seed < 100; ++seed) {
        fixture f(seed);
        disk_options always, never;
        always.keeps = durability::of_everything;
        never.keeps = durability::of_nothing;
        const sim_disk::mount_id ids[] = {f.disk.make_volume(), f.disk.make_volume(always), f.disk.make_volume(never)};
        const std::string names[] = {"usual", "always", "never"};
        std::set<std::uint64_t> devices;
        for (int i = 0; i < 3; ++i) {
            f.make("/data", names[i]);
            REQUIRE(f.disk.mount(ids[i], "/data/" + names[i]));
            f.write("/data/" + names[i], "synced", "S");
            f.write("/data/" + names[i], "not", "N", false);
            devices.insert(f.status("/data/" + names[i]).device);
        }
        f.disk.lose_power();
        CHECK(f.read("/data/always/not") == "N");
        CHECK(f.read("/data/usual/synced") == "S");
        CHECK(f.read("/data/never/synced") == "(none)");
        for (const auto id : ids) CHECK(f.disk.is_mounted(id));
        CHECK(devices.contains(f.status("/data").device));  // device numbers are reassigned
        seen.insert(f.read("/data/usual/not"));
    }
    CHECK(seen == std::set<std::string>{"(none)", "", "N"});
}

TEST_CASE("a disk whose mount point was lost in a power failure stays unmounted") {
    bool lost = false;
    for (std::uint64_t seed = 0; seed < 50; ++seed) {
        fixture f(seed);
        const auto data = f.open("/data");
        REQUIRE(f.disk.make_directory(data, "new", 0755));
        const auto id = f.disk.make_volume();
        REQUIRE(f.disk.mount(id, "/data/new"));
        f.write("/data/new", "photo", "P");
        f.disk.lose_power();
        CHECK(f.disk.is_mounted(id) == (f.disk.find("/data/new") != nullptr));
        if (f.disk.is_mounted(id)) continue;
        lost = true;
        f.make("/data", "new");
        REQUIRE(f.disk.mount(id, "/data/new"));
        CHECK(f.read("/data/new/photo") == "P");
    }
    CHECK(lost);
}
