// Tests which rights a node may give a path on its way from one version to the next.
#include <tests/catch.hpp>
#include <tests/sim/checkers/disk_bench.hpp>

#include <sim/folder/checkers/granted_rights.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

/// The node has built the file `f` in staging, with mode 644 and the group ann.
struct receiving_node : disk_bench {
    receiving_node() {
        checker.watch(node_id(1), disk, all_metadata_parts);
        write("/data/.lockstep", "f", "text");
        change("/data/.lockstep", {edit_verb::chown, "f", "root:ann"});
        sync("/data/.lockstep/f");
    }

    void commit(std::uint32_t mode, const char* group, std::string_view text = "text") {
        folder::entry e;
        e.id = {{node_id(2), 1}, 1};
        e.where = {root_entry, "f"};
        e.mode = mode;
        e.hash = sha256(as_bytes(text));
        e.metadata = file_metadata{file_owner{{}, {77, group}}};
        tree.put(e);
        checker.applied(node_id(1), ++index, tree);
    }
    void place() { rename("/data/.lockstep", "f", "/data", "f"); }
    void sync(const char* path) { disk.find(path)->sync(/*attributes=*/true); }
    void sync_all() { disk.sync_volume_of(disk.open_directory(sim_disk::user, "/").value()); }

    const sim_disk::acting as_the_node = disk.act_as(7);
    granted_rights checker{w, "/data"};
    folder::tree tree;
    log_index index;
};

}  // namespace

TEST_CASE("a new group must not get the rights of the old one", "[granted_rights]") {
    const bool narrows_first = GENERATE(true, false);
    receiving_node n;
    n.commit(0664, "ann");
    n.place();
    n.chmod("/data", "f", 0664);
    n.commit(0644, "bob");
    CHECK(n.checker.difference_on(node_id(1)) == "f on node 1 has mode 664, root:ann instead of mode 644, root:bob");
    if (narrows_first) n.chmod("/data", "f", 0644);
    n.change("/data", {edit_verb::chown, "f", "root:bob"});
    CHECK(n.failed_checker() == (narrows_first ? "" : "granted_rights"));
}

TEST_CASE("a new content must not appear with the rights of an older one", "[granted_rights]") {
    receiving_node n;
    n.commit(0644, "ann", "older");
    n.commit(0600, "ann");
    n.place();
    CHECK(n.verdict() == "/data/f on node 1 grants more than any of its versions when it appears: mode 644, root:ann");
}

TEST_CASE("a wider version counts only until the node has synced a later one", "[granted_rights]") {
    const bool syncs = GENERATE(true, false);
    receiving_node n;
    n.commit(0644, "ann");
    n.place();
    n.commit(0600, "ann");
    n.chmod("/data", "f", 0600);
    if (syncs) n.sync_all();
    n.chmod("/data", "f", 0640);
    CHECK(n.failed_checker() == (syncs ? "granted_rights" : ""));
}

TEST_CASE("a power failure must not reveal the rights that a file had in staging", "[granted_rights]") {
    const bool syncs = GENERATE(true, false);
    receiving_node n;
    n.commit(0600, "ann");
    n.chmod("/data/.lockstep", "f", 0600);
    if (syncs) n.sync("/data/.lockstep/f");
    n.place();
    REQUIRE(n.disk.sync_directory(n.disk.open_directory(sim_disk::user, "/data").value()));
    REQUIRE(n.verdict().empty());
    n.disk.doom_unsynced();
    n.disk.lose_power();
    CHECK(n.failed_checker() == (syncs ? "" : "granted_rights"));
}
