// The checker of machines that share one list of names.
#include <sim/folder/checkers/one_cluster.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace lockstep::sim;

TEST_CASE("a second cluster is allowed only once the first has lost its majority, and a stranger never") {
    raft::configuration first;
    std::vector<volume_view> volumes;
    for (std::uint8_t id = 1; id <= 3; ++id) {
        first.members[node_id(id)].key = {{id}};
        first.voters[node_id(id)] = disk_id::from(1, id);
    }
    volumes.push_back({node_id(1), {{9}}, cluster_id::from(2, 2)});
    volumes.push_back({node_id(2), {{2}}, cluster_id::from(1, 1), first});
    std::set<public_key> strangers{public_key{{8}}};
    world w(0);
    check_one_cluster(w, volumes, strangers);
    REQUIRE_FALSE(w.failed());

    SECTION("a majority") { volumes.push_back({node_id(3), {{3}}, cluster_id::from(1, 1), first}); }
    SECTION("a stranger") { strangers.insert(public_key{{3}}); }
    check_one_cluster(w, volumes, strangers);
    REQUIRE(w.failed());
    CHECK(w.failed()->checker == "one_cluster");
}
