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
