// Tests which nodes store files once after an upgrade.
#include <tests/program/machine.hpp>
#include <tests/released/release.hpp>

using namespace released_test;

namespace {

bool shows(const cluster& c, std::size_t id, const std::string& part) {
    return within(seconds(30), [&] { return mentions(c.status(id), part); });
}

}  // namespace

TEST_CASE("the state of a release keeps all spares until its user sets a budget") {
    for (const release& from : releases(version_0_1, version_0_3)) {
        INFO(from.directory.string());
        cluster c;
        c.program.fill(from.program());
        c.start();
        c.write(1, "film", std::string(2 << 20, 'f'));
        c.settle();
        c.options[1] = {"--spare-max", "0"};
        upgrade_at_once(c);
        c.settle();
        CHECK(shows(c, 1, R"("spare_max":0,"thin_files":1)"));
        CHECK(shows(c, 2, R"("spare_max":null,"thin_files":0)"));
    }
}

TEST_CASE("a file that a release stored once survives the upgrade") {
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

        c.options.fill({"--spare-max", "0"});
        upgrade_at_once(c);
        c.settle();
        for (std::size_t id : {1u, 2u, 3u}) {
            CHECK(shows(c, id, stored_once));
            const bool is_film_whole = text_of(c.dir[id] / "film") == film;  // too large for Catch to print
            CHECK(is_film_whole);
        }
    }
}
