// Tests disks mounted below a node's directory, and how unmounting and remounting them affects the other nodes. Runs
// with inotify and with polling. Mounting needs root.
#include <tests/program/cluster.hpp>

#include <sys/mount.h>
#include <sys/stat.h>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

/// An ext4 image file that a test can mount.
class disk {
public:
    explicit disk(fs::path image, const std::string& options = {}) : image_(std::move(image)) {
        const std::string make =
            "truncate -s 32M " + image_.string() + " && mkfs.ext4 -q " + options + " " + image_.string();
        made_ = ::geteuid() == 0 && std::system(("(" + make + ") >/dev/null 2>&1").c_str()) == 0;
    }
    disk(const disk&) = delete;
    disk& operator=(const disk&) = delete;
    ~disk() { unmount(); }

    /// Reports a skip and returns false if mounting is not possible here.
    bool mount(const fs::path& at, const std::string& options = "loop") {
        unmount();
        const std::string command =
            "mount -o " + options + " " + image_.string() + " " + at.string() + " >/dev/null 2>&1";
        if (!made_ || std::system(command.c_str()) != 0) {
            report_skip("no ext4 file system can be mounted here");
            return false;
        }
        at_ = at;
        return true;
    }
    /// Makes this disk a copy of another one, with the same inodes and times.
    void copy_from(const disk& other) {
        ::sync();
        fs::copy_file(other.image_, image_, fs::copy_options::overwrite_existing);
    }
    void unmount() {
        if (!at_.empty()) (void)::umount2(at_.c_str(), MNT_DETACH);
        at_.clear();
    }

private:
    fs::path image_;
    fs::path at_;
    bool made_ = false;
};

struct nodes : cluster {
    nodes() {
        const std::string watcher = GENERATE("inotify", "polling");
        for (auto& each : options) each = {"--watcher", watcher};
        for (const char* name : {"media", "full"}) fs::create_directory(dir[1] / name);
    }
    /// Node 1 has a photo on this disk, and all nodes hold it. Returns false if nothing can be mounted here.
    bool start_with_photo(disk& media) {
        if (!media.mount(dir[1] / "media")) return false;
        write(1, "media/photo", "a photo\n");
        start();
        REQUIRE(barrier(1).code == 0);
        return true;
    }
    bool names(const std::string& path) const {
        return status(1).find("{\"path\":\"" + path + "\"") != std::string::npos;
    }
};

}  // namespace

TEST_CASE("an unmounted disk causes no removals, and catches up when it is mounted again") {
    nodes n;
    disk media(n.host.path / "media.image");
    if (!n.start_with_photo(media)) return;
    REQUIRE(text_of(n.dir[2] / "media/photo") == "a photo\n");

    media.unmount();
    if (GENERATE(false, true)) {
        REQUIRE(n.node[1]->end(SIGTERM).code == 0);
        n.start(1);
    }
    REQUIRE(within(seconds(20), [&] { return n.names("media"); }));
    const outcome refused = n.barrier(1);
    check_refused(refused, {"media"});
    CHECK(refused.code == 3);
    n.write(2, "media/photo", "a better photo\n");
    n.write(2, "media/film", "a film\n");
    CHECK(n.barrier(2).code == 3);
    CHECK(fs::is_empty(n.dir[1] / "media"));
    CHECK(text_of(n.dir[3] / "media/photo") == "a better photo\n");

    REQUIRE(media.mount(n.dir[1] / "media"));
    REQUIRE(within(seconds(20), [&] { return !n.names("media") && n.barrier(1).code == 0; }));
    CHECK(text_of(n.dir[1] / "media/photo") == "a better photo\n");
    CHECK(text_of(n.dir[1] / "media/film") == "a film\n");
    n.write(1, "media/film", "cut\n");
    REQUIRE(n.barrier(1).code == 0);
    CHECK(text_of(n.dir[3] / "media/film") == "cut\n");
}

