// Tests the checkers of user-visible files, each with valid and invalid sequences of events.
#include <tests/catch.hpp>
#include <tests/sim/checkers/disk_bench.hpp>

#include <sim/folder/checkers/absent_files.hpp>
#include <sim/folder/checkers/barrier_promise.hpp>
#include <sim/folder/checkers/chunks_before_apply.hpp>
#include <sim/folder/checkers/confinement.hpp>
#include <sim/folder/checkers/contained_damage.hpp>
#include <sim/folder/checkers/content_checker.hpp>
#include <sim/folder/checkers/local_versions.hpp>
#include <sim/folder/checkers/lock_holds.hpp>
#include <sim/folder/checkers/nothing_lost.hpp>
#include <sim/folder/checkers/restored_files.hpp>
#include <sim/folder/checkers/successive_saves.hpp>
#include <sim/folder/checkers/taken_copy.hpp>
#include <sim/folder/checkers/trees_equal.hpp>
#include <sim/folder/checkers/users_modes.hpp>
#include <sim/folder/checkers/visible_files.hpp>

using namespace lockstep;
using namespace lockstep::sim;

namespace {

struct visible_bench : disk_bench {
    edit_history history;
    std::map<std::string, log_index> placed;
    log_index applied{5};
    std::set<std::uint64_t> committed;
    visible_files checker{
        w,
        disk,
        node_id(1),
        "/data",
        history,
        {[this](const std::string& path) { return placed.contains(path) ? placed.at(path) : log_index(); },
         [this] { return applied; }, [this](std::uint64_t key) { return committed.contains(key); }}};

    void close(std::string_view text) { history.closed(node_id(2), "f", as_bytes(text), {}, false); }
};

/// A committed tree and a local tree that both contain d/f.
struct two_trees {
    static entry_id id(std::uint64_t n) { return {{node_id(1), 1}, n}; }
    void put(entry_id what, folder::placement where, folder::entry_type type, std::uint64_t since) {
        folder::entry e;
        e.id = what;
        e.where = where;
        e.type = type;
        e.placement_version = log_index(since);
        committed.put(e);
        stands(what, where);
    }
    void stands(entry_id what, folder::placement where) {
        sync::local_record r;
        r.id = what;
        r.where = where;
        local.put(r);
    }
    log_index since(std::string_view path) const { return stands_since(committed, local, path); }

    entry_id d = id(1), f = id(2);
    folder::tree committed;
    sync::local_tree local;

    two_trees() {
        put(d, {root_entry, "d"}, folder::entry_type::directory, 7);
        put(f, {d, "f"}, folder::entry_type::file, 4);
    }
};

}  // namespace

TEST_CASE("a node may change anything in its root, and nothing outside it") {
    disk_bench b;
    confinement checker(b.w, b.disk, node_id(1), "/data");
    b.write("/elsewhere", "mine", "of a user");
    b.as_node([&] {
        b.write("/data/.lockstep", "staged", "x");
        b.rename("/data/.lockstep", "staged", "/data", "f");
    });
    CHECK(b.verdict().empty());
    b.as_node([&] { b.write("/elsewhere", "mine", "of a node"); });
    CHECK(b.verdict() == "node 1 changed /elsewhere/mine, outside of its directory /data");
    CHECK(b.failed_checker() == "confinement");
}

TEST_CASE("a node may still change its root after the root was moved") {
    disk_bench b;
    confinement checker(b.w, b.disk, node_id(1), "/data");
    b.rename("/", "data", "/elsewhere", "data");
    b.as_node([&] { b.write("/elsewhere/data", "f", "x"); });
    CHECK(b.verdict().empty());
    b.as_node([&] { b.remove("/elsewhere/data", "f"); });
    CHECK(b.verdict().empty());
    b.as_node([&] { b.write("/elsewhere", "f", "x"); });
    CHECK(b.verdict() == "node 1 changed /elsewhere/f, outside of its directory /data");
}

TEST_CASE("a closed or committed version may be visible to users") {
    visible_bench b;
    b.close("closed");
    b.committed.insert(edit_history::key(as_bytes("committed")));
    b.as_node([&] {
        b.write("/data/.lockstep", "1", "clos");  // not visible to users
        b.write("/data/.lockstep", "1", "ed", true);
        b.rename("/data/.lockstep", "1", "/data", "f");
        b.write("/data/.lockstep", "2", "committed");
        b.rename("/data/.lockstep", "2", "/data", "f");
    });
    CHECK(b.verdict().empty());
}

