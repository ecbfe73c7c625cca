// Tests which nodes store files once after an upgrade, and that no release before 0.3 opens their states.
#include <tests/program/machine.hpp>
#include <tests/released/release.hpp>

using namespace released_test;

namespace {

void upgrade(cluster& c, std::size_t id, const arguments& options) {
    CHECK(c.node[id]->end(SIGTERM).code == 0);
    c.program[id] = LOCKSTEP_PROGRAM;
    c.options[id] = options;
    c.start(id);
    c.settle();
}

bool shows(const cluster& c, std::size_t id, const std::string& part) {
    return within(seconds(30), [&] { return mentions(c.status(id), part); });
}

}  // namespace

TEST_CASE("the state of a release keeps all spares until its user sets a budget and all nodes are upgraded") {
    for (const release& from : releases(version_0_1, version_0_3)) {
        INFO(from.directory.string());
        cluster c;
        c.program.fill(from.program());
        c.start();
        c.write(1, "film", std::string(2 << 20, 'f'));
        upgrade(c, 1, {"--spare-max", "0"});
        upgrade(c, 2, {});
        CHECK(shows(c, 1, "--spare-max waits for node 3 to be upgraded"));
        CHECK(shows(c, 1, R"("spare_max":null,"thin_files":0)"));

        upgrade(c, 3, {});
        CHECK(shows(c, 1, R"("spare_max":0,"thin_files":1)"));
        CHECK(shows(c, 2, R"("spare_max":null,"thin_files":0)"));

        c.node[1]->end(SIGTERM);
        c.program[1] = from.program();
        c.options[1] = {};
        c.start(1);
        check_refused(c.node[1]->wait(), {"identity"});
    }
}

TEST_CASE("a file that a release stored once survives the upgrade, and a budget does not wait for that release") {
    const std::string film(2 << 20, 'f'), stored_once = R"("spare_max":0,"thin_files":1)";
    for (const release& from : releases(version_0_3)) {
        INFO(from.directory.string());
        cluster c;
        c.program.fill(from.program());
        c.options[1] = {"--spare-max", "0"};
        c.start();
        c.write(1, "film", film);
        c.settle();
        REQUIRE(shows(c, 1, stored_once));

        for (std::size_t id : {1u, 2u, 3u}) {
            upgrade(c, id, {"--spare-max", "0"});
            CHECK(shows(c, id, stored_once));
            const bool is_film_whole = text_of(c.dir[id] / "film") == film;  // too large for Catch to print
            CHECK(is_film_whole);
        }
    }
}
