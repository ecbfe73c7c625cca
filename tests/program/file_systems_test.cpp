// Tests file systems with limitations, such as no directory renames or no RENAME_EXCHANGE. Also tests directories that
// another node uses. Mounting needs root.
#include <tests/program/cluster.hpp>

#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/un.h>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

/// A mount that lasts as long as this object.
class mounted {
public:
    /// `make` is a shell command that mounts a file system on `at`.
    mounted(const std::string& make, fs::path at) : at_(std::move(at)) {
        is_mounted_ = ::geteuid() == 0 && std::system(("(" + make + ") >/dev/null 2>&1").c_str()) == 0;
        if (!is_mounted_) report_skip("this fails here: " + make);
    }
    mounted(const mounted&) = delete;
    mounted& operator=(const mounted&) = delete;
    ~mounted() {
        if (is_mounted_) (void)::umount2(at_.c_str(), MNT_DETACH);
    }
    explicit operator bool() const noexcept { return is_mounted_; }

private:
    fs::path at_;
    bool is_mounted_ = false;
};

struct nodes : cluster {
    bool names(std::size_t id, const std::string& path) const {
        return status(id).find("{\"path\":\"" + path + "\"") != std::string::npos;
    }
    void bind_socket(std::size_t id, const std::string& name) const {
        const int socket = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        sockaddr_un at{};
        at.sun_family = AF_UNIX;
        const std::string path = (dir[id] / name).string();
        REQUIRE(path.size() < sizeof at.sun_path);
        path.copy(at.sun_path, path.size());
        REQUIRE(::bind(socket, reinterpret_cast<sockaddr*>(&at), sizeof at) == 0);
        ::close(socket);
    }
};

/// Returns a command that mounts an overlayfs as a container does, with `image` as the lower layer. Callers put
/// `layers` on a tmpfs, because the upper layer cannot be on another overlayfs.
std::string overlay(const fs::path& layers, const fs::path& at) {
    const std::string l = layers.string();
    return "mkdir -p " + l + "/image/site/css " + l + "/image/old " + l + "/changes " + l + "/work && echo page > " +
           l + "/image/site/page && echo body > " + l + "/image/site/css/body && echo old > " + l +
           "/image/old/page && mount -t overlay none -o lowerdir=" + l + "/image,upperdir=" + l +
           "/changes,workdir=" + l + "/work " + at.string();
}

}  // namespace

TEST_CASE("a rename is applied to a directory in the lower layer of an overlayfs") {
    nodes n;
    const fs::path layers = n.host.make("layers");
    const mounted below("mount -t tmpfs none " + layers.string(), layers);
    const mounted container(overlay(layers, n.dir[2]), n.dir[2]);
    if (!container) return;
    n.start();
    REQUIRE(n.barrier(2).code == 0);
    SECTION("renamed") { fs::rename(n.dir[1] / "site", n.dir[1] / "www"); }
    SECTION("moved into another directory") { fs::rename(n.dir[1] / "site", n.dir[1] / "old/www"); }
    SECTION("swapped with another directory") {
        fs::rename(n.dir[1] / "old", n.dir[1] / "away");
        fs::rename(n.dir[1] / "site", n.dir[1] / "old");
        fs::rename(n.dir[1] / "away", n.dir[1] / "site");
    }
    const outcome reached = n.barrier(1);
    INFO(reached.err << n.status(2));
    REQUIRE(reached.code == 0);
    n.settle();
}

TEST_CASE("a lower-layer overlayfs file that is removed while its node is stopped is removed everywhere") {
    nodes n;
    const fs::path layers = n.host.make("layers");
    const mounted below("mount -t tmpfs none " + layers.string(), layers);
    const mounted container(overlay(layers, n.dir[2]), n.dir[2]);
    if (!container) return;
    n.start();
    REQUIRE(n.barrier(2).code == 0);
    REQUIRE(n.node[2]->end(SIGTERM).code == 0);
    fs::remove(n.dir[2] / "site/css/body");
    n.start(2);
    CHECK(within(seconds(20), [&] { return !fs::exists(n.dir[1] / "site/css/body"); }));
    const outcome reached = n.barrier(2);
    INFO(reached.err);
    CHECK(reached.code == 0);
    n.settle();
}

