// Tests files that are missing without evidence of a removal: how nodes report them, and how a user resolves them.
#include <tests/program/cluster.hpp>

#include <sys/stat.h>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

/// Node 1 has lost docs/plan, as after fsck: the directory's mtime shows no removal.
struct with_lost_file : cluster {
    with_lost_file() {
        fs::create_directory(dir[1] / "docs");
        for (const char* name : {"docs/plan", "docs/stays"}) write(1, name, name);
        start();
        settle();
        // Retry until the node has seen the complete directory with a trusted timestamp.
        REQUIRE(within(seconds(20), [&] {
            REQUIRE(node[1]->end(SIGTERM).code == 0);
            struct stat before{};
            REQUIRE(::stat((dir[1] / "docs").c_str(), &before) == 0);
            fs::remove(dir[1] / "docs/plan");
            const timespec times[] = {before.st_atim, before.st_mtim};
            REQUIRE(::utimensat(AT_FDCWD, (dir[1] / "docs").c_str(), times, 0) == 0);
            start(1);
            REQUIRE(within(seconds(20), [&] { return is(1, "state", "ready"); }));
            const outcome reached = barrier(1);
            if (reached.code == 3) return true;
            REQUIRE(reached.code == 0);
            write(1, "docs/plan", "docs/plan");
            settle();
            return false;
        }));
    }
};

}  // namespace

TEST_CASE("a barrier reports a file that is held on another node, even after a rename") {
    with_lost_file nodes;
    const outcome missing = nodes.barrier(2);
    CHECK(missing.code == 3);
    CHECK(missing.err.find("docs/plan") != std::string::npos);
    const bool all = GENERATE(false, true);
    if (all) fs::rename(nodes.dir[2] / "docs", nodes.dir[2] / "papers");
    else fs::rename(nodes.dir[2] / "docs/plan", nodes.dir[2] / "docs/its new name");
    // Node 1 may answer before it knows of the new name.
    CHECK(within(seconds(20), [&] {
        const outcome renamed = nodes.barrier(2);
        CHECK(renamed.code == 3);
        return renamed.err.find(all ? "papers/plan" : "docs/its new name") != std::string::npos;
    }));
    REQUIRE(run(nodes.host, {"restore-removals", "--admin", nodes.admin[1]}).code == 0);
    nodes.settle();
    CHECK(nodes.node[1]->end(SIGTERM).out.find("held files are restored on this node") != std::string::npos);
}

TEST_CASE("the status on another node names a held file") {
    with_lost_file nodes;
    std::string status;
    const bool named = within(seconds(20), [&] {
        status = run(nodes.host, {"status", "--admin", nodes.admin[2]}).out;
        return status.starts_with("Not in sync: node 1 lacks ") && status.find("docs/plan") != std::string::npos;
    });
    INFO(status);
    CHECK(named);
}

TEST_CASE("accept-removals refuses an empty path") {
    with_lost_file nodes;
    for (const char* path : {"", "/"}) {
        const outcome refused = run(nodes.host, {"accept-removals", path, "--admin", nodes.admin[1]});
        check_refused(refused, {"PATH"});
        CHECK(refused.code == 2);
    }
    CHECK(nodes.barrier(1).code == 3);
    CHECK(fs::exists(nodes.dir[2] / "docs/plan"));
}
