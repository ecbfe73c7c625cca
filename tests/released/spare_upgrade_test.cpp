// Tests which nodes store files once after an upgrade, and that no release opens their states.
#include <tests/program/machine.hpp>
#include <tests/released/release.hpp>

using namespace released_test;

TEST_CASE("the state of a release keeps all spares until its user sets a budget and all nodes are upgraded") {
    for (const release& from : releases()) {
        INFO(from.directory.string());
        cluster c;
        c.program.fill(from.program());
        c.start();
        const auto upgrade = [&c](std::size_t id, const arguments& options) {
            CHECK(c.node[id]->end(SIGTERM).code == 0);
            c.program[id] = LOCKSTEP_PROGRAM;
            c.options[id] = options;
            c.start(id);
            c.settle();
        };
        const auto shows = [&c](std::size_t id, const std::string& part) {
            return within(seconds(30), [&] { return mentions(c.status(id), part); });
        };
        c.write(1, "film", std::string(2 << 20, 'f'));
        upgrade(1, {"--spare-max", "0"});
        upgrade(2, {});
        CHECK(shows(1, "--spare-max waits for node 3 to be upgraded"));
        CHECK(shows(1, R"("spare_max":null,"thin_files":0)"));

        upgrade(3, {});
        CHECK(shows(1, R"("spare_max":0,"thin_files":1)"));
        CHECK(shows(2, R"("spare_max":null,"thin_files":0)"));

        c.node[1]->end(SIGTERM);
        c.program[1] = from.program();
        c.options[1] = {};
        c.start(1);
        check_refused(c.node[1]->wait(), {"identity"});
    }
}