TEST_CASE("a file created in a directory that is mounted at two paths is replicated at both") {
    nodes n;
    for (const char* name : {"a", "b"}) fs::create_directory(n.dir[2] / name);
    const std::string a = (n.dir[2] / "a").string(), b = (n.dir[2] / "b").string();
    const mounted twice("mount --bind " + a + " " + b, b);
    if (!twice) return;
    n.start();
    REQUIRE(n.barrier(2).code == 0);
    const std::size_t maker = GENERATE(1u, 2u);
    fs::create_directory(n.dir[maker] / "b/new");
    n.write(maker, "b/new/file", "new\n");
    for (const std::size_t id : {1u, 3u})
        for (const char* path : {"a/new/file", "b/new/file"}) {
            INFO("node " << id << ": " << path);
            CHECK(within(patience, [&] { return text_of(n.dir[id] / path) == "new\n"; }));
        }
    fs::remove_all(n.dir[maker] / "a/new");
    CHECK(within(patience, [&] { return !fs::exists(n.dir[1] / "a/new") && !fs::exists(n.dir[1] / "b/new"); }));
}

TEST_CASE("mtimes are replicated to a FUSE file system") {
    nodes n;
    const fs::path below = n.host.make("below");
    const mounted fuse("bindfs " + below.string() + " " + n.dir[2].string(), n.dir[2]);
    if (!fuse) return;
    n.start();
    n.write(1, "page", "page\n");
    fs::last_write_time(n.dir[1] / "page", fs::file_time_type::clock::now() - std::chrono::hours(24));
    REQUIRE(n.barrier(1).code == 0);
    CHECK(fs::last_write_time(n.dir[2] / "page") == fs::last_write_time(n.dir[1] / "page"));
    fs::last_write_time(n.dir[1] / "page", fs::file_time_type::clock::now() - std::chrono::hours(48));
    REQUIRE(n.barrier(1).code == 0);
    CHECK(fs::last_write_time(n.dir[2] / "page") == fs::last_write_time(n.dir[1] / "page"));
}

TEST_CASE("an overlayfs directory whose rename is blocked by a socket stays in place and is reported") {
    nodes n;
    const fs::path layers = n.host.make("layers");
    const mounted below("mount -t tmpfs none " + layers.string(), layers);
    const mounted container(overlay(layers, n.dir[2]), n.dir[2]);
    if (!container) return;
    n.bind_socket(2, "site/socket");
    n.start();
    REQUIRE(n.barrier(2).code == 0);
    fs::rename(n.dir[1] / "site", n.dir[1] / "www");
    const outcome refused = n.barrier(1);
    CHECK(refused.code == 3);
    check_refused(refused, {"www"});
    CHECK(n.names(2, "www"));
    CHECK(text_of(n.dir[2] / "site/page") == "page\n");
    fs::remove(n.dir[2] / "site/socket");
    REQUIRE(within(seconds(30), [&] { return text_of(n.dir[2] / "www/page") == "page\n"; }));
    n.settle();
}

TEST_CASE("a node works on a file system without RENAME_EXCHANGE") {
    nodes n;
    const fs::path below = n.host.make("below");
    const mounted fuse("bindfs " + below.string() + " " + n.dir[2].string(), n.dir[2]);
    if (!fuse) return;
    n.write(2, "first", "of node 2\n");
    n.start();
    n.settle();
    for (int i = 0; i < 5; ++i) {
        n.write(1, "first", "version " + std::to_string(i) + "\n");
        n.write(3, "second", "version " + std::to_string(i) + "\n");
        REQUIRE(n.barrier(1).code == 0);
        REQUIRE(n.barrier(3).code == 0);
        CHECK(text_of(n.dir[2] / "first") == "version " + std::to_string(i) + "\n");
    }
    fs::create_directories(n.dir[1] / "a/b");
    n.write(1, "a/b/c", "deep\n");
    REQUIRE(n.barrier(1).code == 0);
    fs::rename(n.dir[1] / "a", n.dir[1] / "d");
    fs::remove(n.dir[3] / "second");
    n.settle();
    n.write(2, "first", "the last one\n");
    n.settle();
    // Only replaced files are left in staging, since programs may have them open.
    const auto staged = std::distance(fs::directory_iterator(below / ".lockstep/staging"), {});
    CHECK(n.status(2).find("\"kept_files\":" + std::to_string(staged) + ",") != std::string::npos);
}

