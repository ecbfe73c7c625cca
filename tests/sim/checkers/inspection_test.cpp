// Tests the checkers of `verify` and of `/readyz`.
#include <tests/catch.hpp>
#include <tests/sim/checkers/disk_bench.hpp>

#include <sim/folder/checkers/true_readiness.hpp>
#include <sim/folder/checkers/verify_answers.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

/// The file f was committed at index 5.
struct inspection_bench : disk_bench {
    inspection_bench() {
        folder::entry file;
        file.id = {{node_id(2), 1}, 1};
        file.where = {root_entry, "f"};
        file.type = folder::entry_type::file;
        file.hash = sha256(as_bytes("good"));
        file.size = 4;
        file.content_version = log_index(5);
        tree.put(file);
        status.set_state(node_state::ready);
        status.leader = node_id(2);
        status.applied = log_index(5);
    }
    void place_file() {
        as_node([this] {
            write("/data/.lockstep", "new", "good");
            rename("/data/.lockstep", "new", "/data", "f");
        });
    }
    void answer(std::vector<verify_finding> findings) {
        answers.answered({.files_total = 1, .files_done = 1, .findings = std::move(findings), .is_last = true}, tree);
    }
    void ask(bool lacks_vote = false) { readiness.probed(status, tree, log_index(5), lacks_vote); }

    folder::tree tree;
    node_status status;
    verify_answers answers{w, disk, node_id(1), "/data"};
    true_readiness readiness{w, disk, node_id(1)};
};

}  // namespace

TEST_CASE("verify passes a damaged file only once it has its bytes again") {
    inspection_bench b;
    b.place_file();
    b.w.run_until(b.w.now() + std::chrono::seconds(1));
    b.disk.decay(*b.disk.find("/data/f"));
    b.answers.began({.is_at_rest = GENERATE(false, true)}, b.tree);
    const bool is_repaired = GENERATE(false, true);
    if (is_repaired) b.place_file();
    b.answer({{verify_finding::kind::repaired, "f"}});
    CHECK(b.verdict() == (is_repaired ? "" : "verify on node 1 misses a difference: f"));
}

TEST_CASE("verify takes no edit for damage, and gives up on no file at rest") {
    inspection_bench b;
    b.place_file();
    const bool is_at_rest = GENERATE(false, true);
    b.answers.began({.is_at_rest = is_at_rest}, b.tree);
    b.answer({});
    CHECK(b.verdict().empty());
    b.w.run_until(b.w.now() + std::chrono::seconds(1));
    if (!is_at_rest) b.write("/data", "f", "edit");
    b.answer({{is_at_rest ? verify_finding::kind::unverified : verify_finding::kind::damaged, "f"}});
    CHECK(b.failed_checker() == "verify_answers");
}

TEST_CASE("a node finds damage only on a disk that has some") {
    inspection_bench b;
    b.place_file();
    b.w.run_until(b.w.now() + std::chrono::seconds(1));
    const bool is_damaged = GENERATE(false, true);
    if (is_damaged) b.disk.decay(*b.disk.find("/data/f"));
    else b.write("/data", "f", "edit");
    b.answers.counted(0, b.tree);
    CHECK(b.verdict().empty());
    b.answers.counted(1, b.tree);
    CHECK(b.verdict() == (is_damaged ? "" : "node 1 finds damage on a sound disk"));
}

TEST_CASE("a power failure explains damage only until a verification has found all files intact") {
    inspection_bench b;
    b.place_file();
    b.disk.sync_volume_of(b.disk.open_directory(sim_disk::user, "/").value());
    b.disk.lose_power();
    b.answers.counted(1, b.tree);
    b.answers.began({}, b.tree);
    b.answer({});
    b.answers.counted(1, b.tree);
    CHECK(b.verdict().empty());
    b.answers.counted(2, b.tree);
    CHECK(b.failed_checker() == "verify_answers");
}

TEST_CASE("a file with the committed size and mtime may count as damage if the node has missed its events") {
    inspection_bench b;
    b.write("/data", "f", "evil");
    const bool keeps_mtime = GENERATE(false, true), is_missed = GENERATE(false, true);
    REQUIRE(b.disk.set_mtime_at(b.disk.open_directory(sim_disk::user, "/data").value(), "f", keeps_mtime ? 0 : 1));
    if (is_missed) b.answers.events_lost();
    b.answers.counted(1, b.tree);
    CHECK(b.verdict().empty() == (keeps_mtime && is_missed));
}

TEST_CASE("a ready node has the files from before its start, and from before it lost its leader") {
    inspection_bench b;
    b.readiness.started(log_index(4));
    b.ask();
    CHECK(b.verdict().empty());

    const bool has_file = GENERATE(false, true);
    if (GENERATE(false, true)) {
        b.readiness.started(log_index(5));
    } else {
        for (int probes = 0; probes < 2; ++probes) b.readiness.probed({}, b.tree, log_index(5), false);
    }
    b.as_node([&] { b.write("/data/.lockstep", "staged", "good"); });
    if (has_file) b.place_file();
    b.ask();
    CHECK(b.verdict() == (has_file ? "" : "node 1 is ready without a file: f"));
}

TEST_CASE("a path that waits for a person during a node's first writes excuses a file") {
    inspection_bench b;
    b.readiness.started(log_index(5));
    const bool is_writing = GENERATE(false, true);
    node_status starting = b.status;
    starting.set_state(node_state::starting);
    starting.waiting_for = is_writing ? "the edits that it has missed to be written" : "a leader";
    starting.skipped.count = 1;
    b.readiness.probed(starting, b.tree, log_index(5), false);
    b.ask();
    CHECK(b.verdict() == (is_writing ? "" : "node 1 is ready without a file: f"));
}

TEST_CASE("a node is ready in the end, but not with an obstacle") {
    inspection_bench b;
    b.ask();
    b.readiness.ended(b.status);
    CHECK(b.verdict().empty());

    SECTION("no vote") { b.ask(/*lacks_vote=*/true); }
    SECTION("no leader") { b.status.leader = no_node; }
    SECTION("damage") { b.status.damaged.count = 1; }
    SECTION("held removals") { b.status.held.count = 1; }
    SECTION("never ready") { b.status.stand_in_waits_for = "its vote"; }
    b.ask();
    b.readiness.ended(b.status);
    CHECK(b.failed_checker() == "true_readiness");
}
