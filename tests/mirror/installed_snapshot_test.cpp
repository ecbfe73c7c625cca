// What a mirror reports about its disk after a snapshot has replaced the committed tree.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

TEST_CASE("after a snapshot, a disk is behind from the first skipped edit until it has that edit") {
    sync_test::world w(2);
    w.write(1, "old", "text");
    w.settle();
    const lockstep::log_index first_skipped(w.log().size() + 1);
    SECTION("a new file") { w.write(1, "new", "text"); }
    SECTION("an edit") { w.write(1, "old", "other text"); }
    SECTION("a rename") { std::filesystem::rename(w.path(1, "old"), w.path(1, "new")); }
    w.look(1);
    w.write(1, "later", "text");
    w.look(1);
    REQUIRE(w.log().size() > first_skipped.value);

    w.install(2);
    CHECK(w[2].sync->first_behind() == first_skipped);
    w.settle();
    CHECK_FALSE(w[2].sync->first_behind());
    CHECK(w.same());
}
