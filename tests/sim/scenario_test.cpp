// Tests writing, parsing and shrinking scenarios.
#include <tests/catch.hpp>

#include <sim/all/draw_any.hpp>
#include <sim/core/shrink.hpp>
#include <sim/core/simulation.hpp>
#include <sim/faults/slow_links.hpp>
#include <sim/service/draw_service.hpp>

#include <algorithm>
#include <map>
#include <set>
#include <type_traits>

using namespace lockstep;
using namespace lockstep::sim;
using namespace std::chrono_literals;

TEST_CASE("durations survive a round trip through text, and invalid ones are refused") {
    for (const duration d :
         {duration(0), duration(1), duration(1'500'000'000), duration(20'000'000'001), duration(7'000)}) {
        duration read{};
        REQUIRE(parse_duration(sim::to_text(d), read));
        CHECK(read == d);
    }
    duration read{};
    CHECK(parse_duration("1.5ms", read));
    CHECK(read == 1'500us);
    CHECK(parse_duration("2000000001ns", read));
    CHECK(read == 2s + 1ns);
    for (const char* wrong : {"", "s", "5", "1.s", ".5s", "1.0000000001s", "0.5ns", "1e3s", "-1s", "9999999s"}) {
        INFO(wrong);
        CHECK(!parse_duration(wrong, read));
    }
}

TEST_CASE("a random scenario survives a round trip through text, and gives the same run") {
    for (std::uint64_t seed = 0; seed < 8; ++seed) {
        drawing how;
        how.faulty = 5s;
        how.swarm = seed % 2 == 0;
        const scenario drawn = draw_scenario(seed, how);
        const parsed_scenario read = parse_scenario(to_text(drawn));
        INFO("seed " << seed << "\n" << to_text(drawn));
        REQUIRE(read.wrong == "");
        CHECK(to_text(read.what) == to_text(drawn));
        CHECK(read.what.faults == drawn.faults);
        CHECK(read.what.edits == drawn.edits);
        if (seed < 3) CHECK(simulate(read.what).trace_hash == simulate(drawn).trace_hash);
    }
}

TEST_CASE("drawn changes of members use every kind, and survive a round trip through text") {
    std::set<fault_kind> kinds;
    for (std::uint64_t seed = 0; seed < 20; ++seed) {
        const scenario drawn = draw_scenario(seed, {.members = true});
        const parsed_scenario read = parse_scenario(to_text(drawn));
        INFO("seed " << seed);
        REQUIRE(read.wrong == "");
        CHECK(read.what.keys == drawn.keys);
        CHECK(read.what.faults == drawn.faults);
        for (const fault& f : drawn.faults) kinds.insert(f.kind);
    }
    for (auto k = static_cast<std::size_t>(fault_kind::invite); k < static_cast<std::size_t>(fault_kind::promote); ++k)
        CHECK(kinds.contains(static_cast<fault_kind>(k)));
}

TEST_CASE("disabling one kind of fault does not change the faults of other kinds") {
    const world w(3);
    fault_rates rates;
    const auto all = fault_drawer(w, 3, 60s, rates).draw();
    rates.crash_every = duration::zero();
    auto others = all;
    std::erase_if(others, [](const fault& f) { return f.kind == fault_kind::crash; });
    REQUIRE(others.size() < all.size());
    CHECK(fault_drawer(w, 3, 60s, rates).draw() == others);
}

TEST_CASE("an invalid scenario is refused with the line number") {
    const std::pair<const char*, const char*> cases[] = {
        {"", "line 1: \"scenario 1\" expected"},
        {"seed 1", "line 1: \"scenario 1\" expected"},
        {"scenario 2", "line 1: scenario 2: this program reads version 1"},
        {"scenario 1\n\nnodes 10", "line 3: nodes 10: bad value"},
        {"scenario 1\nfaulty 3", "line 2: faulty 3: bad value"},
        {"scenario 1\nseed 1 2", "line 2: \"2\" is unexpected here"},
        {"scenario 1\nhope 1", "line 2: \"hope\" is not a known keyword"},
        {"scenario 1\nset hope 1", "line 2: unknown setting \"hope\""},
        {"scenario 1\nset depth 99", "line 2: set depth 99: want 1 to 6"},
        {"scenario 1\nset depth deep", "line 2: set depth deep: want 1 to 6"},
        {"scenario 1\nset heartbeat 999s", "line 2: set heartbeat 999s: want 0.02s to 0.2s"},
        {"scenario 1\nset polling maybe", "line 2: set polling maybe: want yes or no"},
        {"scenario 1\nset lost-one-in 1", "line 2: set lost-one-in 1: want 20 to 2000, or 0"},
        {"scenario 1\nset slow-one-in 2001", "line 2: set slow-one-in 2001: want 0 to 2000"},
        {"scenario 1\nset lease-drift 1", "line 2: set lease-drift 1: want 1000 to 400000, or 0"},
        {"scenario 1\nset rescan-interval 1s", "line 2: set rescan-interval 1s: want 2s to 60s, or 0s"},
        {"scenario 1\nat soon reset", "line 2: at soon: want a time such as 1.5s"},
        {"scenario 1\nat 1s flood", "line 2: \"flood\" is not a known fault or action"},
        {"scenario 1\nat 1s crash 1 power", "line 2: crash: want \"down\" and a time"},
        {"scenario 1\nat 1s crash 1 slowly down 1s", "line 2: crash: want process or power"},
        {"scenario 1\nat 1s crash power down 1s", "line 2: the fault needs a target, such as a node id or \"leader\""},
        {"scenario 1\nat 1s cut 1 | for 1s", "line 2: cut: want two sides, with | or > between them"},
        {"scenario 1\nat 1s cut others | others for 1s", "line 2: cut: only one side can be \"others\""},
        {"scenario 1\nat 1s pause 1", "line 2: pause: want \"for\" and a time"},
        {"scenario 1\nat 1s drift 1 by much", "line 2: drift: want \"by\" and a number"},
        {"scenario 1\nat 1s crash 4 power down 1s", "line 2: there is no such node"},
        {"scenario 1\nat 1s edit 1 7", "line 2: edit: want a node id and an edit number, such as 1 n7"},
        {"scenario 1\nat 1s edit 0 n7", "line 2: there is no such node"},
        {"scenario 1\nnodes 3\nnodes 5", "line 3: nodes is given twice"},
        {"scenario 1\nquiet\nset depth 2\nset names 2\nset depth 3", "line 5: depth is set twice"},
        {"scenario 1\nat 1s crash 1 power call 0 down 1s", "line 2: crash: calls are counted from 1"},
        {"scenario 1\nat 1s cut 1 | 1 for 1s", "line 2: cut: both sides are the same node"},
        {"scenario 1\nat 1s invite", "line 2: this fault needs the line \"keys\" or \"founders\""},
        {"scenario 1\nfounders 4", "line 2: founders: more than there are nodes"},
        {"scenario 1\nkeys\nat 1s come-back 2", "line 3: come-back takes no target"},
        {"scenario 1\nkeys\nat 1s intrude by 4", "line 3: intrude: want a number from 0 to 3"},
        {"scenario 1\nkeys\nworkload consensus", "line 2: keys: not available with \"workload consensus\""},
        {"scenario 1\nwithout", "line 2: without: want node ids"},
        {"scenario 1\nwithout 1 2", "line 2: without: the remaining nodes are not a majority"},
        {"scenario 1\nwithout 4 down", "line 2: there is no such node"},
        {"scenario 1\nat 1s ask 1 o1", "line 2: client operations need \"workload consensus\" or \"workload machine\""},
        {"scenario 1\nat 1s expect 1 has", "line 2: expect has: want a path below the directory"},
        {"scenario 1\nat 1s expect 1 has ../a", "line 2: expect has: want a path below the directory"},
        {"scenario 1\nworkload consensus\nat 1s expect 1 has a",
         "line 3: expect has: not available with \"workload consensus\""},
        {"scenario 1\nat 141s expect 1 leads", "line 2: expect: the time must not exceed \"faulty\" plus \"calm\""},
    };
    for (const auto& [text, wrong] : cases) {
        INFO(text);
        CHECK(parse_scenario(text).wrong == wrong);
    }
}

TEST_CASE("every tunable can be set to its default value") {
    const auto text = [](const auto& value) {
        using type = std::remove_cvref_t<decltype(value)>;
        if constexpr (std::is_same_v<type, duration>) return sim::to_text(value);
        else if constexpr (std::is_same_v<type, bool>) return std::string(value ? "yes" : "no");
        else return std::to_string(value);
    };
    const std::string nothing = "scenario 1\nkeys\n", all_of_it = to_text(parse_scenario(nothing).what);
    const tunables usual;
    for_each_tunable(usual, [&](std::string_view name, const auto& value, auto, auto) {
        const parsed_scenario read = parse_scenario(nothing + "set " + std::string(name) + " " + text(value));
        CHECK(read.wrong == "");
        CHECK(to_text(read.what) == all_of_it);
    });
}

TEST_CASE("drawn runs vary every tunable, up to production sizes") {
    std::map<std::string, std::string> usual;
    std::set<std::string> varied;
    const auto text = [](const auto& value) {
        if constexpr (std::is_same_v<std::remove_cvref_t<decltype(value)>, duration>) return sim::to_text(value);
        else return std::to_string(value);
    };
    const tunables first;
    for_each_tunable(
        first, [&](std::string_view name, const auto& value, auto, auto) { usual[std::string(name)] = text(value); });
    drawing how;
    how.swarm = true;
    how.faulty = 1s;
    std::uint64_t largest_pack = 0, largest_wait = 0;
    for (std::uint64_t seed = 0; seed < 300; ++seed) {
        const tunables t = draw_scenario(seed, how).tuned;
        for_each_tunable(t, [&](std::string_view name, const auto& value, auto, auto) {
            if (text(value) != usual[std::string(name)]) varied.emplace(name);
        });
        if (t.node.pack_bytes != first.node.pack_bytes) largest_pack = std::max(largest_pack, t.node.pack_bytes);
        if (t.node.collect_after_bytes != first.node.collect_after_bytes)
            largest_wait = std::max(largest_wait, t.node.collect_after_bytes);
    }
    how.workload = workload_kind::machine;
    for (std::uint64_t seed = 0; seed < 20; ++seed) {
        const tunables t = draw_scenario(seed, how).tuned;
        if (t.sessions_max != first.sessions_max) varied.emplace("sessions-max");
        if (t.machine_flaw != first.machine_flaw) varied.emplace("machine-flaw");
        if (t.machine_has_time) varied.emplace("machine-has-time");
        if (t.machine_on_disk) varied.emplace("machine-on-disk");
        if (t.runtime.lends_loop) varied.emplace("on-loop");
        if (draw_service_scenario(seed, {}).tuned.lost_answers_one_in != 0) varied.emplace("lost-answers");
    }
    how.workload = workload_kind::groups;
    for (std::uint64_t seed = 0; seed < 20; ++seed) {
        const tunables t = draw_scenario(seed, how).tuned;
        for_each_tunable(t, [&](std::string_view name, const auto& value, auto, auto) {
            if (name.starts_with("host-") && text(value) != usual[std::string(name)]) varied.emplace(name);
        });
    }
    for (std::uint64_t seed = 0; seed < 2000; ++seed) {
        const tunables t = draw_any(seed).tuned;
        if (t.failover_within != first.failover_within) varied.emplace("failover-within");
        if (t.lock_work != first.lock_work) varied.emplace("lock-work");
        if (t.lock_start != first.lock_start) varied.emplace("lock-start");
        if (t.lock_ttl != first.lock_ttl) varied.emplace("lock-ttl");
        if (t.commit_within != first.commit_within) varied.emplace("commit-within");
        if (t.arrive_within != first.arrive_within) varied.emplace("arrive-within");
        if (t.arrive_in_order) varied.emplace("arrive-in-order");
        if (t.parts != 0) varied.emplace("parts");
        if (t.takers != 0) varied.emplace("takers");
        if (t.rewinds) varied.emplace("rewinds");
        if (t.single_copies) varied.emplace("single-copies");
        if (t.runtime.slow_lane != 0) varied.emplace("slow-lane");
        if (t.close_time_max != first.close_time_max) varied.emplace("close-time");
        if (t.runtime.call_time != first.runtime.call_time) varied.emplace("call-time");
        if (t.preferred_leader != 0) varied.emplace("preferred-leader");
        if (t.rival_leader != 0) varied.emplace("rival-leader");
        if (t.servers.any())
            for_each_tunable(t, [&](std::string_view name, const auto& value, auto, auto) {
                if (text(value) != usual[std::string(name)]) varied.emplace(name);
            });
        if (t.network.behind_firewall != 0) varied.emplace("behind-firewall");
        if (t.certificates) varied.emplace("certificates");
        if (t.unstamped_disks != 0) varied.emplace("unstamped-disks");
    }
    varied.emplace("behind-proxy");  // only scenarios set it
    for (const auto& [name, value] : usual) {
        INFO(name);
        CHECK(varied.contains(name));
    }
    CHECK(largest_pack > 16u << 20);
    CHECK(largest_wait > 64u << 20);
    for (const char* name : {"frame-queue-bytes", "frame-bulk-queue-bytes", "dial-interval", "frames-in-order",
                             "event-read", "refused-after"})
        CHECK(usual.contains(name));
}

TEST_CASE("some swarm seeds have slow links with faults, and some without") {
    drawing how;
    how.swarm = true;
    std::set<bool> only_slow;
    for (std::uint64_t seed = 0; seed < 100; ++seed) {
        const scenario s = draw_scenario(seed, how);
        if (s.tuned.links.round_trip == duration::zero()) continue;
        only_slow.insert(is_only_slow(s));
        CHECK(to_text(parse_scenario(to_text(s)).what) == to_text(s));
    }
    CHECK(only_slow.size() == 2);
}

TEST_CASE("faults, edits and operations after the fault period are refused") {
    const std::string late = ": the time must be before the end of the fault period, which \"faulty\" sets";
    CHECK(parse_scenario("scenario 1\nat 20s pause 1 for 1s\n").wrong == "line 2" + late);
    CHECK(parse_scenario("scenario 1\nat 19.9s pause 1 for 1s\n").wrong == "");
    CHECK(parse_scenario("scenario 1\nat 9s reset\nat 10s edit 1 n7\nfaulty 10s\n").wrong == "line 3" + late);
    CHECK(parse_scenario("scenario 1\nworkload consensus\nat 20s read 1 o7\n").wrong == "line 3" + late);
    CHECK(parse_scenario("scenario 1\nat 25s expect 1 leads\n").wrong == "");  // expectations may come later
}

TEST_CASE("a fault with an ineffective or impossible parameter is refused") {
    const std::pair<const char*, const char*> cases[] = {
        {"slow 1 by 0 for 1s", "slow: want a number from 2 to 1000"},
        {"slow 1 by 1000000000 for 1s", "slow: want a number from 2 to 1000"},
        {"slow-disk 1 by 1 for 1s", "slow-disk: want a number from 2 to 1000"},
        {"full 1 by -5 for 1s", "full: want a number from 0 to 4294967296"},
        {"rot-reads 1 by 0 for 1s", "rot-reads: want a number from 1 to 1000000"},
        {"root-gone 1 by 5 for 1s", "root-gone: want a number from 0 to 1"},
        {"drift 1 by -1000000", "drift: want a number from -500000 to 500000"},
        {"step-clock 1 by 9000000000000000000",
         "step-clock: want a number from -31622400000000000 to 31622400000000000"},
        {"crash-loop 1 by 1000000 for 1s", "crash-loop: want a number from 1 to 100"},
        {"rot 1 by 0", "rot: want a number from 1 to 9223372036854775807"},
        {"fail-sync 1 by 0", "fail-sync: want a number from 1 to 1000000"},
        {"pause 1 for 0s", "pause: want \"for\" and a time"},
        {"cut 1 | 2 for 0s", "cut: want \"for\" and a time"},
    };
    for (const auto& [text, wrong] : cases) {
        INFO(text);
        CHECK(parse_scenario("scenario 1\nat 1s " + std::string(text)).wrong == "line 2: " + std::string(wrong));
    }
    CHECK(
        parse_scenario("scenario 1\nat 1s drift 1 by -500000\nat 1s wipe 1 for 0s\nat 1s full 1 by 0 for 1ns").wrong ==
        "");
}

TEST_CASE("folder faults and edits are refused in the consensus workload") {
    for (const char* text : {"rot 1 by 1", "wipe 1 for 1s", "older 1 for 1s", "root-gone 1 by 0 for 1s",
                             "deny 1 by 0 for 1s", "lose-events 1"})
        CHECK(parse_scenario("scenario 1\nworkload consensus\nat 1s " + std::string(text)).wrong ==
              "line 3: this fault is not available with \"workload consensus\"");
    CHECK(parse_scenario("scenario 1\nworkload consensus\nat 1s edit 1 n1").wrong ==
          "line 3: edit: not available with \"workload consensus\"");
}

TEST_CASE("a scenario with comments runs its edits and faults") {
    const auto read = parse_scenario("# a leader goes\nscenario 1\nseed 7\nfaulty 4s\n"
                                     "at 1s edit 1 n1   # somebody edits\nat 2s crash leader process down 500ms\n"
                                     "at 3s cut 1 | others for 200ms\n");
    REQUIRE(read.wrong == "");
    const run_result result = simulate(read.what);
    CHECK(result.outcome.text == "");
    CHECK(result.edits == 1);
    CHECK(count_of(result.faults, fault_kind::crash) == 1);
    CHECK(count_of(result.faults, fault_kind::cut) == 1);
    CHECK(result.committed > 0);
}

TEST_CASE("shrinking keeps what a failure needs, and nothing else") {
    drawing how;
    how.nodes = 5;
    scenario first = draw_scenario(11, how);
    first.tuned.spaced_faults = first.tuned.overlapping_faults = false;  // the shrinker would keep these
    REQUIRE(first.faults.size() > 10);
    REQUIRE(first.edits.size() > 100);
    const fault needed = first.faults[first.faults.size() / 2];
    std::vector<planned_edit> edits;
    for (const planned_edit& e : first.edits)
        if (e.node == node_id(1) && (e.number == 3 || e.number == 40)) edits.push_back(e);
    REQUIRE(edits.size() == 2);
    std::uint64_t runs = 0;
    const auto fails = [&](const scenario& s) {
        ++runs;
        const auto has = [](const auto& list, const auto& item) {
            return std::find(list.begin(), list.end(), item) != list.end();
        };
        return s.nodes >= 3 && has(s.edits, edits[0]) && has(s.edits, edits[1]) &&
               (has(s.faults, needed) || s.nodes < 5);
    };
    const scenario small = shrinker(first, fails, 5000).run();
    CHECK(small.nodes == 3);
    CHECK(small.edits == edits);
    CHECK(small.faults.empty());
    CHECK(to_text(small).find("\nset ") == std::string::npos);
    CHECK(runs < 1000);

    runs = 0;
    shrinker(first, fails, 10).run();
    CHECK(runs == 10);
}

TEST_CASE("shrinking can remove any node, and renumbers references to the others") {
    const auto read = parse_scenario(
        "scenario 1\nworkload consensus\nnodes 5\nwithout 1 4 down\nidle 10s\nat 1s pause 2 for 1s\nat 2s cut 1 4 | 3 "
        "5 for 1s\nat 3s pause 4 for 1s\n"
        "at 4s ask 3 o1\nat 5s ask 4 o2\nat 6s expect 4 follows\nat 6s expect 3 follows\nat 7s expect o2 answered\n");
    REQUIRE(read.wrong == "");
    const scenario small = shrinker(
                               read.what,
                               [](const scenario& s) {
                                   const auto cut = std::ranges::find(s.faults, fault_kind::cut, &fault::kind);
                                   return s.nodes >= 3 && cut != s.faults.end() &&
                                          std::ranges::find(s.operations, std::uint64_t{2},
                                                            &planned_operation::number) != s.operations.end();
                               },
                               1000)
                               .run();
    CHECK(to_text(small) ==
          "scenario 1\nworkload consensus\nseed 0\nnodes 3\nfaulty 20s\ncalm 120s\nat 2s cut 1 3 | 2 for 1s\n"
          "at 5s ask 3 o2\nat 6s expect 3 follows\nat 6s expect 2 follows\nat 7s expect o2 answered\n");
}

TEST_CASE("shrinking keeps the final phase that a failure needs") {
    const auto read = parse_scenario("scenario 1\nnodes 5\nwithout 2 5 down\nidle 10s\n");
    REQUIRE(read.wrong == "");
    const scenario small =
        shrinker(read.what, [](const scenario& s) { return s.nodes >= 3 && !s.without.empty(); }, 100).run();
    CHECK(small.nodes == 3);
    CHECK(small.without.size() == 1);
    CHECK(small.idle == duration::zero());
    CHECK(parse_scenario(to_text(small)).wrong == "");
}

TEST_CASE("failures match if they differ only in numbers, but not if their causes differ") {
    const failure first{exit_class::correctness, "node 1 applies 12 twice", "apply_order"};
    CHECK(is_alike({exit_class::correctness, "node 3 applies 7 twice", "apply_order"}, first));
    CHECK(!is_alike({exit_class::correctness, "node 1 applies 12 too early", "apply_order"}, first));
    CHECK(!is_alike({exit_class::correctness, "node 1 applies 12 twice", "commit_order"}, first));
    CHECK(!is_alike({exit_class::crash, "node 1 applies 12 twice", "apply_order"}, first));
    const auto stuck = [](const std::string& more) {
        const auto read = parse_scenario("scenario 1\nseed 5\nfaulty 4s\ncalm 1ms\n" + more);
        REQUIRE(read.wrong == "");
        return simulate(read.what).outcome;
    };
    const failure down = stuck("at 1s crash 2 power down 5s\n"), other = stuck("at 2s crash 3 power down 9s\n"),
                  edits = stuck("at 100ms edit 1 n1\n");
    CHECK(down.kind == "not settled: a node is starting");
    CHECK(is_alike(other, down));
    CHECK(!is_alike(edits, down));
}

TEST_CASE("a scenario can expect a path on a node's disk") {
    const auto outcome = [](const std::string& expected) {
        const auto read = parse_scenario("scenario 1\nquiet\nfaulty 3s\nat 2s edit 1 n1 write a 10\n" + expected);
        REQUIRE(read.wrong == "");
        CHECK(parse_scenario(to_text(read.what)).what.expected == read.what.expected);
        return simulate(read.what).outcome;
    };
    CHECK(outcome("at 3s expect 2 has a").what == exit_class::passed);
    CHECK(outcome("at 1s expect 2 has a").text == "expected at 1s: 2 has a");
    CHECK(outcome("at 1s expect 2 has a").kind == "expected at 1s: 0 has a");
    CHECK(outcome("at 3s expect 2 has b").what == exit_class::liveness);
}
