// Members change at random while nodes crash, lose their disks and hand over. cluster.hpp checks each step.
#include <tests/raft/cluster.hpp>
#include <tests/raft/random_faults.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace lockstep::raft;
using namespace lockstep::raft::test;

namespace {

constexpr std::uint64_t machines = 7;

/// An operator who gives random commands, but never destroys a majority that the cluster may still need.
class careless_operator {
public:
    careless_operator(cluster& c, random_generator& random) : cluster_(c), random_(random) {}

    void act() {
        if (random_.one_in(25)) replace_disk(any_node());
        // Every node that believes it leads gets commands, also a deposed one.
        for (auto& [id, n] : cluster_.nodes()) {
            if (!n.raft || n.raft->state_role() != role::leader) continue;
            if (random_.one_in(12)) cluster_.input(n, input::transfer_leadership{any_node().id});
            else if (random_.one_in(2)) change(n);
            if (!n.raft->is_voter() || n.raft->configuration().value.is_joint()) interrupt(n);
        }
    }

    std::size_t disks_replaced = 0;

private:
    cluster::node& any_node() { return cluster_.at(random_.between(1, machines)); }

    bool has_majority(const voter_set& voters, node_id without = no_node) {
        const auto alive = std::count_if(voters.begin(), voters.end(), [&](const auto& voter) {
            return voter.first != without && cluster_.at(voter.first.value).disk_name == voter.second;
        });
        return voters.empty() || static_cast<std::size_t>(alive) > voters.size() / 2;
    }

    void replace_disk(cluster::node& n) {
        const log_index committed = cluster_.members().index;
        for (const configuration_at& c : cluster_.written()) {
            const bool survives = has_majority(c.value.voters, n.id) && has_majority(c.value.outgoing, n.id);
            if (c.index >= committed && !survives) return;
        }
        cluster_.replace_disk(n);
        ++disks_replaced;
    }

    void change(cluster::node& leader) {
        configuration next = leader.raft->configuration().value;
        next.outgoing.clear();
        if (random_.one_in(3) && next.highest.value < machines) next.members[++next.highest] = {};
        else if (random_.one_in(8)) drop_learner(next);
        else toggle_voters(next);
        if (has_majority(next.voters)) cluster_.input(leader, input::change_configuration{next});
    }

    void drop_learner(configuration& next) {
        const node_id id = any_node().id;
        if (!next.is_voter(id)) next.members.erase(id);
    }

    /// New voters need not have caught up. Only a node with a new disk must have applied some configuration.
    void toggle_voters(configuration& next) {
        for (const auto& member : next.members) {
            const cluster::node& n = cluster_.at(member.first.value);
            if (!random_.one_in(2) || next.voters.erase(n.id) != 0) continue;
            if (n.disk_name == first_disk(n.id) || (n.raft && n.applied.members)) next.voters[n.id] = n.disk_name;
        }
    }

    /// Changes are short, so faults at random times would seldom hit one.
    void interrupt(cluster::node& leader) {
        if (!random_.one_in(6)) return;
        cluster_.run(duration(random_.between(0, 8'000'000)));
        if (random_.one_in(2)) cluster_.crash(leader);
        else cluster_.input(leader, input::yield_leadership{});
    }

    cluster& cluster_;
    random_generator& random_;
};

}  // namespace

TEST_CASE("no committed entry is lost and no read is stale while members change under faults") {
    std::size_t committed = 0, joint = 0, installs = 0, disks_replaced = 0, promoted_again = 0;
    for (std::uint64_t seed = 0; seed < 150; ++seed) {
        random_generator random(seed + 2000);
        options o = random.one_in(2) ? narrow() : options{};
        if (random.one_in(2)) o.lease_drift_ppm = 1000;
        const configuration founding = random.one_in(3) ? configuration_of(1, {1}) : configuration_of(3, {1, 2, 3});
        INFO("seed " << seed);
        cluster c(seed, machines, o, random.one_in(2) ? draw_compacting(random) : draw(random), founding);
        careless_operator person(c, random);
        const auto run = [&] {
            for (int turn = 0; turn < 200; ++turn) {
                c.torment(30ms);
                person.act();
            }
            c.converge();
        };
        REQUIRE_NOTHROW(run());
        const configuration last = c.members().value;
        REQUIRE(!last.is_joint());
        REQUIRE(last.is_voter(c.leader()->id, c.leader()->disk_name));

        committed += c.committed();
        installs += c.installs();
        disks_replaced += person.disks_replaced;
        for (const configuration_at& written : c.written()) joint += written.value.is_joint();
        for (const auto& [id, disk] : last.voters) promoted_again += disk != first_disk(id);
    }
    CAPTURE(committed, joint, installs, disks_replaced, promoted_again);
    CHECK(committed > 8'000);
    CHECK(joint > 400);
    CHECK(installs > 100);
    CHECK(disks_replaced > 300);
    CHECK(promoted_again > 10);
}

TEST_CASE("a transfer and the demotion of a leader both take less than an election timeout") {
    options leased;
    leased.lease_drift_ppm = 1000;
    cluster c(1, 3, leased, {}, configuration_of(3, {1, 2, 3}));
    c.run(3s);
    REQUIRE(c.leader() != nullptr);
    cluster::node& first = *c.leader();
    cluster::node& second = c.at(first.id.value % 3 + 1);
    c.input(first, input::transfer_leadership{second.id});
    c.run(100ms);
    REQUIRE(c.leader() == &second);

    configuration next = c.members().value;
    next.voters.erase(second.id);
    c.input(second, input::change_configuration{next});
    c.run(100ms);
    REQUIRE(c.leader() != nullptr);
    CHECK(c.leader() != &second);
    CHECK(c.members().value == next);
    CHECK(c.equal_everywhere());
}
