// The program of the tutorial in docs/library.md, run as the page says.
#include <tests/program/process.hpp>

#include <list>
#include <set>

using namespace program_test;

TEST_CASE("the tutorial's nodes each deposit once, and two of them go on after a restart") {
    scratch s;
    const arguments addresses{free_address(), free_address(), free_address()};
    const auto printed_by = [&](const arguments& ids) {
        std::list<process> nodes;
        for (const std::string& id : ids)
            nodes.emplace_back(s, arguments{id, addresses[0], addresses[1], addresses[2]},
                               arguments{"env", "-C", s.path.string()}, LOCKSTEP_BANK);
        for (const process& node : nodes) REQUIRE(within(seconds(60), [&] { return !node.said().empty(); }));
        std::set<std::string> lines;
        for (process& node : nodes) {
            const outcome o = node.end(SIGINT);
            CHECK(o.code == 0);
            lines.insert(o.out);
        }
        return lines;
    };
    CHECK(printed_by({"1", "2", "3"}) == std::set<std::string>{"alice has 10\n", "alice has 20\n", "alice has 30\n"});
    CHECK(printed_by({"1", "3"}) == std::set<std::string>{"alice has 40\n", "alice has 50\n"});
}

TEST_CASE("the tutorial's program names a wrong argument") {
    scratch s;
    const auto refusal = [&](const arguments& given) {
        const outcome o = process(s, given, {"env", "-C", s.path.string()}, LOCKSTEP_BANK).wait();
        CHECK(o.code == 1);
        return o.err;
    };
    CHECK(refusal({}).starts_with("usage"));
    CHECK(refusal({"2", free_address()}).starts_with("usage"));
    CHECK(refusal({"1", "nowhere"}).starts_with("founders: "));
}
