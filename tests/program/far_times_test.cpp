// Tests mtimes that Lockstep's format or another node's file system cannot represent. The node on which such an mtime
// was set must keep it. Mounting needs root.
#include <tests/program/cluster.hpp>

#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

constexpr std::int64_t second = 1'000'000'000;

timespec time_of(const fs::path& path) {
    struct stat found{};
    REQUIRE(::lstat(path.c_str(), &found) == 0);
    return found.st_mtim;
}
std::int64_t mtime_of(const fs::path& path) {
    const timespec at = time_of(path);
    return at.tv_sec * second + at.tv_nsec;
}
void set_time(const fs::path& path, time_t seconds, long rest) {
    const std::array<timespec, 2> times{timespec{0, UTIME_OMIT}, timespec{seconds, rest}};
    REQUIRE(::utimensat(AT_FDCWD, path.c_str(), times.data(), 0) == 0);
}
void append(const fs::path& path, const std::string& text) { std::ofstream(path, std::ios::app) << text; }

/// An ext4 file system with inodes of 128 bytes: whole seconds up to the year 2038.
struct old_disk {
    old_disk(const fs::path& image, const fs::path& at) : place(at) {
        const std::string command = "(truncate -s 32M " + image.string() + " && mkfs.ext4 -q -I 128 " + image.string() +
                                    " && mount -o loop " + image.string() + " " + at.string() + ") >/dev/null 2>&1";
        is_mounted = ::geteuid() == 0 && std::system(command.c_str()) == 0;
        if (!is_mounted) report_skip("no ext4 file system can be mounted here");
    }
    old_disk(const old_disk&) = delete;
    old_disk& operator=(const old_disk&) = delete;
    ~old_disk() {
        if (is_mounted) (void)::umount2(place.c_str(), MNT_DETACH);
    }
    fs::path place;
    bool is_mounted = false;
};

}  // namespace

TEST_CASE("an mtime in the year 2300 survives a restart and a chmod on another node") {
    constexpr time_t in_2300 = 10'413'792'000;
    cluster nodes;
    nodes.write(1, "file", "one\n");
    set_time(nodes.dir[1] / "file", in_2300, 0);
    if (time_of(nodes.dir[1] / "file").tv_sec != in_2300) {
        report_skip("this file system does not hold the year 2300");
        return;
    }
    nodes.start();
    REQUIRE(nodes.barrier(1).code == 0);
    CHECK(time_of(nodes.dir[1] / "file").tv_sec == in_2300);
    fs::permissions(nodes.dir[2] / "file", fs::perms(0600));
    REQUIRE(nodes.barrier(2).code == 0);
    CHECK(fs::status(nodes.dir[1] / "file").permissions() == fs::perms(0600));
    CHECK(time_of(nodes.dir[1] / "file").tv_sec == in_2300);
    REQUIRE(nodes.node[1]->end(SIGTERM).code == 0);
    nodes.start(1);
    REQUIRE(within(seconds(20), [&] { return nodes.is(1, "state", "ready"); }));
    REQUIRE(nodes.barrier(1).code == 0);
    CHECK(time_of(nodes.dir[1] / "file").tv_sec == in_2300);
}

TEST_CASE("mtimes rounded or clamped by a file system are not replicated back") {
    cluster nodes;
    const old_disk disk(nodes.host.path / "old.image", nodes.dir[2]);
    if (!disk.is_mounted) return;
    struct example {
        const char* name;
        time_t seconds;
    };
    const std::array<example, 3> files{
        {{"of_2020", 1'577'880'000}, {"of_2100", 4'102'444'800}, {"of_1890", -2'524'521'600}}};
    for (const example& each : files) {
        nodes.write(1, each.name, "one\n");
        set_time(nodes.dir[1] / each.name, each.seconds, each.seconds < 0 ? 0 : 123'456'789);
    }
    const auto path = [&](std::size_t id, const example& each) { return nodes.dir[id] / each.name; };
    std::map<std::string, std::int64_t> before;
    for (const example& each : files) before[each.name] = mtime_of(path(1, each));
    nodes.start();
    REQUIRE(nodes.barrier(1).code == 0);
    const auto check_times = [&](const char* after) {
        REQUIRE(nodes.barrier(2).code == 0);
        for (const example& each : files) {
            INFO(each.name << " after " << after);
            CHECK(mtime_of(path(1, each)) == before[each.name]);
            CHECK(mtime_of(path(3, each)) == before[each.name]);
        }
    };
    check_times("arriving");

    for (const example& each : files) fs::permissions(path(2, each), fs::perms(0600));
    check_times("a change of permissions");
    for (const example& each : files) CHECK(fs::status(path(1, each)).permissions() == fs::perms(0600));

    // Edit the files and restore their mtimes, as with `cp --preserve`, or `sed -i` and `touch`. The node is stopped,
    // so it does not see the intermediate mtime.
    REQUIRE(nodes.node[2]->end(SIGTERM).code == 0);
    for (const example& each : files) {
        const timespec old = time_of(path(2, each));
        append(path(2, each), "two\n");
        set_time(path(2, each), old.tv_sec, old.tv_nsec);
    }
    nodes.start(2);
    REQUIRE(within(seconds(20), [&] { return nodes.is(2, "state", "ready"); }));
    check_times("an edit that restored the time");
    for (const example& each : files) CHECK(text_of(path(1, each)) == "one\ntwo\n");

    REQUIRE(nodes.node[2]->end(SIGTERM).code == 0);
    nodes.start(2);
    REQUIRE(within(seconds(20), [&] { return nodes.is(2, "state", "ready"); }));
    check_times("a restart");

    // The mtime of a normal edit is replicated, and so is an mtime that a user sets.
    append(path(2, files[0]), "three\n");
    set_time(path(2, files[1]), 1'600'000'000, 0);
    REQUIRE(nodes.barrier(2).code == 0);
    CHECK(mtime_of(path(1, files[0])) > before[files[0].name]);
    CHECK(mtime_of(path(1, files[1])) == 1'600'000'000 * second);
}