TEST_CASE("a partial version that becomes visible is detected") {
    visible_bench b;
    b.close("all of it");
    b.as_node([&] {
        b.write("/data/.lockstep", "1", "all of");
        b.rename("/data/.lockstep", "1", "/data", "f");
    });
    CHECK(b.verdict() == "node 1 shows /data/f with 6 bytes that match no closed or committed version");
    CHECK(b.failed_checker() == "visible_files");
}

TEST_CASE("the replica of an open log must have a state of the original, even if another one was committed") {
    visible_bench b;
    b.history.stood(as_bytes("one line\n"));
    for (const char* const text : {"one line\n", "one li"}) {
        CHECK(b.verdict().empty());
        b.committed.insert(edit_history::key(as_bytes(text)));
        b.as_node([&] {
            b.write("/data/.lockstep", "1", text);
            b.rename("/data/.lockstep", "1", "/data", "log-2");
        });
    }
    CHECK(b.verdict() == "node 1 shows /data/log-2 with 6 bytes that match no state of the original");
}

TEST_CASE("a node's in-place write to a visible file is detected") {
    visible_bench b;
    b.close("old");
    b.close("old and new");
    b.as_node([&] {
        b.write("/data/.lockstep", "1", "old");
        b.rename("/data/.lockstep", "1", "/data", "f");
    });
    CHECK(b.verdict().empty());
    b.as_node([&] { b.write("/data", "f", " and", true); });
    CHECK(b.verdict() == "node 1 shows /data/f with 7 bytes that match no closed or committed version");
}

TEST_CASE("a node may rename a file that a user is still writing") {
    visible_bench b;
    b.write("/data", "f", "half of it");
    b.as_node([&] { b.rename("/data", "f", "/data", "g"); });
    CHECK(b.verdict().empty());
}

TEST_CASE("a file at its committed path may be exchanged, but must not disappear") {
    visible_bench b;
    b.close("old");
    b.close("new");
    b.write("/data", "f", "old");
    b.placed["f"] = log_index(4);
    b.as_node([&] {
        b.write("/data/.lockstep", "1", "new");
        b.rename("/data/.lockstep", "1", "/data", "f", rename_mode::exchange);
    });
    CHECK(b.verdict().empty());
    b.as_node([&] { b.rename("/data", "f", "/data/.lockstep", "2"); });
    CHECK(b.verdict() ==
          "node 1 took away /data/f without a replacement, although it has been committed there since index 4");
}

TEST_CASE("a node may take away a file that the cluster removed or replaced") {
    visible_bench b;
    b.close("old");
    b.write("/data", "f", "old");
    b.as_node([&] { b.remove("/data", "f"); });
    CHECK(b.verdict().empty());
    b.write("/data", "g", "old");
    b.placed["g"] = log_index(9);  // a later command put another file at this path
    b.as_node([&] { b.rename("/data", "g", "/data", "h"); });
    CHECK(b.verdict().empty());
}

TEST_CASE("a file is required at its path since the last move of the file or of an ancestor") {
    two_trees t;
    CHECK(t.since("d/f") == log_index(7));
    CHECK(t.since("d") == log_index());
    CHECK(t.since("d/g") == log_index());
}

TEST_CASE("a file is not required at its path while another entry still occupies that path") {
    two_trees t;
    const entry_id other = two_trees::id(3);
    SECTION("an older file at its path") {
        t.stands(t.f, {t.d, "before"});
        t.stands(other, {t.d, "f"});
    }
    // The node's own directory d was merged with the cluster's, which the node still has under an older name.
    SECTION("a local directory that was merged with the cluster's") {
        t.stands(t.d, {root_entry, "before"});
        t.stands(other, {root_entry, "d"});
        t.stands(t.f, {other, "f"});
    }
    CHECK(t.since("d/f") == log_index());
}

