// What a node tells of the large contents that it has.
#include <lockstep/folder/spares/held_versions.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using spares::held_versions;

TEST_CASE("a missing version does not hide the later ones") {
    const held_versions held{log_index(9), {log_index(3), log_index(7)}};
    CHECK(held.has(log_index(4)));
    CHECK_FALSE(held.has(log_index(7)));
    CHECK_FALSE(held.has(log_index(10)));
    CHECK(held.complete_up_to().value == 2);
    CHECK((held_versions::parse(held.up_to, held.lacking_text()) == held));
}

TEST_CASE("a malformed report vouches for no version") {
    for (const char* text : {"3", "0 ", "10 ", "x ", " ", "99999999999999999999 "})
        CHECK_FALSE(held_versions::parse(log_index(9), text).has(log_index(1)));
}
