// Which contents get a spare.
#include <lockstep/folder/spares/budget.hpp>

#include <tests/catch.hpp>

using namespace lockstep::spares;

TEST_CASE("the newest contents get spares, and one that exceeds the budget displaces none") {
    newest_that_fit choice(10);
    CHECK(choice.takes(4));
    CHECK_FALSE(choice.takes(11));
    CHECK(choice.takes(4));
    CHECK_FALSE(choice.takes(4));
    CHECK_FALSE(choice.takes(1));
}

TEST_CASE("the default budget does not shrink while spares fill it") {
    CHECK(default_budget(400, 0) == 100);
    CHECK(default_budget(300, 100) == 100);
    CHECK(default_budget(std::uint64_t{1} << 40, 0) == default_budget_max);
    CHECK(default_budget(std::nullopt, 0) == default_budget_max);
}
