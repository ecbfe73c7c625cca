// The order in which kept files give way at their limit.
#include <tests/catch.hpp>

#include <lockstep/folder/mirror/displaced/giving_way.hpp>

using lockstep::sync::giving_way;
using lockstep::sync::old_version;

namespace {

using names = std::vector<std::string_view>;

/// 700 bytes. The mtimes alone would give another order at each step.
std::vector<old_version> some_files() {
    return {
        {.staged = "log 1", .path = "log", .version = 1, .mtime_ns = 10, .bytes = 100},
        {.staged = "log 2", .path = "log", .version = 2, .mtime_ns = 60, .bytes = 100},
        {.staged = "log 3", .path = "log", .version = 3, .mtime_ns = 50, .bytes = 100},
        {.staged = "page 1", .path = "page", .version = 4, .mtime_ns = 30, .bytes = 125},
        {.staged = "page 2", .path = "page", .version = 5, .mtime_ns = 40, .bytes = 125},
        {.staged = "manual", .path = "manual", .version = 6, .mtime_ns = 20, .bytes = 50},
        {.staged = "removed", .path = "removed", .version = 7, .mtime_ns = 70, .bytes = 100, .removed = true},
    };
}

}  // namespace

TEST_CASE("removed files give way first, then later versions of the largest path, then the longest unwritten") {
    auto files = some_files();
    for (old_version& f : files) f.bytes *= 10;
    CHECK(giving_way::choose(files, 7000).empty());
    CHECK(giving_way::choose(files, 6999) == names{"removed"});
    CHECK(giving_way::choose(files, 1250) == names{"removed", "log 2", "page 2", "log 3", "log 1", "manual"});
}

TEST_CASE("a kept file that must stay is passed over, and others give way in its place") {
    auto files = some_files();
    files[1].stays = files[6].stays = true;
    CHECK(giving_way::choose(files, 600) == names{"log 3"});
}

TEST_CASE("no kept file gives way for one that alone exceeds the limit") {
    auto files = some_files();
    const bool stays = GENERATE(false, true);
    files.push_back({.staged = "film", .path = "film", .mtime_ns = 80, .bytes = 701, .stays = stays});
    CHECK(giving_way::choose(files, 700, /*spare=*/50) == (stays ? names{} : names{"film"}));
}

TEST_CASE("a kept file that takes no space does not give way") {
    auto files = some_files();
    files[6].bytes = 0;
    CHECK(giving_way::choose(files, 599) == names{"log 2"});
}

TEST_CASE("kept files that give way free the spare bytes, too") {
    CHECK(giving_way::choose(some_files(), 700, /*spare=*/50).empty());
    CHECK(giving_way::choose(some_files(), 620, /*spare=*/50) == names{"removed", "log 2"});
}