TEST_CASE("a node refuses to start inside the directory of a running node") {
    nodes n;
    n.start(1);
    REQUIRE(within(seconds(20), [&] { return fs::exists(n.dir[1] / ".lockstep/marker"); }));
    fs::create_directories(n.dir[1] / "a/b");
    n.dir[2] = n.dir[1] / "a/b";
    n.start(2);
    const outcome refused = n.node[2]->wait();
    CHECK(refused.code != 0);
    check_refused(refused, {"inside the directory of another node"});
    CHECK(fs::is_empty(n.dir[2]));
}

TEST_CASE("the nested directory of another running node is skipped and reported") {
    nodes n;
    const fs::path inner = n.dir[1] / "inner";
    fs::create_directory(inner);
    cluster other;
    other.dir[1] = inner;
    other.start(1);
    REQUIRE(within(seconds(20), [&] { return fs::exists(inner / ".lockstep/marker"); }));
    std::ofstream(inner / "file") << "of the inner one\n";
    n.write(1, "beside", "it\n");
    n.start();
    REQUIRE(n.barrier(1).code == 0);
    CHECK(within(seconds(20), [&] { return n.names(1, "inner"); }));
    CHECK(text_of(n.dir[2] / "beside") == "it\n");
    CHECK_FALSE(fs::exists(n.dir[2] / "inner/file"));
}

TEST_CASE("a nested copy of a node's directory is replicated without its .lockstep") {
    nodes n;
    n.write(2, "file", "a file\n");
    n.start();
    REQUIRE(n.barrier(2).code == 0);
    REQUIRE(n.node[3]->end(SIGTERM).code == 0);
    fs::copy(n.dir[3], n.dir[1] / "copy", fs::copy_options::recursive);
    n.start(3);
    REQUIRE(within(seconds(20), [&] { return text_of(n.dir[2] / "copy/file") == "a file\n"; }));
    REQUIRE(n.barrier(1).code == 0);
    CHECK(within(seconds(20), [&] { return n.names(1, "copy/.lockstep"); }));
    CHECK_FALSE(fs::exists(n.dir[2] / "copy/.lockstep"));
}

TEST_CASE("a directory that is bind-mounted at a second path does not block barriers") {
    nodes n;
    fs::create_directories(n.dir[1] / "one/deep");
    fs::create_directory(n.dir[1] / "two");
    n.write(1, "one/file", "a file\n");
    const bool from_the_start = GENERATE(true, false);
    const auto bind = [&] {
        return std::make_unique<mounted>(
            "mount --bind " + (n.dir[1] / "one").string() + " " + (n.dir[1] / "two").string(), n.dir[1] / "two");
    };
    std::unique_ptr<mounted> bound;
    if (from_the_start) bound = bind();
    n.start();
    if (!from_the_start) {
        REQUIRE(n.barrier(1).code == 0);
        bound = bind();
    }
    if (!*bound) return;
    for (int i = 0; i < 3; ++i) {
        n.write(1, "one/file", "version " + std::to_string(i) + "\n");
        n.write(1, "two/other", "version " + std::to_string(i) + "\n");
        const outcome reached = n.barrier(1);
        INFO(reached.err << n.status(1));
        REQUIRE(reached.code == 0);
        CHECK(text_of(n.dir[2] / "one/file") == "version " + std::to_string(i) + "\n");
    }
    n.write(2, "one/file", "of node 2\n");
    const outcome reached = n.barrier(2);
    INFO(reached.err << n.status(1));
    REQUIRE(reached.code == 0);
    CHECK(text_of(n.dir[1] / "two/file") == "of node 2\n");
    REQUIRE(n.barrier(1).code == 0);
    CHECK(text_of(n.dir[3] / "one/file") == "of node 2\n");
}

