// How the edit tracker turns findings into commands, and decided commands into records. There is no disk, and a single
// log stands in for the cluster.
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>

#include <tests/catch.hpp>
#include <tests/mirror/tracked.hpp>

#include <set>
#include <string>
#include <utility>
#include <vector>

using namespace lockstep;
using folder::operation;
using folder::outcome_kind;
using sync_test::on_disk;
using sync_test::tracked;
using kind = sync::finding::kind;

namespace {

using kinds_t = std::vector<outcome_kind>;

const entry_id known{session_id{node_id(1), 1}, 1};

sync::edit_tracker tracker_with_a_file() {
    sync::local_record record;
    record.id = known;
    record.where = {root_entry, "f"};
    record.type = folder::entry_type::file;
    sync::local_tree local;
    local.put(record);
    sync::edit_tracker tracker;
    tracker.start(session_id{node_id(1), 2}, local);
    return tracker;
}

sync::finding unreadable() {
    sync::finding found;
    found.what = sync::finding::kind::unreadable;
    found.path = "f";
    found.entry = known;
    return found;
}

}  // namespace

TEST_CASE("a new directory and a new file in it become two create commands") {
    tracked t;
    t.makes("d", 10);
    t.appears("d/f", 11, "content");
    REQUIRE(t.proposed().size() == 2);
    CHECK(t.proposed()[0].what == operation::create);
    CHECK(t.proposed()[0].type == folder::entry_type::directory);
    CHECK(t.proposed()[1].where.parent == t.proposed()[0].entry);
    CHECK(t.proposed()[1].path == "d/f");
    CHECK(as_text(t.proposed()[1].content.view()) == "content");
    CHECK(t.proposed()[1].sequence == t.proposed()[0].sequence + 1);
    CHECK(t.tracker.proposal_bytes() == 7);
    CHECK(t.decide() == kinds_t{outcome_kind::applied, outcome_kind::applied});
    CHECK(t.tracker.proposal_bytes() == 0);
    CHECK(t.log.has("d/f"));
    CHECK(t.local("d/f").content_version == t.log.at("d/f").content_version);
    CHECK(t.tracker.take_unconfirmed().size() == 2);
}

TEST_CASE("scans that wait for an undecided edit do not pile up") {
    tracked t;
    t.appears("f", 10, "content");
    sync::finding again;
    again.what = kind::changed;
    again.path = "f";
    again.entry = t.local("f").id;
    t.tracker.find(again, 1);
    for (int round = 0; round < 1000; ++round) {
        t.appears("d/f", 11, "in an unknown directory");
        t.appears("e/f", 12, "in another");
    }
    (void)t.tracker.take_scans();
    (void)t.decide();
    const auto scans = t.tracker.take_scans();
    std::set<std::string> paths;
    for (const auto& scan : scans) paths.insert(scan.target.path);
    CHECK(paths == std::set<std::string>{"d", "e", "f"});
    CHECK(scans.size() <= 128);
}

TEST_CASE("a file that appears in an unknown directory causes a deep scan of that directory") {
    tracked t;
    t.appears("d/f", 11, "content");
    CHECK(t.proposed().empty());
    const auto looks = t.tracker.take_scans();
    REQUIRE(looks.size() == 1);
    CHECK(looks[0].target.path == "d");
    CHECK(looks[0].target.deep);
}

TEST_CASE("an entry has at most one undecided command, and later changes are scanned once it is decided") {
    tracked t;
    t.appears("f", 10, "one");
    t.changes("f", 10, "two");
    t.changes("f", 10, "three");
    CHECK(t.proposed().size() == 1);
    CHECK(t.tracker.is_busy(t.proposed()[0].entry));
    CHECK(t.tracker.oldest_generation() == 1);
    CHECK(t.tracker.take_scans().empty());
    t.decide();
    CHECK_FALSE(t.tracker.is_busy(t.log.at("f").id));
    const auto looks = t.tracker.take_scans();
    REQUIRE_FALSE(looks.empty());
    for (const auto& l : looks) CHECK(l.target.path == "f");
    CHECK_FALSE(t.tracker.oldest_generation());
    // The scan finds the latest content. Its base is the decided version.
    t.changes("f", 10, "three");
    REQUIRE(t.proposed().size() == 1);
    CHECK(t.proposed()[0].what == operation::write);
    CHECK(t.proposed()[0].content_base == t.log.at("f").content_version);
    CHECK(t.decide() == kinds_t{outcome_kind::applied});
    CHECK(t.log.committed.size() == 1);
}

