// The deletion of files in staging beside the batches.
#include <tests/mirror/disk_fixture.hpp>

#include <lockstep/folder/mirror/local/staging_sweeper.hpp>

TEST_CASE("a failed deletion in staging is reported and repeated") {
    using namespace sync_test;
    const sim::fs_call failing = GENERATE(sim::fs_call::open_directory, sim::fs_call::remove_file);
    disk_world w;
    w.write(".lockstep/staging/new-1", "old");
    w.box().set_call_faults([failing](const sim::pending_call& call) {
        return call.kind == failing ? make_error_code(errc::io_error) : error_code();
    });
    lockstep::detail::staging_sweeper sweeper(w.box().system()->runtime, w.fs(), w.root());
    sweeper.add({}, {"new-1"});
    w.wait(std::chrono::seconds(5));
    CHECK(sweeper.is_stuck());
    w.box().set_call_faults({});
    w.wait(std::chrono::seconds(5));
    CHECK_FALSE(sweeper.is_stuck());
    CHECK(w.staging().empty());
}

TEST_CASE("a draft gets its name back although the first renames fail") {
    using namespace sync_test;
    const std::string draft = std::string(sync::draft_prefix) + sha256(as_bytes("manifest")).to_string();
    disk_world w;
    w.write(".lockstep/staging/new-1-0-" + draft, "content");
    w.box().set_call_faults([](const sim::pending_call& call) {
        return call.kind == sim::fs_call::rename ? make_error_code(errc::io_error) : error_code();
    });
    lockstep::detail::staging_sweeper sweeper(w.box().system()->runtime, w.fs(), w.root());
    sweeper.add({}, {"new-1-0-" + draft});
    w.wait(std::chrono::seconds(5));
    CHECK(sweeper.is_stuck());
    w.box().set_call_faults({});
    w.wait(std::chrono::seconds(5));
    CHECK_FALSE(sweeper.is_stuck());
    CHECK(w.staging().size() == 1);
    CHECK(w.staging().contains(draft));
}

TEST_CASE("a file in staging is deleted when its disk is back") {
    using namespace sync_test;
    disk_world w;
    w.write(".lockstep/staging/new-1", "old");
    w.box().set_call_faults([](const sim::pending_call& call) {
        return call.kind == sim::fs_call::open_directory ? make_error_code(errc::not_found) : error_code();
    });
    lockstep::detail::staging_sweeper sweeper(w.box().system()->runtime, w.fs(), w.root());
    sweeper.add_unless_deleted({}, "new-1", make_error_code(errc::not_found));
    w.wait(std::chrono::seconds(5));
    CHECK(sweeper.waits_for({}));
    CHECK_FALSE(sweeper.is_stuck());
    w.box().set_call_faults({});
    w.wait(std::chrono::seconds(5));
    CHECK_FALSE(sweeper.waits_for({}));
    CHECK(w.staging().empty());
}