TEST_CASE("a file is tracked across a rename of its directory, and a new file at its old path is distinct") {
    visible_bench b;
    b.close("old");
    b.make("/data", "d");
    b.placed["d/f"] = b.placed["e/f"] = log_index(4);
    b.as_node([&] {
        b.write("/data/d", "f", "old");
        b.rename("/data", "d", "/data", "e");
    });
    b.make("/data", "d");
    b.write("/data/d", "g", "of a user");
    b.rename("/data/d", "g", "/data/d", "f");
    b.as_node([&] { b.rename("/data/d", "f", "/data/d", "g"); });
    CHECK(b.verdict().empty());
    b.as_node([&] { b.remove("/data/e", "f"); });
    CHECK(b.verdict() ==
          "node 1 took away /data/e/f without a replacement, although it has been committed there since index 4");
}

TEST_CASE("after a power failure, a user's file at the path of a lost file may be moved away") {
    for (const bool power : {true, false}) {
        visible_bench b;
        b.close("old");
        b.make("/data", "d");
        b.make("/data/d", "a");
        b.placed["d/a/f"] = log_index(4);
        b.as_node([&] { b.write("/data/d/a", "f", "old"); });
        if (power) {
            b.disk.lose_power();
            b.make("/", "data");
            b.make("/data", "d");
            b.checker.restarted();
            b.make("/data", "b");
            b.write("/data/b", "f", "of a user");
            b.as_node([&] { b.rename("/data", "b", "/data/d", "a"); });
        } else {
            b.checker.restarted();
        }
        b.as_node([&] { b.rename("/data/d/a", "f", "/data/d/a", "f.conflict"); });
        CHECK(b.verdict().empty() == power);
    }
}

TEST_CASE("a difference between two disks is reported with the entry of each") {
    disk_bench a(1), b(2);
    trees_equal checker({{node_id(1), &a.disk}, {node_id(2), &b.disk}}, "/data");
    a.write("/data/.lockstep", "own", "x");
    CHECK(checker.difference().empty());
    a.make("/data", "d");
    CHECK(checker.difference() == "trees differ at /d: node 1 has 2 mode 493, node 2 has nothing");
    CHECK(checker.difference({node_id(2)}).empty());
    checker.at_end(a.w);
    REQUIRE(a.w.failed());
    CHECK(a.w.failed()->what == exit_class::liveness);
    CHECK(a.failed_checker() == "trees_equal");
}

TEST_CASE("a disk may have a file under another name that its node reports, but must have it") {
    disk_bench a(1), b(2);
    trees_equal checker({{node_id(1), &a.disk}, {node_id(2), &b.disk}}, "/data");
    checker.committed_path = [](node_id id, const std::string& path) {
        return id == node_id(1) && path == ".D" ? std::string("D") : path;
    };
    b.make("/data", "D");
    CHECK(checker.difference() == "trees differ at /D: node 1 has nothing, node 2 has 2 mode 493");
    a.make("/data", ".D");
    CHECK(checker.difference().empty());
}

TEST_CASE("a missing closed content counts as lost, unless a user removed or replaced it") {
    for (const bool given_up : {true, false}) {
        disk_bench b;
        edit_history history;
        history.closed(node_id(2), "a/f", as_bytes("there"), {}, false);
        history.closed(node_id(2), "a/g", as_bytes("not there"), {}, false);
        if (given_up) history.given_up(as_bytes("not there"));
        b.write("/data", "f", "there");
        check_nothing_lost(b.w, *b.disk.find("/data"), history);
        CHECK(b.verdict() == (given_up ? "" : "lost: the content that node 2 closed as a/g (9 bytes, at 0 ns)"));
        if (given_up) continue;
        CHECK(b.failed_checker() == "nothing_lost");
    }
}

TEST_CASE("a committed file must stay in the tree while its disk is hidden") {
    disk_bench b;
    edit_history history;
    b.write("/data", "f", "text");
    history.closed(node_id(2), "f", as_bytes("text"), {}, false);
    folder::entry file;
    file.id = two_trees::id(1);
    file.where = {root_entry, "f"};
    file.hash = sha256(as_bytes("text"));
    folder::tree tree;
    const auto verdict = [&] {
        check_absent_files(b.w, history, node_id(1), *b.disk.find("/data"), tree);
        return b.verdict();
    };
    CHECK(verdict().empty());  // not committed yet
    history.committed(file.hash);
    SECTION("it is in the tree") {
        tree.put(file);
        CHECK(verdict().empty());
        CHECK(b.w.judgements()[static_cast<std::size_t>(checker_id::absent_files)] == 1);
    }
    SECTION("a user removed it elsewhere") {
        history.given_up(as_bytes("text"));
        CHECK(verdict().empty());
    }
    SECTION("it is gone") {
        CHECK(verdict() == "the content that node 2 closed as f was removed while it was hidden from node 1");
        CHECK(b.failed_checker() == "absent_files");
    }
}

