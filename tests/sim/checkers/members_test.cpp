// The record of configurations, and the checkers of changes of members.
#include <tests/sim/checkers/consensus_bench.hpp>

#include <sim/checkers/admitted_keys.hpp>
#include <sim/checkers/configuration_in_force.hpp>
#include <sim/checkers/counted_peers.hpp>
#include <sim/checkers/one_change.hpp>
#include <sim/checkers/snapshot_members.hpp>
#include <sim/checkers/sound_majority.hpp>
#include <sim/folder/checkers/member_roles.hpp>
#include <sim/folder/checkers/running_node_wins.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

/// Matches a string that has this part. Catch 2 and 3 name that matcher differently.
auto has_part(const std::string& part) {
#if CATCH_VERSION_MAJOR >= 3
    return Catch::Matchers::ContainsSubstring(part);
#else
    return Catch::Matchers::Contains(part);
#endif
}

disk_id disk_of(node_id id) { return disk_id::from(1, id.value); }

/// Nodes 1 to 4 are members.
raft::configuration voting(const std::vector<node_id>& voters, const std::vector<node_id>& outgoing = {}) {
    raft::configuration c;
    for (const node_id id : {n1, n2, n3, n4}) c.members[id] = {};
    for (const node_id id : voters) c.voters[id] = disk_of(id);
    for (const node_id id : outgoing) c.outgoing[id] = disk_of(id);
    c.highest = n4;
    return c;
}
const raft::configuration with_learner = voting({n1, n2, n3});
const raft::configuration joint = voting({n1, n3, n4}, {n1, n2, n3});
const raft::configuration swapped = voting({n1, n3, n4});

raft::entry entry_of(std::uint64_t index, std::uint64_t t, const raft::configuration& c) {
    return {log_index(index), term(t), raft::entry_kind::configuration, raft::encode_configuration(c)};
}

/// Node 1 leads term 1. All disks have its first entry, and the learner at index 2.
template <class Checker>
struct growing : consensus_bench<Checker> {
    growing() {
        this->elect(n1, 1);
        this->replicate({n1, n2, n3, n4}, 1, 1, 1);
        store({n1, n2, n3, n4}, entry_of(2, 1, with_learner));
    }
    void store(const std::vector<node_id>& nodes, const raft::entry& e) {
        for (const node_id id : nodes) this->write(id, e.term.value, record().log(id).voted_for(), {e});
    }
    const raft_record& record() const { return this->seen.record(); }
    std::uint64_t committed() const { return record().committed().index.value; }
};

}  // namespace

TEST_CASE("a learner's disk commits nothing") {
    growing<one_change> b;
    b.store({n1, n4}, entry_at(3, 1));
    CHECK(b.committed() == 2);
}

TEST_CASE("a joint configuration is committed by a majority of each set, and later entries by the new voters") {
    growing<one_change> b;
    b.store({n1, n4}, entry_of(3, 1, joint));
    b.store({n1, n4}, entry_at(4, 1));
    CHECK(b.committed() == 2);
    b.store({n2}, entry_of(3, 1, joint));
    CHECK(b.committed() == 4);
    b.store({n1, n4}, entry_of(5, 1, swapped));
    CHECK(b.record().committed_configuration().value == swapped);
    CHECK(b.verdict().empty());
}

TEST_CASE("the old voters commit the entries before a joint configuration") {
    growing<one_change> b;
    for (const node_id id : {n1, n2}) b.write(id, 1, n1, {entry_at(3, 1), entry_of(4, 1, joint)});
    CHECK(b.committed() == 3);
}

TEST_CASE("a candidate needs a majority of each set of its own configuration") {
    growing<one_change> b;
    b.store({n1}, entry_of(3, 1, joint));
    b.write(n1, 2, n1);
    b.write(n4, 2, n1);
    CHECK(b.record().winner(term(2)) == no_node);
    b.write(n2, 2, n1);
    CHECK(b.record().winner(term(2)) == n1);
    b.write(n2, 3, n2);
    b.write(n3, 3, n2);
    CHECK(b.record().winner(term(3)) == n2);
    b.store({n1}, entry_at(3, 3));
    CHECK(b.record().configuration_of(n1).value == with_learner);  // the joint one is truncated
}

