// Tests the record of the faults that struck, the lines that it writes, and the shrinking that begins with them.
#include <tests/catch.hpp>

#include <sim/commands/isolated_run.hpp>
#include <sim/commands/reductions.hpp>
#include <sim/commands/shrink_search.hpp>
#include <sim/core/shrink.hpp>
#include <sim/core/simulation.hpp>

#include <lockstep/base/assert.hpp>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <vector>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

scenario scenario_of_text(const std::string& text) {
    const parsed_scenario read = parse_scenario(text);
    INFO(text);
    REQUIRE(read.wrong.empty());
    return read.what;
}

scenario saves_with(const std::string& lines) {
    std::string text = "scenario 1\nquiet\nfaulty 6s\n" + lines + "\n";
    for (const std::string n : {"2", "3", "4", "5"}) text += "at " + n + "s edit 1 n" + n + " save f 100\n";
    return scenario_of_text(text);
}

bool leaves_nothing_to_chance(const fault& f) {
    const bool draws_hits = (hits_rare_steps(f.kind) || f.call != 0) && !f.step;
    const bool is_loop = f.kind == fault_kind::crash_loop || f.kind == fault_kind::stop_proposing;
    const bool seeks_node = f.who.leader || f.who.next || f.who.it || (f.when && f.cue_from.ids.empty());
    return !draws_hits && !is_loop && !seeks_node && !line_of(f).contains("rare_");
}

}  // namespace

TEST_CASE("the faults that struck repeat the run, and writing them down does not change it") {
    const std::string lines =
        GENERATE("at 0s fail-calls by 1 for 6s\nat 0s fail-calls by 0 for 6s", "at 0s fail-calls by 2 for 6s",
                 "at 0s crash-in-calls for 6s\nat 0s break-links for 6s",
                 "at 1.9s crash leader power call 7 down 30ms\nat 3s crash-loop next by 4 for 200ms\n"
                 "at 4s stop-proposing 1 by 2 for 100ms",
                 "at 1.9s when meets rare_call crash it power down 10ms\nat 2.9s when meets rare_message reset it\n"
                 "at 3.9s when meets rare_probe cut it | others for 1s",
                 "set spaced-faults yes\nat 0s crash-in-calls for 6s\nat 2s crash 2 power down 1s\nat 2.1s crash 2 "
                 "power down 1s");
    INFO(lines);
    const scenario drawn = saves_with("set overlapping-faults yes\n" + lines);
    scenario written = drawn;
    written.faults.clear();
    run_hooks hooks;
    hooks.struck = &written.faults;
    const run_result first = simulate(drawn, hooks);
    CHECK(first.trace_hash == simulate(drawn, {}).trace_hash);
    order_by_time(written.faults);
    INFO(to_text(written));
    CHECK(written.faults.size() >= 2);
    CHECK(std::ranges::all_of(written.faults, leaves_nothing_to_chance));
    CHECK(scenario_of_text(to_text(written)).faults == written.faults);

    // The trace hashes differ, since they include the events of the faults themselves.
    std::vector<fault> struck_again;
    hooks.struck = &struck_again;
    const run_result again = simulate(written, hooks);
    order_by_time(struck_again);
    CHECK(struck_again == written.faults);
    CHECK(again.committed == first.committed);
    CHECK(again.elections == first.elections);
    CHECK(again.probes == first.probes);
}

TEST_CASE("the faults that struck come back from a run that crashes") {
    std::vector<fault> struck;
    run_hooks hooks;
    hooks.struck = &struck;
    hooks.after_event = [](const ran_event& e) { LOCKSTEP_ASSERT(e.at < time_point(std::chrono::seconds(3))); };
    commands::isolated_runs runs(1);
    runs.start(saves_with("at 1s crash-loop 2 by 2 for 10ms\nat 4s pause 1 for 1s"), /*twice=*/false, hooks);
    std::optional<commands::finished_run> done;
    while (!done) done = runs.wait(100);
    CHECK(done->result.outcome.what == exit_class::crash);
    const std::vector<fault> faults = scenario_of_text(done->written_out).faults;
    REQUIRE(faults.size() == 2);
    CHECK(line_of(faults[0]) == "at 1s crash 2 process down 0.0001s");
}