TEST_CASE("a file that one program saves must end with the last save, and without a conflict copy of its node") {
    disk_bench b;
    edit_history history;
    saver program(b.w, b.disk, node_id(1), history, "/data");
    program.start();
    const auto verdict = [&](bool is_excused) {
        check_successive_saves(b.w, *b.disk.find("/data"), program, [&](byte_view) { return is_excused; });
        return b.verdict();
    };
    b.write("/data", "save-1.conflict-n2-7", "of another node");
    CHECK(verdict(/*is_excused=*/false).empty());

    std::string expected = "save-1 does not contain the last save: " + program.last();
    SECTION("an older save") { b.write("/data", "save-1", "save 0"); }
    SECTION("no file") { b.remove("/data", "save-1"); }
    SECTION("a conflict copy") {
        b.write("/data", "save-1.conflict-n1-8", "save 0");
        expected = "node 1 is in conflict with itself: save-1.conflict-n1-8";
    }
    SECTION("a conflict copy that no power failure explains") {
        program.power_lost();
        b.write("/data", "save-1.conflict-n1-8", program.last());
        b.write("/data", "save-1.conflict-n1-9", "save 0");
        expected = "node 1 is in conflict with itself: save-1.conflict-n1-9";
    }
    CHECK(verdict(/*is_excused=*/true).empty());
    CHECK(verdict(/*is_excused=*/false) == expected);
    CHECK(b.failed_checker() == "successive_saves");
}

TEST_CASE("a damaged file may become a conflict copy, but no edit") {
    disk_bench b;
    b.write("/data", "save-rot", "bad");
    folder::command edit;
    edit.what = folder::operation::write;
    edit.session = {node_id(1), 1};
    edit.sequence = 2;
    edit.path = edit.where.name = "save-rot";
    edit.content = shared_bytes::copy_of("bad");
    edit.hash = sha256(edit.content.view());
    edit.size = edit.content.size();

    folder::entry file;
    sync::local_record record;
    file.id = record.id = edit.entry = {edit.session, 1};
    file.where = record.where = edit.where;
    record.disk.ctime_ns = b.disk.find("/data/save-rot")->ctime_ns;
    folder::tree committed;
    committed.put(file);
    sync::edit_tracker tracker;
    tracker.start(edit.session, {});
    tracker.placed(record);

    edit_history history;
    history.decayed({node_id(1), edit.path, edit.hash});
    const contained_damage::node_view view{&b.disk, &tracker, &committed};
    contained_damage damage(b.w, "/data", history, [&](node_id) { return view; });
    damage.after_event(b.w);
    CHECK(damage.unnoticed_on(node_id(1)) == "save-rot");
    record.hash = edit.hash;
    tracker.placed(record);
    CHECK(damage.unnoticed_on(node_id(1)).empty());

    raft::entry logged;
    logged.kind = raft::entry_kind::command;
    const bool has_base = GENERATE(false, true), has_name_of_copy = GENERATE(false, true);
    if (has_base) edit.content_base = log_index(2);
    if (has_name_of_copy) edit.path = edit.where.name = "save-rot.conflict-n1-2";
    logged.data = encode_command(edit);
    damage.applied(logged);
    if (has_name_of_copy && !has_base) {
        CHECK(b.verdict().empty());
    } else {
        CHECK(b.failed_checker() == "contained_damage");
    }
}

