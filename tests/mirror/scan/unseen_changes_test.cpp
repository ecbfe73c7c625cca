// The search of a barrier for changes that caused no event.
#include <lockstep/folder/mirror/scan/unseen_changes.hpp>

#include <tests/mirror/disk_fixture.hpp>

using namespace sync_test;

TEST_CASE("no failed call hides an edit without an event from a barrier") {
    disk_world w;
    w.write("f", "text");
    sync::local_tree known;
    known.put(w.record_at("f", 1));
    REQUIRE(sync::unseen_changes(known, "", 0).step(w.fs(), w.root()).empty());
    w.write("f", "longer text");
    for (std::uint64_t call = 1; w.box().counts().failed_calls == call - 1; ++call) {
        CAPTURE(call);
        w.box().fail_at_call(call, errc::too_many_open_files, &sim::is_any);
        CHECK(sync::unseen_changes(known, "", 0).step(w.fs(), w.root()).size() == 1);
    }
}

TEST_CASE("a search takes bounded steps, and one for a single file looks at no other") {
    disk_world w;
    sync::local_tree known;
    for (std::uint64_t i = 1; i <= 10; ++i) {
        const std::string name = "f" + std::to_string(i);
        w.write(name, "text");
        known.put(w.record_at(name, i));
        w.write(name, "longer text");
    }
    sync::unseen_changes all(known, "", 0);
    std::vector<std::size_t> found;
    while (!all.is_done()) found.push_back(all.step(w.fs(), w.root(), 4).size());
    CHECK(found == std::vector<std::size_t>{4, 4, 2});

    sync::unseen_changes one(known, "f7", 0);
    CHECK(one.step(w.fs(), w.root(), 1) == std::vector<sync::scan_target>{{.path = "f7"}});
    CHECK(one.is_done());
}
