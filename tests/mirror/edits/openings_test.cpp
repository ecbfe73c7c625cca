// The order of proposals that let people in or shut them out.
#include <tests/catch.hpp>
#include <tests/mirror/tracked.hpp>

#include <set>

using namespace lockstep;
using sync_test::kind;
using sync_test::on_disk;
using sync_test::tracked;

namespace {

using folder::operation;
using operations_t = std::vector<operation>;

/// Has the files `private/case/report` and `public/notes/draft`.
struct with_secret : tracked {
    with_secret() {
        tracker.find(about(kind::appeared, "private", on_disk(10, file_type::directory, 0700)), generation);
        makes("private/case", 11);
        appears("private/case/report", 12, "secret");
        makes("public", 20);
        makes("public/notes", 21);
        appears("public/notes/draft", 22, "text");
        decide();
    }

    void sets_mode(const std::string& path, std::uint32_t mode) {
        sync::finding f = about(kind::changed, path, on_disk(local(path).disk.inode, file_type::directory, mode));
        f.entry = local(path).id;
        tracker.find(f, generation);
    }
    void sets_mode_of_file(const std::string& path, std::uint32_t mode) {
        sync::finding f = about(kind::changed, path, local(path).disk);
        f.entry = local(path).id;
        f.disk.mode = mode;
        f.content_changed = false;
        tracker.find(f, generation, log.committed);
    }
    void cannot_read(const std::string& path, std::uint64_t size) {
        sync::finding f = about(kind::unreadable, path, local(path).disk);
        f.entry = local(path).id;
        f.disk.size = size;
        tracker.find(f, generation);
    }
    /// Lets an hour pass, in which the files in `unread` are being read.
    void waits() {
        const auto is_unread = [this](const std::string& path) { return unread.contains(path); };
        for (int round = 0; round != 2; ++round) {
            tracker.advance_openings(now, {is_unread, is_unread});
            proposes_moves();
            now += std::chrono::minutes(30);
        }
    }
    /// Takes one turn, in which no scan is pending.
    void advances() {
        const auto is_unread = [](const std::string&) { return false; };
        tracker.advance_openings(now, {is_unread, is_unread});
    }
    operations_t operations() {
        operations_t all;
        for (const folder::command& c : proposed()) all.push_back(c.what);
        return all;
    }

    std::set<std::string> unread;
};

}  // namespace

TEST_CASE("a move out of a closed directory waits for an earlier write, however long that is read") {
    const bool moves_directory = GENERATE(false, true);
    const std::string report = moves_directory ? "public/case/report" : "public/report";
    with_secret t;
    if (moves_directory) t.moves("private/case", "public/case");
    else
        for (int scan = 0; scan != 2; ++scan) t.moves("private/case/report", report);
    t.unread = {report};
    t.waits();
    CHECK(t.operations().empty());
    CHECK(t.tracker.oldest_generation() == t.generation);

    t.changes(report, 12, "redacted");  // it stays unread, like a file that is saved all the time
    CHECK(t.operations() == operations_t{operation::write});
    t.decide();
    t.waits();
    CHECK(t.operations() == operations_t{operation::move});
    t.decide();
    CHECK(t.tracker.idle());
}

TEST_CASE("a move out of a closed directory waits for a file that is unreadable or too large, and barriers do not") {
    const bool moves_directory = GENERATE(false, true), is_too_large = GENERATE(false, true);
    const std::string report = moves_directory ? "public/case/report" : "public/report";
    with_secret t;
    if (moves_directory) t.moves("private/case", "public/case");
    else
        for (int scan = 0; scan != 2; ++scan) t.moves("private/case/report", report);
    t.cannot_read(report, is_too_large ? sync::file_bytes_max + 1 : 8);
    t.waits();
    CHECK(t.operations().empty());
    CHECK(!t.tracker.oldest_generation());
    const auto held = t.tracker.held_openings();
    REQUIRE(held.size() == 1);
    CHECK(held.begin()->second.file == report);
    CHECK(held.begin()->second.path == (moves_directory ? "public/case" : report));
    CHECK(held.begin()->second.former_path == (moves_directory ? "private/case" : "private/case/report"));

    t.tracker.forget_skipped({.path = report});
    t.changes(report, 12, "redacted");
    CHECK(t.operations() == operations_t{operation::write});
    t.decide();
    CHECK(t.tracker.held_openings().empty());
    CHECK(t.tracker.oldest_generation() == t.generation);
    t.waits();
    CHECK(t.operations() == operations_t{operation::move});
}

