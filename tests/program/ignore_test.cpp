// Ignore rules on real nodes: what needs the kernel's events, the state directory or the program's output.
#include <tests/program/cluster.hpp>

#include <boost/json/parse.hpp>

#include <sys/stat.h>

#include <thread>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

struct with_rules : cluster {
    with_rules() {
        fs::create_directories(dir[1] / "app/sub");
        write(1, ".lockstepignore", "*.o\ncache/\n");
        write(1, "app/main.c", "source");
        start();
        settle();
    }

    void pass_barriers() const {
        for (std::size_t id : {1u, 2u, 3u}) {
            const outcome reached = barrier(id);
            INFO(reached.err << status(id));
            REQUIRE(reached.code == 0);
        }
    }
    boost::json::value field(std::size_t id, const char* key) const { return boost::json::parse(status(id)).at(key); }
    std::string summary(std::size_t id) const { return run(host, {"status", "--admin", admin[id]}).out; }
};

}  // namespace

TEST_CASE("an ignored directory takes no watch, also if it was replicated under another name") {
    const with_rules nodes;
    const auto before = nodes.field(1, "watches").as_int64();
    fs::create_directories(nodes.dir[1] / "cache/a/b");
    nodes.pass_barriers();
    CHECK(nodes.field(1, "watches") == before);
    fs::rename(nodes.dir[1] / "app", nodes.dir[1] / "app.o");
    nodes.pass_barriers();
    CHECK(nodes.field(1, "watches") == before - 2);
    CHECK(tree_of(nodes.dir[2]).size() == 1);
    CHECK(text_of(nodes.dir[1] / "app.o/main.c") == "source");
}

TEST_CASE("status lists a removed directory until its last ignored file is gone") {
    const with_rules nodes;
    nodes.write(2, "app/sub/main.o", "object");
    fs::remove_all(nodes.dir[1] / "app");
    nodes.pass_barriers();
    CHECK(text_of(nodes.dir[2] / "app/sub/main.o") == "object");
    CHECK(nodes.field(2, "left_over").at(0).at("path") == "app");
    CHECK(nodes.summary(2).find("left over    app: ") != std::string::npos);
    fs::remove(nodes.dir[2] / "app/sub/main.o");
    CHECK(within(seconds(20), [&] { return !fs::exists(nodes.dir[2] / "app"); }));
}

TEST_CASE("rules that cannot be used fail barriers, and the last good ones outlast a restart") {
    with_rules nodes;
    nodes.write(1, "main.o", "object");
    REQUIRE(nodes.node[1]->end(SIGTERM).code == 0);
    nodes.write(1, ".lockstepignore", std::string("a\n*\0", 4));
    nodes.write(1, "new", "text");
    nodes.start(1);
    REQUIRE(within(seconds(20), [&] { return nodes.is(1, "state", "ready"); }));
    const outcome reached = nodes.barrier(1);
    CHECK(reached.code == 3);
    check_refused(reached, {".lockstepignore: line 2 has a NUL byte"});
    CHECK(nodes.summary(1).starts_with("Not in sync: node 1 cannot use .lockstepignore"));
    CHECK(text_of(nodes.dir[2] / "new") == "text");
    CHECK_FALSE(fs::exists(nodes.dir[2] / "main.o"));
    nodes.write(1, ".lockstepignore", "");
    nodes.settle();
    CHECK(text_of(nodes.dir[2] / "main.o") == "object");
}

TEST_CASE("why tells ignored, replicated, skipped, removed and unknown paths apart") {
    with_rules nodes;
    nodes.write(1, "app/main.o", "object");
    nodes.write(1, "gone", "text");
    REQUIRE(::mkfifo((nodes.dir[1] / "pipe").c_str(), 0600) == 0);
    nodes.pass_barriers();
    fs::remove(nodes.dir[1] / "gone");
    nodes.pass_barriers();
    const auto why = [&](const std::string& path) {
        const outcome said = run(nodes.host, {"-C", nodes.dir[1].string(), "why", path, "--json"});
        INFO(said.err);
        REQUIRE(said.code == 0);
        return boost::json::parse(said.out).as_object();
    };
    CHECK(why("app/main.o").at("state") == "ignored");
    CHECK(why("cache/not/there").at("rule") == boost::json::parse(R"({"line":2,"pattern":"cache/"})"));
    CHECK(why("app/main.c").at("state") == "in_sync");
    CHECK(why("pipe").at("state") == "skipped");
    CHECK(why("gone").at("state") == "removed");
    CHECK(why("gone").at("last").at("node") == 1);
    CHECK(why("never").at("state") == "unknown");
    CHECK(run(nodes.host, {"-C", (nodes.dir[1] / "app").string(), "why", "main.o"}).out ==
          "app/main.o: ignored: it matches `*.o` in line 1 of .lockstepignore\n");
    check_refused(run(nodes.host, {"-C", nodes.dir[1].string(), "why"}), {"PATH is required"});

    REQUIRE(nodes.node[3]->end(SIGTERM).code == 0);
    nodes.write(1, "app/main.c", "edited");
    CHECK(within(seconds(30), [&] {
        const auto about = why("app/main.c");
        return about.at("state") == "in_sync" && about.at("behind") == boost::json::parse("[3]");
    }));
}

TEST_CASE("a node that wakes reads the committed rules before it proposes a path") {
    with_rules nodes;
    nodes.node[3]->signal(SIGSTOP);
    std::this_thread::sleep_for(seconds(2));
    nodes.write(1, ".lockstepignore", ".env\n./mistaken\n");
    REQUIRE(within(seconds(30), [&] { return text_of(nodes.dir[2] / ".lockstepignore").starts_with(".env"); }));
    for (const char* path : {".env", "notes"}) nodes.write(3, path, "text");
    nodes.node[3]->signal(SIGCONT);
    nodes.pass_barriers();
    CHECK(fs::exists(nodes.dir[1] / "notes"));
    CHECK_FALSE(fs::exists(nodes.dir[1] / ".env"));
    CHECK(nodes.summary(3).find("warning      .lockstepignore: line 2") != std::string::npos);
}

TEST_CASE("restore gives left-over directories back to all nodes, with their permissions") {
    const with_rules nodes;
    fs::permissions(nodes.dir[1] / "app", fs::perms::owner_all);
    nodes.write(2, "app/sub/main.o", "object");
    nodes.pass_barriers();
    const auto before = tree_of(nodes.dir[3]);
    fs::remove_all(nodes.dir[1] / "app");
    nodes.pass_barriers();
    CHECK(run(nodes.host, {"-C", nodes.dir[2].string(), "restore", "app"}).out.starts_with("restored 3 paths"));
    nodes.pass_barriers();
    CHECK(tree_of(nodes.dir[3]) == before);
    CHECK(text_of(nodes.dir[2] / "app/sub/main.o") == "object");
}
