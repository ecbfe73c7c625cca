// Tests upgrades from the last release to the current program, one node at a time.
#include <tests/released/release.hpp>

using namespace released_test;

TEST_CASE("a rolling upgrade works while files are written") {
    for (const release& from : releases(version_0_6)) {
        INFO(from.directory.string());
        stored_cluster c(from);
        c.program.fill(from.program());
        c.start_first();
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

TEST_CASE("a barrier names a stopped node and waits for it, although the leader runs a release") {
    for (const release& from : releases(version_0_6)) {
        INFO(from.directory.string());
        cluster c;
        c.program[2] = c.program[3] = from.program();
        c.start();
        c.settle();
        // Node 1 misses an edit, so that it cannot win the next election.
        c.node[1]->end(SIGTERM);
        c.write(2, "file", "text");
        REQUIRE(c.barrier(2).code == 0);
        c.node[3]->end(SIGTERM);
        c.start(1);
        const outcome passed = c.barrier(1);
        CHECK(passed.code == 0);
        CHECK(passed.err.find("did not wait for node 3 (") != std::string::npos);
        const auto for_all = [&](std::size_t id, const char* timeout) {
            return run(c.host, {"barrier", "--all", "--admin", c.admin[id], "--timeout", timeout});
        };
        CHECK(for_all(1, "500ms").code == 1);
        c.start(3);
        CHECK(for_all(1, "20s").code == 0);
        CHECK(for_all(2, "20s").code == 0);
    }
}

TEST_CASE("a directory returns with its mode during an upgrade") {
    for (const release& from : releases(version_0_6)) {
        INFO(from.directory.string());
        stored_cluster c(from);
        c.program[3] = from.program();
        c.start_first();
        c.settle();
        check_directory_returns_with_mode(c);
    }
}