TEST_CASE("a directory's wider mode waits for a file below it that is unreadable") {
    with_secret t;
    t.cannot_read("private/case/report", 8);
    for (int scan = 0; scan != 2; ++scan) {
        t.sets_mode("private", 0755);
        t.waits();
    }
    t.sets_mode("private", 0755);
    CHECK(t.operations().empty());
    CHECK(t.tracker.held_openings().contains(t.local("private").id));
}

TEST_CASE("a move out of a closed directory does not publish the version that has beaten the redaction") {
    const bool is_moved_before_the_decision = GENERATE(false, true);
    with_secret t;
    t.log.add(t.other.write(t.log.committed, t.log.at("private/case/report"), "another secret"));
    if (is_moved_before_the_decision)
        for (int scan = 0; scan != 2; ++scan) t.moves("private/case/report", "public/report");
    t.changes(is_moved_before_the_decision ? "public/report" : "private/case/report", 12, "redacted");
    REQUIRE(t.decide() == std::vector{folder::outcome_kind::conflict_copy});
    if (!is_moved_before_the_decision)
        for (int scan = 0; scan != 2; ++scan) t.moves("private/case/report", "public/report");
    t.waits();
    REQUIRE(t.operations().empty());

    t.appears("public/report", 12, "redacted");
    t.decide();
    CHECK(t.log.at("public/report").hash == sha256(shared_bytes::copy_of("redacted").view()));
    CHECK(t.log.at("private/case/report").hash == sha256(shared_bytes::copy_of("another secret").view()));
}

TEST_CASE("a write after a move between directories that are closed to each other never shows at the old place") {
    with_secret t;
    t.tracker.find(tracked::about(kind::appeared, "of_group", on_disk(30, file_type::directory, 0710)), t.generation);
    t.tracker.find(tracked::about(kind::appeared, "of_others", on_disk(31, file_type::directory, 0701)), t.generation);
    t.appears("of_group/letter", 32, "for the group");
    t.decide();
    for (int scan = 0; scan != 2; ++scan) t.moves("of_group/letter", "of_others/letter");
    REQUIRE(t.operations().empty());

    t.changes("of_others/letter", 32, "for the others");
    CHECK(t.operations() == operations_t{operation::remove});
    t.appears("of_others/letter", 32, "for the others");
    t.decide();
    CHECK(!t.log.committed.resolve("of_group/letter"));
    CHECK(t.log.at("of_others/letter").hash == sha256(shared_bytes::copy_of("for the others").view()));
}

TEST_CASE("a directory's wider mode waits for a removal below it") {
    with_secret t;
    t.sets_mode("private", 0755);
    t.unread = {"private/case/report"};
    t.waits();
    t.sets_mode("private", 0755);
    CHECK(t.operations().empty());

    for (int scan = 0; scan != 2; ++scan) t.vanishes("private/case/report");
    t.advances();
    t.sets_mode("private", 0755);
    CHECK(t.operations() == operations_t{operation::remove});
    t.decide();
    t.advances();
    t.sets_mode("private", 0755);
    CHECK(t.operations() == operations_t{operation::set_attributes});
}

TEST_CASE("a directory's wider mode does not publish the version that has beaten a redaction or a removal") {
    const bool removes = GENERATE(false, true);
    with_secret t;
    folder::command save = t.other.write(t.log.committed, t.log.at("private/case/report"), "another secret");
    save.mode = 0644;
    t.log.add(save);
    t.sets_mode("private", 0755);
    if (!removes) t.changes("private/case/report", 12, "redacted");
    for (int scan = 0; removes && scan != 2; ++scan) t.vanishes("private/case/report");
    while (!t.operations().empty()) t.decide();
    CHECK(t.log.at("private/case/report").mode == 0600);
    CHECK(t.log.at("private").mode == 0700);

    t.advances();
    t.sets_mode("private", 0755);
    t.decide();
    CHECK(t.log.at("private").mode == 0755);
}

TEST_CASE("a directory's move does not publish the winner of a conflict that was decided before its scan") {
    with_secret t;
    t.log.add(t.other.write(t.log.committed, t.log.at("private/case/report"), "another secret"));
    t.changes("private/case/report", 12, "redacted");
    REQUIRE(t.decide() == std::vector{folder::outcome_kind::conflict_copy});
    t.moves("private/case", "public/case");
    t.decide();
    CHECK(t.log.at("private/case/report").mode == 0600);
}

