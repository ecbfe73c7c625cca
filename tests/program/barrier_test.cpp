// Tests `lockstep barrier` on real nodes, with inotify and with polling. It may exit with 0 only once all earlier edits
// of closed files have reached the other nodes. Otherwise it must report the reason.
#include <tests/program/cluster.hpp>

#include <sys/mount.h>
#include <sys/stat.h>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

/// Three nodes that all use inotify or all poll.
struct nodes : cluster {
    nodes() {
        const std::string watcher = GENERATE("inotify", "polling");
        for (auto& each : options) each = {"--watcher", watcher};
    }
};

/// Keeps a file open for appending, like a program that writes a log.
struct writer {
    explicit writer(const fs::path& path) : fd(::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644)) {
        REQUIRE(fd >= 0);
    }
    ~writer() { close(); }
    void add(const std::string& text) const {
        REQUIRE(::write(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size()));
    }
    void close() {
        if (fd >= 0) ::close(std::exchange(fd, -1));
    }
    int fd;
};

/// Sets `wrapper` to run a node as root without the capabilities that bypass file permissions. Reports a skip and returns false
/// if that is not possible here.
bool limit_rights(arguments& wrapper) {
    if (::geteuid() != 0 || std::system("command -v setpriv >/dev/null") != 0) {
        report_skip("it needs root and setpriv");
        return false;
    }
    wrapper = {"setpriv", "--bounding-set=-dac_override,-dac_read_search,-fowner"};
    return true;
}

/// Mounts a file system with whole-second timestamps on `at`.
class coarse_disk {
public:
    explicit coarse_disk(const fs::path& at) : at_(at) {
        const std::string image = at.string() + ".image";
        const std::string make = "truncate -s 64M " + image + " && mkfs.ext4 -q -I 128 " + image +
                                 " && mount -o loop " + image + " " + at.string();
        mounted_ = ::geteuid() == 0 && std::system(("(" + make + ") >/dev/null 2>&1").c_str()) == 0;
        if (!mounted_) report_skip("no ext4 with small inodes can be mounted here");
    }
    coarse_disk(const coarse_disk&) = delete;
    coarse_disk& operator=(const coarse_disk&) = delete;
    ~coarse_disk() {
        if (mounted_) (void)::umount2(at_.c_str(), MNT_DETACH);
    }
    explicit operator bool() const { return mounted_; }

private:
    fs::path at_;
    bool mounted_ = false;
};

std::int64_t ms_of_second() {
    timespec now{};
    ::clock_gettime(CLOCK_REALTIME, &now);
    return now.tv_nsec / 1'000'000;
}

}  // namespace

TEST_CASE("a barrier covers writes to an open log that was rotated by link and unlink") {
    nodes n;
    n.start();
    writer log(n.dir[1] / "log");
    log.add("one\n");
    REQUIRE(within(patience, [&] { return text_of(n.dir[2] / "log") == "one\n"; }));
    fs::create_hard_link(n.dir[1] / "log", n.dir[1] / "log.1");
    fs::remove(n.dir[1] / "log");
    REQUIRE(within(patience, [&] { return text_of(n.dir[2] / "log.1") == "one\n" && !fs::exists(n.dir[2] / "log"); }));
    REQUIRE(n.barrier(1).code == 0);
    log.add("two\n");
    SECTION("the log is closed") {
        log.close();
        REQUIRE(n.barrier(1).code == 0);
        CHECK(text_of(n.dir[2] / "log.1") == "one\ntwo\n");
    }
    SECTION("the log stays open, and each line arrives without a barrier") {
        CHECK(within(patience, [&] { return text_of(n.dir[2] / "log.1") == "one\ntwo\n"; }));
        log.add("three\n");
        CHECK(within(patience, [&] { return text_of(n.dir[2] / "log.1") == "one\ntwo\nthree\n"; }));
    }
    SECTION("the node is restarted") {
        REQUIRE(n.node[1]->end(SIGTERM).code == 0);
        n.start(1);
        REQUIRE(within(seconds(20), [&] { return n.is(1, "state", "ready"); }));
        REQUIRE(n.barrier(1).code == 0);
        log.add("three\n");
        log.close();
        REQUIRE(n.barrier(1).code == 0);
        CHECK(text_of(n.dir[2] / "log.1") == "one\ntwo\nthree\n");
    }
}

