// Tests the text of stories, their disks, and their player.
#include <tests/catch.hpp>

#include <sim/core/simulation.hpp>
#include <sim/folder/turns/turns.hpp>
#include <sim/folder/turns/user_disk.hpp>

#include <string>

using namespace lockstep;
using namespace lockstep::sim;
using namespace lockstep::sim::turns;

namespace {

parsed_scenario story_from(const std::string& steps) {
    return parse_scenario("scenario 1\nworkload turns\nquiet\nfaulty 0s\n" + steps);
}

}  // namespace

TEST_CASE("a wrong step of a story is refused") {
    CHECK(story_from("then barrier 4").wrong == "line 5: there is no such node");
    CHECK(story_from("then edit 1 decay a").wrong == "line 5: this edit is not available in a story");
    CHECK(story_from("then edit 1 chown a eve:ann").wrong == "line 5: chown: want a value such as ann:bob");
    CHECK(story_from("then race 1 remove a | 1 remove a").wrong == "line 5: race: want |, another node and its edit");
    CHECK(story_from("then crash 1 power sync 0").wrong == "line 5: crash: call and sync want a number from 1 on");
    CHECK(story_from("at 1s reset").wrong == "line 5: at: not available with \"workload turns\"");
    CHECK(parse_scenario("scenario 1\nthen barrier 1").wrong == "line 2: then: needs \"workload turns\"");
}

TEST_CASE("each kind of power cut keeps the unsynced changes that it names") {
    const auto [how, state, file] =
        GENERATE(table<outage, std::string, std::string>({{outage::keeping_all, "x", "x"},
                                                          {outage::keeping_state, "x", "gone"},
                                                          {outage::keeping_files, "gone", "x"},
                                                          {outage::keeping_names, "", ""},
                                                          {outage::keeping_nothing, "gone", "gone"}}));
    world w(GENERATE(1u, 2u, 3u));
    sim_disk disk(w, 1);
    const auto top = disk.open_directory(sim_disk::user, "/").value();
    disk.make_directory(top, ".lockstep", 0700).value();
    disk.sync_directory(top).value();
    user_disk user(disk, "");
    for (const char* path : {"f", ".lockstep/f"})
        user.carry_out({edit_verb::write, path, {}}, {{path, {item_type::file, "x", 0644}}});
    user.prepare_for(how);
    disk.lose_power();
    const auto left = [&](const char* path) {
        return std::string(disk.find(path) ? as_text(disk.find(path)->content) : "gone");
    };
    CHECK(left(".lockstep/f") == state);
    CHECK(left("f") == file);
}

TEST_CASE("a story fails if a barrier passes before an edit has arrived") {
    world w(1);
    links network(w, {});
    sim_network streams(w, network, {});
    std::vector<std::unique_ptr<machine>> machines;
    for (const node_id id : {node_id(1), node_id(2)}) {
        machines.push_back(std::make_unique<machine>(w, network, streams, nullptr, id));
        machines.back()->set_program([](node_system&) { return std::shared_ptr<void>(); });
    }
    const tunables tuned;
    const auto pass_at_once = [](node_id, duration, auto done) { done({true, ""}); };
    play({w, network, machines, "", pass_at_once, {}, {}, {}, tuned},
         story_from("then edit 1 symlink l t\nthen barrier 1").what.story);
    REQUIRE(w.failed());
    CHECK(w.failed()->checker == "turns");
    CHECK(w.failed()->text == "at step 2: node 2, l: expected a link to t, found nothing");
}

TEST_CASE("an edit out of turn is made after the story") {
    const run_result r = simulate(story_from("then cut 3\nthen edit 3 write a 20\nthen edit 1 write a 30\n").what);
    CHECK(r.outcome.text.empty());
    CHECK(r.edits == 2);
}

TEST_CASE("with spaced faults, a node crashes again only after its barrier") {
    const auto crashes = [](const std::string& setting, const std::string& between) {
        const std::string steps = "then crash 3 power\nthen start 3\n" + between + "then crash 3 process\n";
        return simulate(story_from(setting + steps).what).faults[static_cast<std::size_t>(fault_kind::crash)];
    };
    CHECK(crashes("set spaced-faults yes\n", "") == 1);
    CHECK(crashes("set spaced-faults yes\n", "then barrier 3\n") == 2);
    CHECK(crashes("", "") == 2);
}
