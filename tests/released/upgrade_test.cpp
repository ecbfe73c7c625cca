// Tests upgrades from a release to the current program, on all nodes at once or one node at a time.
#include <tests/released/release.hpp>

#include <sys/mount.h>

using namespace released_test;

TEST_CASE("the current program opens the state of a release without losing files") {
    for (const fs::path& release : releases()) {
        INFO(release.string());
        stored_cluster c(release);
        c.start();
        c.settle();
        CHECK(tree_of(c.dir[1]) == c.files);
    }
}

TEST_CASE("a rolling upgrade works while files are written") {
    for (const fs::path& release : releases()) {
        INFO(release.string());
        stored_cluster c(release);
        c.program.fill((release / "lockstep").string());
        c.start();
        c.settle();
        CHECK(tree_of(c.dir[1]) == c.files);
        for (std::size_t replaced : {1u, 2u, 3u}) {
            INFO("node " << replaced << " is replaced");
            CHECK(c.node[replaced]->end(SIGTERM).code == 0);
            const std::string name = "written" + std::to_string(replaced);
            for (std::size_t id : {1u, 2u, 3u}) c.write(id, name + std::to_string(id), "on node " + std::to_string(id));
            c.program[replaced] = LOCKSTEP_PROGRAM;
            c.start(replaced);
            fs::permissions(c.dir[replaced % 3 + 1] / "hello.txt", fs::perms(0600 + replaced));
            c.settle();
            CHECK(tree_of(c.dir[1]).size() == c.files.size() + 3 * replaced);
        }
    }
}

TEST_CASE("after the last node is upgraded, a concurrent chmod and content edit are both kept") {
    for (const fs::path& release : releases()) {
        INFO(release.string());
        stored_cluster c(release);
        c.program[3] = (release / "lockstep").string();
        c.start();
        c.settle();
        CHECK(c.node[3]->end(SIGTERM).code == 0);
        c.program[3] = LOCKSTEP_PROGRAM;
        c.start(3);
        c.settle();
        // Stop node 2, so that its edit is concurrent with the chmod on node 1.
        CHECK(c.node[2]->end(SIGTERM).code == 0);
        fs::permissions(c.dir[1] / "hello.txt", fs::perms(0640));
        REQUIRE(c.barrier(1).code == 0);
        c.write(2, "hello.txt", "hello again\n");
        c.start(2);
        c.settle();
        CHECK(text_of(c.dir[1] / "hello.txt") == "hello again\n");
        CHECK(fs::status(c.dir[2] / "hello.txt").permissions() == fs::perms(0640));
    }
}

TEST_CASE("a disk that is not mounted at the first start after an upgrade removes nothing") {
    const bool is_same_device = GENERATE(false, true);
    for (const fs::path& release : releases()) {
        cluster c;
        const fs::path disk = c.host.make("disk"), media = c.dir[1] / "media";
        fs::create_directory(media);
        if (::mount(disk.c_str(), disk.c_str(), "tmpfs", is_same_device ? MS_BIND : 0, "mode=755") != 0) {
            report_skip("nothing can be mounted here");
            return;
        }
        const auto plug_in = [&] { REQUIRE(::mount(disk.c_str(), media.c_str(), nullptr, MS_BIND, nullptr) == 0); };
        plug_in();
        c.write(1, "media/photo", "a photo");
        c.program.fill((release / "lockstep").string());
        c.start();
        c.settle();
        c.node[1]->end(SIGTERM);
        CHECK(::umount2(media.c_str(), MNT_DETACH) == 0);
        c.write(1, "new", "changes the directory above");
        c.program[1] = LOCKSTEP_PROGRAM;
        c.start(1);
        CHECK(c.barrier(1).code == 3);
        CHECK(text_of(c.dir[2] / "media/photo") == "a photo");
        plug_in();
        c.settle();
        for (const fs::path& path : {media, disk}) CHECK(::umount2(path.c_str(), MNT_DETACH) == 0);
    }
}