TEST_CASE("files that are moved into the mount point of an absent disk stay on the other nodes, and are named") {
    nodes n;
    disk media(n.host.path / "media.image");
    n.write(1, "full/scene", "a scene\n");
    for (const std::string name : {"film", "copied", "rotated", "really removed"})
        n.write(1, name, name + " at first\n");
    if (!n.start_with_photo(media)) return;

    media.unmount();
    const fs::path top = n.dir[1], point = top / "media";
    fs::create_directory(point / "deep");
    fs::rename(top / "film", point / "deep/renamed");
    fs::rename(top / "full", point / "full");
    fs::copy_file(top / "copied", point / "copied");
    fs::remove(top / "copied");
    fs::rename(top / "rotated", point / "rotated");
    n.write(1, "rotated", "its successor\n");
    fs::remove(top / "really removed");
    CHECK(n.barrier(1).code == 3);
    REQUIRE(within(seconds(20), [&] { return n.names("film") && n.names("full") && n.names("copied"); }));

    REQUIRE(media.mount(point));
    REQUIRE(within(seconds(20), [&] { return !n.names("media"); }));
    check_refused(n.barrier(1), {"copied", "moved into the mount point"});
    REQUIRE(n.node[1]->end(SIGTERM).code == 0);
    n.start(1);
    n.write(1, "film", "another film\n");
    check_refused(n.barrier(1), {"copied", "the other nodes keep"});
    REQUIRE(run(n.host, {"restore-removals", "--admin", n.admin[1]}).code == 0);
    REQUIRE(n.barrier(1).code == 0);
    for (const char* text :
         {"a scene", "film at first", "copied at first", "rotated at first", "its successor", "another film"})
        CHECK((n.has_text(1, text) && n.has_text(2, text)));
    CHECK_FALSE(fs::exists(n.dir[2] / "really removed"));
}

TEST_CASE("a disk whose mount point another node renames keeps its files until it is mounted at the new path") {
    nodes n;
    disk media(n.host.path / "media.image");
    if (!n.start_with_photo(media)) return;
    const bool is_away = GENERATE(false, true);
    if (is_away) {
        media.unmount();
        REQUIRE(within(seconds(20), [&] { return n.names("media"); }));
    }
    fs::rename(n.dir[2] / "media", n.dir[2] / "pictures");
    CHECK(n.barrier(2).code == 3);
    if (is_away) {
        REQUIRE(media.mount(n.dir[1] / "media"));
        REQUIRE(within(seconds(20), [&] { return n.status(1).find("a mounted disk") != std::string::npos; }));
    }
    const outcome refused = n.barrier(2);
    check_refused(refused, {"pictures", "a mounted disk or file cannot be replaced"});
    CHECK(refused.code == 3);
    CHECK(text_of(n.dir[1] / "media/photo") == "a photo\n");

    media.unmount();
    fs::rename(n.dir[1] / "media", n.dir[1] / "pictures");
    REQUIRE(media.mount(n.dir[1] / "pictures"));
    CHECK(within(seconds(20), [&] { return n.barrier(2).code == 0; }));
    for (std::size_t id : {1u, 2u, 3u}) CHECK(text_of(n.dir[id] / "pictures/photo") == "a photo\n");
    CHECK(!fs::exists(n.dir[2] / "media"));
}

TEST_CASE("the new mount point of a renamed disk stays until the disk is mounted on it") {
    nodes n;
    disk media(n.host.path / "media.image");
    if (!n.start_with_photo(media)) return;
    fs::rename(n.dir[2] / "media", n.dir[2] / "pictures");
    REQUIRE(n.barrier(2).code == 3);

    media.unmount();
    fs::rename(n.dir[1] / "media", n.dir[1] / "pictures");
    REQUIRE(n.barrier(1).code == 3);
    REQUIRE(fs::exists(n.dir[1] / "pictures"));
    CHECK(n.status(1).find("mount it at its new path") != std::string::npos);
    if (GENERATE(false, true)) {
        REQUIRE(n.node[1]->end(SIGTERM).code == 0);
        n.start(1);
    }
    n.write(2, "pictures/film", "a film\n");
    CHECK(n.barrier(2).code == 3);
    REQUIRE(fs::is_empty(n.dir[1] / "pictures"));

    REQUIRE(media.mount(n.dir[1] / "pictures"));
    REQUIRE(within(seconds(20), [&] { return fs::exists(n.dir[1] / "pictures/film"); }));
    REQUIRE(within(seconds(20), [&] { return n.barrier(2).code == 0; }));
    for (std::size_t id : {1u, 2u, 3u}) {
        CHECK(text_of(n.dir[id] / "pictures/photo") == "a photo\n");
        CHECK(text_of(n.dir[id] / "pictures/film") == "a film\n");
        CHECK(!fs::exists(n.dir[id] / "media"));
    }
}

