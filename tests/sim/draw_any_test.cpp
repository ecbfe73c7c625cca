// Tests the runs of `lockstep-sim all`, their cues, and their reductions.
#include <tests/catch.hpp>

#include <sim/all/draw_any.hpp>
#include <sim/commands/reductions.hpp>
#include <sim/core/simulation.hpp>

#include <set>
#include <string>

using namespace lockstep;
using namespace lockstep::sim;

TEST_CASE("the seeds of all draw every workload, let the features meet, and can be saved") {
    std::set<workload_kind> workloads;
    int meetings = 0;
    for (std::uint64_t seed = 0; seed < 500; ++seed) {
        INFO(seed);
        const scenario s = draw_any(seed);
        const parsed_scenario read = parse_scenario(to_text(s));
        INFO(read.wrong);
        REQUIRE(read.wrong.empty());
        CHECK(read.what.faults == s.faults);
        CHECK(to_text(read.what) == to_text(s));
        workloads.insert(s.workload);
        const tunables& t = s.tuned;
        meetings += t.witnesses != 0 && t.readers != 0 && t.lock_users != 0 && has_budgets(t);
    }
    CHECK(workloads.size() == 6);
    CHECK(meetings > 0);
}

TEST_CASE("at least half of the runs of a directory have no overlapping faults") {
    int runs = 0, overlapping = 0;
    for (std::uint64_t seed = 0; seed < 500; ++seed) {
        const scenario s = draw_any(seed);
        if (s.workload != workload_kind::folder) continue;
        ++runs;
        overlapping += s.tuned.overlapping_faults;
    }
    CHECK(overlapping > 0);
    CHECK(2 * overlapping <= runs);
}

TEST_CASE("a fault strikes at its cue, and only then") {
    const auto [line, strikes] = GENERATE(table<std::string, bool>({{"at 2s when sends forwarded_proposal", true},
                                                                    {"at 2s when reaches proposal_forwarded", true},
                                                                    {"at 2s when sends prepare_query", true},
                                                                    {"at 2s when 2 sends forwarded_proposal", true},
                                                                    {"at 2s when 3 sends forwarded_proposal", false},
                                                                    {"at 5s when sends forwarded_proposal", false},
                                                                    {"at 2s when gets snapshot_offer", false}}));
    const parsed_scenario read = parse_scenario(
        "scenario 1\nquiet\nfaulty 7s\nset inline-max 50\nat 0.4s campaign 1\nat 3s edit 2 n1 write f 100\n" + line +
        " crash it process down 9s\nat 6s expect 2 " + (strikes ? "down\n" : "follows\n"));
    INFO(line);
    REQUIRE(read.wrong.empty());
    CHECK(simulate(read.what, {}).outcome.text.empty());
}

TEST_CASE("a wrong cue is refused") {
    CHECK(parse_scenario("scenario 1\nat 1s when sends letter reset\n").wrong ==
          "line 2: when: want sends MESSAGE, gets MESSAGE, reaches PROBE or meets MOMENT");
    CHECK(parse_scenario("scenario 1\nat 1s reset it\n").wrong == "line 2: \"it\" needs \"when\" before the fault");
}

TEST_CASE("reductions lead to the one step that matters") {
    scenario s = draw_scenario(1, {});
    const planned_edit needed = s.edits[s.edits.size() / 2];
    const auto is_needed = [&](const planned_edit& e) { return e.node == needed.node && e.number == needed.number; };
    random_generator random(1);
    for (int tries = 0; tries < 500; ++tries)
        if (scenario smaller = commands::draw_reduction(random, s); std::ranges::any_of(smaller.edits, is_needed))
            s = std::move(smaller);
    CHECK(commands::steps_of(s) == 1);
}