TEST_CASE("each directory must end with a mode that a user gave") {
    disk_bench b;
    edit_history history;
    const auto verdict = [&] {
        check_users_modes(b.w, *b.disk.find("/data"), history);
        return b.verdict();
    };
    b.make("/data", "d");
    b.make("/data/d", "e");
    b.disk.find("/data/.lockstep")->mode = 0700;
    b.disk.find("/data/d/e")->mode = 0500;
    history.gave_mode(0500);
    CHECK(verdict().empty());
    b.disk.find("/data/d/e")->mode = 0710;
    history.excuse_mode("/d/e", 0710);
    CHECK(verdict().empty());
    b.disk.find("/data/d/e")->mode = 0700;
    history.excuse_mode("/d", 0700);
    CHECK(verdict() == "no user gave /d/e its mode 700");
    CHECK(b.failed_checker() == "users_modes");
}

TEST_CASE("a passed barrier requires contents closed earlier on its node to be committed") {
    disk_bench b;
    world& w = b.w;
    edit_history history;
    std::set<std::uint64_t> committed;
    barrier_promise promise(w, "/data", history, [&](std::uint64_t key) { return committed.count(key); });
    const auto closed = [&](std::uint64_t node, std::string_view text, int ms) {
        history.closed(node_id(node), std::string(text), as_bytes(text), time_point(std::chrono::milliseconds(ms)),
                       false);
    };
    const auto passes = [&](int asked_ms) {
        promise.passed(node_id(1), {time_point(std::chrono::milliseconds(asked_ms)), {}}, b.disk);
        return !w.failed();
    };
    closed(1, "committed", 1);
    committed.insert(edit_history::key(as_bytes("committed")));
    closed(1, "removed", 1);
    history.given_up(as_bytes("removed"));
    closed(2, "elsewhere", 1);
    closed(1, "later", 5);
    CHECK(passes(5));
    CHECK_FALSE(passes(6));
    CHECK(w.failed()->text ==
          "a barrier passed on node 1 without the content previously closed there as later (5 bytes)");
    CHECK(b.failed_checker() == "barrier_promise");
}

TEST_CASE("a passed barrier requires contents closed earlier on its node to be on all reachable disks") {
    disk_bench here(1), there(2);
    edit_history history;
    barrier_promise promise(here.w, "/data", history, [](std::uint64_t) { return 1; });
    history.closed(node_id(1), "f", as_bytes("text"), {}, false);
    const barrier_promise::question asked{time_point(std::chrono::seconds(1)), {}};
    here.write("/data", "f", "text");
    there.write("/data/.lockstep", "parked", "text");
    promise.passed(node_id(1), asked, here.disk, {&here.disk, &there.disk});
    CHECK(here.verdict().empty());
    there.remove("/data/.lockstep", "parked");
    promise.passed(node_id(1), asked, here.disk);  // the other node is unreachable
    CHECK(here.verdict().empty());
    promise.passed(node_id(1), asked, here.disk, {&here.disk, &there.disk});
    CHECK(here.verdict() == "a barrier passed on node 1 without the content previously closed there as f (4 bytes)");
}

TEST_CASE("a passed barrier with a path requires only the contents at that path") {
    disk_bench here(1);
    edit_history history;
    barrier_promise promise(here.w, "/data", history, [](std::uint64_t) { return 0; });
    history.closed(node_id(1), "f", as_bytes("text"), {}, false);
    here.write("/data", "f", "text");
    for (const std::string path : {"g", "f"}) {
        CHECK(here.verdict().empty());
        barrier_promise::question asked = promise.asked(here.disk, path);
        asked.at += std::chrono::seconds(1);
        promise.passed(node_id(1), asked, here.disk);
    }
    CHECK(here.verdict().starts_with("a barrier for f passed on node 1 without the content"));
}

TEST_CASE("a barrier with a path must not fail for an unreadable path elsewhere") {
    disk_bench here(1);
    edit_history history;
    barrier_promise promise(here.w, "/data", history, [](std::uint64_t) { return 0; });
    for (const std::string named : {"the directory", "site", "site/logs/today", "spool"}) {
        CHECK(here.verdict().empty());
        promise.failed(node_id(1), promise.asked(here.disk, "site/logs"),
                       {false, named + ": permission denied", barrier_failure::unreadable});
    }
    CHECK(here.verdict() == "a barrier for site/logs failed on node 1 for spool");
}

