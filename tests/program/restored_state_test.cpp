// Tests nodes whose state directory was restored from a backup or moved.
#include <tests/program/cluster.hpp>

#include <sys/mount.h>
#include <sys/stat.h>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

void put_copy(const fs::path& from, const fs::path& to) {
    fs::remove_all(to);
    REQUIRE(std::system(("cp -a '" + from.string() + "' '" + to.string() + "'").c_str()) == 0);
}

bool shell(const std::string& command) { return std::system(("(" + command + ") >/dev/null 2>&1").c_str()) == 0; }

/// The directory of node 2 is a Btrfs subvolume. Mounting needs root.
struct btrfs_cluster : cluster {
    btrfs_cluster() {
        const std::string image = (host.path / "image").string();
        dir[2] = disk / "node";
        is_made = ::geteuid() == 0 &&
                  shell("truncate -s 300M " + image + " && mkfs.btrfs -q " + image + " && mount -o loop " + image +
                        " " + disk.string() + " && btrfs subvolume create " + dir[2].string());
        if (!is_made) report_skip("no Btrfs can be mounted here");
    }
    ~btrfs_cluster() { (void)::umount2(disk.c_str(), MNT_DETACH); }
    void make_snapshot() const { REQUIRE(shell("btrfs subvolume snapshot " + dir[2].string() + " " + backup)); }
    void restore_snapshot() const {
        REQUIRE(shell("btrfs subvolume delete " + dir[2].string()));
        REQUIRE(shell("btrfs subvolume snapshot " + backup + " " + dir[2].string()));
    }

    std::filesystem::path disk = host.make("disk");
    std::string backup = (disk / "backup").string();
    bool is_made = false;
};

std::size_t follower_of(const cluster& nodes) { return nodes.is(2, "role", "leader") ? 3 : 2; }

bool has_conflict_copy(const cluster& nodes) {
    for (const auto& [path, line] : tree_of(nodes.dir[1]))
        if (path.find(".conflict-") != std::string::npos) return true;
    return false;
}

/// The inode, ctime and size of everything below the given directories. Any write changes the result.
std::map<fs::path, std::string> stamps_below(std::initializer_list<fs::path> directories) {
    std::map<fs::path, std::string> stamps;
    for (const fs::path& top : directories)
        for (const auto& item : fs::recursive_directory_iterator(top)) {
            struct ::stat now{};
            REQUIRE(::lstat(item.path().c_str(), &now) == 0);
            stamps[item.path()] = std::to_string(now.st_ino) + " " + std::to_string(now.st_ctim.tv_sec) + "." +
                                  std::to_string(now.st_ctim.tv_nsec) + " " + std::to_string(now.st_size);
        }
    return stamps;
}

/// Stops a node and returns its log output.
std::string log_of(cluster& nodes, std::size_t id) {
    const outcome ended = nodes.node[id]->end(SIGTERM);
    return ended.out + ended.err;
}

}  // namespace

TEST_CASE("a node restored from a backup catches up without voting, and moves edits of unknown age aside") {
    cluster nodes;
    const bool apart = GENERATE(false, true);  // true: only the state directory is restored
    INFO((apart ? "--state elsewhere" : "state in the directory"));
    if (apart)
        for (std::size_t id : {1u, 2u, 3u}) nodes.state[id] = nodes.host.path / ("state" + std::to_string(id));
    nodes.start();
    const std::size_t id = follower_of(nodes);
    const fs::path kept = apart ? nodes.state[id] : nodes.dir[id], backup = nodes.host.path / "backup";
    for (const char* name : {"edited", "removed", "renamed", "own", "unchanged"})
        nodes.write(1, name, std::string("old ") + name);
    nodes.settle();
    nodes.node[id]->end(SIGTERM);
    put_copy(kept, backup);
    nodes.start(id);
    nodes.write(1, "edited", "newer");
    nodes.write(1, "made", "made");
    nodes.write(1, "made and removed", "made");
    fs::rename(nodes.dir[1] / "renamed", nodes.dir[1] / "its new name");
    nodes.settle();
    nodes.node[id]->end(SIGKILL);
    nodes.write(1, "edited", "newest");
    fs::remove(nodes.dir[1] / "removed");
    fs::remove(nodes.dir[1] / "made and removed");
    REQUIRE(nodes.barrier(1).code == 0);
    put_copy(backup, kept);
    nodes.write(id, "own", "edited after the restore");
    nodes.start(id);
    REQUIRE(within(seconds(20), [&] { return nodes.is(id, "state", "following"); }));
    nodes.settle();
    const auto tree = tree_of(nodes.dir[1]);
    CHECK(text_of(nodes.dir[1] / "edited") == "newest");
    CHECK(text_of(nodes.dir[1] / "own") == "old own");
    CHECK(text_of(nodes.dir[id] / ".lockstep/aside/own.~1~") == "edited after the restore");
    CHECK(text_of(nodes.dir[1] / "its new name") == "old renamed");
    CHECK(tree.size() == 5);
    CHECK(!tree.contains("removed"));
    CHECK(!tree.contains("made and removed"));
    const std::string log = log_of(nodes, id);
    CAPTURE(log);
    CHECK(log.find("was restored from a backup or copied") != std::string::npos);
    CHECK(log.find("--state-moved") != std::string::npos);
    nodes.start(id);  // the node still does not vote, but does not log the restore again
    nodes.settle();
    CHECK(nodes.is(id, "state", "following"));
    CHECK(log_of(nodes, id).find("was restored") == std::string::npos);
}

