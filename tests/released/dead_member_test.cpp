// Tests that a cluster of a release can replace a node that was lost before the upgrade.
#include <tests/program/open_machine.hpp>
#include <tests/released/release.hpp>

using namespace released_test;

TEST_CASE("a cluster of a release replaces a node that died before the upgrade, and then gets keys") {
    for (const release& from : releases()) {
        INFO(from.directory.string());
        stored_cluster c(from);
        c.program.fill(from.program());
        c.start_first();
        c.settle();
        c.node[2]->end(SIGKILL);
        for (std::size_t id : {1u, 3u}) CHECK(c.node[id]->end(SIGTERM).code == 0);
        c.program.fill(LOCKSTEP_PROGRAM);
        for (std::size_t id : {1u, 3u}) c.start(id);
        for (std::size_t id : {1u, 3u}) REQUIRE(c.barrier(id).code == 0);

        open_machine four(c.host, 4);
        four.start({"--id", four.id, "--listen", four.listen, "--peer", "1=" + c.listen[1]});
        const arguments replace{"member", "replace", "2", four.as_peer(), "--admin", c.admin[1]};
        const outcome replaced = process(c.host, replace).wait(seconds(100));
        INFO(replaced.err);
        REQUIRE(replaced.out == "node 4 has replaced node 2\n");
        four.ask({"secure"});

        c.node[1]->end(SIGKILL);  // edits need the vote of node 4 from here on
        four.write("new", "text");
        four.barrier();
        c.start(1);
        four.barrier_for_all();
        CHECK(tree_of(four.dir).size() == c.files.size() + 1);
        for (std::size_t id : {1u, 3u}) CHECK(tree_of(c.dir[id]) == tree_of(four.dir));
    }
}