TEST_CASE("a directory that is moved to the new path of an unmounted disk keeps its files on the other nodes") {
    nodes n;
    disk media(n.host.path / "media.image");
    n.write(1, "full/letter", "a letter\n");
    if (!n.start_with_photo(media)) return;
    fs::rename(n.dir[2] / "media", n.dir[2] / "pictures");
    REQUIRE(n.barrier(2).code == 3);

    media.unmount();
    fs::rename(n.dir[1] / "full", n.dir[1] / "pictures");
    REQUIRE(within(seconds(20), [&] { return !fs::exists(n.dir[2] / "full"); }));
    CHECK(n.barrier(1).code == 3);
    CHECK(n.has_text(2, "a letter"));
    CHECK(n.has_text(2, "a photo"));
}

TEST_CASE("a disk whose mount point another node removes is reported until it is unmounted") {
    nodes n;
    disk media(n.host.path / "media.image");
    if (!n.start_with_photo(media)) return;
    fs::remove_all(n.dir[2] / "media");
    const outcome refused = n.barrier(2);
    check_refused(refused, {"media", "a mounted disk or file cannot be replaced, renamed or removed"});
    CHECK(refused.code == 3);
    CHECK(!fs::exists(n.dir[1] / "media/photo"));
    CHECK(fs::exists(n.dir[1] / "media/lost+found"));

    media.unmount();
    CHECK(within(seconds(20), [&] { return n.barrier(2).code == 0; }));
    for (std::size_t id : {1u, 2u, 3u}) CHECK(!fs::exists(n.dir[id] / "media"));
}

TEST_CASE("mounting over a non-empty directory removes nothing on other nodes") {
    nodes n;
    disk other(n.host.path / "other.image");
    n.write(1, "full/report", "a report\n");
    n.start();
    REQUIRE(n.barrier(1).code == 0);
    if (!other.mount(n.dir[1] / "full")) return;
    REQUIRE(within(seconds(20), [&] { return n.names("full"); }));
    CHECK(n.barrier(1).code == 3);
    CHECK(text_of(n.dir[2] / "full/report") == "a report\n");
    other.unmount();
    REQUIRE(within(seconds(20), [&] { return !n.names("full") && n.barrier(1).code == 0; }));
    CHECK(text_of(n.dir[2] / "full/report") == "a report\n");
}

TEST_CASE("mounting an older copy of a disk removes and replaces nothing on other nodes") {
    nodes n;
    disk media(n.host.path / "media.image"), older(n.host.path / "older.image");
    if (!n.start_with_photo(media)) return;
    REQUIRE(within(seconds(20), [&] { return fs::exists(n.dir[1] / "media/.lockstep/volume"); }));
    media.unmount();
    older.copy_from(media);
    REQUIRE(media.mount(n.dir[1] / "media"));
    REQUIRE(within(seconds(20), [&] { return n.barrier(1).code == 0; }));
    n.write(1, "media/photo", "a better photo\n");
    n.write(2, "media/film", "a film\n");
    REQUIRE(n.barrier(1).code == 0);
    REQUIRE(n.barrier(2).code == 0);

    media.unmount();
    REQUIRE(older.mount(n.dir[1] / "media"));
    REQUIRE(
        within(seconds(20), [&] { return text_of(n.dir[1] / "media/film") == "a film\n" && n.barrier(1).code == 0; }));
    CHECK(text_of(n.dir[1] / "media/.lockstep/aside/media/photo.~1~") == "a photo\n");
    CHECK(text_of(n.dir[2] / "media/film") == "a film\n");
    for (std::size_t id : {1u, 2u, 3u}) CHECK(text_of(n.dir[id] / "media/photo") == "a better photo\n");
}

