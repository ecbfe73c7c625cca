// Tests commands that remove or overwrite `.lockstep` of a node whose state is elsewhere.
#include <tests/program/cluster.hpp>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

struct with_state_apart : cluster {
    with_state_apart() {
        for (std::size_t id : {1u, 2u, 3u}) state[id] = host.path / ("state" + std::to_string(id));
        fs::create_directory(dir[1] / "docs");
        for (const char* name : {"page", "old", "docs/plan"}) write(1, name, name);
        start();
        settle();
    }
    void start_again() {
        start(1);
        REQUIRE(within(seconds(60), [&] { return is(1, "state", "ready"); }));
    }
    /// Node 1 sees none of the changes before resume(), however slowly they are made.
    void suspend(bool is_down) {
        if (is_down) node[1]->end(SIGKILL);
        else node[1]->signal(SIGSTOP);
    }
    void resume(bool is_down) {
        if (is_down) start_again();
        else node[1]->signal(SIGCONT);
    }
    const fs::path control = dir[1] / ".lockstep";
};

}  // namespace

TEST_CASE("a node makes .lockstep again, and replicates the edits that came with its removal") {
    with_state_apart nodes;
    const std::string marker = text_of(nodes.control / "marker");
    const bool is_down = GENERATE(false, true);
    nodes.suspend(is_down);
    SECTION("it is removed") { fs::remove_all(nodes.control); }
    SECTION("it gets the files of another node") {
        for (const char* name : {"marker", "state-path", "lock"}) {
            fs::remove(nodes.control / name);
            fs::copy(nodes.dir[2] / ".lockstep" / name, nodes.control / name);
        }
    }
    nodes.write(1, "page", "the new page");
    fs::remove(nodes.dir[1] / "old");
    nodes.resume(is_down);
    nodes.write(2, "from there", std::string(100'000, 't'));
    nodes.settle();
    CHECK(text_of(nodes.dir[3] / "page") == "the new page");
    CHECK_FALSE(fs::exists(nodes.dir[3] / "old"));
    CHECK(nodes.is(1, "state", "ready"));
    CHECK(text_of(nodes.control / "marker") == marker);
    CHECK(text_of(nodes.control / "state-path") == fs::canonical(nodes.state[1]).string() + "\n");
    const outcome second = run(nodes.host, {"run", "--id", "1", "--dir", nodes.dir[1].string(), "--listen",
                                            free_address(), "--admin", free_address()});
    CHECK(second.err.find("in use by another process") != std::string::npos);
}

TEST_CASE("removals are held if every file vanishes together with the marker") {
    with_state_apart nodes;
    const bool is_down = GENERATE(false, true);
    nodes.suspend(is_down);
    for (const char* name : {".lockstep", "page", "old", "docs/plan"}) fs::remove_all(nodes.dir[1] / name);
    nodes.resume(is_down);
    CHECK(nodes.barrier(1).code == 3);
    nodes.node[1]->end(SIGKILL);
    nodes.start_again();
    CHECK(nodes.barrier(1).code == 3);
    CHECK(tree_of(nodes.dir[3]).size() == 4);
    REQUIRE(run(nodes.host, {"restore-removals", "--admin", nodes.admin[1]}).code == 0);
    nodes.settle();
    CHECK(text_of(nodes.dir[1] / "docs/plan") == "docs/plan");
    fs::remove(nodes.dir[1] / "old");
    nodes.settle();
    CHECK_FALSE(fs::exists(nodes.dir[3] / "old"));
}

TEST_CASE("a copy that took the directory's place is known without its marker, too") {
    with_state_apart nodes;
    const fs::path copy = nodes.host.path / "copy";
    const std::string known = text_of(nodes.state[1] / "root");
    REQUIRE(process(nodes.host, {"-a", nodes.dir[1], copy}, {}, "cp").wait().code == 0);
    fs::rename(nodes.dir[1], nodes.host.path / "old");
    fs::rename(copy, nodes.dir[1]);
    REQUIRE(within(seconds(60), [&] { return text_of(nodes.state[1] / "root") != known; }));
    nodes.node[1]->end(SIGTERM);
    fs::remove_all(nodes.control);
    nodes.start_again();
}

TEST_CASE("another directory at the root's path gets no marker") {
    with_state_apart nodes;
    fs::rename(nodes.dir[1], nodes.host.path / "away");
    fs::create_directory(nodes.dir[1]);
    nodes.write(1, "page", "of another disk");
    CHECK(nodes.barrier(1, "1s").code == 1);
    nodes.node[1]->end(SIGTERM);
    nodes.start(1);
    CHECK(nodes.node[1]->wait().err.find("is its disk mounted") != std::string::npos);
    CHECK_FALSE(fs::exists(nodes.control));
}