TEST_CASE("an edit that loses becomes a conflict copy") {
    tracked t;
    t.appears("f", 10, "base");
    t.decide();
    t.changes("f", 10, "mine");
    t.proposed();
    t.log.add(t.other.write(t.log.committed, t.log.at("f"), "theirs, first"));
    const auto before = t.log.at("f");
    CHECK(t.decide() == kinds_t{outcome_kind::conflict_copy});
    CHECK(t.log.at("f") == before);
    CHECK(t.log.committed.size() == 2);
    // This disk still has the losing content. Its record keeps the old version, so that the planner overwrites it.
    CHECK(t.local("f").content_version < before.content_version);
    CHECK(t.tracker.take_stale().contains(before.id));
}

TEST_CASE("a new file whose name another node took first becomes a conflict copy that gets later edits") {
    tracked t;
    t.appears("f", 10, "mine");
    t.proposed();
    t.log.add(t.other.create(t.log.committed, "f", folder::entry_type::file, "theirs"));
    CHECK(t.decide() == kinds_t{outcome_kind::conflict_copy});
    const auto copy = t.local("f");
    CHECK(copy.id.session == t.mine);
    CHECK(copy.content_version == t.log.last);
    t.changes("f", 10, "mine, saved again");
    CHECK(t.decide() == kinds_t{outcome_kind::applied});
    CHECK(as_text(as_bytes(t.log.committed.path_of(copy.id).value())).find("conflict") != std::string::npos);
    CHECK(t.log.committed.find(copy.id)->size == 17);
}

TEST_CASE("a directory created on two nodes is merged under the first id, and keeps its local files") {
    tracked t;
    t.makes("d", 10);
    t.appears("d/f", 11, "inside");
    t.proposed();
    t.log.add(t.other.create(t.log.committed, "d", folder::entry_type::directory));
    const auto theirs = t.log.at("d").id;
    CHECK(t.decide() == kinds_t{outcome_kind::merged, outcome_kind::applied});
    CHECK(t.local("d").id == theirs);
    CHECK(t.local("d/f").where.parent == theirs);
    CHECK(t.log.has("d/f"));
}

TEST_CASE("a missing file counts as removed only at the second scan after its grace period") {
    tracked t;
    t.appears("f", 10, "x");
    t.decide();
    t.vanishes("f");
    CHECK(t.proposed().empty());
    auto looks = t.tracker.take_scans();
    REQUIRE_FALSE(looks.empty());
    CHECK(looks.back().target.grace_over);
    CHECK(looks.back().after > duration{});
    SECTION("it is still missing") {
        t.vanishes("f");
        REQUIRE(t.proposed().size() == 1);
        CHECK(t.proposed()[0].what == operation::remove);
        CHECK(t.proposed()[0].content_base == t.log.at("f").content_version);
        CHECK(t.decide() == kinds_t{outcome_kind::applied});
        CHECK_FALSE(t.log.has("f"));
    }
    SECTION("it came back") {
        t.changes("f", 10, "back");
        t.decide();
        t.vanishes("f");
        CHECK(t.proposed().empty());
    }
    SECTION("it moved") {
        t.moves("f", "g");
        REQUIRE(t.proposed().size() == 1);
        CHECK(t.proposed()[0].what == operation::move);
        CHECK(t.proposed()[0].content.empty());
        t.decide();
        CHECK(t.log.has("g"));
        CHECK(t.local("g").placement_version == t.log.at("g").placement_version);
    }
}

