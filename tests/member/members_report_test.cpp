#include <lockstep/cluster/member/members_report.hpp>

#include <tests/catch.hpp>

#include <cstdint>
#include <utility>
#include <vector>

using namespace lockstep;

TEST_CASE("voters may fail only as far as one of the others still reaches a majority") {
    using pairs = std::vector<std::pair<std::uint64_t, std::uint64_t>>;
    const auto [voters, up, cuts, expected] = GENERATE(table<unsigned, unsigned, pairs, int>({
        {3, 3, {}, 1},
        {3, 1, {}, -1},
        {3, 3, {{2, 3}}, 0},
        {5, 4, {}, 1},
        {5, 5, {{4, 5}}, 2},
        {5, 5, {{3, 4}, {3, 5}, {4, 5}}, 1},
    }));
    std::vector<member_status> members(up);
    std::vector<const member_status*> working;
    for (member_status& one : members) {
        working.push_back(&one);
        one.id = node_id(working.size());
    }
    for (const auto& [a, b] : cuts) {
        members[a - 1].unlinked.emplace_back(b);
        members[b - 1].unlinked.emplace_back(a);
    }
    CHECK(tolerated_failures(working, voters) == expected);
}
