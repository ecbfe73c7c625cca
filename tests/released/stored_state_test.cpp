// Tests that the current program opens the state that a release stored, on all nodes at once.
#include <tests/released/release.hpp>

using namespace released_test;

TEST_CASE("the current program opens the state of a release without losing files") {
    for (const release& from : releases()) {
        INFO(from.directory.string());
        stored_cluster c(from);
        c.start_first();
        c.settle();
        CHECK(tree_of(c.dir[1]) == c.files);
    }
}

TEST_CASE("on the state of a release, concurrent edits keep the modes of files and directories") {
    for (const release& from : releases()) {
        INFO(from.directory.string());
        stored_cluster c(from);
        c.start_first();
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
        check_directory_returns_with_mode(c);
    }
}

TEST_CASE("a restored state of a release that marks its identity file votes only after --state-moved") {
    const auto is_marked = [](const release& r) { return r.needs_state_moved; };
    for (const release& from : releases_if(is_marked, "an archived state in LOCKSTEP_RELEASED_DIR")) {
        INFO(from.directory.string());
        stored_cluster c(from);
        c.options[1] = c.options[2] = {"--state-moved"};
        for (std::size_t id : {1u, 2u, 3u}) c.start(id);
        REQUIRE(within(seconds(20), [&] { return c.is(3, "state", "following"); }));
        for (std::size_t id : {1u, 2u}) REQUIRE(within(seconds(20), [&] { return c.is(id, "state", "ready"); }));
        c.settle();
        CHECK(tree_of(c.dir[3]) == c.files);
    }
}