// A full scan had already passed the directory to which a file was then moved. The next one finds the file there, and
// again misses it at its old path.
TEST_CASE("a scan within the grace period does not forget that a missing file was seen at another path") {
    tracked t;
    t.appears("f", 10, "x");
    t.decide();
    t.vanishes("f", false);
    t.moves("f", "g", false);
    t.vanishes("f", false);
    t.vanishes("f");
    CHECK(t.proposed().empty());  // the new path was not scanned again yet
    SECTION("the file is at the new path") {
        t.moves("f", "g");
        REQUIRE(t.proposed().size() == 1);
        CHECK(t.proposed()[0].what == operation::move);
    }
    SECTION("the file has left the new path too") {
        t.vanishes("f");
        REQUIRE(t.proposed().size() == 1);
        CHECK(t.proposed()[0].what == operation::remove);
    }
}

TEST_CASE("a file from a rolled-back disk becomes a conflict copy") {
    tracked t;
    t.appears("f", 10, "new");
    t.decide();
    auto f = tracked::about(kind::changed, "f", on_disk(10), "old");
    f.entry = t.local("f").id;
    f.older = true;
    t.tracker.find(f, t.generation);
    CHECK(t.decide() == kinds_t{outcome_kind::conflict_copy});
    CHECK(t.log.at("f").hash == sha256(as_bytes("new")));
}

TEST_CASE("after a power failure, changed content becomes a conflict copy unless a user edited it since") {
    tracked t;
    t.appears("f", 10, "x");
    t.decide();
    sync::local_tree state = t.tracker.local();
    auto record = t.local("f");
    record.stamps_trusted = false;
    record.doubted = true;
    state.put(record);
    t.tracker.start(t.mine, state);
    SECTION("the timestamps are the same") {
        t.changes("f", 10, "y", /*later_ns=*/0);
        CHECK(t.decide() == kinds_t{outcome_kind::conflict_copy});
        CHECK(t.log.at("f").hash == sha256(as_bytes("x")));
    }
    SECTION("the power failure restored an older mtime") {
        auto f = tracked::about(kind::changed, "f", on_disk(10), "y");
        f.disk.mtime_ns -= 1;
        f.entry = record.id;
        t.tracker.find(f, t.generation);
        CHECK(t.decide() == kinds_t{outcome_kind::conflict_copy});
    }
    SECTION("the ctime is later") {
        auto f = tracked::about(kind::changed, "f", on_disk(10), "y");
        f.disk.ctime_ns += 1;
        const bool has_new_mtime = GENERATE(false, true);
        if (has_new_mtime) f.disk.mtime_ns += 1;
        f.entry = record.id;
        t.tracker.find(f, t.generation);
        CHECK(t.decide() == kinds_t{has_new_mtime ? outcome_kind::applied : outcome_kind::conflict_copy});
    }
    SECTION("a scan found the file intact before the change") {
        auto f = tracked::about(kind::refreshed, "f", on_disk(10), "x");
        f.stamps_trusted = GENERATE(false, true);
        f.entry = record.id;
        t.tracker.find(f, t.generation);
        t.changes("f", 10, "y", /*later_ns=*/0);
        CHECK(t.decide() == kinds_t{f.stamps_trusted ? outcome_kind::conflict_copy : outcome_kind::applied});
    }
}

TEST_CASE("if a file moves and another takes its path, the moved file is scanned and proposed first") {
    tracked t;
    t.appears("f", 1, "first");
    t.decide();
    t.moves("f", "g");  // the move is not confirmed yet
    (void)t.tracker.take_scans();
    t.changes("f", 2, "second");
    CHECK(t.proposed().empty());
    const auto looks = t.tracker.take_scans();
    REQUIRE(looks.size() == 2);
    CHECK(looks[0].target.path == "g");
    CHECK(looks[1].target.path == "f");
    SECTION("the old file is found at its new path") {
        t.appears("g", 1, "first");
        t.changes("f", 2, "second");
        REQUIRE(t.proposed().size() == 2);
        CHECK(t.proposed()[0].what == operation::create);
        CHECK(t.proposed()[1].what == operation::write);
    }
    SECTION("the move is still unconfirmed") {
        auto f = tracked::about(kind::moved, "g", on_disk(1));
        f.entry = t.tracker.local().resolve("f").value();
        f.grace_over = false;
        t.tracker.find(f, t.generation);
        t.changes("f", 2, "second");
        REQUIRE(t.proposed().size() == 1);  // the edit is not postponed forever
        CHECK(t.proposed()[0].what == operation::write);
    }
}