TEST_CASE("a file's wider mode goes to the redaction, and not to the version that has beaten it") {
    with_secret t;
    t.log.add(t.other.write(t.log.committed, t.log.at("public/notes/draft"), "a secret"));
    t.changes("public/notes/draft", 22, "redacted");
    REQUIRE(t.decide() == std::vector{folder::outcome_kind::conflict_copy});
    const std::string copy = "public/notes/" + folder::conflict_name("draft", t.tracker.session().node, t.log.last, 0);
    t.sets_mode_of_file("public/notes/draft", 0666);
    t.decide();
    CHECK(t.log.at("public/notes/draft").mode == 0640);
    CHECK(t.log.at(copy).mode == 0666);
}

TEST_CASE("a save in a closed directory does not go to the file's public conflict copy") {
    with_secret t;
    t.log.add(t.other.write(t.log.committed, t.log.at("public/notes/draft"), "another text"));
    t.changes("public/notes/draft", 22, "my text");
    REQUIRE(t.decide() == std::vector{folder::outcome_kind::conflict_copy});
    const std::string copy = "public/notes/" + folder::conflict_name("draft", t.tracker.session().node, t.log.last, 0);
    for (int scan = 0; scan != 2; ++scan) t.moves("public/notes/draft", "private/draft");
    t.decide();
    t.changes("private/draft", 22, "a secret");
    t.decide();
    CHECK(t.log.at(copy).hash == sha256(shared_bytes::copy_of("my text").view()));
}

TEST_CASE("a chmod in a closed directory does not undo the narrower mode of a late edit") {
    with_secret t;
    t.log.add(t.other.set_attributes(t.log.committed, t.log.at("private/case/report"), 0600, 0));
    t.sets_mode_of_file("private/case/report", 0755);
    t.decide();
    CHECK(t.log.at("private/case/report").mode == 0700);
}

TEST_CASE("of a mode that lets some in and shuts others out, the second part does not wait") {
    with_secret t;
    t.unread = {"public/notes/draft"};
    t.sets_mode("public", 0770);
    REQUIRE(t.operations() == operations_t{operation::set_attributes});
    t.decide();
    t.waits();
    CHECK(t.log.at("public").mode == 0750);

    t.unread.clear();
    t.tracker.advance_openings(t.now, {[](const auto&) { return false; }, [](const auto&) { return false; }});
    t.sets_mode("public", 0770);
    t.decide();
    CHECK(t.log.at("public").mode == 0770);
}

TEST_CASE("the early part of a directory's mode does not let in a user whom its ACL shuts out") {
    const auto directory = [](kind what, std::uint32_t mode, acl_entries access) {
        sync::finding f = tracked::about(what, "d", on_disk(30, file_type::directory, mode));
        file_metadata value{file_owner{}, file_acls{std::move(access)}};
        f.metadata.seen = value;
        value.change_accounts([](account_kind, system_account& a) { a.name = "n" + std::to_string(a.number); });
        f.metadata.named = value;
        return f;
    };
    const acl_entry denied{acl_tag::user, {1001}, 0}, admitted{acl_tag::user, {1002}, 5}, mask{acl_tag::mask, {}, 5};
    with_secret t;
    t.tracker.find(directory(kind::appeared, 0755, {denied, {acl_tag::owning_group, {}, 5}, mask}), t.generation);
    t.appears("d/f", 31, "text");
    t.decide();

    sync::finding edit = directory(kind::changed, 0705, {denied, admitted, {acl_tag::owning_group, {}, 0}, mask});
    edit.entry = t.local("d").id;
    t.tracker.find(edit, t.generation);
    t.decide();
    CHECK(t.log.at("d").mode == 0700);  // the mask is empty now, and so Linux ignores the ACL

    t.advances();
    t.tracker.find(edit, t.generation);
    t.decide();
    CHECK(t.log.at("d").mode == 0705);
    CHECK(t.log.at("d").metadata->acls == edit.metadata.named->acls);
}

TEST_CASE("a move that lets nobody in waits for no read") {
    const std::string to = GENERATE("public/draft", "private/draft");
    with_secret t;
    for (int scan = 0; scan != 2; ++scan) t.moves("public/notes/draft", to);
    CHECK(t.operations() == operations_t{operation::move});
}

TEST_CASE("a directory enters a closed one before a file is written into it") {
    with_secret t;
    sync::finding moved = tracked::about(kind::moved, "private/notes", t.local("public/notes").disk);
    moved.entry = t.local("public/notes").id;
    moved.incomplete = true;
    t.tracker.find(moved, t.generation);
    t.appears("private/notes/new", 23, "secret");
    REQUIRE(t.operations() == operations_t{operation::move, operation::create});
    CHECK(t.proposed().front().where.parent == t.local("private").id);
    t.decide();
    t.proposes_moves();
    t.decide();
    CHECK(t.log.committed.resolve("private/notes/new"));
}
