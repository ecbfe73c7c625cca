// How a displaced file in staging is checked for edits, and when it is deleted.
#include <tests/mirror/disk_fixture.hpp>

using namespace lockstep;
using namespace sync_test;
using namespace std::chrono_literals;
using sync::displaced_state;
using aside = sync::displaced_result::state;

namespace {

/// A displaced file in staging, and its record from before the move.
struct aside_world : disk_world {
    explicit aside_world(std::uint64_t seed = 1) : disk_world(seed) {
        write("f", "known");
        wait(200ms);
        item.staged = "new-7-0";
        item.path = "f";
        item.expected = record_at("f", 1);
        rename("f", staged());
    }
    static std::string staged() { return ".lockstep/staging/new-7-0"; }
    displaced_state look() {
        auto root = fs().open_directory("/r/.lockstep/staging").value();
        return sync::check_displaced(fs(), root, item.staged, item.expected);
    }
    sync::displaced_result examine(bool safe = false, std::uint64_t most = 1000) {
        return sync::examine_displaced(fs(), journal(), root(), {item, safe}, most);
    }
    sync::displaced_item item;
};

}  // namespace

TEST_CASE("split_path splits off the last name, and different entries have different parked names") {
    CHECK(sync::split_path("a/b/c").parent == "a/b");
    CHECK(sync::split_path("a/b/c").name == "c");
    CHECK(sync::split_path("c").parent.empty());
    CHECK(sync::split_path("c").name == "c");
    CHECK(sync::parked_name(id(1)) != sync::parked_name(id(2)));
    CHECK(sync::parked_name({session_id{node_id(1), 23}, 4}) != sync::parked_name({session_id{node_id(12), 3}, 4}));
}

TEST_CASE("check_displaced distinguishes an unchanged file from an edited one") {
    aside_world w;
    CHECK(w.look() == displaced_state::expected);
    SECTION("touched, with the same bytes") {
        w.write(w.staged(), "known");
        CHECK(w.look() == displaced_state::expected);
    }
    SECTION("other bytes of the same length") {
        w.write(w.staged(), "KNOWN");
        CHECK(w.look() == displaced_state::edited);
    }
    SECTION("other bytes with the same size and times") {
        const auto before = w.item.expected;
        w.write(w.staged(), "KNOWN");
        w.item.expected.disk = w.status(w.staged());
        CHECK(w.look() == displaced_state::expected);  // trusted timestamps: the file is not read
        w.item.expected.stamps_trusted = false;
        CHECK(w.look() == displaced_state::edited);
    }
    // A user writes in the very clock tick of the future mtime that another node gave the file.
    SECTION("a write reproduces an mtime that was in the future") {
        w.write(w.staged(), "KNOWN");
        w.item.expected.disk = w.status(w.staged());
        w.item.expected.disk.ctime_ns -= 1'000'000'000;
        CHECK(w.look() == displaced_state::edited);
    }
    SECTION("another type") {
        w.remove(w.staged());
        w.make_symlink(w.staged(), "known");
        CHECK(w.look() == displaced_state::edited);
    }
    SECTION("open for writing, whatever it holds") {
        const auto writer = w.hold(w.staged());
        CHECK(w.look() == displaced_state::written);
        w.disk().close(writer);
        CHECK(w.look() == displaced_state::expected);
    }
    SECTION("gone") {
        w.remove(w.staged());
        CHECK(w.look() == displaced_state::gone);
    }
    SECTION("unreadable") {
        w.write(w.staged(), "other");
        w.box().fail_at_call(1, errc::io_error, [](sim::fs_call c) { return c == sim::fs_call::read; });
        CHECK(w.look() == displaced_state::unknown);
    }
}

