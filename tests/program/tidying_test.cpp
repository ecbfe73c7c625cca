// Tests everyday commands and programs that work on a replicated directory while its node runs.
#include <tests/program/cluster.hpp>

#include <fcntl.h>
#include <signal.h>

using namespace program_test;
namespace fs = std::filesystem;

TEST_CASE("a node goes on after find has deleted all empty files and directories") {
    cluster nodes;
    nodes.start();
    REQUIRE(std::system(("find '" + nodes.dir[1].string() + "' -empty -delete").c_str()) == 0);
    CHECK(fs::exists(nodes.dir[1] / ".lockstep/lock"));
    CHECK(fs::exists(nodes.dir[1] / ".lockstep/marks"));
    nodes.write(1, "from here", std::string(100'000, 'h'));  // large enough for the chunk store
    nodes.write(2, "from there", "text");
    nodes.settle();
}

TEST_CASE("git neither adds nor cleans away a node's files") {
    cluster nodes;
    nodes.start();
    if (std::system("git --version >/dev/null 2>&1") != 0) return report_skip("git is not installed");
    const std::string git = "git --git-dir='" + (nodes.host.path / "git").string() + "' --work-tree=. ";
    const std::string commands = git + "init -q && " + git + "clean -fdq && " + git + "add -A && " + git + "ls-files";
    const outcome listed =
        process(nodes.host, {"-c", "cd '" + nodes.dir[1].string() + "' && " + commands}, {}, "sh").wait();
    CHECK(listed.code == 0);
    CHECK(listed.out == "");
    nodes.write(1, "from here", "text");
    nodes.settle();
}

TEST_CASE("a barrier waits for a file on which a file server holds a lease") {
    cluster nodes;
    nodes.start();
    nodes.node[1]->end(SIGTERM);
    nodes.write(1, "report", "text");
    const int served = ::open((nodes.dir[1] / "report").c_str(), O_RDONLY | O_CLOEXEC);
    // The default action for SIGURG is to ignore it. SIGIO would end this process when the node opens the file.
    if (::fcntl(served, F_SETSIG, SIGURG) != 0 || ::fcntl(served, F_SETLEASE, F_WRLCK) != 0) {
        ::close(served);
        return report_skip("no lease can be taken here");
    }
    nodes.start(1);
    CHECK(within(seconds(20), [&] { return ::fcntl(served, F_GETLEASE) != F_WRLCK; }));
    const outcome waited = nodes.barrier(1, "1s");
    ::close(served);
    INFO(waited.err);
    CHECK(waited.code != 3);
    nodes.settle();
}