TEST_CASE("a passed barrier does not wait for another node's rename onto an existing file") {
    disk_bench here(1), there(2);
    edit_history history;
    std::size_t entries = 2;
    barrier_promise promise(here.w, "/data", history, [&](std::uint64_t) { return entries; });
    history.closed(node_id(1), "f", as_bytes("text"), {}, false);
    history.moved(node_id(2), as_bytes("text"), {});
    there.write("/data", "g", "text");
    const auto passes = [&] {
        promise.passed(node_id(1), {time_point(std::chrono::seconds(1)), {}}, here.disk, {&here.disk, &there.disk});
        return !here.w.failed();
    };
    CHECK(passes());
    SECTION("the rename is of the barrier's node") { history.moved(node_id(1), as_bytes("text"), {}); }
    SECTION("the rename wrote no second entry") { entries = 1; }
    SECTION("no disk has the content") { there.remove("/data", "g"); }
    CHECK_FALSE(passes());
}

TEST_CASE("a passed barrier requires a content under every hard link of its file") {
    disk_bench here(1), there(2);
    edit_history history;
    std::size_t entries = 2;
    barrier_promise promise(here.w, "/data", history, [&](std::uint64_t) { return entries; });
    here.write("/data", "f", "text");
    here.link("/data", "f", "g");
    history.closed(node_id(1), "f", as_bytes("text"), {}, false);
    auto asked = promise.asked(here.disk);
    asked.at = time_point(std::chrono::seconds(1));
    for (const char* name : {"f", "g"}) there.write("/data", name, "text");
    const auto passes = [&] {
        promise.passed(node_id(1), asked, here.disk, {&here.disk, &there.disk});
        return !here.w.failed();
    };
    CHECK(passes());
    SECTION("only one name is committed") { entries = 1; }
    SECTION("another disk has only one name") { there.remove("/data", "g"); }
    SECTION("a name that was removed meanwhile is not required") {
        entries = 1;
        here.remove("/data", "g");
        CHECK(passes());
        return;
    }
    CHECK_FALSE(passes());
    CHECK(here.verdict() ==
          "a barrier passed on node 1 without the content previously closed there as f (4 bytes), under 2 names");
}

namespace {

content_hash hash_of(std::string_view text) { return sha256(as_bytes(text)); }

/// A new file of two chunks, "a" and "b".
folder::command chunked_create() {
    const std::vector<content::chunk_ref> refs{{hash_of("a"), 1}, {hash_of("b"), 1}};
    folder::command c;
    c.session = {node_id(1), 1};
    c.what = folder::operation::create;
    c.sequence = 1;
    c.entry = {c.session, c.sequence};
    c.path = "f";
    c.where = {root_entry, "f"};
    c.chunked = true;
    c.hash = hash_of("ab");
    c.size = 2;
    c.content = shared_bytes(content::encode(content::build_manifest(refs).value().what));
    return c;
}

raft::entry entry_of(std::uint64_t index, const folder::command& c) {
    raft::entry e;
    e.index = log_index(index);
    e.kind = raft::entry_kind::command;
    e.data = encode_command(c);
    return e;
}

/// Three nodes that have applied a session start and a file creation. `views` sets which data each node holds.
struct content_bench {
    explicit content_bench(folder::command file) {
        folder::command open;
        open.session = file.session;
        checker.applied(entry_of(1, open));
        checker.applied(entry_of(2, file));
        for (std::uint64_t n = 1; n <= 3; ++n)
            views.push_back({node_id(n), {}, log_index(0), log_index(2), [](const content_hash&) { return true; }});
    }
    std::string verdict() {
        checker.at_end(w);
        return w.failed() ? w.failed()->text : std::string();
    }

    world w{1};
    std::vector<content_view> views;
    content_checker checker{[this] { return views; }, {node_id(1), node_id(2), node_id(3)}};
};

}  // namespace

TEST_CASE("a chunked content is on a majority if one of three nodes lacks a chunk, but not if two do") {
    for (const content_hash& missing : {hash_of("a"), hash_of("b"), sha256(chunked_create().content.view())}) {
        content_bench b(chunked_create());
        const auto lacks = [missing](const content_hash& h) { return h != missing; };
        b.views[0].stored = lacks;
        CHECK(b.verdict().empty());
        b.views[2].stored = lacks;
        CHECK(b.verdict() == "the content of f, committed at index 2, is on 1 of 3 nodes");
    }
}

