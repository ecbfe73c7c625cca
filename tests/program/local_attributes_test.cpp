// Tests how edits from other nodes affect attributes that are not replicated: owner, group, extended attributes and
// set-id bits.
#include <tests/program/cluster.hpp>

#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

constexpr uid_t somebody = 1000;
constexpr gid_t web = 33;

struct stat status_of(const fs::path& path) {
    struct stat found{};
    REQUIRE(::lstat(path.c_str(), &found) == 0);
    return found;
}
unsigned mode_of(const fs::path& path) { return status_of(path).st_mode & 07777; }

std::string note_on(const fs::path& path) {
    std::array<char, 64> value{};
    const ssize_t size = ::getxattr(path.c_str(), "user.note", value.data(), value.size());
    return size < 0 ? "" : std::string(value.data(), static_cast<std::size_t>(size));
}

bool is_root() {
    if (::geteuid() == 0) return true;
    report_skip("it needs root");
    return false;
}

}  // namespace

TEST_CASE("an edit from another node keeps a file's owner, group and attributes, but clears its set-id bits") {
    if (!is_root()) return;
    cluster nodes;
    nodes.write(1, "tool", "one\n");
    fs::permissions(nodes.dir[1] / "tool", fs::perms(0755));
    fs::create_symlink("tool", nodes.dir[1] / "link");
    nodes.start();
    REQUIRE(nodes.barrier(1).code == 0);
    const fs::path tool = nodes.dir[2] / "tool", link = nodes.dir[2] / "link";
    REQUIRE(::lchown(link.c_str(), somebody, web) == 0);
    REQUIRE(::chown(tool.c_str(), somebody, web) == 0);
    REQUIRE(::chmod(tool.c_str(), 06755) == 0);
    const bool has_note = ::setxattr(tool.c_str(), "user.note", "mine", 4, 0) == 0;
    REQUIRE(nodes.barrier(2).code == 0);

    // A new mtime with unchanged permissions does not clear the set-id bits.
    fs::last_write_time(nodes.dir[1] / "tool", fs::file_time_type::clock::now());
    REQUIRE(nodes.barrier(1).code == 0);
    CHECK(mode_of(tool) == 06755);

    const bool large = GENERATE(false, true);
    const std::string text = large ? std::string(3 << 20, 'x') : "two\n";
    nodes.write(1, "tool", text);
    fs::remove(nodes.dir[1] / "link");
    fs::create_symlink("tool", nodes.dir[1] / "link");
    REQUIRE(nodes.barrier(1).code == 0);
    CHECK(text_of(tool) == text);
    CHECK(status_of(tool).st_uid == somebody);
    CHECK(status_of(tool).st_gid == web);
    CHECK(mode_of(tool) == 0755);
    if (has_note) CHECK(note_on(tool) == "mine");
    CHECK(status_of(nodes.dir[1] / "tool").st_uid == 0);
    const outcome ended = nodes.node[2]->end(SIGTERM);
    CHECK((ended.out + ended.err).find("tool: lost its set-id bits") != std::string::npos);
}

TEST_CASE("files from other nodes inherit the group of a setgid directory, which keeps its setgid bit") {
    if (!is_root()) return;
    cluster nodes;
    fs::create_directory(nodes.dir[1] / "shared");
    nodes.start();
    REQUIRE(nodes.barrier(1).code == 0);
    const fs::path shared = nodes.dir[2] / "shared";
    REQUIRE(::chown(shared.c_str(), 0, web) == 0);
    REQUIRE(::chmod(shared.c_str(), 02755) == 0);
    REQUIRE(nodes.barrier(2).code == 0);

    fs::create_directories(nodes.dir[1] / "shared/more/below");
    nodes.write(1, "shared/new", "new\n");
    nodes.write(1, "shared/more/below/new", "new\n");
    REQUIRE(::chmod((nodes.dir[1] / "shared").c_str(), 0775) == 0);
    REQUIRE(nodes.barrier(1).code == 0);
    CHECK(mode_of(shared) == 02775);
    for (const char* name : {"new", "more", "more/below", "more/below/new"}) {
        INFO(name);
        CHECK(status_of(shared / name).st_gid == web);
    }
    CHECK(mode_of(shared / "more/below") == 02755);
    CHECK(mode_of(nodes.dir[1] / "shared/more/below") == 0755);
}

TEST_CASE("a file whose owner the node cannot preserve is left unchanged and reported") {
    if (!is_root()) return;
    cluster nodes;
    nodes.write(1, "report", "one\n");
    REQUIRE(::chown(nodes.dir[2].c_str(), somebody, somebody) == 0);
    fs::permissions(nodes.host.path, fs::perms(0755));
    nodes.wrapper[2] = {"setpriv",       "--reuid", std::to_string(somebody), "--regid", std::to_string(somebody),
                        "--clear-groups"};
    nodes.start();
    REQUIRE(nodes.barrier(1).code == 0);
    const fs::path report = nodes.dir[2] / "report";
    REQUIRE(::chown(report.c_str(), 0, 0) == 0);
    REQUIRE(nodes.barrier(2).code == 0);
    nodes.write(1, "report", "two\n");
    const outcome refused = nodes.barrier(1);
    check_refused(refused, {"report", "owner or group"});
    CHECK(refused.code == 3);
    CHECK(text_of(report) == "one\n");
    CHECK(status_of(report).st_uid == 0);

    REQUIRE(::chown(report.c_str(), somebody, somebody) == 0);
    CHECK(within(seconds(20), [&] { return nodes.barrier(1).code == 0; }));
    CHECK(text_of(report) == "two\n");
}

TEST_CASE("a directory that another node moves to a mounted disk keeps its owners and its setgid bit") {
    cluster nodes;
    const fs::path top = nodes.dir[2];
    for (const char* name : {"disk", "uploads"}) fs::create_directory(top / name);
    if (::mount("none", (top / "disk").c_str(), "tmpfs", 0, "mode=755") != 0) {
        report_skip("nothing can be mounted here");
        return;
    }
    nodes.write(2, "uploads/photo", "a photo");
    for (const char* name : {"uploads", "uploads/photo"}) CHECK(::chown((top / name).c_str(), somebody, web) == 0);
    fs::permissions(top / "uploads", fs::perms(02775));
    nodes.start();
    CHECK(nodes.barrier(2).code == 0);
    fs::rename(nodes.dir[1] / "uploads", nodes.dir[1] / "disk/uploads");
    CHECK(nodes.barrier(1).code == 0);
    for (const char* name : {"disk/uploads", "disk/uploads/photo"}) {
        CHECK(status_of(top / name).st_uid == somebody);
        CHECK(status_of(top / name).st_gid == web);
    }
    CHECK(mode_of(top / "disk/uploads") == 02775);
    CHECK(::umount2((top / "disk").c_str(), MNT_DETACH) == 0);
    CHECK(fs::is_empty(top / ".lockstep/carried"));
}

TEST_CASE("a node without privileges keeps the attributes of a read-only file") {
    if (!is_root()) return;
    cluster nodes;
    nodes.wrapper[2] = {"setpriv", "--bounding-set=-dac_override"};
    nodes.write(2, "page", "one");
    const bool has_note = ::setxattr((nodes.dir[2] / "page").c_str(), "user.note", "mine", 4, 0) == 0;
    fs::permissions(nodes.dir[2] / "page", fs::perms(0444));
    nodes.start();
    nodes.settle();
    nodes.write(1, "page", "two");
    nodes.settle();
    if (has_note) CHECK(note_on(nodes.dir[2] / "page") == "mine");
}
