// Tests the checker of arrival times, the delays that it is run with, and the drawn runs that use it.
#include <tests/catch.hpp>

#include <sim/all/everyday_edits.hpp>
#include <sim/core/simulation.hpp>

#include <string>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

failure outcome_with_arrival_limit(const std::string& lines) {
    const parsed_scenario read = parse_scenario("scenario 1\nquiet\nfaulty 8s\nset arrive-within 200ms\n"
                                                "at 0.4s campaign 1\nat 3s edit 2 n1 write f 100\n" +
                                                lines + "\n");
    REQUIRE(read.wrong.empty());
    return simulate(read.what, {}).outcome;
}

}  // namespace

TEST_CASE("each kind of edit is late if one disk lacks it") {
    const std::string edit = GENERATE("write g 10", "patch f", "move f g", "remove f", "chmod f 600", "touch f");
    const std::string line = "at 5s edit 2 n2 " + edit;
    INFO(line);
    CHECK(outcome_with_arrival_limit(line).text.empty());
    const failure late = outcome_with_arrival_limit("at 4s crash 3 process down 2s\n" + line);
    CHECK(late.checker == "prompt_arrival");
}

TEST_CASE("a renamed directory is late if one disk lacks a file in it") {
    const std::string lines = "at 3.5s edit 2 n2 mkdir d\nat 5s edit 2 n3 detour d/g held 5ms";
    CHECK(outcome_with_arrival_limit(lines).text.empty());
    CHECK(outcome_with_arrival_limit("at 4s crash 3 process down 2s\n" + lines).checker == "prompt_arrival");
}

TEST_CASE("bulk work and open files are never late") {
    CHECK(outcome_with_arrival_limit("at 4s crash 3 process down 2s\nat 5s edit 2 n2 mkdir bulk").text.empty());
    CHECK(outcome_with_arrival_limit("at 4s edit 2 n2 write f 10 held 400ms").text.empty());
}

TEST_CASE("slow closes and slow calls delay an edit") {
    std::string lines = GENERATE("set close-time 500ms", "set call-time 10ms");
    for (const std::string n : {"2", "3", "4", "5", "6"}) lines += "\nat 5s edit 2 n" + n + " write f" + n + " 10";
    CHECK(outcome_with_arrival_limit(lines).checker == "prompt_arrival");
}

TEST_CASE("everyday edits arrive in time") {
    for (std::uint64_t seed = 0; seed < 5; ++seed) CHECK(simulate(draw_edits_at_rest(seed), {}).outcome.text.empty());
    CHECK(simulate(draw_edits_beside_burst(0), {}).outcome.text.empty());
}