TEST_CASE("a demoted member counts as a holder until it is dropped") {
    content_bench b(chunked_create());
    b.views[0].stored = [](const content_hash&) { return false; };
    raft::configuration c;
    c.highest = node_id(3);
    const auto commit = [&](std::uint64_t index) {
        b.checker.applied({log_index(index), term(1), raft::entry_kind::configuration, raft::encode_configuration(c)});
    };
    for (const node_id id : {node_id(1), node_id(2), node_id(3)}) c.members[id] = {};
    for (const node_id id : {node_id(1), node_id(2)}) c.voters[id] = disk_id::from(1, id.value);
    commit(3);
    CHECK(b.verdict().empty());
    c.members.erase(node_id(3));
    commit(4);
    CHECK(b.verdict() == "the content of f, committed at index 2, is on 1 of 2 nodes");
    CHECK(b.w.failed().value().checker == "content_checker");
}

TEST_CASE("a witness counts as a holder only while it stands in") {
    content_bench b(chunked_create());
    raft::configuration c;
    c.highest = node_id(3);
    c.log_format = shapes_log_format;
    c.keyed = true;
    for (const node_id id : {node_id(1), node_id(2), node_id(3)}) {
        c.members[id].key.bytes[0] = static_cast<std::uint8_t>(id.value);
        c.voters[id] = disk_id::from(1, id.value);
    }
    c.members[node_id(3)].kind = member_kind::witness;
    b.checker.applied({log_index(3), term(1), raft::entry_kind::configuration, raft::encode_configuration(c)});
    bool second_has_it = false;
    b.views[1].stored = [&](const content_hash&) { return second_has_it; };
    b.views[0].applied = b.views[1].applied = log_index(3);
    b.checker.stands_in(log_index(2));
    for (const bool has_it : {false, true}) {
        second_has_it = has_it;
        b.checker.check(b.w);
        CHECK_FALSE(b.w.failed());
    }
    second_has_it = false;
    b.checker.check(b.w);
    CHECK(b.w.failed());
}

TEST_CASE("a node holds an inline content while it is in the log or in the chunk store") {
    folder::command c = chunked_create();
    c.chunked = false;
    c.content = shared_bytes::copy_of("ab");
    content_bench b(c);
    for (content_view& v : b.views) v.stored = [](const content_hash&) { return false; };
    CHECK(b.verdict().empty());
    b.views[0].base = b.views[1].base = log_index(2);  // the log is compacted
    b.views[0].stored = [](const content_hash& h) { return h == hash_of("ab"); };
    CHECK(b.verdict().empty());
    b.views[0].stored = b.views[1].stored;
    CHECK(b.verdict() == "the content of f, committed at index 2, is on 1 of 3 nodes");
}

TEST_CASE("a wiped node counts as a holder of earlier contents") {
    content_bench b(chunked_create());
    b.views[1].stored = b.views[2].stored = [](const content_hash&) { return false; };
    b.views[1].lost_up_to = log_index(2);
    CHECK(b.verdict().empty());
    SECTION("the other copy is gone") { b.views[0].stored = b.views[2].stored; }
    SECTION("the wipe came first") { b.views[1].lost_up_to = log_index(1); }
    CHECK(b.verdict() == "the content of f, committed at index 2, is on 1 of 3 nodes");
}

TEST_CASE("a node may apply a chunked command only if it has all chunks") {
    const folder::command c = chunked_create();
    const raft::entry e = entry_of(3, c);
    const content_hash manifest = sha256(c.content.view());
    for (const content_hash& missing : {content_hash{}, manifest, hash_of("a"), hash_of("b")}) {
        world w{1};
        chunks_before_apply checker(w, [&](node_id, const content_hash& h) { return h != missing; });
        checker.applied(node_id(2), e);
        CHECK(w.judgements()[static_cast<std::size_t>(checker_id::chunks_before_apply)] == 1);
        const bool passes = missing.empty();
        CHECK((w.failed() ? w.failed()->text : std::string()) ==
              (passes ? "" : "node 2 applies index 3 without the chunks of f"));
        if (passes) continue;
        CHECK(w.failed().value().checker == "chunks_before_apply");
    }
}