TEST_CASE("a missing directory is removed bottom-up, after the undecided edits in it are decided") {
    tracked t;
    t.makes("d", 10);
    t.makes("d/e", 11);
    t.appears("d/e/f", 12, "x");
    t.decide();
    t.appears("d/new", 13, "undecided");
    t.vanishes("d");
    t.vanishes("d");
    CHECK(t.proposed().size() == 1);  // only the creation of the new file
    t.tracker.take_scans();
    t.decide();
    const auto looks = t.tracker.take_scans();
    REQUIRE_FALSE(looks.empty());
    CHECK(looks[0].target.path == "d");
    t.vanishes("d");
    std::vector<std::string> removed;
    for (const auto& c : t.proposed()) {
        CHECK(c.what == operation::remove);
        removed.push_back(c.path);
    }
    CHECK(removed == std::vector<std::string>{"d/e/f", "d/e", "d/new", "d"});
    t.decide();
    CHECK(t.log.committed.size() == 0);
    CHECK(t.tracker.local().size() == 0);
}

TEST_CASE("a change of type is one command, and a new entry") {
    tracked t;
    t.appears("f", 10, "x");
    t.decide();
    const auto old = t.log.at("f").id;
    auto f = t.about(kind::changed, "f", on_disk(11, file_type::symlink, 0777), "target");
    f.entry = old;
    t.tracker.find(f, 1);
    REQUIRE(t.proposed().size() == 1);
    CHECK(t.proposed()[0].what == operation::replace);
    CHECK(t.proposed()[0].entry == old);
    CHECK(t.tracker.is_busy(old));
    CHECK(t.tracker.is_busy(t.local("f").id));
    CHECK(t.decide() == kinds_t{outcome_kind::applied});
    CHECK(t.log.at("f").type == folder::entry_type::symlink);
    CHECK(t.log.at("f").id == t.local("f").id);
    CHECK_FALSE(t.tracker.is_busy(old));
}

TEST_CASE("changed attributes are a command without content") {
    tracked t;
    t.appears("f", 10, "x");
    t.decide();
    sync::finding f = t.about(kind::changed, "f", on_disk(10, file_type::regular, 0600));
    f.entry = t.log.at("f").id;
    f.content_changed = false;
    f.content = {};
    t.tracker.find(f, 1);
    REQUIRE(t.proposed().size() == 1);
    CHECK(t.proposed()[0].what == operation::set_attributes);
    CHECK(t.proposed()[0].content.empty());
    t.decide();
    CHECK(t.log.at("f").mode == 0600);
    CHECK(t.local("f").hash == t.log.at("f").hash);
}

TEST_CASE("an edit says which attributes its user changed") {
    tracked t;
    t.appears("f", 10, "x");
    t.decide();
    std::string before = "x";
    const auto edit = [&](std::uint32_t mode, std::int64_t mtime_ns, const std::string& text) {
        auto f = t.about(kind::changed, "f", on_disk(10, file_type::regular, mode), text);
        f.disk.mtime_ns = mtime_ns;
        f.entry = t.log.at("f").id;
        f.was_written = f.content_changed = text != std::exchange(before, text);
        t.tracker.find(f, 1);
        REQUIRE(t.proposed().size() == 1);
        const folder::command c = t.proposed()[0];
        t.decide();
        return std::pair(c.sets_mode, c.sets_mtime);
    };
    CHECK(edit(0600, 1000, "x") == std::pair(true, false));  // chmod
    CHECK(edit(0600, 2000, "x") == std::pair(false, true));  // touch
    CHECK(edit(0640, 3000, "x") == std::pair(true, true));
    CHECK(edit(0640, 4000, "y") == std::pair(false, true));  // written in place
    CHECK(edit(0644, 4000, "x") == std::pair(true, true));   // saved as a new file, with another mode and an old time
}