TEST_CASE("a wiped learner counts once a configuration lists its new disk") {
    const bool is_listed = GENERATE(false, true);
    growing<one_change> b;
    b.seen.wiped(n4);
    b.seen.set_new_disks([&](node_id) { return is_listed ? disk_of(n4) : disk_id::from(9, 9); });
    b.write(n4, 1, no_node, {entry_at(1, 1), entry_of(2, 1, with_learner)});
    b.store({n1, n2, n4}, entry_of(3, 1, joint));
    CHECK(b.committed() == (is_listed ? 3 : 2));
}

TEST_CASE("a configuration that is written too early or changes too much is caught") {
    growing<one_change> b;
    SECTION("before the previous one is committed") {
        b.store({n1}, entry_of(3, 1, joint));
        b.store({n1}, entry_of(4, 1, swapped));
        CHECK_THAT(b.verdict(), has_part("before the previous one is committed"));
        CHECK(b.failed_checker() == "one_change");
    }
    SECTION("before an entry of the leader's term is committed") {
        b.elect(n1, 2);
        b.write(n1, 2, n1, {entry_at(3, 2), entry_of(4, 2, joint)});
        CHECK_THAT(b.verdict(), has_part("before its leader has committed an entry"));
    }
    SECTION("without a joint step") {
        b.store({n1}, entry_of(3, 1, swapped));
        CHECK_THAT(b.verdict(), has_part("without a joint step"));
    }
    SECTION("with an id that was removed") {
        raft::configuration dropped = with_learner;
        dropped.members.erase(n4);
        b.store({n1, n2}, entry_of(3, 1, dropped));
        b.store({n1}, entry_of(4, 1, with_learner));
        CHECK_THAT(b.verdict(), has_part("used up"));
    }
}

TEST_CASE("a stranger gets only a refusal, and a removed member nothing from a node that knows") {
    std::optional<raft::configuration_at> stored;
    consensus_bench<admitted_keys> b([&](node_id) { return stored; });
    const public_key member{{4}}, stranger{{5}};
    raft::configuration c = with_learner;
    c.members[n4].key = member;
    b.elect(n1, 1);
    for (const node_id id : {n1, n2}) b.write(id, 1, n1, {entry_of(1, 1, c)});
    c.members.erase(n4);
    for (const node_id id : {n1, n2}) b.write(id, 1, n1, {entry_of(2, 1, c)});
    const framing::header refusal = framing::make_header(framing::frame_type::refusal, {});
    const framing::header welcome = framing::make_header(framing::frame_type::welcome, {});
    b.checker.wrote({n3, stranger, refusal});
    b.checker.wrote({n3, member, welcome});
    CHECK(b.verdict().empty());
    SECTION("a stranger") {
        b.checker.wrote({n3, stranger, welcome});
        CHECK_THAT(b.verdict(), has_part("no configuration lists"));
        CHECK(b.failed_checker() == "admitted_keys");
    }
    SECTION("a node with certificates that sends in clear") {
        b.checker.wrote_with_certificates({n3, stranger, welcome});
        CHECK(b.verdict().empty());
        b.checker.wrote_with_certificates({n3, {}, welcome});
        CHECK(b.failed_checker() == "admitted_keys");
    }
    SECTION("a removed member") {
        stored = {log_index(2), c};
        b.checker.wrote({n3, member, welcome});
        CHECK_THAT(b.verdict(), has_part("knows of its removal"));
    }
    SECTION("a removed key under a new id") {
        c.members[++c.highest].key = member;
        b.write(n1, 1, n1, {entry_of(3, 1, c)});
        CHECK_THAT(b.verdict(), has_part("the key of the removed node 4"));
    }
}

TEST_CASE("a snapshot must carry the configuration at its own index") {
    growing<snapshot_members> b;
    b.store({n1}, entry_of(3, 1, joint));
    const log_position at{log_index(2), term(1)};
    b.say(n1, n4, 1, raft::snapshot_offer{{log_index(1), term(1)}, std::nullopt});
    b.say(n1, n4, 1, raft::snapshot_offer{at, raft::configuration_at{log_index(2), with_learner}});
    CHECK(b.verdict().empty());
    b.say(n1, n4, 1, raft::snapshot_offer{at, raft::configuration_at{log_index(3), joint}});
    CHECK_THAT(b.verdict(), has_part("the configuration of index 3 instead of that of index 2"));
    CHECK(b.failed_checker() == "snapshot_members");
}

