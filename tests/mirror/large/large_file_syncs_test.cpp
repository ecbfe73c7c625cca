// A manual_runtime has no side lanes, so the fsyncs of large files run on lane::large.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

using namespace sync_test;

namespace {

/// Node 1 has read a large file, and its disk has not ended an fsync of that file.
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
        REQUIRE(runtime().jobs_waiting(lane::large) != 0);
    }
    bool is_proposed(const std::string& path) {
        return std::ranges::any_of(log(), [&](const folder::command& c) { return c.path == path; });
    }
    void end_syncs() {
        runtime().hold(lane::large, false);
        runtime().run_until_idle();
    }
};

}  // namespace

TEST_CASE("a large file is proposed only after its fsync, and no other edit waits for that") {
    slow_sync_world w;
    w.write(1, "sent", "text");
    w.write(2, "received", "text");
    w.look(1);
    w.look(2);
    w.deliver(1);
    CHECK(w.is_proposed("sent"));
    CHECK(w.read(1, "received") == "text");
    CHECK_FALSE(w.is_proposed("large"));
    w.end_syncs();
    CHECK(w.is_proposed("large"));
}

TEST_CASE("a large file is not fsynced again after its commit") {
    slow_sync_world w;
    w.end_syncs();
    REQUIRE(w.is_proposed("large"));
    const std::uint64_t before = w.disk().syncs();
    w.deliver(1);
    CHECK(w.disk().syncs() == before);
    mirror_status status;
    w[1].sync->fill(status);
    CHECK(status.to_write == 0);
}

TEST_CASE("a failed fsync of a large file stops the node, although the next one succeeds") {
    slow_sync_world w;
    w.disk().fail_syncs(errc::io_error);
    w.runtime().run_one_job(lane::large);
    w.disk().fail_syncs({});
    w.end_syncs();
    CHECK_FALSE(w.is_proposed("large"));
    REQUIRE_FALSE(w[1].reports.empty());
    CHECK(w[1].reports.back().starts_with("fatal: "));
    CHECK(w[1].reports.back().find("large: ") != std::string::npos);
}
