#include <tests/catch.hpp>

#include <lockstep/folder/mirror/displaced/displaced_files.hpp>

using namespace lockstep;
using sync::displaced_files;

namespace {

const time_point now{};
constexpr duration later = std::chrono::seconds(1);

sync::displaced_item thing(const std::string& staged) { return {staged, "path/of/" + staged, {}}; }

}  // namespace

TEST_CASE("a displaced file is checked at once, and again when it is due") {
    displaced_files files;
    CHECK_FALSE(files.due(now));
    CHECK(files.next_due() == never);
    files.add(thing("a"), 3, now);
    REQUIRE(files.due(now));
    files.find("a")->check_at = now + later;
    CHECK_FALSE(files.due(now));
    CHECK(files.next_due() == now + later);
    CHECK(files.due(now + later)->item.staged == "a");
}

TEST_CASE("a barrier waits for a displaced file, but not for a writer who keeps it open") {
    displaced_files files;
    files.add(thing("a"), 3, now);
    files.add(thing("b"), 2, now);
    CHECK(files.oldest_generation() == 2u);
    files.find("b")->open = true;
    CHECK(files.oldest_generation() == 3u);

    // The writer may have closed the file since, so a later barrier checks it again.
    files.find("b")->check_at = now + later;
    files.check_open_ones(now);
    CHECK(files.oldest_generation() == 2u);
    CHECK(files.find("b")->check_at == now);
}

TEST_CASE("a displaced file is not checked while its edit is undecided, and is safe to delete afterwards") {
    displaced_files files;
    files.add(thing("a"), 1, now);
    files.find("a")->proposed = true;
    CHECK_FALSE(files.due(now + later));
    CHECK(files.oldest_generation() == 1u);
    files.release("a", now + later);
    REQUIRE(files.due(now + later));
    CHECK(files.due(now + later)->safe);
    files.erase("a");
    CHECK(files.all().empty());
}

TEST_CASE("a displaced file whose edit is refused is kept, reported once, and never proposed again") {
    displaced_files files;
    files.add(thing("a"), 1, now);
    files.find("a")->proposed = true;
    CHECK(files.keep("a", never));
    CHECK_FALSE(files.keep("a", never));
    CHECK_FALSE(files.due(now + 1000 * later));
    CHECK_FALSE(files.oldest_generation());
    files.check_open_ones(now);
    CHECK_FALSE(files.due(now + 1000 * later));
    CHECK(files.size() == 1);
}