TEST_CASE("a file with untrusted timestamps is scanned again, and only later barriers wait for that") {
    tracked t;
    auto f = t.about(kind::appeared, "f", on_disk(10), "x");
    f.stamps_trusted = false;
    t.tracker.find(f, 5);
    CHECK_FALSE(t.local("f").stamps_trusted);
    const auto looks = t.tracker.take_scans();
    REQUIRE(looks.size() == 1);
    CHECK(looks[0].after > duration{});
    CHECK(looks[0].generation == 6);
}

TEST_CASE("a path that cannot be replicated is skipped, and its entry is busy until a scan clears it") {
    tracked t;
    t.appears("f", 10, "x");
    t.decide();
    const auto id = t.log.at("f").id;
    for (const kind what : {kind::invalid_name, kind::unreadable}) {
        sync::finding f;
        f.what = what;
        f.path = "f";
        f.entry = id;
        t.tracker.find(f, 1);
        CHECK(t.tracker.is_busy(id));
        CHECK(t.tracker.skipped().contains("f"));
        t.tracker.forget_skipped({.path = "f"});
        t.tracker.scan_ended();
        CHECK_FALSE(t.tracker.is_busy(id));
        CHECK(t.tracker.skipped().empty());
    }
    sync::finding special;
    special.what = kind::special;
    special.path = "socket";
    t.tracker.find(special, 1);
    CHECK(t.tracker.skipped().contains("socket"));
    CHECK(t.tracker.blocked().empty());
    CHECK(t.proposed().empty());
}

TEST_CASE("the edit of a displaced file is proposed from its old base, and the file is released once safe") {
    tracked t;
    t.appears("f", 10, "base");
    t.decide();
    sync::displaced_item item{"new-1-0", "f", t.local("f")};
    t.log.add(t.other.write(t.log.committed, t.log.at("f"), "the cluster's"));
    const auto edit = t.about(kind::changed, "f", on_disk(10), "a user's");
    REQUIRE(t.tracker.find_displaced(item, edit, 3));
    REQUIRE(t.proposed().size() == 1);
    CHECK(t.proposed()[0].what == operation::write);
    CHECK(t.proposed()[0].content_base == item.expected.content_version);
    // Another edit of the entry waits its turn.
    CHECK_FALSE(t.tracker.find_displaced(item, edit, 3));
    CHECK(t.tracker.take_released().empty());
    CHECK(t.decide() == kinds_t{outcome_kind::conflict_copy});
    const auto released = t.tracker.take_released();
    REQUIRE(released.size() == 1);
    CHECK(released[0].staged == "new-1-0");
    REQUIRE(t.log.committed.find(released[0].entry));
    CHECK(t.log.committed.find(released[0].entry)->content_version == released[0].index);
    CHECK(t.tracker.take_refused().empty());
    CHECK(t.log.committed.size() == 2);
}

TEST_CASE("a duplicate of a decided command changes nothing") {
    tracked t;
    t.appears("f", 10, "x");
    const auto command = t.proposed().at(0);
    t.decide();
    const auto before = t.local("f");
    t.tracker.take_stale();
    const auto again = t.log.add(command);
    CHECK(again.kind == outcome_kind::duplicate);
    t.tracker.decided(t.log.last, command, again, t.log.committed);
    CHECK(t.local("f") == before);
    CHECK(t.tracker.take_stale().empty());
    CHECK(t.tracker.proposals().empty());
}

TEST_CASE("an unreadable entry stops being busy once a scan no longer reports it") {
    for (const sync::scan_target& look : {sync::scan_target{.path = "f"}, sync::scan_target{.path = "", .inside = true},
                                          sync::scan_target{.path = "", .inside = true, .deep = true}}) {
        auto tracker = tracker_with_a_file();
        tracker.find(unreadable(), 1);
        CHECK(tracker.is_busy(known));
        CHECK(tracker.skipped().contains("f"));

        tracker.forget_skipped(look);
        tracker.find(unreadable(), 2);
        tracker.scan_ended();
        CHECK(tracker.is_busy(known));
        CHECK(tracker.take_stale().empty());

        tracker.forget_skipped(look);
        tracker.scan_ended();
        CHECK(!tracker.is_busy(known));
        CHECK(tracker.skipped().empty());
        CHECK(tracker.take_stale() == std::set<entry_id>{known});
    }
}

