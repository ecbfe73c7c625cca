// Tests that spaced faults wait for a node's recovery.
#include <tests/catch.hpp>
#include <tests/sim/three_machines.hpp>

#include <sim/core/scenario.hpp>
#include <sim/faults/cued_faults.hpp>
#include <sim/faults/fault_plan.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

using namespace lockstep;
using namespace lockstep::sim;
using namespace std::chrono_literals;

namespace {

/// Node 1 syncs a directory every 5 ms. Its barriers take 300 ms, and every other one fails.
struct barrier_counting_node : sim::test::three_machines {
    barrier_counting_node(std::uint64_t seed, const std::string& lines, bool is_spaced) : three_machines(seed) {
        const parsed_scenario read = parse_scenario("scenario 1\n" + lines);
        REQUIRE(read.wrong.empty());
        fault_plan plan(w, cables, network, nullptr, {&box}, read.what.faults);
        probe_counter probes;
        cued_faults cues(w, read.what.faults, plan, probes);
        w.add_checker(cues);
        if (is_spaced) plan.spacing().space(box, [this](duration, auto done) { ask_barrier(std::move(done)); });
        box.set_watch([this](machine_event e) {
            if (e == machine_event::starts) sync_later();
            if (e != machine_event::ended) return;
            ++ends;
            early_ends += !std::exchange(has_recovered, false);
        });
        sync_later();
        plan.start(w.now() + 20s);
        w.run_until(w.now() + 21s);
    }

    void ask_barrier(std::function<void(bool)> done) {
        w.after(300ms, trace_kind::user, box.system()->who, 0, [this, done = std::move(done)] {
            const bool passes = ++barriers % 2 == 0;
            has_recovered = has_recovered || passes;
            done(passes);
        });
    }
    void sync_later() {
        w.after(5ms, trace_kind::user, box.system()->who, 0, [this] {
            sync_later();
            auto& fs = box.system()->file_system;
            if (auto top = fs.open_directory("/")) (void)fs.sync_directory(*top);
        });
    }

    machine& box = *boxes.at(node_id(1));
    bool has_recovered = true;
    int barriers = 0, ends = 0;
    int early_ends = 0;  ///< with no passed barrier since the last end
};

}  // namespace

TEST_CASE("with spaced faults, no process ends twice without a passed barrier between") {
    const std::string line =
        GENERATE("crash 1 power down 10ms", "crash 1 process call 3 down 10ms", "crash-loop 1 by 5 for 50ms",
                 "when meets call crash it power down 10ms", "crash 1 power call 2 sync_directory users down 10ms");
    const std::uint64_t seed = GENERATE(0u, 1u, 2u);
    INFO(line << ", seed " << seed);
    std::string lines = "at 0s crash-in-calls 1 for 20s\nat 0s fail-calls 1 by 0 for 20s\n";
    for (const std::string time : {"5s", "5.1s", "5.2s", "9s"}) lines += "at " + time + " " + line + "\n";
    const barrier_counting_node spaced(seed, lines, /*is_spaced=*/true);
    CHECK(spaced.ends >= 2);
    CHECK(spaced.early_ends == 0);
}

TEST_CASE("spaced faults are postponed, and others strike at their times") {
    const bool is_spaced = GENERATE(false, true);
    const barrier_counting_node node(0, "at 1s crash 1 power down 10ms\nat 1.1s crash 1 power down 10ms", is_spaced);
    CHECK(node.ends == 2);
    CHECK(node.early_ends == (is_spaced ? 0 : 1));
}
