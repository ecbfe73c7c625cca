// Tests the choice of the next leader.
#include <lockstep/cluster/member/changes/successor_draw.hpp>

#include <tests/catch.hpp>

#include <map>

using namespace lockstep;
using namespace std::chrono_literals;
using lockstep::detail::successor_draw;

namespace {

/// The nodes 1, 2 and so on, with logs of these lengths.
std::vector<successor_draw::candidate> with_logs(std::initializer_list<std::uint64_t> lengths) {
    std::vector<successor_draw::candidate> all;
    for (const std::uint64_t length : lengths) all.push_back({node_id(all.size() + 1), log_index(length)});
    return all;
}

}  // namespace

TEST_CASE("voters that keep up are drawn equally often, and those that lag never") {
    std::map<std::uint64_t, int> wins;
    for (std::uint64_t random = 0; random < 80; ++random) {
        successor_draw draw(100ms);
        node_id chosen = draw.choose(with_logs({50, 9, 49, 9}), random, time_point{});
        if (chosen == no_node) chosen = draw.choose(with_logs({60, 10, 59, 10}), random, time_point{} + 100ms);
        ++wins[chosen.value];
    }
    CHECK(wins == std::map<std::uint64_t, int>{{1, 40}, {3, 40}});
}

TEST_CASE("a successor with the longest log is chosen at once") {
    successor_draw draw(100ms);
    CHECK(draw.choose(with_logs({7, 7}), 0, time_point{}) == node_id(1));
    CHECK(draw.choose(with_logs({7, 7}), 1, time_point{}) == node_id(2));
}

TEST_CASE("the wait for a drawn voter has a limit, and counts for one choice") {
    successor_draw draw(100ms);
    const time_point begin{};
    REQUIRE(draw.choose(with_logs({7, 5}), 1, begin) == no_node);
    SECTION("the voter stays behind") {
        CHECK(draw.choose(with_logs({7, 6}), 1, begin + 99ms) == no_node);
        CHECK(draw.choose(with_logs({7, 6}), 1, begin + 100ms) == node_id(1));
        CHECK(draw.choose(with_logs({9, 8}), 1, begin + 101ms) == no_node);
    }
    SECTION("the longest log is gone") { CHECK(draw.choose(with_logs({5}), 1, begin + 100ms) == node_id(1)); }
    SECTION("the request was abandoned") { CHECK(draw.choose(with_logs({900, 8}), 1, begin + 1min) == no_node); }
}
