// Tests the faults that unmount disks or cover directories below a root.
#include <tests/catch.hpp>

#include <sim/core/simulation.hpp>
#include <sim/faults/mount_faults.hpp>

using namespace lockstep;
using namespace lockstep::sim;
using namespace std::chrono_literals;

namespace {

struct bench {
    bench() : w(1), cables(w), network(w, cables), box(w, cables, network, nullptr, node_id(1)), faults(w, "/data") {
        make("/", "data"), make("/data", "full");
        faults.add(box, "disk1", {});
        faults.add(box, "disk1/disk1b", {});
        for (const char* above : {"/data/full", "/data/disk1", "/data/disk1/disk1b"}) {
            const auto d = box.disk().open_directory(sim_disk::user, above).value();
            box.disk().close(box.disk().open_file(sim_disk::user, d, "f", open_mode::create_new, 0644).value());
            REQUIRE(box.disk().sync_directory(d));
            box.disk().close(d);
        }
        faults.on_return = [this](node_id, const disk_inode& hidden) { returned += hidden.entries.contains("f"); };
    }
    void make(const char* above, const char* name) {
        const auto d = box.disk().open_directory(sim_disk::user, above).value();
        REQUIRE(box.disk().make_directory(d, name, 0755));
        REQUIRE(box.disk().sync_directory(d));
        box.disk().close(d);
    }
    bool has(const char* path) const { return const_cast<machine&>(box).disk().find(path) != nullptr; }
    void run_for(duration time) { w.run_until(w.now() + time); }

    world w;
    links cables;
    sim_network network;
    machine box;
    mount_faults faults;
    int returned = 0;
};

}  // namespace

TEST_CASE("an unmounted disk takes its nested mounts along, and all of them return") {
    bench b;
    CHECK(b.has("/data/disk1/disk1b/f"));
    REQUIRE(b.faults.take(b.box, 0, 2s));
    CHECK(b.has("/data/disk1"));
    CHECK_FALSE(b.has("/data/disk1/f"));
    CHECK_FALSE(b.faults.take(b.box, 0, 2s));
    CHECK_FALSE(b.faults.all_seen(node_id(1), b.w.now()));
    b.box.disk().lose_power();  // it is not mounted at the boot either
    CHECK_FALSE(b.has("/data/disk1/f"));
    b.run_for(3s);
    CHECK(b.has("/data/disk1/f"));
    CHECK(b.has("/data/disk1/disk1b/f"));
    CHECK(b.returned == 2);
    CHECK(b.faults.all_seen(node_id(1), b.w.now()));
}

TEST_CASE("an inner disk comes back after the outer one") {
    bench b;
    REQUIRE(b.faults.take(b.box, 1, 1s));
    CHECK(b.has("/data/disk1/f"));
    REQUIRE(b.faults.take(b.box, 0, 3s));
    b.run_for(2s);
    CHECK_FALSE(b.has("/data/disk1/f"));
    b.run_for(2s);
    CHECK(b.has("/data/disk1/disk1b/f"));
}

TEST_CASE("a non-empty directory is hidden by a temporary mount") {
    bench b;
    for (std::uint64_t n = 0; n < 3; ++n) {
        const char* const paths[] = {"/data/disk1/f", "/data/disk1/disk1b/f", "/data/full/f"};
        REQUIRE(b.faults.cover(b.box, n, 1s));
        CHECK_FALSE(b.has(paths[n]));
        CHECK_FALSE(b.faults.all_seen(node_id(1), b.w.now()));
        if (n == 1) b.faults.heal(b.box);
        else b.run_for(2s);
        for (const char* path : paths) CHECK(b.has(path));
    }
    CHECK(b.returned == 3);
}