TEST_CASE("a barrier covers writes through a hard link outside the directory") {
    nodes n;
    const int others = GENERATE(0, 2000);
    for (int i = 0; i < others; ++i) n.write(1, "other" + std::to_string(i), "x");
    n.start();
    n.write(1, "inside", "first\n");
    REQUIRE(n.barrier(1).code == 0);
    const fs::path outside = n.host.path / "outside";
    fs::create_hard_link(n.dir[1] / "inside", outside);
    REQUIRE(n.barrier(1).code == 0);
    for (int i = 0; i < 5; ++i) {
        const std::string text = "edit " + std::to_string(i) + "\n";
        std::ofstream(outside) << text;
        REQUIRE(n.barrier(1).code == 0);
        REQUIRE(text_of(n.dir[2] / "inside") == text);
    }
    std::ofstream(outside) << "without a barrier\n";
    CHECK(within(patience, [&] { return text_of(n.dir[3] / "inside") == "without a barrier\n"; }));
}

TEST_CASE("an edit is detected on a file system with whole-second timestamps") {
    nodes n;
    coarse_disk disk(n.dir[2]);
    if (!disk) return;
    n.start();
    for (const std::string name : {"a", "b", "c"}) {
        for (const std::size_t size : {4u, 100'000u}) {
            const std::string old_text(size, 'o'), new_text(size, 'n');
            pause(milliseconds(1000 - ms_of_second()));
            n.write(1, name, old_text);
            REQUIRE(n.barrier(1).code == 0);
            pause(milliseconds(100));  // long enough for a fine-grained timestamp to become trusted
            n.write(2, name, new_text);
            REQUIRE(n.barrier(2).code == 0);
            CHECK(text_of(n.dir[1] / name) == new_text);
        }
    }
    // An mtime that the file system rounded does not count as an edit.
    n.write(1, "timed", "x");
    REQUIRE(n.barrier(1).code == 0);
    struct stat before{}, after{};
    REQUIRE(::stat((n.dir[1] / "timed").c_str(), &before) == 0);
    pause(milliseconds(2500));
    REQUIRE(n.barrier(2).code == 0);
    REQUIRE(::stat((n.dir[1] / "timed").c_str(), &after) == 0);
    CHECK(before.st_mtim.tv_nsec == after.st_mtim.tv_nsec);
    const std::string log = n.node[2]->end(SIGTERM).out;
    CAPTURE(log);
    CHECK(log.find(n.dir[2].string() + ": its file system keeps times in whole seconds") != std::string::npos);
    CHECK(n.node[1]->end(SIGTERM).out.find("whole seconds") == std::string::npos);
}

TEST_CASE("a barrier reports a file that its node cannot read, after replicating all other files") {
    nodes n;
    if (!limit_rights(n.wrapper[1])) return;
    n.start();
    n.write(1, "secret", "text\n");
    REQUIRE(::chmod((n.dir[1] / "secret").c_str(), 0600) == 0);
    REQUIRE(::chown((n.dir[1] / "secret").c_str(), 1000, 1000) == 0);
    std::ofstream(n.dir[1] / "secret") << "newer text\n";
    for (int i = 0; i < 100; ++i) n.write(1, "f" + std::to_string(i), std::string(50'000, 'x'));
    const auto refused = n.barrier(1);
    check_refused(refused, {"secret"});
    CHECK(refused.code == 3);
    for (int i = 0; i < 100; ++i) REQUIRE(fs::file_size(n.dir[2] / ("f" + std::to_string(i))) == 50'000);
    const auto summary = [&] { return run(n.host, {"status", "--admin", n.admin[2]}).out; };
    CHECK(within(seconds(20),
                 [&] { return summary().starts_with("Not in sync: node 1 waits for read access to secret"); }));

    REQUIRE(::chown((n.dir[1] / "secret").c_str(), 0, 0) == 0);
    const auto began = steady::now();
    CHECK(n.barrier(1).code == 0);
    CHECK(steady::now() - began < seconds(8));  // without a barrier, the node tries again after 10 s
    CHECK(text_of(n.dir[2] / "secret") == "newer text\n");
    CHECK(within(seconds(20), [&] { return summary().starts_with("In sync"); }));
}

TEST_CASE("a barrier reports a path that another node cannot write, after replicating all other files") {
    nodes n;
    if (!limit_rights(n.wrapper[3])) return;
    n.start();
    fs::create_directory(n.dir[1] / "d");
    REQUIRE(n.barrier(1).code == 0);
    REQUIRE(::chmod((n.dir[3] / "d").c_str(), 0755) == 0);
    REQUIRE(::chown((n.dir[3] / "d").c_str(), 1000, 1000) == 0);
    n.write(1, "d/f", "not there\n");
    for (int i = 0; i < 100; ++i) n.write(1, "f" + std::to_string(i), std::string(50'000, 'x'));
    const auto refused = n.barrier(1);
    check_refused(refused, {"node 3 cannot write d/f"});
    CHECK(refused.code == 3);
    for (int i = 0; i < 100; ++i) REQUIRE(fs::file_size(n.dir[3] / ("f" + std::to_string(i))) == 50'000);
}

TEST_CASE("paths that are never replicated do not fail a barrier") {
    nodes n;
    if (!limit_rights(n.wrapper[1])) return;
    n.start();
    REQUIRE(::mkfifo((n.dir[1] / "fifo").c_str(), 0644) == 0);
    fs::create_directory(n.dir[1] / "lost+found");
    fs::permissions(n.dir[1] / "lost+found", fs::perms(0700));
    REQUIRE(::chown((n.dir[1] / "lost+found").c_str(), 1000, 1000) == 0);
    fs::path deep = n.dir[1];
    for (int i = 0; i < 140; ++i) fs::create_directory(deep /= "d");
    std::ofstream(deep / "f") << "too deep";
    fs::create_directories(n.dir[1] / "agent/sockets");
    REQUIRE(::mkfifo((n.dir[1] / "agent/sockets/fifo").c_str(), 0644) == 0);
    n.write(1, "f", "x");
    const auto reached = n.barrier(1);
    INFO(reached.err);
    CHECK(reached.code == 0);
    CHECK(text_of(n.dir[2] / "f") == "x");
    // The barrier also passes if another node removes their parent directories, which remain on node 1.
    for (const char* name : {"agent", "d"}) fs::remove_all(n.dir[2] / name);
    const auto removed = n.barrier(2);
    INFO(removed.err);
    CHECK(removed.code == 0);
    CHECK(fs::exists(n.dir[1] / "agent/sockets/fifo"));
    CHECK_FALSE(fs::exists(n.dir[3] / "agent"));
}

TEST_CASE("a barrier names a stopped node, and waits for it with --all") {
    cluster n;
    n.start();
    n.node[3]->end(SIGTERM);
    n.write(1, "file", "text");
    for (const std::size_t id : {1u, 2u}) {  // the leader and a follower
        const outcome passed = n.barrier(id);
        CHECK(passed.code == 0);
        CHECK(passed.err == "lockstep: barrier: did not wait for node 3 (unreachable)\n");
        CHECK(run(n.host, {"barrier", "--all", "--admin", n.admin[id], "--timeout", "300ms"}).code == 1);
    }
    process waiting(n.host, {"barrier", "--all", "--admin", n.admin[1]});
    n.start(3);
    const outcome passed = waiting.wait();
    CHECK(passed.code == 0);
    CHECK(passed.err.empty());
    CHECK(text_of(n.dir[3] / "file") == "text");
}
