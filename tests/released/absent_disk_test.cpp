// Tests an upgrade of a node while a disk below its directory is not mounted.
#include <tests/released/release.hpp>

#include <sys/mount.h>

using namespace released_test;

TEST_CASE("a disk that is not mounted at the first start after an upgrade removes nothing") {
    const bool is_same_device = GENERATE(false, true);
    for (const release& from : releases()) {
        INFO(from.directory.string());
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
        c.program.fill(from.program());
        c.start();
        c.settle();
        for (std::size_t id : {1u, 2u, 3u}) c.node[id]->end(SIGTERM);
        CHECK(::umount2(media.c_str(), MNT_DETACH) == 0);
        c.write(1, "new", "changes the directory above");
        c.program.fill(LOCKSTEP_PROGRAM);
        for (std::size_t id : {2u, 3u}) c.start(id);
        for (std::size_t id : {2u, 3u}) REQUIRE(within(seconds(20), [&] { return c.is(id, "state", "ready"); }));
        c.start(1);
        CHECK(c.barrier(1).code == 3);
        CHECK(text_of(c.dir[2] / "media/photo") == "a photo");
        plug_in();
        c.settle();
        for (const fs::path& path : {media, disk}) CHECK(::umount2(path.c_str(), MNT_DETACH) == 0);
    }
}