TEST_CASE("mounting a device over a file removes nothing on other nodes") {
    nodes n;
    n.write(1, "full/report", "a report\n");
    n.start();
    REQUIRE(n.barrier(1).code == 0);
    const std::string report = (n.dir[1] / "full/report").string();
    if (::mount("/dev/null", report.c_str(), nullptr, MS_BIND, nullptr) != 0) {
        report_skip("nothing can be mounted here");
        return;
    }
    CHECK(within(seconds(20), [&] { return n.names("full/report"); }));
    CHECK(n.barrier(1).code == 3);
    CHECK(text_of(n.dir[2] / "full/report") == "a report\n");
    REQUIRE(::umount(report.c_str()) == 0);
    CHECK(within(seconds(20), [&] { return n.barrier(1).code == 0; }));
    CHECK(text_of(n.dir[3] / "full/report") == "a report\n");
}

TEST_CASE("a file that is mounted over two others is replicated under both names") {
    nodes n;
    const fs::path outside = n.host.path / "outside";
    std::ofstream(outside) << "first\n";
    for (const char* name : {"x", "y"}) {
        n.write(1, name, "");
        if (::mount(outside.c_str(), (n.dir[1] / name).c_str(), nullptr, MS_BIND, nullptr) != 0) {
            report_skip("nothing can be mounted here");
            return;
        }
    }
    n.start();
    CHECK(n.barrier(1).code == 0);
    CHECK(text_of(n.dir[2] / "x") == "first\n");
    n.write(1, "y", "second\n");
    CHECK(n.barrier(1).code == 0);
    CHECK(within(seconds(20), [&] { return text_of(n.dir[2] / "x") == "second\n"; }));
    CHECK(text_of(n.dir[2] / "y") == "second\n");

    n.write(2, "x", "third\n");
    const outcome refused = n.barrier(2);
    check_refused(refused, {"x", "a mounted disk or file cannot be replaced"});
    CHECK(refused.code == 3);
    for (const char* name : {"x", "y"}) REQUIRE(::umount((n.dir[1] / name).c_str()) == 0);
}

TEST_CASE("mounting a different disk at the same path removes nothing on other nodes") {
    nodes n;
    // Inodes of 128 bytes have no birth time, so the root directories of both disks appear identical.
    disk first(n.host.path / "first.image", "-I 128"), second(n.host.path / "second.image", "-I 128");
    if (!first.mount(n.dir[1] / "media")) return;
    n.write(1, "media/photo", "a photo\n");
    n.start();
    REQUIRE(n.barrier(1).code == 0);

    first.unmount();
    const bool down = GENERATE(false, true);
    if (down) REQUIRE(n.node[1]->end(SIGTERM).code == 0);
    REQUIRE(second.mount(n.dir[1] / "media"));
    if (down) n.start(1);
    REQUIRE(within(seconds(20),
                   [&] { return n.status(1).find("something else is mounted over it") != std::string::npos; }));
    CHECK(n.barrier(1).code == 3);
    CHECK(text_of(n.dir[2] / "media/photo") == "a photo\n");

    second.unmount();
    REQUIRE(first.mount(n.dir[1] / "media"));
    REQUIRE(within(seconds(20), [&] { return !n.names("media") && n.barrier(1).code == 0; }));
    CHECK(text_of(n.dir[3] / "media/photo") == "a photo\n");
}

TEST_CASE("files on a read-only disk are replicated, and only writes to that disk fail") {
    nodes n;
    disk media(n.host.path / "media.image");
    if (!media.mount(n.dir[1] / "media")) return;
    n.write(1, "media/photo", "a photo\n");
    REQUIRE(media.mount(n.dir[1] / "media", "loop,ro"));
    n.start();
    REQUIRE(n.barrier(1).code == 0);
    CHECK(text_of(n.dir[2] / "media/photo") == "a photo\n");
    n.write(2, "media/film", "a film\n");
    n.write(2, "note", "a note\n");
    const outcome refused = n.barrier(2);
    check_refused(refused, {"media/film", "read-only"});
    CHECK(refused.code == 3);
    CHECK(text_of(n.dir[1] / "note") == "a note\n");
    CHECK(n.status(1).find("\"state\":\"ready\"") != std::string::npos);
}

