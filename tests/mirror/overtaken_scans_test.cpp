// Large files are read beside the scans. So a read can change a record while a scan still compares with the old one.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

#include <cstddef>
#include <string>

using namespace sync_test;

TEST_CASE("a save that both a scan and a large read find is committed once") {
    world w(1);
    if (GENERATE(true, false)) w.write(1, "f", "older");
    w.settle();
    const std::size_t committed_before = w.log().size();

    w[1].options.inline_max = 100;  // as in a founder's first scan, whose limit is lower than that of later scans
    w.leaderless(true);
    w.write(1, "f", std::string(1000, 'x'));
    w.look(1);
    w[1].options.inline_max = 2000;
    w.runtime().hold(lane::scan);
    w.look(1);
    REQUIRE(w.runtime().jobs_waiting(lane::scan) == 1);

    w.leaderless(false);
    w.pass_seconds(1);
    w.deliver(1);
    REQUIRE(w.log().size() == committed_before + 1);
    w.runtime().hold(lane::scan, false);
    w.settle();
    CHECK(w.log().size() == committed_before + 1);
}
