#include <lockstep/base/slices.hpp>

#include <tests/catch.hpp>

#include <cstddef>
#include <deque>
#include <utility>

using namespace lockstep;

TEST_CASE("a sliced loop visits each item once, and lets other tasks run after each slice") {
    const std::size_t count = GENERATE(std::size_t{0}, slice_items, slice_items + 1, 3 * slice_items);
    std::deque<unique_function<void()>> tasks;
    std::size_t visited = 0, ends = 0;
    bool is_in_order = true;
    in_slices(
        0, count, [&](unique_function<void()> next) { tasks.push_back(std::move(next)); },
        [&](std::size_t i) { is_in_order = visited++ == i && is_in_order; }, [&] { ++ends; });
    for (std::size_t slices = 1; !tasks.empty(); ++slices) {
        CHECK(visited == slices * slice_items);
        CHECK(ends == 0);
        tasks.front()();
        tasks.pop_front();
    }
    CHECK(is_in_order);
    CHECK(visited == count);
    CHECK(ends == 1);
}