// Otherwise the node would wait forever for a file that no longer exists.
TEST_CASE("an unreadable entry stops being busy when its directory is gone") {
    tracked t;
    t.makes("d", 10);
    t.appears("d/f", 11, "x");
    t.decide();
    const entry_id f = t.tracker.local().resolve("d/f").value();
    auto found = tracked::about(kind::unreadable, "d/f", on_disk(11));
    found.entry = f;
    t.tracker.find(found, 1);
    CHECK(t.tracker.is_busy(f));
    SECTION("the directory is removed") {
        t.vanishes("d");
        t.vanishes("d");
    }
    SECTION("a file replaces the directory") {
        auto file = tracked::about(kind::changed, "d", on_disk(20), "a file");
        file.entry = t.tracker.local().resolve("d").value();
        t.tracker.find(file, 2);
    }
    t.decide();
    CHECK_FALSE(t.log.committed.find(f));
    CHECK_FALSE(t.tracker.local().find(f));
    CHECK_FALSE(t.tracker.is_busy(f));
}

TEST_CASE("an unreadable file is scanned again after a delay") {
    auto tracker = tracker_with_a_file();
    tracker.find(unreadable(), 7);
    const auto looks = tracker.take_scans();
    REQUIRE(looks.size() == 1);
    CHECK(looks[0].target.path == "f");
    CHECK(looks[0].after >= std::chrono::seconds(5));
    CHECK(looks[0].generation > 7);  // a barrier does not wait for it
}

TEST_CASE("a file that five scans in a row find being written is read as it is") {
    tracked t;
    auto f = tracked::about(kind::changing, "log", on_disk(7));
    for (unsigned times = 1; times <= 6; ++times) {
        t.tracker.find(f, 3);
        const auto looks = t.tracker.take_scans();
        REQUIRE(looks.size() == 1);
        CHECK(looks[0].generation == 3);
        CHECK(looks[0].target.changing == times);
        CHECK(looks[0].target.written == (times < 5 ? sync::open_file::between_writes : sync::open_file::take));
        // If that read fails too, the file is reported to the user.
        CHECK(t.tracker.written_without_end() == (times < 6 ? "" : "log: a program writes to it without a pause"));
        CHECK(t.tracker.skipped().contains("log") == (times == 6));
        f.changing = looks[0].target.changing;
        f.changing_since = looks[0].target.changing_since;
    }
    t.tracker.forget_skipped({.path = "log"});
    CHECK(t.tracker.written_without_end().empty());
}

TEST_CASE("a successful read restarts the count of scans that found a file being written") {
    auto tracker = tracker_with_a_file();
    sync::finding f;
    f.what = kind::changing;
    f.path = "f";
    f.changing = 4;
    f.changing_since = sha256(as_bytes("what it held four looks ago"));
    tracker.find(f, 3);
    const auto looks = tracker.take_scans();
    REQUIRE(looks.size() == 1);
    CHECK(looks[0].target.changing == 1);
    CHECK(looks[0].target.written == sync::open_file::between_writes);
}

TEST_CASE("an open file with untrusted timestamps causes no extra scan") {
    tracked t;
    auto f = tracked::about(kind::appeared, "log", on_disk(7), "text");
    f.stamps_trusted = false;
    f.has_writer = true;
    t.tracker.find(f, 3);
    CHECK(t.tracker.take_scans().empty());
    CHECK(t.proposed().size() == 1);
    CHECK(!t.local("log").stamps_trusted);
}

