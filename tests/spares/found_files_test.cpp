// The files that an earlier run or a returning disk has left, while calls fail.
#include <tests/spares/lone_service.hpp>

using namespace sync_test;

namespace {

constexpr std::string_view old_text = "an old version";

std::string own_path(const std::string& prefix) {
    return ".lockstep/" + prefix + sha256(as_bytes(old_text)).to_string();
}

void cut_power(lone_service& node) {
    node.disk().doom_unsynced();
    node.box().crash(crash_kind::power);
}

TEST_CASE("a purge ends, and only once the old file is gone, whichever call fails") {
    const std::string prefix = GENERATE("contents/", "staging/old-", "staging/part-");
    const errc why = GENERATE(errc::io_error, errc::too_many_open_files);
    for (int call = 0;; ++call) {
        CAPTURE(prefix, why, call);
        lone_service node;
        node.make_directory(".lockstep/contents", 0700);
        node.start();
        node.run();
        node.write(own_path(prefix), std::string(old_text));
        node.fail_call(call, why);
        for (int scrubs = 0; node.scrub(); ++scrubs) REQUIRE(scrubs < 10);
        REQUIRE(node.staging().empty());
        REQUIRE(node.disk().find("/r/.lockstep/contents")->entries.empty());
        const auto in_state = node.disk().find("/s/contents");
        REQUIRE((!in_state || in_state->entries.empty()));
        if (node.calls_until_failure >= 0) break;
    }
}

TEST_CASE("a purge names a disk that it cannot read, and looks at it again when it is back") {
    lone_service node;
    node.make_directory(".lockstep/contents", 0700);
    node.start();
    node.run();
    node.write(own_path("contents/"), std::string(old_text));
    node.rename(".lockstep", "away");
    CHECK_FALSE(node.scrub());
    CHECK(node.service->unread_volumes() == std::set<std::string>{""});
    node.rename("away", ".lockstep");
    node.run();
    node.run();
    CHECK(node.service->unread_volumes().empty());
    CHECK(node.service->holds(sha256(as_bytes(old_text))));
}

TEST_CASE("a purge does not end before an abandoned download is gone, even if that is just being written") {
    constexpr node_id peer(2);
    const content::file_label file{"f", 2 << 20};
    lone_service node;
    node.add_peer(peer);
    node.start();
    node.service->set_budget(0);
    node.run();
    REQUIRE(node.service->take_ahead(peer, file, 0, spares::chunk_list{{sha256(as_bytes(old_text)), old_text.size()}}));
    node.run();
    node.give_chunks(std::vector{shared_bytes::copy_of(old_text)});
    (void)node.service->turn({});
    node.service->withdraw_ahead(peer, file);
    for (int scrubs = 0; node.scrub(); ++scrubs) REQUIRE(scrubs < 10);
    CHECK(node.staging().empty());
}

TEST_CASE("a file that has missed its purge gets collections until it is gone") {
    lone_service node;
    node.tree.add_purge({log_index(1), {}, "f"});
    node.write(own_path("staging/draft-"), std::string(old_text));
    node.start();
    REQUIRE(node.run());
    for (const bool is_in_use : {true, false}) {
        node.service->begin_collection();
        if (is_in_use) REQUIRE(node.service->holds(sha256(as_bytes(old_text))));
        node.service->collect({}, /*scrubs=*/false, [](bool) {});
        CHECK(node.run() == is_in_use);
        CHECK(node.staging().empty() != is_in_use);
    }
}

TEST_CASE("a download of an earlier run counts only once its name is durable") {
    lone_service node;
    node.write(own_path("staging/part-"), std::string(old_text));
    node.make_durable();
    node.rename(own_path("staging/part-"), own_path("staging/draft-"));
    node.start();
    node.run();
    REQUIRE(node.service->holds(sha256(as_bytes(old_text))));
    cut_power(node);
    CHECK(node.disk().find("/r/" + own_path("staging/draft-")));
}

TEST_CASE("a resumed download writes its bytes again, since their sync may have failed") {
    lone_service node;
    node.write(".lockstep/staging/part-1", std::string(old_text));
    std::string written;
    node.box().set_call_faults([&](const sim::pending_call& call) {
        written += as_text(call.bytes);
        return error_code();
    });
    const auto draft = node.own_files()->new_draft({spares::area::staging, {}, "part-1"});
    CHECK(draft->resume(spares::chunk_list{{sha256(as_bytes(old_text)), old_text.size()}}) == 1);
    CHECK(written == old_text);
}

TEST_CASE("an unfinished clone that cannot be deleted does not pass for a disk without clones") {
    lone_service node;
    node.box().set_call_faults([](const sim::pending_call& call) {
        return call.kind == sim::fs_call::remove_file ? make_error_code(errc::io_error) : error_code();
    });
    (void)node.own_files()->try_clone({});
    CHECK(node.own_files()->try_clone({}).error() == errc::io_error);
}

TEST_CASE("a record of commits that cannot be opened now does not count as empty") {
    lone_service node;
    node.start();
    node.fail_call(0, errc::too_many_open_files);
    error_code why;
    node.service->recall({}, [&](const result<std::vector<log_position>>& found) { why = found.error(); });
    node.wait(std::chrono::seconds(1));
    CHECK(why == errc::too_many_open_files);
}

}  // namespace
