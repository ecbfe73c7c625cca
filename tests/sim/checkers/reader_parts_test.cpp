// Tests the checkers of a reader that holds only a part of the tree.
#include <tests/catch.hpp>
#include <tests/sim/checkers/disk_bench.hpp>

#include <sim/folder/checkers/reader_parts.hpp>
#include <sim/folder/checkers/trees_equal.hpp>

using namespace lockstep;
using namespace lockstep::sim;

TEST_CASE("a reader may store a large content only if it has been inside its part") {
    const bool was_inside = GENERATE(false, true);
    const bool is_stored = GENERATE(false, true);
    disk_bench b;
    tunables tuned;
    tuned.readers = tuned.parts = 2;
    reader_parts checker(b.w, tuned, [&](node_id, const content_hash&) { return is_stored; });
    const std::string top = checker.start(node_id(2)).front();

    folder::command command;
    command.chunked = true;
    command.content = shared_bytes::copy_of(as_bytes("a manifest"));
    command.path = was_inside ? top + "/film" : "film";
    checker.applied(log_index(1), command, {});
    command.path = top + "2/film";
    checker.applied(log_index(2), command, {});
    checker.at_end(b.w);
    CHECK(b.failed_checker() == (is_stored && !was_inside ? "reader_parts" : ""));
}

TEST_CASE("the disk of a reader must have its part with the directories above it, and nothing else") {
    disk_bench reader(1), whole(2);
    trees_equal checker({{node_id(1), &reader.disk}, {node_id(2), &whole.disk}}, "/data");
    checker.part_of = [](node_id id) { return std::vector<std::string>(id == node_id(1) ? 1 : 0, "app/public"); };
    whole.make("/data", "app");
    whole.make("/data/app", "private");
    whole.make("/data/app", "public");
    CHECK(checker.difference().starts_with("trees differ at /app:"));
    reader.make("/data", "app");
    CHECK(checker.difference().starts_with("trees differ at /app/public:"));
    reader.make("/data/app", "public");
    CHECK(checker.difference().empty());
    reader.make("/data/app", "private");
    CHECK(checker.difference().starts_with("trees differ at /app/private:"));
}