TEST_CASE("an edited displaced file is returned with its bytes, and deleted only once the edit is safe") {
    aside_world w;
    w.write(w.staged(), "a user's");
    for (int i = 0; i < 2; ++i) {
        const auto found = w.examine();
        CHECK(found.what == aside::edited);
        CHECK(text_of(found.found.content) == "a user's");
        CHECK(found.found.hash == sha256(as_bytes("a user's")));
        CHECK(found.found.disk.mode == 0644);
        CHECK(w.staging().size() == 1);
    }
    const auto records = w.journal().records();
    CHECK(w.examine(true).what == aside::gone);
    CHECK(w.staging().empty());
    CHECK(w.journal().records() == records + 1);
    CHECK(w.examine().what == aside::gone);
}

TEST_CASE("an old file that has changed names with a draft does not return as that draft after a failed deletion") {
    const auto is_unlink = +[](sim::fs_call c) { return c == sim::fs_call::remove_file; };
    for (const bool unlink_fails : {true, false}) {
        INFO((unlink_fails ? "the unlink fails" : "the sync fails"));
        aside_world w;
        w.item.staged += "-" + std::string(sync::draft_prefix) + sha256(as_bytes("a manifest")).to_string();
        w.rename(w.staged(), ".lockstep/staging/" + w.item.staged);
        w.make_durable();
        REQUIRE(w.journal().append({sync::encode_record(sync::displaced_intent(w.item))}, /*sync=*/true));
        w.box().fail_at_call(1, errc::io_error, unlink_fails ? is_unlink : &sim::is_sync);
        CHECK(w.examine().what == aside::open);
        const auto recovered = w.restart();
        for (const auto& [name, text] : w.staging()) CHECK_FALSE(name.starts_with(sync::draft_prefix));
        CHECK(recovered.displaced.size() == w.staging().size());
        CHECK(w.examine().what == aside::gone);
        CHECK(w.staging().empty());
    }
}

TEST_CASE("an unchanged displaced file is deleted at once, and a large or unreadable one stays") {
    aside_world w;
    SECTION("not edited") {
        CHECK(w.examine().what == aside::gone);
        CHECK(w.staging().empty());
    }
    SECTION("large: the caller must read it in pieces") {
        w.write(w.staged(), std::string(1001, 'x'));
        const auto found = w.examine();
        CHECK(found.what == aside::large);
        CHECK(found.found.what == sync::finding::kind::large);
        CHECK(found.found.disk.size == 1001);
        CHECK(w.staging().size() == 1);
    }
    SECTION("unreadable") {
        w.write(w.staged(), "a user's");
        w.box().fail_at_call(1, errc::io_error, [](sim::fs_call c) { return c == sim::fs_call::read; });
        CHECK(w.examine().root_error == errc::io_error);  // the marker cannot be read either
        w.box().fail_at_call(2, errc::io_error, [](sim::fs_call c) { return c == sim::fs_call::read; });
        CHECK(w.examine().what == aside::stuck);
        CHECK(w.examine().what == aside::edited);
    }
    SECTION("a link") {
        w.remove(w.staged());
        w.make_symlink(w.staged(), "elsewhere");
        CHECK(text_of(w.examine().found.content) == "elsewhere");
    }
}

TEST_CASE("an edited displaced file survives an error or a crash at any call of its check") {
    aside_world whole;
    whole.write(whole.staged(), "a user's");
    const auto first = whole.box().calls();
    (void)whole.examine();
    const auto calls = whole.box().calls() - first;
    for (std::uint64_t n = 1; n <= calls; ++n) {
        INFO("call " << n);
        aside_world w;
        w.write(w.staged(), "a user's");
        w.box().fail_at_call(n, errc::io_error, [](sim::fs_call) { return true; });
        const auto found = w.examine();
        CHECK((found.root_error || found.what != aside::gone));
        CHECK(w.staging().at("new-7-0") == "a user's");
        w.box().crash_at_call(n, crash_kind::process);
        (void)w.examine();
        CHECK(w.staging().at("new-7-0") == "a user's");
    }
}
