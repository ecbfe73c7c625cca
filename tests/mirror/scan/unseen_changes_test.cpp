// The search of a barrier for changes that caused no event.
#include <lockstep/folder/mirror/scan/unseen_changes.hpp>

#include <tests/mirror/disk_fixture.hpp>

using namespace sync_test;

TEST_CASE("no failed call hides an edit without an event from a barrier") {
    disk_world w;
    w.write("f", "text");
    sync::local_tree known;
    known.put(w.record_at("f", 1));
    REQUIRE(sync::unseen_changes(w.fs(), w.root(), known, 0).empty());
    w.write("f", "longer text");
    for (std::uint64_t call = 1; w.box().counts().failed_calls == call - 1; ++call) {
        CAPTURE(call);
        w.box().fail_at_call(call, errc::too_many_open_files, &sim::is_any);
        CHECK(sync::unseen_changes(w.fs(), w.root(), known, 0).size() == 1);
    }
}
