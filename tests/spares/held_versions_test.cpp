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
}
