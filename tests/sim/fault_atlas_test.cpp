// Tests that the fault atlas prevents unrecoverable data loss.
#include <tests/catch.hpp>

#include <sim/faults/fault_atlas.hpp>

using namespace lockstep;
using namespace lockstep::sim;

TEST_CASE("damage is limited to a fixed minority of the voters") {
    for (std::uint64_t voters = 1; voters <= 9; ++voters) {
        fault_atlas atlas(voters);
        std::uint64_t taken = 0;
        for (std::uint64_t id = 1; id <= voters; ++id) taken += atlas.take(node_id(id));
        CHECK(taken == (voters - 1) / 2);
        CHECK(2 * taken < voters);
        CHECK(atlas.damaged() == taken);
        CHECK(atlas.refused() == voters - taken);
        for (std::uint64_t id = 1; id <= voters; ++id) {
            CHECK(atlas.is_damaged(node_id(id)) == (id <= taken));
            CHECK(atlas.take(node_id(id)) == (id <= taken));  // a damaged disk may be damaged again
        }
    }
}

TEST_CASE("a voter that may leave does not count as intact, and a dropped member not as damaged") {
    const node_id n1(1), n2(2), n3(3), n4(4);
    voter_bounds now{{n1, n2}, {n1, n2, n3}};  // node 3 is leaving, or is a learner
    fault_atlas atlas(4);
    atlas.set_voters([&] { return now; });
    CHECK_FALSE(atlas.take(n1));
    CHECK_FALSE(atlas.take(n4));  // a spare machine
    CHECK(atlas.take(n3));
    CHECK_FALSE(atlas.can_demote(n1));
    now = {{n1, n2, n4}, {n1, n2, n4}};
    CHECK(atlas.can_demote(n1));
    CHECK(atlas.take(n2));
    CHECK(atlas.can_demote(n2));
    CHECK_FALSE(atlas.can_spare({n4}));
    now.steady.erase(n4);  // it has not heard of the last change, but votes
    CHECK_FALSE(atlas.can_demote(n4));
}

TEST_CASE("a wiped disk counts as damaged for the rest of the run") {
    fault_atlas atlas(3);
    REQUIRE(atlas.take(node_id(2)));
    CHECK_FALSE(atlas.is_wiped(node_id(2)));
    atlas.wiped(node_id(2));
    CHECK(atlas.is_wiped(node_id(2)));
    CHECK(atlas.is_damaged(node_id(2)));
    CHECK_FALSE(atlas.take(node_id(1)));
    CHECK_FALSE(atlas.take(node_id(3)));
    CHECK(atlas.take(node_id(2)));
}