TEST_CASE("a node restored from a backup does not make the cluster lose committed edits") {
    cluster nodes;
    nodes.start();
    nodes.settle();
    nodes.node[2]->end(SIGTERM);
    put_copy(nodes.dir[2], nodes.host.path / "backup");
    nodes.start(2);
    REQUIRE(nodes.barrier(2).code == 0);
    nodes.node[3]->end(SIGTERM);
    nodes.write(1, "agreed", "by nodes 1 and 2");
    REQUIRE(nodes.barrier(1).code == 0);
    for (std::size_t id : {1u, 2u}) nodes.node[id]->end(SIGTERM);
    put_copy(nodes.host.path / "backup", nodes.dir[2]);
    nodes.start(2);
    nodes.start(3);
    CHECK(nodes.barrier(3, "3s").code != 0);  // no leader may be elected before node 1 is back
    nodes.start(1);
    nodes.settle();
    CHECK(text_of(nodes.dir[3] / "agreed") == "by nodes 1 and 2");
}

TEST_CASE("refused starts change nothing on the disk, and a restored node does not vote after them") {
    cluster nodes;
    nodes.state[3] = nodes.host.path / "state";
    nodes.start();
    nodes.node[3]->end(SIGTERM);
    put_copy(nodes.state[3], nodes.host.path / "backup");
    put_copy(nodes.host.path / "backup", nodes.state[3]);
    const fs::path empty = nodes.host.make("empty");
    const auto before = stamps_below({nodes.dir[3], nodes.state[3], empty});
    const auto refused = [&](const std::string& why, const std::string& id, const fs::path& dir, const fs::path& state,
                             const std::string& listen, arguments more) {
        more.insert(more.begin(), {"run", "--id", id, "--dir", dir.string(), "--state", state.string(), "--listen",
                                   listen, "--admin", nodes.admin[3]});
        INFO(why);
        check_refused(run(nodes.host, more), {why});
        CHECK((stamps_below({nodes.dir[3], nodes.state[3], empty}) == before));
    };
    const arguments peers{"--peer", "1=" + nodes.listen[1], "--peer", "2=" + nodes.listen[2]};
    refused("original peers", "3", nodes.dir[3], nodes.state[3], nodes.listen[3], {});
    refused("original peers", "3", nodes.dir[3], nodes.state[3], nodes.listen[3], {"--state-moved"});
    refused("belongs to node 3", "4", nodes.dir[3], nodes.state[3], nodes.listen[3], peers);
    refused("is its disk mounted", "3", empty, nodes.state[3], nodes.listen[3], peers);
    refused("inside the replicated directory", "3", empty, empty / "state", nodes.listen[3], peers);
    refused("in use", "3", nodes.dir[3], nodes.state[3], nodes.admin[1], peers);
    nodes.start(3);
    CHECK(within(seconds(20), [&] { return nodes.is(3, "state", "following"); }));
}

