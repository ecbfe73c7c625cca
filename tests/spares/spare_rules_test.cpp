// When a spare may go, in random clusters.
#include <lockstep/base/random.hpp>
#include <lockstep/folder/spares/spare_rules.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using namespace lockstep::spares;
using namespace lockstep::spares::detail;

namespace {

constexpr std::uint64_t last_version = 6;

/// Has learners, witnesses, outgoing voters, silent members, and answers of former members.
struct random_cluster {
    raft::configuration members;
    held_by_members held;

    explicit random_cluster(random_generator& random) {
        for (std::uint64_t number = random.between(1, 6); number != 0; --number) {
            const node_id id(number);
            held_versions versions{log_index(random.between(1, last_version))};
            if (random.one_in(3)) versions.lacking.insert(log_index(random.between(1, versions.up_to.value)));
            if (!random.one_in(8)) held[id] = versions;
            if (random.one_in(8)) continue;
            members.members[id].kind = random.one_in(5) ? member_kind::witness : member_kind::data;
            if (random.one_in(2)) members.voters[id] = {};
            if (random.one_in(5)) members.outgoing[id] = {};
        }
    }

    bool has_enough_copies(log_index version) const {
        unsigned copies = 0;
        for (const auto& [id, member] : members.members) {
            if (member.kind != member_kind::data) continue;
            if (held.contains(id) && held.at(id).has(version)) ++copies;
            else if (members.is_voter(id)) return false;
        }
        return copies >= 2;
    }
};

TEST_CASE("a version is settled exactly if all voters with data and two members have had it") {
    unsigned below_bound = 0;
    for (std::uint64_t seed = 0; seed < 3000; ++seed) {
        random_generator random(seed);
        const random_cluster nodes(random);
        for (std::uint64_t number = 1; number <= last_version; ++number) {
            CAPTURE(seed, number);
            const log_index version(number);
            REQUIRE(is_settled(nodes.members, nodes.held, version) == nodes.has_enough_copies(version));
            if (version > settled_up_to(nodes.members, nodes.held)) continue;
            REQUIRE(nodes.has_enough_copies(version));
            ++below_bound;
        }
    }
    CHECK(below_bound > 1000);
}

TEST_CASE("a spare goes once all that it awaits has happened, and no earlier") {
    for (std::uint64_t seed = 0; seed < 3000; ++seed) {
        CAPTURE(seed);
        random_generator random(seed);
        spare_facts spare;
        for (bool* fact : {&spare.keeps_all, &spare.mirror_works, &spare.is_in_tree, &spare.has_closed_file,
                           &spare.is_settled, &spare.is_recorded, &spare.is_in_directory})
            *fact = random.one_in(2);
        if (stage_of(spare) == spare_stage::awaits_members) spare.is_settled = true;
        if (stage_of(spare) == spare_stage::awaits_record) spare.is_recorded = true;
        if (stage_of(spare) == spare_stage::awaits_file) spare.is_in_directory = true;

        const bool may_be_thin = !spare.keeps_all && spare.mirror_works && spare.is_in_tree && !spare.has_closed_file;
        REQUIRE(stage_of(spare) == (may_be_thin ? spare_stage::may_go : spare_stage::stays));
        if (may_be_thin) REQUIRE((spare.is_settled && spare.is_recorded && spare.is_in_directory));
    }
}

}  // namespace
