// Tests Btrfs subvolumes below a node's directory. They resemble mounted disks, but a user can rename and delete them.
// Mounting needs root.
#include <tests/program/cluster.hpp>

#include <sys/mount.h>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

/// Node 2 runs on Btrfs, where `sub` is a subvolume with a file.
struct nodes : cluster {
    nodes() {
        const std::string image = (host.path / "image").string(), at = dir[2].string();
        const std::string make = "truncate -s 200M " + image + " && mkfs.btrfs -q " + image + " && mount -o loop " +
                                 image + " " + at + " && btrfs subvolume create " + at + "/sub";
        is_made = ::geteuid() == 0 && shell(make);
        if (!is_made) {
            report_skip("no Btrfs can be mounted here");
            return;
        }
        write(2, "sub/file", "one\n");
        fs::create_directory(dir[1] / "docs");
        write(1, "docs/page", "page\n");
        start();
        settle_all();
    }
    ~nodes() { (void)::umount2(dir[2].c_str(), MNT_DETACH); }
    static bool shell(const std::string& command) {
        return std::system(("(" + command + ") >/dev/null 2>&1").c_str()) == 0;
    }
    /// Replicates the edits of nodes 2 and 1, then checks that all nodes are equal.
    void settle_all() const {
        for (const std::size_t id : {2u, 1u}) REQUIRE(barrier(id).code == 0);
        settle();
    }
    bool is_made = false;
};

}  // namespace

TEST_CASE("renames, moves and removals from another node are applied to a subvolume") {
    nodes n;
    if (!n.is_made) return;
    SECTION("renamed") { fs::rename(n.dir[1] / "sub", n.dir[1] / "new"); }
    SECTION("moved into another directory") { fs::rename(n.dir[1] / "sub", n.dir[1] / "docs/sub"); }
    SECTION("removed") { fs::remove_all(n.dir[1] / "sub"); }
    SECTION("replaced by a file") {
        fs::remove_all(n.dir[1] / "sub");
        n.write(1, "sub", "a file\n");
    }
    SECTION("a directory moves into it, and its file out of it") {
        fs::rename(n.dir[1] / "docs", n.dir[1] / "sub/docs");
        fs::rename(n.dir[1] / "sub/file", n.dir[1] / "file");
    }
    const outcome reached = n.barrier(1, "30s");
    INFO(reached.err << n.status(2));
    REQUIRE(reached.code == 0);
    n.settle();
}

TEST_CASE("a deleted subvolume is removed everywhere, even if its node was stopped") {
    nodes n;
    if (!n.is_made) return;
    const bool is_down = GENERATE(false, true);
    if (is_down) REQUIRE(n.node[2]->end(SIGTERM).code == 0);
    pause(milliseconds(50));  // a change in the same clock tick as the last scan leaves the timestamps unchanged
    const std::string sub = (n.dir[2] / "sub").string();
    REQUIRE(nodes::shell("btrfs subvolume delete " + sub));
    const std::string anew = GENERATE("", "mkdir ", "btrfs subvolume create ");
    if (!anew.empty()) REQUIRE(nodes::shell(anew + sub));
    if (is_down) n.start(2);
    CHECK(
        within(seconds(20), [&] { return !fs::exists(n.dir[1] / "sub/file") && !fs::exists(n.dir[3] / "sub/file"); }));
    const outcome reached = n.barrier(2);
    INFO(reached.err << n.status(2));
    CHECK(reached.code == 0);
    n.settle();
}
