// Which members still wait for a vote.
#include <tests/catch.hpp>

#include <lockstep/cluster/member/changes/awaited_role.hpp>

using namespace lockstep;

namespace {

/// The members have the ids from 1, and the first ones vote.
struct numbered_members {
    numbered_members(std::uint64_t voters, std::uint64_t all) {
        for (std::uint64_t id = 1; id <= all; ++id) record(id).joining = false;
        for (std::uint64_t id = 1; id <= voters; ++id) c.voters[node_id(id)] = disk;
    }
    raft::member_record& record(std::uint64_t id) { return c.members[node_id(id)]; }
    std::string awaits(std::uint64_t id, std::size_t names = 0) const {
        return awaited_role(c, node_id(id), disk, names);
    }

    raft::configuration c;
    disk_id disk = disk_id::from(1, 1);
};

}  // namespace

TEST_CASE("a replacement waits until the joint change has ended, and the other voters never do") {
    numbered_members m(3, 4);
    m.record(4).replaces = node_id(1);
    CHECK(m.awaits(4) == "its vote");
    m.record(4).replaces = no_node;
    m.record(1).goal = raft::member_goal::gone;
    m.c.outgoing = m.c.voters;
    m.c.voters.erase(node_id(1));
    m.c.voters[node_id(4)] = m.disk;
    CHECK(m.awaits(1) == "its removal");
    CHECK(m.awaits(2).empty());
    CHECK(m.awaits(4) == "its vote");
    m.c.outgoing.clear();
    CHECK(m.awaits(4).empty());
    m.disk = disk_id::from(2, 2);
    CHECK(m.awaits(4) == "its vote");
}

TEST_CASE("a learner waits only for a vote that will come") {
    CHECK(numbered_members(1, 2).awaits(2, 2).empty());
    CHECK(numbered_members(3, 4).awaits(4, 4).empty());
    CHECK(numbered_members(1, 2).awaits(2, 3) == "its vote");
    CHECK(numbered_members(3, 5).awaits(4) == "its vote");
    numbered_members m(1, 3);
    m.record(3).goal = raft::member_goal::learner;
    CHECK(m.awaits(3, 3).empty());
    m.record(2).kind = member_kind::witness;
    CHECK(m.awaits(2) == "its vote");
}