TEST_CASE("a barrier covers writes to a disk that was just mounted") {
    nodes n;
    disk media(n.host.path / "media.image");
    n.start();
    REQUIRE(n.barrier(1).code == 0);
    if (!media.mount(n.dir[1] / "media")) return;
    n.write(1, "media/song", "a song\n");
    REQUIRE(n.barrier(1).code == 0);
    CHECK(text_of(n.dir[2] / "media/song") == "a song\n");
}

TEST_CASE("a removed tree stays removed, even if its node was down during the removal") {
    nodes n;
    for (int i = 0; i < 200; ++i) n.write(1, "full/f" + std::to_string(i), "x");
    n.start();
    REQUIRE(n.barrier(1).code == 0);
    const bool down = GENERATE(false, true);
    if (down) REQUIRE(n.node[1]->end(SIGTERM).code == 0);
    fs::remove_all(n.dir[1] / "full");
    if (down) n.start(1);
    REQUIRE(within(seconds(20), [&] { return !fs::exists(n.dir[2] / "full") && !fs::exists(n.dir[3] / "full"); }));
    CHECK(n.barrier(1).code == 0);
}

TEST_CASE("the lost+found of a file system is not replicated, any other directory of that name is") {
    nodes n;
    disk top(n.host.path / "top.image"), media(n.host.path / "media.image");
    if (!top.mount(n.dir[1])) return;
    for (const char* name : {"media", "docs", "docs/lost+found"}) fs::create_directory(n.dir[1] / name);
    if (!media.mount(n.dir[1] / "media")) return;
    for (const char* name : {"lost+found/#12", "media/lost+found/#12", "docs/lost+found/page", "media/photo"})
        n.write(1, name, name);
    n.start();
    for (int run = 0; run < 2; ++run) {
        const outcome reached = n.barrier(1);
        INFO(reached.err);
        REQUIRE(reached.code == 0);
        for (const std::size_t id : {2u, 3u}) {
            CHECK_FALSE(fs::exists(n.dir[id] / "lost+found"));
            CHECK_FALSE(fs::exists(n.dir[id] / "media/lost+found"));
            CHECK(text_of(n.dir[id] / "docs/lost+found/page") == "docs/lost+found/page");
            CHECK(text_of(n.dir[id] / "media/photo") == "media/photo");
        }
        // The status omits a skipped path while that path is being scanned.
        CHECK(within(seconds(20), [&] { return n.names("lost+found") && n.names("media/lost+found"); }));
        REQUIRE(n.node[1]->end(SIGTERM).code == 0);
        n.start(1);
    }
    CHECK(text_of(n.dir[1] / "lost+found/#12") == "lost+found/#12");
}

TEST_CASE("a lost+found that is already in the committed tree is replicated on all nodes") {
    nodes n;
    disk top(n.host.path / "top.image");
    const bool from_the_start = GENERATE(true, false);
    fs::create_directory(n.dir[2] / "kept");
    if (!top.mount(n.dir[1])) return;
    if (from_the_start) fs::create_directory(n.dir[2] / "lost+found");
    if (from_the_start) n.write(2, "lost+found/found", "found\n");
    n.start();
    REQUIRE(n.barrier(1).code == 0);
    REQUIRE(n.barrier(2).code == 0);
    if (!from_the_start) fs::create_directory(n.dir[2] / "lost+found");
    if (!from_the_start) n.write(2, "lost+found/found", "found\n");
    for (const std::size_t id : {2u, 1u}) {
        const outcome reached = n.barrier(id);
        INFO(reached.err << n.status(1));
        REQUIRE(reached.code == 0);
    }
    CHECK(text_of(n.dir[1] / "lost+found/found") == "found\n");
    REQUIRE(n.node[1]->end(SIGTERM).code == 0);
    n.write(1, "lost+found/more", "more\n");
    n.start(1);
    REQUIRE(within(seconds(20), [&] { return text_of(n.dir[3] / "lost+found/more") == "more\n"; }));
    CHECK(text_of(n.dir[3] / "lost+found/found") == "found\n");
}

