#include <lockstep/folder/mirror/scan/later_findings.hpp>

#include <tests/catch.hpp>

using namespace lockstep;
using kind = sync::finding::kind;

namespace {

sync::finding file(kind what, const std::string& path, std::uint64_t entry) {
    sync::finding found;
    found.what = what;
    found.path = path;
    found.entry = {{node_id(1), 1}, entry};
    found.disk.type = file_type::regular;
    return found;
}

/// The generation of the last finding, in a batch that scans `older` for generation 2 and `later` for generation 3.
/// An earlier barrier gives the batch generation 1.
std::uint64_t generation_of_last(const std::vector<sync::finding>& findings,
                                 const sync::scan_target& older = {.path = "old"},
                                 const sync::scan_target& later = {.path = "new"}) {
    sync::scan_queue queue;
    queue.add({}, 1);
    queue.add(older, 2);
    queue.add(later, 3);
    const auto batch = queue.take(3);
    sync::later_findings generations(batch);
    generations.scanned(findings);
    return generations.generation_of(findings.back(), batch.generation);
}

}  // namespace

TEST_CASE("a finding about a file has the generation of its own target") {
    const kind what = GENERATE(kind::appeared, kind::changed, kind::moved, kind::vanished);
    CHECK(generation_of_last({file(what, "old", 1)}) == 2);
    CHECK(generation_of_last({file(kind::vanished, "old", 1), file(what, "new", 2)}) == 3);
}

TEST_CASE("the new name of a file from before a barrier is awaited by that barrier") {
    CHECK(generation_of_last({file(kind::vanished, "old", 1), file(kind::moved, "new", 1)}) <= 2);
    // No scan has seen the file under its old name.
    CHECK(generation_of_last({file(kind::large, "new", 1)}, {.path = "old", .removal_seen = true},
                             {.path = "new", .moved_here = true}) <= 2);
}

TEST_CASE("a directory, and whatever a listing may have found, has the generation of the batch") {
    sync::finding directory = file(kind::moved, "new", 1);
    directory.disk.type = file_type::directory;
    CHECK(generation_of_last({directory}) == 1);
    CHECK(generation_of_last({file(kind::vanished, "new", 1)}, {.path = "new/old"}) == 1);
    CHECK(generation_of_last({file(kind::vanished, "new", 1)}, {.path = "", .inside = true}) == 1);
}
