// A manual_runtime has no side lanes, so the fsyncs of large files run on lane::large.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

using namespace sync_test;

namespace {

/// Node 1 has proposed a large file, and its disk has not ended an fsync of that file.
struct slow_sync_world : world {
    slow_sync_world() : world(2) {
        mirror_options& options = (*this)[1].options;
        options.inline_max = 100;
        options.cuts = {64, 256, 1024};
        options.piece_bytes = 4096;
        restart(1);
        settle();
        runtime().hold(lane::large);
        write(1, "large", std::string(20'000, 'x'));
        look(1);
        REQUIRE(log().back().path == "large");
        REQUIRE(runtime().jobs_waiting(lane::large) != 0);
    }
    bool is_all_written() {
        mirror_status status;
        (*this)[1].sync->fill(status);
        return status.to_write == 0;
    }
    /// Ends the slow fsyncs, and returns the number of fsyncs in the batch that follows.
    std::uint64_t syncs_of_next_batch() {
        while (runtime().jobs_waiting(lane::large) != 0) runtime().run_one_job(lane::large);
        const std::uint64_t before = disk().syncs();
        runtime().run_until_idle();
        return disk().syncs() - before;
    }
};

}  // namespace

TEST_CASE("edits arrive while a user's large file is fsynced, and no batch fsyncs it again") {
    slow_sync_world w;
    w.write(2, "small", "text");
    w.look(2);
    w.deliver(1);
    CHECK(w.read(1, "small") == "text");
    CHECK_FALSE(w.is_all_written());
    CHECK(w.syncs_of_next_batch() == 1);  // of the directory
    CHECK(w.is_all_written());
}

TEST_CASE("a batch fsyncs a large file that was not at its path for the earlier fsync") {
    slow_sync_world w;
    w.deliver(1);
    native::rename(w.path(1, "large"), w.path(1, "away"));
    w.write(1, "large", "another file");
    while (w.runtime().jobs_waiting(lane::large) != 0) w.runtime().run_one_job(lane::large);
    native::rename(w.path(1, "away"), w.path(1, "large"));
    CHECK(w.syncs_of_next_batch() == 2);
}

TEST_CASE("a failed fsync of a large file stops the node, although the next one succeeds") {
    slow_sync_world w;
    w.deliver(1);
    w.disk().fail_syncs(errc::io_error);
    w.runtime().run_one_job(lane::large);
    w.disk().fail_syncs({});
    CHECK(w.syncs_of_next_batch() == 0);
    CHECK_FALSE(w.is_all_written());
    REQUIRE_FALSE(w[1].reports.empty());
    CHECK(w[1].reports.back().starts_with("fatal: "));
    CHECK(w[1].reports.back().find("large: ") != std::string::npos);
}