TEST_CASE("an edit of a replaced file is kept and reported after the node has lost its state") {
    nodes n;
    n.state[1] = n.host.path / "state";
    disk media(n.host.path / "media.image");
    if (!n.start_with_photo(media)) return;
    const fs::path volume = GENERATE(as<std::string>{}, "", "media");
    const std::string name = (volume / "notes").string();
    n.write(1, name, "first\n");
    REQUIRE(n.barrier(1).code == 0);
    {
        std::ofstream open(n.dir[1] / name, std::ios::app);
        n.write(2, name, "from node 2\n");
        REQUIRE(within(seconds(20), [&] { return text_of(n.dir[1] / name) == "from node 2\n"; }));
        n.node[1]->end(SIGTERM);
        open << "the only copy\n";
    }
    fs::remove_all(n.state[1]);
    n.options[1].push_back("--merge");
    std::string log;
    for (int starts = 0; starts < 2; ++starts) {
        n.start(1);
        REQUIRE(n.barrier(1).code == 0);
        log += n.node[1]->end(SIGTERM).out;
    }
    std::string kept;
    for (const auto& file : fs::directory_iterator(n.dir[1] / volume / ".lockstep/staging")) kept += text_of(file);
    CHECK(kept == "first\nthe only copy\n");
    CHECK(log.find((volume / ".lockstep/staging/kept-*").string()) != std::string::npos);
}

TEST_CASE("a replaced file that is still open is found after a directory above its disk was renamed") {
    nodes n;
    disk media(n.host.path / "media.image");
    fs::create_directories(n.dir[1] / "above/disk");
    if (!media.mount(n.dir[1] / "above/disk")) return;
    n.write(1, "above/disk/notes", "first\n");
    n.start();
    REQUIRE(n.barrier(1).code == 0);
    std::FILE* const open = std::fopen((n.dir[1] / "above/disk/notes").c_str(), "ae");
    REQUIRE(open);
    n.write(2, "above/disk/notes", "from node 2\n");
    REQUIRE(n.barrier(2).code == 0);
    fs::rename(n.dir[1] / "above", n.dir[1] / "renamed");
    CHECK(n.barrier(1).code == 0);
    if (GENERATE(false, true)) {
        n.node[1]->end(SIGKILL);
        n.start(1);
        CHECK(n.barrier(1).code == 0);
    }
    std::fputs("the last line\n", open);
    std::fclose(open);
    CHECK(n.barrier(1).code == 0);
    CHECK(n.has_text(2, "the last line"));
    fs::rename(n.dir[1] / "renamed", n.dir[1] / "above");  // ~disk() unmounts the original path
}

TEST_CASE("a state directory on a disk that is mounted inside the replicated directory is refused") {
    cluster n;
    // The top directories of both disks have the same inode number.
    disk outer(n.host.path / "outer.img"), inner(n.host.path / "inner.img");
    if (!outer.mount(n.dir[1])) return;
    fs::create_directory(n.dir[1] / "media");
    REQUIRE(inner.mount(n.dir[1] / "media"));
    n.state[1] = n.dir[1] / "media" / "state";
    n.start(1);
    const auto refused = n.node[1]->wait();
    CHECK(refused.code != 0);
    CHECK(refused.err.find("inside the replicated directory") != std::string::npos);
}

TEST_CASE("removals are held if the marker and all files vanish, and only a mounted disk is left") {
    nodes n;
    n.state[1] = n.host.path / "state1";
    n.write(1, "page", "a page\n");
    disk media(n.host.path / "media.image");
    if (!n.start_with_photo(media)) return;
    REQUIRE(n.node[1]->end(SIGTERM).code == 0);
    for (const char* name : {".lockstep", "page", "full"}) fs::remove_all(n.dir[1] / name);
    n.start(1);
    CHECK(n.barrier(1).code == 3);
    CHECK(text_of(n.dir[2] / "page") == "a page\n");
}
