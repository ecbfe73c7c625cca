// How the scans that a flush waits for share the disk with the writes of other nodes' edits.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

#include <cstddef>
#include <filesystem>
#include <iterator>
#include <optional>
#include <string>
#include <vector>

TEST_CASE("a flush with many scans to wait for ends after few batches, but does not stop them") {
    sync_test::world w(2);
    w[2].options.batch_actions_max = 1;
    w.restart(2);
    std::filesystem::create_directory(w.path(1, "copy"));
    w.settle();
    for (int i = 0; i < 200; ++i) w.write(1, "copy/" + std::to_string(i), "text");
    w.look(1);
    w.apply(2);

    constexpr int scan_turns = 60, names_a_turn = 512;
    std::vector<lockstep::hint> hints;
    for (int i = 0; i < scan_turns * names_a_turn; ++i)
        hints.push_back({lockstep::hint::kind::name, "gone" + std::to_string(i)});
    w[2].sync->hinted(hints);
    std::optional<std::ptrdiff_t> written;
    w[2].sync->flush([&] { written = std::distance(std::filesystem::directory_iterator(w.path(2, "copy")), {}); });
    w.settle();

    REQUIRE(written);
    CHECK(*written >= 2);
    CHECK(*written <= scan_turns / 4);
    CHECK(w.same());
}
