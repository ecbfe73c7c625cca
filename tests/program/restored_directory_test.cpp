// Tests restoring a node's directory from a backup, either without its state or over the existing directory.
#include <tests/program/cluster.hpp>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

void copy_into(const fs::path& from, const fs::path& to) {
    REQUIRE(std::system(("cp -a '" + from.string() + "/.' '" + to.string() + "'").c_str()) == 0);
}

}  // namespace

TEST_CASE("restoring a directory without its state loses no data on the other nodes") {
    cluster nodes;
    for (std::size_t id : {1u, 2u, 3u}) nodes.state[id] = nodes.host.path / ("state" + std::to_string(id));
    nodes.start();
    nodes.write(1, "plan", "the first version");
    nodes.write(1, "unchanged", "as it was");
    nodes.settle();
    nodes.node[1]->end(SIGTERM);
    const fs::path backup = nodes.host.make("backup");
    copy_into(nodes.dir[1], backup);
    nodes.start(1);
    nodes.write(2, "plan", "the newest version");
    nodes.write(2, "made since", "the backup");
    nodes.settle();
    nodes.node[1]->end(SIGTERM);
    fs::remove_all(nodes.dir[1]);
    fs::create_directory(nodes.dir[1]);
    copy_into(backup, nodes.dir[1]);
    nodes.start(1);
    REQUIRE(within(seconds(20), [&] { return nodes.is(1, "state", "ready"); }));
    nodes.settle();
    CHECK(text_of(nodes.dir[3] / "plan") == "the newest version");
    CHECK(text_of(nodes.dir[3] / "made since") == "the backup");
    CHECK(text_of(nodes.dir[1] / ".lockstep/aside/plan.~1~") == "the first version");
    CHECK(tree_of(nodes.dir[3]).size() == 3);
    const outcome ended = nodes.node[1]->end(SIGTERM);
    CHECK((ended.out + ended.err).find("was restored from a backup: files that differ") != std::string::npos);
}

TEST_CASE("a backup of a running node is detected, even when restored over the existing directory") {
    cluster nodes;
    nodes.start();
    nodes.write(1, "plan", "the first version");
    nodes.settle();
    const fs::path nightly = nodes.host.make("nightly");
    copy_into(nodes.dir[1], nightly);
    nodes.node[3]->end(SIGTERM);
    nodes.write(2, "plan", "agreed by nodes 1 and 2");
    REQUIRE(nodes.barrier(2).code == 0);
    nodes.node[1]->end(SIGTERM);
    copy_into(nightly, nodes.dir[1]);
    nodes.node[2]->end(SIGTERM);
    nodes.start(1);
    nodes.start(3);
    CHECK(nodes.barrier(3, "3s").code != 0);  // no leader may be elected before node 2 is back
    nodes.start(2);
    nodes.settle();
    CHECK(text_of(nodes.dir[3] / "plan") == "agreed by nodes 1 and 2");
}
