// Tests basic operation of the program, mostly as a single-node cluster.
#include <lockstep/version.hpp>

#include <tests/program/cluster.hpp>

using namespace program_test;
namespace fs = std::filesystem;

TEST_CASE("a single-node cluster accepts edits, reports its status, and exits cleanly") {
    scratch s;
    const auto dir = s.make("d");
    single one(s, dir);
    std::ofstream(fs::path(dir) / "file") << "twelve bytes";
    REQUIRE(one.barrier().code == 0);
    const auto plain = run(s, {"status", "--verbose", "--admin", one.admin});
    CHECK(plain.code == 0);
    for (const char* line : {"role         leader\n", "state        ready\n", "files        1\n", "bytes        12\n",
                             "leader       1\n"}) {
        INFO(line << plain.out);
        CHECK(plain.out.find(line) != std::string::npos);
    }
    const auto json = run(s, {"status", "--admin", one.admin, "--json"});
    CHECK(json.code == 0);
    CHECK(json.out.front() == '{');
    CHECK(json.out.find(R"("files":1,"bytes":12,)") != std::string::npos);
    const auto ended = one.node.end(SIGTERM);
    CHECK(ended.code == 0);
    CHECK(ended.err.empty());
}

TEST_CASE(".lockstep is accessible only to its owner, and a nested .lockstep is skipped and reported") {
    scratch s;
    const auto dir = s.make("d");
    single one(s, dir, {"--state", (s.path / "state").string()});
    REQUIRE(one.barrier().code == 0);
    CHECK(fs::status(fs::path(dir) / ".lockstep").permissions() == fs::perms::owner_all);
    CHECK(fs::exists(s.path / "state" / "identity"));
    CHECK(!fs::exists(fs::path(dir) / ".lockstep" / "identity"));
    fs::create_directories(fs::path(dir) / "below" / ".lockstep");
    std::ofstream(fs::path(dir) / "below" / ".lockstep" / "file") << "x";
    std::ofstream(fs::path(dir) / "below" / "file") << "x";
    REQUIRE(one.barrier().code == 0);
    CHECK(run(s, {"status", "--verbose", "--admin", one.admin}).out.find("files        1\n") != std::string::npos);
    CHECK(run(s, {"status", "--admin", one.admin, "--json"}).out.find("below/.lockstep") != std::string::npos);
}

TEST_CASE("a killed node keeps its files, and finds edits made while it was down") {
    scratch s;
    const auto dir = s.make("d");
    {
        single one(s, dir);
        std::ofstream(fs::path(dir) / "kept") << "kept";
        REQUIRE(one.barrier().code == 0);
        one.node.end(SIGKILL);
    }
    std::ofstream(fs::path(dir) / "added") << "added";
    single again(s, dir);
    REQUIRE(again.barrier().code == 0);
    CHECK(run(s, {"status", "--verbose", "--admin", again.admin}).out.find("files        2\n") != std::string::npos);
    CHECK(text_of(fs::path(dir) / "kept") == "kept");
}

TEST_CASE("a node without its peers is in state waiting, and its barrier names them") {
    scratch s;
    const auto dir = s.make("d");
    single alone(s, dir, {"--peer", "2=" + free_address(), "--peer", "3=" + free_address()});
    check_times_out([&] { return alone.barrier("300ms"); }, {"nodes 2 and 3"});
    const auto status = run(s, {"status", "--verbose", "--admin", alone.admin}).out;
    CHECK(status.find("state        waiting\n") != std::string::npos);
    CHECK(alone.node.end(SIGINT).code == 0);
}

TEST_CASE("each change is logged at level debug, but not at level info") {
    for (const bool debug : {true, false}) {
        scratch s;
        const auto dir = s.make("d");
        single one(s, dir, {"--log-level", debug ? "debug" : "info"});
        std::ofstream(fs::path(dir) / "new\nfile") << "x";
        REQUIRE(one.barrier().code == 0);
        const std::string log = one.node.end(SIGTERM).out;
        INFO(log);
        CHECK((log.find("debug: entry ") != std::string::npos) == debug);
        CHECK((log.find(": node 1 created new\\x0afile\n") != std::string::npos) == debug);
    }
}

TEST_CASE("--version prints to stdout and exits with 0") {
    scratch s;
    const auto version = run(s, {"--version"});
    CHECK(version.code == 0);
    CHECK(version.err.empty());
    CHECK(version.out == "lockstep " LOCKSTEP_VERSION "\n");
}

TEST_CASE("--help prints to stdout and exits with 0") {
    scratch s;
    for (const arguments& asked :
         {arguments{"--help"}, {"run", "--help"}, {"status", "--help"}, {"barrier", "-h"}, {"help"}, {"help", "run"}}) {
        const auto help = run(s, asked);
        CHECK(help.code == 0);
        CHECK(help.err.empty());
        CHECK(help.out.find("--help") != std::string::npos);
    }
}

TEST_CASE("common spellings of sizes, times and addresses are understood") {
    scratch s;
    const std::string port = ":" + std::to_string(taken_port().number), url = "http://127.0.0.1" + port;
    process node(s, {"run", "--id", "1", "--dir", s.make("d"), "--listen", free_address(), "--admin", port,
                     "--kept-max", "1g", "--inline-max", "256k", "--log-size", "1GB"});
    REQUIRE(within(seconds(20), [&] { return node.has_ended() || node.said().find("serving") != std::string::npos; }));
    REQUIRE(!node.has_ended());
    for (const std::string& admin : {port, url, url + "/"})
        CHECK(run(s, {"barrier", "--admin", admin, "--timeout", "1m30s"}).code == 0);
}

TEST_CASE("a node with another cluster's state exits with an error, and neither cluster is harmed") {
    cluster ours;
    cluster theirs;
    ours.start();
    theirs.start();
    ours.write(2, "file", "of our cluster");
    ours.settle();
    theirs.write(2, "file", "of another cluster");
    theirs.settle();
    theirs.node[1]->end(SIGTERM);
    ours.node[1]->end(SIGTERM);
    const auto own = std::exchange(ours.dir[1], theirs.dir[1]);
    ours.start(1);
    const auto ended = ours.node[1]->wait();
    INFO(ended.out << ended.err);
    CHECK(ended.code == 3);
    CHECK(ended.err.find("not in the same cluster as nodes 2 and 3: its state directory " +
                         (theirs.dir[1] / ".lockstep").string() + " belongs to another cluster") != std::string::npos);
    CHECK(std::count(ended.err.begin(), ended.err.end(), '\n') == 1);
    CHECK(text_of(theirs.dir[1] / "file") == "of another cluster");
    CHECK(ours.barrier(2).code == 0);
    ours.dir[1] = own;
    ours.start(1);
    ours.settle();
    theirs.start(1);
    theirs.settle();
}
