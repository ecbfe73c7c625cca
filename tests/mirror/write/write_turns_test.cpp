// What a node with a backlog writes first.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

#include <lockstep/folder/mirror/write/recent_flows.hpp>

#include <chrono>
#include <filesystem>
#include <string>

TEST_CASE("a save overtakes a new release, and the removal of the old release does not") {
    sync_test::world w(2);
    w[2].options.batch_actions_max = 8;
    w.restart(2);
    w.write(1, "site/index", "old");
    w.write(1, "notes/first", "text");
    w.settle();
    for (int n = 100; n < 200; ++n) w.write(1, "new/" + std::to_string(n), "new");
    w.look(1);
    SECTION("by rm -r") { std::filesystem::remove_all(w.path(1, "site")); }
    SECTION("by mv") { std::filesystem::rename(w.path(1, "site"), w.path(1, "old")); }
    w.write(1, "notes/second", "text");
    for (int looks = 0; looks < 5; ++looks) {
        w.look(1);
        w.deliver(1);
    }
    REQUIRE_FALSE(w[1].committed.resolve("site"));

    const auto has = [&](const char* path) { return std::filesystem::exists(w.path(2, path)); };
    w.runtime().hold(lockstep::lane::files);
    w.deliver(2);
    for (int jobs = 0; jobs < 100 && !has("new/150"); ++jobs) {
        w.runtime().run_until_idle();
        w.runtime().run_one_job(lockstep::lane::files);
    }
    CHECK(has("new/150"));
    CHECK(has("notes/second"));
    CHECK(has("site/index"));
    w.runtime().hold(lockstep::lane::files, false);
    w.settle();
    CHECK(w.same());
}

TEST_CASE("changes in many top-level directories count as one user's bulk work for a while") {
    using namespace lockstep;
    lockstep::sync::detail::recent_flows recent;
    const node_id author(1);
    const time_point start = time_point{} + std::chrono::hours(1);
    recent.note({author, root_entry}, start);
    recent.note({author, root_entry}, start);
    CHECK_FALSE(recent.has_other({}));
    for (std::uint64_t n = 1; n <= 100; ++n) recent.note({author, {{author, 1}, n}}, start);
    CHECK(recent.has_other({}));
    CHECK(recent.is_sweeping(author));
    CHECK_FALSE(recent.is_sweeping(node_id(2)));
    recent.note({author, root_entry}, start + std::chrono::minutes(1));
    CHECK_FALSE(recent.is_sweeping(author));
}