TEST_CASE("paths that are too long or deep are reported or moved back, and do not block other files") {
    nodes n;
    bool is_moved = false;
    const auto deep = [](int levels, const std::string& name) {
        std::string path = name;
        for (int i = 1; i < levels; ++i) path += "/" + name;
        return path;
    };
    n.start();
    SECTION("created too deep") {
        fs::create_directories(n.dir[1] / deep(140, "d"));
        n.write(1, deep(140, "d") + "/file", "too deep\n");
        n.write(1, "d/file", "not deep\n");
    }
    SECTION("moved too deep") {
        fs::create_directories(n.dir[1] / deep(100, "d"));
        fs::create_directories(n.dir[1] / deep(60, "e"));
        n.write(1, deep(100, "d") + "/file", "deep\n");
        n.write(1, "d/file", "not deep\n");
        REQUIRE(n.barrier(1).code == 0);
        fs::rename(n.dir[1] / "d/d", n.dir[1] / (deep(60, "e") + "/d"));
        is_moved = true;
    }
    SECTION("a long path") {
        const std::string name(250, 'l');
        for (int levels : {12, 14}) {
            // Create the path one component at a time, because the absolute path may exceed PATH_MAX.
            const int top = ::open(n.dir[1].c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
            int at = top;
            for (int i = 0; i < levels; ++i) {
                (void)::mkdirat(at, name.c_str(), 0755);
                const int next = ::openat(at, name.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
                REQUIRE(next >= 0);
                ::close(at);
                at = next;
            }
            ::close(::openat(at, "file", O_CREAT | O_WRONLY | O_CLOEXEC, 0644));
            ::close(at);
        }
        fs::create_directory(n.dir[1] / "d");
        n.write(1, "d/file", "not deep\n");
    }
    const outcome reached = n.barrier(1);
    INFO(reached.err);
    CHECK((reached.code == 0 || reached.code == 3));
    CHECK(text_of(n.dir[2] / "d/file") == "not deep\n");
    if (is_moved) n.settle();
    else CHECK(n.status(1).find("its path is too long or too deep") != std::string::npos);
    n.write(2, "after", "it\n");
    REQUIRE(n.barrier(2).code == reached.code);
    CHECK(text_of(n.dir[1] / "after") == "it\n");
}

TEST_CASE("a nested Btrfs subvolume receives files from other nodes") {
    nodes n;
    const std::string image = (n.host.path / "image").string();
    const mounted disk("truncate -s 200M " + image + " && mkfs.btrfs -q " + image + " && mount -o loop " + image + " " +
                           n.dir[1].string() + " && btrfs subvolume create " + (n.dir[1] / "part").string(),
                       n.dir[1]);
    if (!disk) return;
    n.write(1, "part/first", "of node 1\n");
    n.start();
    REQUIRE(n.barrier(1).code == 0);
    n.write(2, "part/first", "of node 2\n");
    n.write(2, "part/second", "new\n");
    n.write(2, "outside", "moved in\n");
    REQUIRE(n.barrier(2).code == 0);
    fs::rename(n.dir[2] / "outside", n.dir[2] / "part/inside");
    REQUIRE(n.barrier(2).code == 0);
    CHECK(text_of(n.dir[1] / "part/first") == "of node 2\n");
    CHECK(text_of(n.dir[1] / "part/second") == "new\n");
    CHECK(text_of(n.dir[1] / "part/inside") == "moved in\n");
    CHECK_FALSE(fs::exists(n.dir[1] / "outside"));
}

TEST_CASE("on FUSE, writes to an open file that another node has replaced are kept") {
    nodes n;
    const mounted fuse("bindfs " + n.host.make("below") + " " + n.dir[2].string(), n.dir[2]);
    if (!fuse) return;
    n.write(2, "notes", "first\n");
    n.start();
    n.settle();
    std::ofstream open(n.dir[2] / "notes", std::ios::app);
    SECTION("edited") { n.write(1, "notes", "from node 1\n"); }
    SECTION("removed") { fs::remove(n.dir[1] / "notes"); }
    SECTION("renamed, then edited") {
        fs::rename(n.dir[1] / "notes", n.dir[1] / "renamed");
        REQUIRE(n.barrier(1).code == 0);
        n.write(1, "renamed", "from node 1\n");
    }
    REQUIRE(n.barrier(1).code == 0);
    open << "the last line\n";
    open.close();
    REQUIRE(n.barrier(2).code == 0);
    CHECK(n.has_text(1, "the last line"));
    for (const auto& [path, line] : tree_of(n.dir[1])) CHECK_FALSE(path.starts_with(".fuse_hidden"));
}

TEST_CASE("a barrier covers an edit of another client that the attribute cache hides") {
    nodes n;
    const fs::path below = n.host.make("below");
    const mounted fuse("bindfs -o attr_timeout=60,entry_timeout=60 " + below.string() + " " + n.dir[2].string(),
                       n.dir[2]);
    if (!fuse) return;
    n.write(2, "page", "old");
    n.start();
    n.settle();
    // Wait until no pending scan could read the file. The next barrier then fills the attribute cache.
    REQUIRE(within(seconds(20), [&] { return n.status(2).find("\"hints\":0,") != std::string::npos; }));
    REQUIRE(n.barrier(2).code == 0);
    std::ofstream(below / "page") << "by another client";
    REQUIRE(n.barrier(2).code == 0);
    CHECK(text_of(n.dir[1] / "page") == "by another client");
}

TEST_CASE("a node that is restored on a file system without birth times does not vote") {
    nodes n;
    const fs::path disk = n.host.make("disk");
    const std::string image = (n.host.path / "image").string(), backup = (n.host.path / "backup").string();
    const mounted old("truncate -s 200M " + image + " && mkfs.ext4 -q -I 128 " + image + " && mount -o loop " + image +
                          " " + disk.string(),
                      disk);
    if (!old) return;
    n.dir[2] = disk / "node";
    fs::create_directory(n.dir[2]);
    n.start();
    n.node[2]->end(SIGTERM);
    REQUIRE(std::system(("cp -a " + n.dir[2].string() + " " + backup).c_str()) == 0);
    n.start(2);
    n.settle();
    CHECK(n.is(2, "state", "ready"));
    n.node[2]->end(SIGTERM);
    fs::remove_all(n.dir[2]);
    REQUIRE(std::system(("cp -a " + backup + " " + n.dir[2].string()).c_str()) == 0);
    n.start(2);
    CHECK(within(seconds(20), [&] { return n.is(2, "state", "following"); }));
}

TEST_CASE("a barrier names a file that belongs on a FUSE mount whose process has ended") {
    nodes n;
    const fs::path below = n.host.make("below"), at = n.dir[2] / "remote";
    fs::create_directory(at);
    std::ofstream(below / "old") << "old";
    if (::geteuid() != 0 || !fs::exists("/usr/bin/bindfs")) {
        report_skip("it needs root and bindfs");
        return;
    }
    process daemon(n.host, {"-f", below.string(), at.string()}, {}, "/usr/bin/bindfs");
    (void)within(seconds(10), [&] { return fs::exists(at / "old"); });
    const mounted fuse("mountpoint " + at.string(), at);
    if (!fuse) return;
    n.start();
    n.settle();
    daemon.end(SIGKILL);
    CHECK(n.barrier(2).code == 3);
    n.write(1, "remote/new", "new");
    const outcome refused = n.barrier(1);
    CHECK(refused.code == 3);
    check_refused(refused, {"remote"});
    CHECK(fs::exists(n.dir[1] / "remote/old"));
}

TEST_CASE("an empty disk without write permission does not fail a barrier") {
    nodes n;
    const fs::path at = n.dir[2] / "disk";
    fs::create_directory(at);
    const mounted foreign("mount -t tmpfs -o uid=1000,mode=755 none " + at.string(), at);
    if (!foreign) return;
    n.wrapper[2] = {"setpriv", "--bounding-set=-dac_override"};
    n.start();
    n.settle();
}
