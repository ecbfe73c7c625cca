// Tests upgrades from a release to the current program, one node at a time.
#include <tests/released/release.hpp>

using namespace released_test;

TEST_CASE("a rolling upgrade works while files are written") {
    for (const release& from : releases()) {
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

TEST_CASE("after the last node is upgraded, a concurrent chmod and content edit are both kept") {
    for (const release& from : releases()) {
        INFO(from.directory.string());
        stored_cluster c(from);
        c.program[3] = from.program();
        c.start_first();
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

TEST_CASE("a barrier names a stopped node and waits for it, although the leader runs a release") {
    for (const release& from : releases()) {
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
        const outcome on_release = for_all(2, "20s");
        if (from.version() < version_0_2) check_refused(on_release, {"--all", "earlier release"});
        else CHECK(on_release.code == 0);
    }
}

TEST_CASE("a directory returns alike on all nodes during an upgrade, and with its mode afterwards") {
    for (const release& from : releases()) {
        INFO(from.directory.string());
        stored_cluster c(from);
        const auto revive = [&c](const std::string& name) {
            fs::create_directory(c.dir[2] / name);
            fs::permissions(c.dir[2] / name, fs::perms(0700));
            c.write(2, name + "/note", "first");
            c.settle();
            CHECK(c.node[2]->end(SIGTERM).code == 0);
            fs::remove_all(c.dir[1] / name);
            REQUIRE(c.barrier(1).code == 0);
            c.write(2, name + "/note", "second");
            c.start(2);
            c.settle();
            const fs::perms mode = fs::status(c.dir[3] / name).permissions();
            for (std::size_t id : {1u, 2u}) CHECK(fs::status(c.dir[id] / name).permissions() == mode);
            return mode;
        };
        c.program[3] = from.program();
        c.start_first();
        c.settle();
        CHECK(revive("during") == fs::perms(from.version() < version_0_5 ? 0755 : 0700));
        CHECK(c.node[3]->end(SIGTERM).code == 0);
        c.program[3] = LOCKSTEP_PROGRAM;
        c.start(3);
        c.settle();
        CHECK(revive("after") == fs::perms(0700));
    }
}
