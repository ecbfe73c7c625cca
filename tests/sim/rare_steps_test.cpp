// Tests the faults that choose their own moments.
#include <tests/catch.hpp>

#include <sim/core/simulation.hpp>
#include <sim/faults/call_faults.hpp>
#include <sim/folder/checkers/final_syncs.hpp>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

run_result run_edits_with(const std::string& faults) {
    std::string text = "scenario 1\nquiet\nfaulty 8s\n" + faults + "\n";
    for (const std::string n : {"2", "3", "4", "5", "6"}) text += "at " + n + "s edit 1 n" + n + " save f 100\n";
    const parsed_scenario read = parse_scenario(text);
    REQUIRE(read.wrong.empty());
    run_result r = simulate(read.what, {});
    CHECK(r.outcome.text.empty());
    return r;
}

}  // namespace

TEST_CASE("a step that is a thousand times as frequent is chosen less than ten times as often") {
    std::uint64_t rare = 0, frequent = 0;
    for (std::uint64_t seed = 0; seed < 200; ++seed) {
        rare_steps steps{random_generator(seed)};
        for (int visit = 0; visit < 1000; ++visit) frequent += steps.chooses(1, 2);
        rare += steps.chooses(2, 2);
    }
    CHECK(frequent > rare);
    CHECK(frequent < 10 * rare);
}

TEST_CASE("a step with three visits is chosen early in most runs, and a frequent one less than twice in each") {
    std::uint64_t rare = 0, frequent = 0;
    for (std::uint64_t seed = 0; seed < 200; ++seed) {
        rare_steps steps{random_generator(seed)};
        for (int visit = 0; visit < 1000; ++visit) frequent += steps.chooses_early(1, 2);
        for (int visit = 0; visit < 3; ++visit) rare += steps.chooses_early(2, 2);
    }
    CHECK(rare > 150);
    CHECK(frequent < 400);
}

TEST_CASE("the class of a file has no numbers, hashes or names of users") {
    CHECK(class_of_file("/state/chunks/0000001f.pack", "/state") == "/state/chunks/.pack");
    CHECK(class_of_file("/data/.lockstep/staging/new-17-0-old", "/state") == "/data/.lockstep/staging/new---old");
    CHECK(class_of_file("/data/.lockstep/aside/notes", "/state") == "/data/.lockstep/aside");
    CHECK(class_of_file("/data/notes", "/state").empty());
}

TEST_CASE("calls of each kind fail, and crashes follow") {
    const run_result r = run_edits_with("at 0s fail-calls by " + std::to_string(GENERATE(0, 1, 2, 3)) + " for 8s");
    CHECK(count_of(r.faults, fault_kind::fail_calls) > 0);
    CHECK(count_of(r.faults, fault_kind::crash) > 0);
}

TEST_CASE("steps are hit only while the fault lasts") {
    const fault_kind kind = GENERATE(fault_kind::crash_in_calls, fault_kind::break_links);
    const std::string name(fault_grammars[static_cast<std::size_t>(kind)].name);
    CHECK(count_of(run_edits_with("at 0s " + name + " for 8s").faults, kind) > 0);
    CHECK(count_of(run_edits_with("at 1s " + name + " for 1ns").faults, kind) == 0);
}

TEST_CASE("a stop waits for a rare moment, and a crash for the next start") {
    const std::string moment = GENERATE("rare_call", "rare_message", "rare_probe");
    const run_result r = run_edits_with("at 1.9s when meets " + moment + " hand-over it for 10ms\n" +
                                        "at 1.9s when meets start crash it power down 10ms");
    CHECK(count_of(r.faults, fault_kind::hand_over) == 1);
    CHECK(count_of(r.faults, fault_kind::crash) == 1);
}

TEST_CASE("a failed sync of a user's file must end the process") {
    world w(1);
    links cables(w);
    sim_network network(w, cables);
    machine box(w, cables, network, nullptr, node_id(1));
    box.set_state("/state");
    const fault_log faults(w);
    final_syncs syncs(w, faults);
    syncs.watch(box);
    box.set_program([](node_system&) { return std::make_shared<int>(0); });
    box.set_call_faults([](const pending_call& call) {
        return call.kind == fs_call::sync_file ? make_error_code(errc::io_error) : error_code();
    });
    REQUIRE(box.start());
    {
        auto& fs = box.system()->file_system;
        auto top = fs.open_directory("/");
        REQUIRE(fs.make_directory(*top, "data", 0755));
        auto data = fs.open_directory("/data");
        auto file = fs.open_file(*data, "f", open_mode::create_or_open, 0644);
        REQUIRE_FALSE(fs.sync_file(*file));
    }
    const bool stops = GENERATE(false, true);
    if (stops) box.crash(crash_kind::process);
    w.after(std::chrono::seconds(1), trace_kind::user, nullptr, 0, [] {});
    w.run_until(w.now() + std::chrono::seconds(2));
    REQUIRE(w.failed().has_value() == !stops);
    if (stops) return;
    CHECK(w.failed()->checker == "final_syncs");
}