TEST_CASE("a record is rewritten once when its timestamps become trusted, unless its file is unsynced") {
    sync::edit_tracker tracker = tracker_with_a_file();
    sync::local_record uncertain = *tracker.local().find(known);
    uncertain.disk = on_disk(7);
    uncertain.stamps_trusted = false;
    tracker.placed(uncertain);
    sync::finding f;
    f.what = kind::refreshed;
    f.path = "f";
    f.entry = known;
    f.disk = on_disk(7);
    tracker.find(f, 1);
    CHECK(tracker.take_rerecorded() == std::vector<entry_id>{known});
    tracker.find(f, 1);
    CHECK(tracker.take_rerecorded().empty());

    // An unsynced file with the same content takes the path. Its timestamps are first untrusted, then trusted.
    f.disk = on_disk(8);
    f.stamps_trusted = false;
    tracker.find(f, 1);
    f.stamps_trusted = true;
    tracker.find(f, 1);
    CHECK(tracker.take_rerecorded().empty());

    tracker.recorded(known);
    f.stamps_trusted = false;
    tracker.find(f, 1);
    f.stamps_trusted = true;
    tracker.find(f, 1);
    CHECK(tracker.take_rerecorded() == std::vector<entry_id>{known});
}

namespace {

/// Three directories with one file each, recorded as inodes 11 to 13. The directories "away" and "gone" are parked.
struct claims {
    claims() {
        sync::local_tree local;
        std::uint64_t inode = 11;
        for (const std::string name : {"here", "away", "gone"}) {
            sync::local_record directory;
            directory.id = id(2 * inode);
            directory.where = {root_entry, name};
            directory.type = folder::entry_type::directory;
            directory.parked = name != "here";
            directory.disk = on_disk(2 * inode, file_type::directory, 0755);
            local.put(directory);
            sync::local_record file;
            file.id = id(inode);
            file.where = {directory.id, "f"};
            file.type = folder::entry_type::file;
            file.disk = on_disk(inode++);
            local.put(file);
        }
        tracker.start(session_id{node_id(1), 2}, local);
    }
    static entry_id id(std::uint64_t number) { return {session_id{node_id(1), 1}, number}; }
    /// Records file `which` with the inode of file `other`.
    void is_taken_for(std::uint64_t which, std::uint64_t other) {
        sync::local_record record = *tracker.local().find(id(which));
        record.disk = on_disk(other);
        tracker.placed(record);
    }
    bool knows(std::uint64_t which) const { return tracker.local().contains(id(which)); }

    sync::edit_tracker tracker;
};

}  // namespace

TEST_CASE("a file in a parked directory is written again if a scan confirms its inode for another entry") {
    claims c;
    c.is_taken_for(12, 11);
    REQUIRE(c.tracker.is_contested(claims::id(11)));
    CHECK(!c.tracker.forget_if_unreachable(claims::id(11)));
    CHECK(!c.tracker.forget_if_unreachable(claims::id(12)));  // the other file must be scanned first
    c.tracker.found_as_known("elsewhere");
    CHECK(c.knows(12));
    c.tracker.found_as_known("here/f");
    CHECK(c.knows(11));
    CHECK(!c.knows(12));
    CHECK(c.tracker.take_stale().contains(claims::id(12)));
    CHECK(!c.tracker.is_contested(claims::id(11)));
}

TEST_CASE("if two files in parked directories are recorded with one inode, one of them is written again") {
    claims c;
    c.is_taken_for(12, 13);
    CHECK(c.tracker.forget_if_unreachable(claims::id(12)));
    CHECK(!c.knows(12));
    CHECK(!c.tracker.forget_if_unreachable(claims::id(13)));
    CHECK(c.knows(13));
}

TEST_CASE("if two files are recorded with one inode and scans can reach both, neither is forgotten") {
    claims c;
    sync::local_record directory = *c.tracker.local().find(claims::id(24));
    directory.parked = false;
    c.tracker.placed(directory);
    c.is_taken_for(12, 11);
    c.tracker.found_as_known("here/f");
    CHECK(c.knows(12));
    CHECK(!c.tracker.forget_if_unreachable(claims::id(12)));
}

