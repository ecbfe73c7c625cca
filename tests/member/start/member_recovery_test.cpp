// Founding a cluster anew from a state with a snapshot. tests/node/members_test.cpp has the cases without one.
#include <lockstep/cluster/member/start/member_recovery.hpp>
#include <lockstep/storage/memory_log.hpp>
#include <lockstep/testing/manual_runtime.hpp>

#include <tests/catch.hpp>
#include <tests/member/idle_member.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

using namespace lockstep;

namespace {

using log_type = storage::memory_log<testing::manual_runtime>;

/// The state of node 2 of three, whose log has five entries of term 1.
struct survivor : member_doubles::idle_member {
    survivor() {
        given.id = node_id(2);
        given.found_anew = "anew";
        with.identity.node = given.id;
        with.identity.disk = disk_id::from(2, 1);
        with.identity.configured = true;
        founding_record record{cluster_id::from(1, 1), {}};
        for (const std::uint64_t id : {1u, 2u, 3u}) record.members.emplace_back(node_id(id), disk_id::from(id, 1));
        with.identity.founding = record;
        former = founding_configuration(record);
        former.members[given.id].address = "stored:1";
        with.write_identity = [this](const node_identity& identity) {
            writes += founds_anew(identity, given.found_anew) ? "" : " named";
            return result<>();
        };
        with.write_members = [this](const raft::configuration_at& members) {
            writes += "members " + std::to_string(members.index.value);
            return result<>();
        };
    }

    /// Returns the refusal.
    std::string start(std::uint64_t entries = 5) {
        log.open([](const recovered_log&, const storage_error&) {});
        rt.run_until_idle();
        for (std::uint64_t index = 1; index <= entries; ++index)
            log.append({term(1), no_node, {{log_index(index), term(1), 0, {}}}}, [](const storage_error&) {});
        rt.run_until_idle();
        recovery.open_log({}, [this] { recovery.start(with, {}, [this] { outcome = ""; }); });
        REQUIRE(rt.run_until([this] { return outcome.has_value(); }));
        return *outcome;
    }

    // What the recovery asks of its member.
    const member_options& options() const { return given; }
    survivor& life() { return *this; }
    void refuse_start(const start_result& why) { outcome = why.text; }

    testing::manual_runtime rt;
    log_type log{rt};
    member_options given;
    member_start with;
    raft::configuration former;
    std::string writes;
    std::optional<std::string> outcome;
    member_records<testing::manual_runtime> records{rt, [] {}, [](const std::string&, const error_code&) {}};
    member_recovery<survivor, testing::manual_runtime, log_type> recovery{*this, rt, log, records};
};

}  // namespace

TEST_CASE("the entry that founds anew follows the log, or a snapshot that the log does not contain") {
    const auto [index, in_term, expected] = GENERATE(table<std::uint64_t, std::uint64_t, std::uint64_t>({
        {3, 1, 6},
        {5, 1, 6},
        {3, 4, 4},   // the log has other entries than the snapshot
        {9, 4, 10},  // the log ends before the snapshot
    }));
    survivor s;
    s.with.snapshot = {log_index(index), term(in_term)};
    s.with.configuration = {log_index(2), s.former};
    s.former.highest = node_id(8);
    s.with.files.members = {log_index(50), s.former};  // heard from a peer, and never in this log
    REQUIRE(s.start().empty());
    CHECK(s.writes == "members " + std::to_string(expected) + " named");

    REQUIRE(s.recovery.logged().size() == 1);
    const raft::configuration& sole = s.recovery.logged().front().value;
    CHECK(sole.voters == raft::voter_set{{node_id(2), disk_id::from(2, 1)}});
    CHECK(sole.highest == node_id(8));
    CHECK(sole.members.at(node_id(2)).address == "stored:1");

    recovered_log stored;
    s.log.open([&](const recovered_log& found, const storage_error&) { stored = found; });
    s.rt.run_until_idle();
    CHECK(continues_from(stored, s.with.snapshot));
    CHECK(stored.runs == s.recovery.log().runs);
    CHECK(stored.runs.back().first == log_index(expected));
    CHECK(first_term_of_era(stored.runs.back().term) > term(in_term));
}

TEST_CASE("a state that has lost its log or its key founds nothing anew") {
    survivor s;
    SECTION("the log") { CHECK(s.start(0).find("is empty") != std::string::npos); }
    SECTION("the key") {
        s.former.keyed = true;
        s.with.files.members = {log_index(2), s.former};
        CHECK(s.start().find("cluster with keys") != std::string::npos);
    }
    CHECK(s.writes.empty());
    CHECK(s.records.identity() == s.with.identity);
}