TEST_CASE("a node whose log is empty follows, and votes again after it has caught up and is declared up to date") {
    cluster nodes;
    nodes.start();
    nodes.write(3, "before", "text");
    nodes.settle();
    nodes.node[3]->end(SIGTERM);
    cluster unformed;  // its node 3 waits for the others, so it never writes to its log
    unformed.start(3);
    REQUIRE(within(seconds(20), [&] { return unformed.status(3).find("an answer from") != std::string::npos; }));
    unformed.node[3]->end(SIGTERM);
    put_copy(unformed.dir[3] / ".lockstep/wal", nodes.dir[3] / ".lockstep/wal");
    for (const std::string name : {"first start", "second start"}) {
        nodes.start(3);
        REQUIRE(within(seconds(20), [&] { return nodes.is(3, "state", "following"); }));
        nodes.write(3, name, "text");
        nodes.settle();
        nodes.node[3]->end(SIGTERM);
    }
    CHECK(tree_of(nodes.dir[1]).size() == 3);
    nodes.more[3] = {"--state-moved"};
    nodes.start(3);
    CHECK(within(seconds(20), [&] { return nodes.is(3, "state", "ready"); }));
}

TEST_CASE("each start changes the identity file's mtime in seconds, so that a restore by rsync copies it") {
    scratch s;
    const auto dir = s.make("d");
    constexpr std::size_t starts = 8;
    std::set<std::int64_t> times;
    for (std::size_t i = 0; i < starts; ++i) {
        single one(s, dir);
        REQUIRE(one.barrier().code == 0);
        const auto time = fs::last_write_time(fs::path(dir) / ".lockstep/identity");
        times.insert(std::chrono::floor<seconds>(time.time_since_epoch()).count());
    }
    CHECK(times.size() == starts);
}

TEST_CASE("a backup of a restored node can be restored too") {
    cluster nodes;
    nodes.start();
    nodes.write(1, "file", "first");
    nodes.settle();
    const fs::path backup = nodes.host.path / "backup";
    const auto restore = [&](const fs::path& from) {
        put_copy(from, nodes.dir[3]);
        nodes.start(3);
        nodes.settle();
        CHECK(nodes.is(3, "state", "following"));
        nodes.node[3]->end(SIGTERM);
    };
    nodes.node[3]->end(SIGTERM);
    put_copy(nodes.dir[3], backup);
    restore(backup);
    put_copy(nodes.dir[3], nodes.host.path / "later backup");
    restore(nodes.host.path / "later backup");
    restore(backup);
    nodes.start(3);
    nodes.write(1, "file", "last");
    nodes.settle();
    CHECK(text_of(nodes.dir[3] / "file") == "last");
}

TEST_CASE("a restored node that has caught up votes again after a start with --state-moved") {
    cluster nodes;
    nodes.start();
    nodes.settle();
    nodes.node[3]->end(SIGTERM);
    put_copy(nodes.dir[3], nodes.host.path / "backup");
    nodes.write(1, "file", "later than the backup");
    REQUIRE(nodes.barrier(1).code == 0);
    put_copy(nodes.host.path / "backup", nodes.dir[3]);
    nodes.start(3);
    REQUIRE(nodes.barrier(3).code == 0);
    CHECK(nodes.is(3, "state", "following"));
    nodes.node[3]->end(SIGTERM);
    nodes.more[3] = {"--state-moved"};
    nodes.start(3);
    nodes.settle();
    CHECK(nodes.is(3, "state", "ready"));
    nodes.node[2]->end(SIGTERM);
    nodes.write(1, "file", "agreed by nodes 1 and 3");
    REQUIRE(nodes.barrier(1).code == 0);
    CHECK(text_of(nodes.dir[3] / "file") == "agreed by nodes 1 and 3");
}

TEST_CASE("nodes that are restored together report that none can vote, and resume with --state-moved") {
    cluster nodes;
    nodes.start();
    nodes.write(1, "file", "as of the backup");
    nodes.settle();
    for (std::size_t id : {1u, 2u, 3u}) nodes.node[id]->end(SIGTERM);
    for (std::size_t id : {1u, 2u, 3u}) put_copy(nodes.dir[id], nodes.host.path / ("backup" + std::to_string(id)));
    for (std::size_t id : {1u, 2u, 3u}) put_copy(nodes.host.path / ("backup" + std::to_string(id)), nodes.dir[id]);
    const bool told_at_once = GENERATE(false, true);
    if (!told_at_once) {
        for (std::size_t id : {1u, 2u, 3u}) nodes.start(id);
        CHECK(within(seconds(20), [&] { return nodes.status(1).find("--state-moved") != std::string::npos; }));
        for (std::size_t id : {1u, 2u, 3u}) {
            const auto is_logged = [&] {
                return nodes.node[id]->said().find("no leader can be elected") != std::string::npos;
            };
            CHECK(within(seconds(20), is_logged));
        }
        for (std::size_t id : {1u, 2u, 3u}) nodes.node[id]->end(SIGTERM);
    }
    nodes.more.fill({"--state-moved"});
    nodes.start();
    nodes.write(2, "file", "edited since");
    nodes.settle();
    CHECK(text_of(nodes.dir[3] / "file") == "edited since");
    CHECK(!has_conflict_copy(nodes));
}