TEST_CASE("what a user closed on a reader must end up aside") {
    disk_bench b;
    b.make("/data/.lockstep", "aside");
    local_versions checker(b.w, b.disk, node_id(2), "/data", [](std::uint64_t) { return false; });
    b.write("/data/.lockstep/aside", "f.~1~", "kept");
    checker.history().closed(node_id(2), "f", as_bytes("kept"), {}, false);
    checker.ended(true);
    CHECK(b.verdict().empty());

    b.write("/data", "g", "not set back");
    checker.history().closed(node_id(2), "g", as_bytes("not set back"), {}, false);
    checker.ended(true);
    CHECK(b.failed_checker() == "local_versions");
}

TEST_CASE("a node that takes neither sends nor loses its old copy") {
    disk_bench b;
    b.make("/data/.lockstep", "aside");
    taken_copy checker(b.w, b.disk, node_id(2), "/data", [](std::uint64_t) { return false; });
    b.write("/data", "f", "old");
    checker.had("f", /*is_unique=*/true);
    folder::command sent;
    sent.what = folder::operation::create;
    sent.session.node = node_id(2);
    sent.path = "f";

    SECTION("it is aside, and a user makes another file") {
        b.write("/data/.lockstep/aside", "f.~1~", "old");
        checker.users_begin();
        checker.applied(sent);
        checker.ended();
        CHECK(b.verdict().empty());
    }
    SECTION("it is sent") {
        checker.users_begin();
        sent.hash = sha256(as_bytes("old"));
        checker.applied(sent);
        CHECK(b.failed_checker() == "taken_copy");
    }
    SECTION("it is not aside") {
        checker.ended();
        CHECK(b.failed_checker() == "taken_copy");
    }
}

TEST_CASE("a restored node sends no file of its backup, but its user may use that name") {
    disk_bench b;
    edit_history users;
    restored_files checker(b.w, "/data", users);
    checker.had(node_id(2), "f", as_bytes("old"));
    folder::command sent;
    sent.session.node = node_id(2);
    sent.path = "f";
    sent.hash = sha256(as_bytes("new"));
    checker.applied(sent);
    CHECK(b.verdict().empty());
    sent.hash = sha256(as_bytes("old"));
    checker.applied(sent);
    CHECK(b.failed_checker() == "restored_files");
}

TEST_CASE("a reader deletes the oldest file that is aside, and only while it lacks room") {
    disk_bench b;
    const std::string aside = "/data/.lockstep/aside";
    b.make("/data/.lockstep", "aside");
    local_versions checker(b.w, b.disk, node_id(2), "/data", [](std::uint64_t) { return false; });
    for (const char* const name : {"a.~1~", "b.~1~", "c.~1~"}) {
        b.w.run_until(b.w.now() + std::chrono::seconds(1));
        b.as_node([&] { b.write(aside, name, name); });
    }
    b.disk.set_capacity(0);
    b.as_node([&] { b.remove(aside, "a.~1~"); });
    CHECK(b.verdict().empty());

    SECTION("the newest") {
        b.as_node([&] { b.remove(aside, "c.~1~"); });
        CHECK(b.verdict() == "reader 2 deleted c.~1~ before an older one");
    }
    SECTION("room is back") {
        b.disk.set_capacity(1 << 30);
        b.as_node([&] { b.remove(aside, "b.~1~"); });
        CHECK(b.verdict() == "reader 2 deleted b.~1~ although it has room");
    }
}

TEST_CASE("the holders of a lock take turns, with rising fences and all earlier updates") {
    disk_bench b;
    lock_holds checker(b.w);
    checker.began(node_id(1), 5);
    checker.ended();
    checker.ended_well(5);
    checker.began(node_id(2), 8);
    checker.found(tally_mark(5));
    CHECK(b.verdict().empty());

    SECTION("two holders") { checker.began(node_id(3), 9); }
    SECTION("a lost update") { checker.found(""); }
    SECTION("an update after an old counter came back") {
        checker.overwritten(log_index(6), "");
        checker.found("");
        CHECK(b.verdict().empty());
        checker.ended_well(8);
        checker.found("");
    }
    SECTION("a repeated fence") {
        checker.ended();
        checker.began(node_id(3), 8);
    }
    CHECK(b.failed_checker() == "lock_holds");
}