TEST_CASE("a new version with unchanged content is the base of edits only after the file is seen again") {
    const auto adopted = [](tracked& t) {
        t.appears("f", 7, "text");
        t.decide();
        sync::local_record newer = t.local("f");
        t.log.add(t.other.write(t.log.committed, t.log.at("f"), "else"));
        t.log.add(t.other.write(t.log.committed, t.log.at("f"), "text"));
        newer.content_version = t.log.last;
        t.tracker.adopted(newer);
        CHECK(t.local("f").content_version == t.log.last);
    };
    SECTION("a removal is refused") {
        tracked t;
        adopted(t);
        t.vanishes("f");
        t.vanishes("f");
        CHECK(t.decide() == kinds_t{outcome_kind::refused});
        CHECK(t.log.has("f"));
    }
    SECTION("an edit becomes a conflict copy") {
        tracked t;
        adopted(t);
        t.changes("f", 7, "mine");
        CHECK(t.decide() == kinds_t{outcome_kind::conflict_copy});
    }
    SECTION("a removal is applied after the file is seen again") {
        tracked t;
        adopted(t);
        SECTION("by a scan that finds nothing new") { t.tracker.found_as_known("f"); }
        SECTION("when its record is written") { t.tracker.recorded(t.log.at("f").id); }
        t.vanishes("f");
        t.vanishes("f");
        CHECK(t.decide() == kinds_t{outcome_kind::applied});
        CHECK(!t.log.has("f"));
    }
}

TEST_CASE("an edit replaces a version that no node has, also if the file was moved away and back") {
    tracked t;
    t.appears("f", 7, "text");
    t.decide();
    t.log.add(t.other.move(t.log.committed, t.log.at("f"), "g"));
    t.log.add(t.other.move(t.log.committed, t.log.at("g"), "f"));
    t.log.add(t.other.write(t.log.committed, t.log.at("f"), "gone"));
    t.tracker.gone_everywhere().lacked(t.log.at("f"));
    t.tracker.gone_everywhere().lacked(t.log.at("f"));
    SECTION("a save") { t.changes("f", 7, "mine"); }
    SECTION("a removal") {
        t.vanishes("f");
        t.vanishes("f");
    }
    CHECK(t.decide() == kinds_t{outcome_kind::applied});
}

TEST_CASE("a finding in an unknown directory causes a delayed scan, not a busy loop") {
    tracked t;
    SECTION("the directory was moved while its creation is undecided") {
        t.makes("d", 10);
        t.moves("d", "e");
        for (int i = 0; i < 3; ++i) t.appears("e/f", 11, "content");
        CHECK(t.tracker.take_scans().empty());
        t.decide();
        const auto looks = t.tracker.take_scans();
        REQUIRE(looks.size() == 2);
        CHECK(looks[0].target.path == "e");
        CHECK(looks[1].target.path == "e/f");
    }
    SECTION("nothing is undecided") {
        t.appears("e/f", 11, "content");
        const auto looks = t.tracker.take_scans();
        REQUIRE(looks.size() == 1);
        CHECK(looks.front().target.path == "e");
        CHECK(looks.front().after > duration{});
    }
}

TEST_CASE("a file stays on the disk if another node's move made its path too deep for the cluster") {
    const bool is_new = GENERATE(true, false), by_snapshot = GENERATE(false, true);
    CAPTURE(is_new, by_snapshot);
    tracked t;
    t.makes("d", 10);
    t.decide();
    t.appears("d/f", 11, "first");
    if (!is_new) {
        t.decide();
        t.changes("d/f", 11, "second");
        t.log.add(t.other.remove(t.log.committed, t.log.at("d/f")));
    }
    std::string deep;
    for (std::size_t depth = 1; depth < folder::depth_max; ++depth) {
        deep = folder::join(deep, "x");
        t.log.add(t.other.create(t.log.committed, deep, folder::entry_type::directory));
    }
    REQUIRE(t.log.add(t.other.move(t.log.committed, t.log.at("d"), deep + "/d")).kind == outcome_kind::applied);

    const folder::command edit = t.proposed().at(0);
    const auto outcome = t.log.add(edit);
    REQUIRE(outcome.kind == outcome_kind::invalid);
    if (by_snapshot) t.tracker.decided_in_snapshot(t.log.last, edit.sequence, t.log.committed);
    else t.tracker.decided(t.log.last, edit, outcome, t.log.committed);
    CHECK_FALSE(t.tracker.local().resolve("d/f"));  // the planner deletes only files with a local record
    CHECK(t.tracker.skipped().contains("d/f"));
}