TEST_CASE("the search for a smaller run begins with the single hits") {
    const scenario s = scenario_of_text(
        "scenario 1\nquiet\nnodes 1\nfaulty 1s\nset overlapping-faults yes\nat 0s fail-calls by 0 for 1s\n"
        "at 0s crash-in-calls for 1s\nat 0.4s expect 1 has never\n");
    const run_result failed = simulate(s, {});
    REQUIRE(failed.outcome.what != exit_class::passed);
    const auto written = commands::search_smaller({s, failed}, {1, 2, [] { return false; }});
    CHECK(written.what.calm == s.calm);
    CHECK(!written.what.faults.empty());
    CHECK(std::ranges::all_of(written.what.faults, leaves_nothing_to_chance));
}

TEST_CASE("shrinking keeps the promise by which a run is judged") {
    const std::string tier = GENERATE("set spaced-faults yes\n", "set overlapping-faults yes\n");
    scenario s = saves_with(tier + "set savers 2\nat 1s crash 1 power down 1s");
    CHECK(to_text(shrinker(s, [](const scenario&) { return true; }, 1000).run()).contains(tier));
    random_generator random(1);
    for (int tries = 0; tries < 300; ++tries) s = commands::draw_reduction(random, s);
    CHECK(to_text(s).contains(tier));
    CHECK(s.tuned.savers == 0);
}

TEST_CASE("removing a node removes the single hits that name it, and renumbers the others") {
    const scenario s = scenario_of_text(
        "scenario 1\nat 1s fail-call 1 call 1 write users with EIO\nat 2s break-link 2 > 1 delivery 1 of 8 in-frame\n"
        "at 3s reset 1 | 3\nat 4s when 3 meets start lose-events 3\n");
    const auto fails = [](const scenario& t) {
        CHECK(parse_scenario(to_text(t)).wrong.empty());
        return t.nodes >= 2 && std::ranges::contains(t.faults, fault_kind::lose_events, &fault::kind);
    };
    CHECK(to_text(shrinker(s, fails, 100).run()).ends_with("at 4s when 2 meets start lose-events 2\n"));
}

TEST_CASE("the line of a single hit is written as it was read") {
    const std::string line =
        GENERATE("at 1s fail-call 2 call 3 write users with ENOSPC after 0",
                 "at 1s fail-call 2 call 1 open_file /state/wal/wal-.log with EMFILE",
                 "at 1s crash 2 power-keeping-nothing call 1 sync_file users down 0.02s",
                 "at 1s crash 2 power-keeping-nothing down 1s",
                 "at 1s break-link 1 > 2 delivery 3 of 64 hanging for 0.5s", "at 1s when 2 meets call reset 2 | 3");
    CHECK(line_of(scenario_of_text("scenario 1\n" + line).faults.at(0)) == line);
}

TEST_CASE("a wrong line of a single hit is refused") {
    const auto [line, why] = GENERATE(table<std::string, std::string>({
        {"fail-call leader call 1 write users with EIO", "fail-call: want one node id"},
        {"fail-call 7 call 1 write users with EIO", "there is no such node"},
        {"fail-call 1 call 0 write users with EIO", "fail-call: want \"call\" and a number from 1 on"},
        {"fail-call 1 call 1 fsync users with EIO", "fail-call: want a kind of call"},
        {"fail-call 1 call 1 write /wal-1.log with EIO", "fail-call: want \"users\", or an absolute path"},
        {"fail-call 1 call 1 write users with EPERM", "fail-call: want \"with\" and EIO"},
        {"fail-call 1 call 1 rename users with EIO after 3", "fail-call: \"after\" wants a write"},
        {"crash 1 2 power call 1 write users down 1s", "crash: a kind of call needs one node id"},
        {"crash 1 power-keeping-nothing call 1 down 1s", "crash: power-keeping-nothing needs the kind of the call"},
        {"break-link 1 | 2 delivery 1 of 8 in-frame", "break-link: want two node ids"},
        {"break-link 1 > 2 delivery 1 of 8 hanging", "break-link: want \"for\" and a time"},
        {"reset 1 | leader", "reset: want one node id on each side"},
        {"when 7 meets start reset", "there is no such node"},
        {"when meets start fail-call 1 call 1 write users with EIO", "a fault cannot wait both for a cue and"},
    }));
    const std::string wrong = parse_scenario("scenario 1\nat 1s " + line).wrong;
    INFO(wrong);
    CHECK(wrong.starts_with("line 2: " + why));
}
