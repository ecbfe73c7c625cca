#include <sim/core/seed_range.hpp>

#include <sim/core/simulation.hpp>
#include <tests/catch.hpp>

#include <string>
#include <string_view>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

/// Decides a range that begins at seed 10. Each letter is a run that has met, missed or violated: `+`, `-` or `!`.
seed_range decided(std::string_view runs, seed_range::extent how_far) {
    scenario s;
    s.seed = 10;
    s.more_seeds = runs.size() - 1;
    seed_range seeds(s, how_far);
    while (!seeds.is_decided()) {
        const char run = runs.at(seeds.next().seed - s.seed);
        run_result r;
        if (run == '-') r.outcome = {exit_class::liveness, "expected: x", "cluster", "expected: x"};
        if (run == '!') r.outcome = {exit_class::liveness, "not settled", "cluster", "not settled"};
        seeds.add(r);
    }
    return seeds;
}

failure outcome_of_lines(const std::string& lines) {
    const auto read = parse_scenario("scenario 1\nquiet\nfaulty 3s\nat 2s edit 1 n1 write a 10\n" + lines);
    INFO(read.wrong);
    REQUIRE(read.wrong.empty());
    CHECK(parse_scenario(to_text(read.what)).what.expected == read.what.expected);
    return simulate(read.what).outcome;
}

}  // namespace

TEST_CASE("a range of seeds passes at the first seed that meets its expectations") {
    const seed_range seeds = decided("--+!", seed_range::extent::until_met);
    CHECK(seeds.result().outcome.what == exit_class::passed);
    CHECK(seeds.seed() == 12);
    CHECK(seeds.runs() == 3);
    CHECK(decided("-+-+-", seed_range::extent::whole).seed() == 11);
    CHECK(decided("-+-+-", seed_range::extent::whole).met() == 2);
}

TEST_CASE("a range of seeds fails if any of its runs fails a checker") {
    CHECK(decided("-!+", seed_range::extent::until_met).result().outcome.text == "not settled");
    const seed_range seeds = decided("+-!+", seed_range::extent::whole);
    CHECK(seeds.result().outcome.text == "not settled");
    CHECK(seeds.seed() == 12);
}

TEST_CASE("a range of seeds fails if no seed meets its expectations") {
    CHECK(decided("---", seed_range::extent::until_met).result().outcome.text ==
          "expected: x; none of 3 seeds meets all expectations");
    CHECK(decided("-", seed_range::extent::until_met).result().outcome.text == "expected: x");
}

TEST_CASE("a missed expectation hides no later failure of its run") {
    CHECK(is_missed_expectation(outcome_of_lines("at 1s expect 2 has a")));
    CHECK(outcome_of_lines("calm 1ms\nat 1s expect 2 has a").kind.starts_with("not settled"));
}

TEST_CASE("a requirement fails exactly the runs that meet their expectations") {
    CHECK(outcome_of_lines("at 3s expect 1 has a\nat 3s require 2 has a").what == exit_class::passed);
    const failure broken = outcome_of_lines("at 3s expect 1 has a\nat 1s require 2 has a");
    CHECK(broken.text == "required at 1s: 2 has a");
    CHECK(!is_missed_expectation(broken));
    CHECK(is_missed_expectation(outcome_of_lines("at 3s expect 1 has b\nrequire events 1")));
}

TEST_CASE("a scenario names one seed or one range") {
    const scenario read = parse_scenario(to_text(parse_scenario("scenario 1\nseeds 5..9").what)).what;
    CHECK(read.seed == 5);
    CHECK(read.more_seeds == 4);
    for (const char* wrong : {"", "5", "9..5", "5..", "..9", "5...9", "0..1000000", "5..9 3", "5..9\nseed 5"}) {
        CAPTURE(wrong);
        CHECK(parse_scenario(std::string("scenario 1\nseeds ") + wrong).wrong.starts_with("line 2: "));
    }
}
