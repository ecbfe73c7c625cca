// Tests commands that remove or replace the files of a running node's state.
#include <tests/program/machine.hpp>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

/// Replaces each file whose name begins with `prefix` by a longer one, as `sed -i` does.
void replace_files(const fs::path& directory, const std::string& prefix) {
    const std::vector<fs::path> files(fs::directory_iterator(directory), {});
    for (const fs::path& file : files) {
        if (!file.filename().string().starts_with(prefix)) continue;
        std::string text = text_of(file);  // empty if the node has only just created the file
        std::ofstream(directory / "sed1234", std::ios::binary)
            << text.insert(std::min<std::size_t>(30, text.size()), "new");
        fs::rename(directory / "sed1234", file);
    }
}

}  // namespace

TEST_CASE("a node stops when its state is harmed, and the newest files keep their names after a restart") {
    cluster nodes;
    nodes.write(1, "page", "the old page");
    nodes.write(1, "large", std::string(100'000, 'l'));
    nodes.start();
    nodes.settle();
    const fs::path state = nodes.dir[1] / ".lockstep";
    bool keeps_vote = false;
    std::error_code ignored;  // the node may already be writing its rescue
    SECTION("all of it is removed") { fs::remove_all(state, ignored); }
    SECTION("the log is replaced") { replace_files(state / "wal", "wal-"); }
    SECTION("a pack is replaced") { replace_files(state / "chunks", "pack-"); }
    SECTION("the journal is replaced") {
        replace_files(state, "synced");
        keeps_vote = true;
    }
    SECTION("the identity is removed") {
        fs::remove(state / "identity");
        keeps_vote = true;
    }
    const outcome ended = nodes.node[1]->wait(seconds(60));
    CHECK(ended.code == 1);
    CHECK(ended.err.find("this node stops. Start it again") != std::string::npos);

    nodes.write(1, "page", "the new page");
    // A deployment keeps the time of the build.
    fs::last_write_time(nodes.dir[1] / "page", fs::file_time_type::clock::now() - std::chrono::hours(1));
    fs::remove(nodes.dir[1] / "large");
    nodes.start(1);
    REQUIRE(within(seconds(60), [&] { return nodes.is(1, "state", keeps_vote ? "ready" : "following"); }));
    nodes.settle();
    CHECK(text_of(nodes.dir[3] / "page") == "the new page");
    CHECK(tree_of(nodes.dir[3]).size() == 2);
    CHECK_FALSE(fs::exists(state / "rescued"));
}

TEST_CASE("a node acknowledges no entry in a log that was replaced, and can get its vote back") {
    cluster nodes;
    nodes.start();
    nodes.settle();
    nodes.node[3]->end(SIGTERM);
    REQUIRE(nodes.barrier(2).code == 0);
    nodes.node[1]->signal(SIGSTOP);
    replace_files(nodes.dir[1] / ".lockstep/wal", "wal-");
    nodes.write(1, "page", "only in the removed log");
    nodes.node[1]->signal(SIGCONT);
    CHECK(nodes.node[1]->wait(seconds(60)).code == 1);
    CHECK_FALSE(fs::exists(nodes.dir[2] / "page"));

    nodes.start(3);
    nodes.start(1);
    REQUIRE(within(seconds(60), [&] { return nodes.is(1, "state", "following"); }));
    nodes.settle();
    nodes.node[1]->end(SIGTERM);
    nodes.more[1] = {"--state-moved"};
    nodes.start(1);
    CHECK(within(seconds(60), [&] { return nodes.is(1, "state", "ready"); }));
}

TEST_CASE("a node that was invited keeps its key and its members when its state is removed") {
    scratch host;
    machine founder(host, "founder"), second(host, "second"), third(host, "third");
    founder.write("page", "the old page");
    founder.found();
    for (machine* other : {&second, &third}) other->join(founder.invitation());
    for (const machine* each : {&second, &third, &founder}) each->barrier();
    std::error_code ignored;
    fs::remove_all(third.states().at(0), ignored);
    CHECK(third.node->wait(seconds(60)).code == 1);
    third.write("page", "the new page");
    third.start({"--listen", third.listen});
    third.barrier();
    CHECK(text_of(founder.dir / "page") == "the new page");
}