TEST_CASE("a moved node keeps its vote with --state-moved, and keeps edits made while it was stopped") {
    cluster nodes;
    nodes.start();
    nodes.write(2, "file", "before");
    nodes.write(2, "other", "other");
    nodes.settle();
    nodes.node[2]->end(SIGTERM);
    put_copy(nodes.dir[2], nodes.host.path / "moved");
    nodes.dir[2] = nodes.host.path / "moved";
    nodes.write(2, "file", "edited on the new disk");
    nodes.more[2] = {"--state-moved"};
    nodes.start(2);
    REQUIRE(within(seconds(20), [&] { return nodes.is(2, "state", "ready"); }));
    nodes.settle();
    CHECK(text_of(nodes.dir[1] / "file") == "edited on the new disk");
    CHECK(!has_conflict_copy(nodes));
    nodes.node[2]->end(SIGTERM);
    nodes.more[2] = {};
    nodes.start(2);
    REQUIRE(within(seconds(20), [&] { return nodes.is(2, "state", "ready"); }));
}

TEST_CASE("a single-node cluster resumes from a restored state") {
    scratch s;
    const auto dir = s.make("d");
    {
        single one(s, dir);
        std::ofstream(fs::path(dir) / "file") << "text";
        REQUIRE(one.barrier().code == 0);
    }
    put_copy(dir, s.path / "backup");
    put_copy(s.path / "backup", dir);
    single again(s, dir);
    REQUIRE(again.barrier().code == 0);
    CHECK(run(s, {"status", "--verbose", "--admin", again.admin}).out.find("state        ready\n") !=
          std::string::npos);
    CHECK(text_of(fs::path(dir) / "file") == "text");
}

TEST_CASE("a node restored from a Btrfs snapshot does not vote") {
    btrfs_cluster nodes;
    if (!nodes.is_made) return;
    nodes.start();
    nodes.settle();
    nodes.node[2]->end(SIGTERM);
    nodes.make_snapshot();
    nodes.start(2);
    REQUIRE(nodes.barrier(2).code == 0);
    nodes.node[3]->end(SIGTERM);
    nodes.write(1, "agreed", "by nodes 1 and 2");
    REQUIRE(nodes.barrier(1).code == 0);
    for (std::size_t id : {1u, 2u}) nodes.node[id]->end(SIGTERM);
    nodes.restore_snapshot();
    nodes.start(2);
    nodes.start(3);
    CHECK(nodes.barrier(3, "3s").code != 0);  // no leader may be elected before node 1 is back
    nodes.start(1);
    nodes.settle();
    CHECK(text_of(nodes.dir[3] / "agreed") == "by nodes 1 and 2");
    CHECK(nodes.is(2, "state", "following"));
}

TEST_CASE("restoring a directory from a Btrfs snapshot loses no data on the other nodes") {
    btrfs_cluster nodes;
    if (!nodes.is_made) return;
    nodes.state[2] = nodes.host.path / "state";
    nodes.start();
    nodes.write(1, "plan", "the first version");
    nodes.settle();
    nodes.node[2]->end(SIGTERM);
    nodes.make_snapshot();
    nodes.start(2);
    nodes.write(1, "plan", "the newest version");
    nodes.write(1, "made since", "the backup");
    nodes.settle();
    nodes.node[2]->end(SIGTERM);
    nodes.restore_snapshot();
    nodes.start(2);
    nodes.settle();
    CHECK(text_of(nodes.dir[3] / "plan") == "the newest version");
    CHECK(text_of(nodes.dir[3] / "made since") == "the backup");
    CHECK(log_of(nodes, 2).find("was restored from a backup: files that differ") != std::string::npos);
}

TEST_CASE("a node on Btrfs keeps its vote after its disk was mounted again") {
    btrfs_cluster nodes;
    if (!nodes.is_made) return;
    nodes.start();
    nodes.settle();
    nodes.node[2]->end(SIGTERM);
    REQUIRE(shell("umount " + nodes.disk.string()));
    REQUIRE(shell("mount -o loop " + (nodes.host.path / "image").string() + " " + nodes.disk.string()));
    nodes.start(2);
    CHECK(within(seconds(20), [&] { return nodes.is(2, "state", "ready"); }));
}