TEST_CASE("a node must work with the last configuration of its log") {
    growing<one_change> b;
    b.store({n1}, entry_of(3, 1, joint));
    raft::initial_state start;
    start.self = n1;
    start.disk = disk_of(n1);
    start.hard = {term(1), n1};
    start.runs = {{log_index(1), term(1)}};
    start.last_index = log_index(3);
    start.configuration = {log_index(), with_learner};
    start.later_configurations = {{log_index(2), with_learner}};
    const auto verdict = [&] {
        const raft::core core({}, start, {});
        configuration_in_force checker(b.record(), [&](node_id id) { return id == n1 ? &core : nullptr; });
        for (int event = 0; event < 100; ++event) checker.after_event(b.w);
        return b.verdict();
    };
    SECTION("the last one passes") {
        start.later_configurations.push_back({log_index(3), joint});
        CHECK(verdict().empty());
    }
    SECTION("a log that differs from the disk is not judged") {
        start.last_index = log_index(2);
        CHECK(verdict().empty());
    }
    SECTION("an earlier one is detected") {
        CHECK(verdict() == "node 1 uses the configuration of index 2, but the last one in its log has index 3");
        CHECK(b.failed_checker() == "configuration_in_force");
    }
}

TEST_CASE("a node must not count a voter that has shown it another disk") {
    raft::initial_state start;
    start.self = n1;
    start.disk = disk_of(n1);
    start.configuration = {log_index(), with_learner};
    raft::core core({}, start, {});
    core.step(raft::input::peer_standing{.peer = n2, .disk = disk_of(n2)}, {});
    consensus_bench<counted_peers> b([&](node_id id) { return id == n1 ? &core : nullptr; });
    b.seen.connected(n1, n2, disk_of(n2));
    b.write(n1, 1, n1);
    CHECK(b.verdict().empty());

    b.seen.connected(n1, n2, disk_id::from(2, 2));
    b.write(n1, 2, n1);
    CHECK_THAT(b.verdict(), has_part("counts node 2"));
    CHECK(b.failed_checker() == "counted_peers");
}

TEST_CASE("a joint configuration must not need a disk that was lost before the request") {
    const bool was_lost_before = GENERATE(false, true);
    node_id lost = was_lost_before ? n2 : no_node;
    consensus_bench<sound_majority> b([&](node_id id) { return id == lost; });
    b.elect(n1, 1);
    for (const node_id id : {n1, n3}) b.write(id, 1, n1, {entry_at(1, 1), entry_of(2, 1, with_learner)});
    lost = n2;
    b.write(n1, 1, n1, {entry_of(3, 1, voting({n1, n2}, {n1, n2, n3}))});
    CHECK(b.failed_checker() == (was_lost_before ? "sound_majority" : ""));
}

TEST_CASE("a peer must not admit the copy of a running node") {
    world w(1);
    const auto taps = running_node_wins(w);
    taps.refused(n2, n1, {});
    CHECK_FALSE(w.failed());
    taps.connected(n2, n1, disk_of(n1));
    REQUIRE(w.failed());
    CHECK(w.failed()->checker == "running_node_wins");
}

TEST_CASE("member_roles finds a member that leaves its role") {
    const raft_record record({n1, n2, n3}, {n4});
    census members(record, {n1, n2, n3});
    consensus_bench<member_roles> b(members, [](node_id) { return false; });
    const auto [role, verdict] =
        GENERATE(table<newcomer_role, std::string>({{newcomer_role::learner, "votes unasked"},
                                                    {newcomer_role::reader, "an uncommitted entry to a reader"},
                                                    {newcomer_role::witness, "an uncommitted entry to a witness"}}));
    members.plan_role(n4, role);
    b.say(n1, n2, 1, raft::append_request{{}, {}, {}, {entry_at(1, 1)}});
    REQUIRE(b.verdict().empty());
    b.say(n1, n4, 1, raft::append_request{{}, {}, {}, {entry_at(1, 1)}});
    b.write(n1, 1, n1, {{log_index(1), term(1), raft::entry_kind::configuration, raft::encode_configuration(joint)}});
    CHECK_THAT(b.verdict(), has_part(verdict));
    CHECK(b.failed_checker() == "member_roles");
}
