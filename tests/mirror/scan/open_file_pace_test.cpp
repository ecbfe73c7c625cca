#include <tests/catch.hpp>

#include <lockstep/folder/mirror/scan/open_file_pace.hpp>

using namespace lockstep;
using namespace std::chrono_literals;
using sync::open_file_pace;

namespace {

const time_point start = time_point{} + 1h;

sync::finding file(std::uint64_t bytes, bool held, bool still, const std::string& path = "f") {
    sync::finding found;
    found.what = sync::finding::kind::large;
    found.path = path;
    found.disk.size = bytes;
    found.has_writer = held;
    found.still = still;
    return found;
}
sync::finding read(std::uint64_t bytes) {
    sync::finding found = file(bytes, true, false);
    found.size = bytes;
    return found;
}

}  // namespace

TEST_CASE("a large file that nobody holds open is read at once, each time") {
    open_file_pace pace(1000);
    CHECK(pace.due(file(50'000, false, false), start) <= start);
    pace.was_read(file(50'000, false, false), start);
    CHECK(pace.due(file(50'000, false, false), start) <= start);
}

TEST_CASE("an open file is read again after a pause proportional to the last read, or when it is closed") {
    open_file_pace pace(1000);
    CHECK(pace.due(file(50'500, true, true), start) <= start);
    pace.was_read(read(50'500), start);
    for (bool still : {false, true}) CHECK(pace.due(file(50'500, true, still), start + 3s) == start + 50'500ms);
    CHECK(pace.due(file(900'000, true, false), start + 4s) == start + 50'500ms);  // growth does not extend the pause
    CHECK(pace.due(file(900'000, false, false), start + 5s) <= start + 5s);
    CHECK(pace.due(file(900'000, true, true), start + 6s) <= start + 6s);  // opened again
}

TEST_CASE("a file that is being copied is read when it is closed, or after a pause proportional to its size") {
    open_file_pace pace(1000);
    CHECK(pace.due(file(5'000, true, false), start) == start + 5s);
    CHECK(pace.due(file(90'000, true, false), start + 4s) == start + 5s);
    CHECK(pace.due(file(90'000, false, false), start + 4s) <= start + 4s);
}

TEST_CASE("the pause after an aborted read depends on the bytes read, not on the file size") {
    open_file_pace pace(1000);
    pace.was_read(read(100), start);
    CHECK(pace.due(file(1'000'000, true, false), start) == start + 100ms);
}

TEST_CASE("the pause for a huge file does not overflow") {
    open_file_pace pace(1);
    CHECK(pace.due(file(~std::uint64_t{0}, true, false), start) > start + std::chrono::hours(24 * 365));
}
