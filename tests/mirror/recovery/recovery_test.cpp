// How recovery handles the staged files and unrecorded changes of an earlier run.
#include <tests/mirror/disk_fixture.hpp>

using namespace lockstep;
using namespace lockstep::sync;
using namespace sync_test;
using namespace std::chrono_literals;

namespace {

constexpr entry_id lost{{node_id(3), 2}, 5};
const std::string staging = ".lockstep/staging/";

/// A committed file of that content.
folder::entry committed_file(const std::string& content) {
    folder::entry e;
    e.id = lost;
    e.where = {root_entry, "c"};
    e.type = folder::entry_type::file;
    e.mode = 0644;
    e.hash = sha256(as_bytes(content));
    e.size = content.size();
    e.content_version = e.placement_version = log_index(48);
    return e;
}

struct parked_world : disk_world {
    recovered_disk recover(const folder::tree& committed) {
        journal_state state;
        return run_recovery(fs(), root(), std::move(state), {committed});
    }
};

/// A disk with one recorded file is mounted at "media".
struct mounted_world : disk_world {
    mounted_world() {
        make_directory("media");
        REQUIRE(disk().mount(card, "/r/media"));
        make_staging(77);
        write("media/f", "old");
        local_record top = record_at("media", 1);
        top.volume = 77;
        file = record_at("media/f", 2, id(1));
        record({encode_record(top), encode_record(file)});
    }
    void make_staging(std::uint64_t number) {
        make_directory("media/.lockstep", 0700);
        make_directory("media/.lockstep/staging", 0700);
        write("media/.lockstep/volume", volume_identity_text(number), 0600);
    }
    void record(const std::vector<byte_buffer>& records) { REQUIRE(journal().append(records, true)); }
    /// Recovers, and writes the journal anew.
    recovered_disk start() {
        auto recovered = restart();
        REQUIRE_FALSE(recovered.root_error);
        REQUIRE(journal().rewrite(compact_journal(recovered.state)));
        return recovered;
    }

    sim::sim_disk::mount_id card = disk().make_volume();
    local_record file;
};

/// Version 0.5 has committed the new file "c", and the power failed before its record was written.
struct rebooted_world : disk_world {
    rebooted_world() {
        write("c", "old and new");
        make_durable();
        proposed = record_at("c", 1);
        proposed.id = lost;
    }
    recovered_disk recover() {
        journal_state state;
        state.rebooted = true;
        state.has_durable_proposals = false;
        state.proposed[lost].push_back(
            {lost.session, lost.sequence, folder::operation::create, lost, {}, {}, proposed});
        committed_changes changes;
        changes.now.put(committed_file("old and new"));
        return run_recovery(fs(), root(), std::move(state), std::move(changes));
    }

    local_record proposed;
};

}  // namespace

TEST_CASE("the name of a parked entry encodes its id") {
    CHECK(entry_of_parked(parked_name(lost)) == lost);
    for (const char* name : {"", "parked-", "parked-3-2", "parked-3-2-", "parked-3-2-5-", "parked-3-2-x",
                             "parked-03-2-5", "new-3-2-5", "parked-3-2-5-1"}) {
        INFO(name);
        CHECK(!entry_of_parked(name));
    }
}

TEST_CASE("an unrecorded parked file is checked as an edit of the committed file") {
    parked_world w;
    w.write(staging + parked_name(lost), "what was committed, and more");
    folder::tree committed;
    committed.put(committed_file("what was committed"));
    const auto recovered = w.recover(committed);
    REQUIRE(recovered.displaced.size() == 1);
    const displaced_item& item = recovered.displaced.front();
    CHECK(item.staged == parked_name(lost));
    CHECK(item.path == "c");
    CHECK(item.expected.id == lost);
    CHECK(item.expected.content_version == log_index());  // so that it cannot overwrite another node's edit
    auto dir = w.fs().open_directory("/r/.lockstep/staging").value();
    CHECK(check_displaced(w.fs(), dir, item.staged, item.expected) == displaced_state::edited);
}

TEST_CASE("a parked file with the committed content is not an edit") {
    parked_world w;
    w.write(staging + parked_name(lost), "what was committed");
    folder::tree committed;
    committed.put(committed_file("what was committed"));
    const auto recovered = w.recover(committed);
    REQUIRE(recovered.displaced.size() == 1);
    auto dir = w.fs().open_directory("/r/.lockstep/staging").value();
    CHECK(check_displaced(w.fs(), dir, recovered.displaced[0].staged, recovered.displaced[0].expected) ==
          displaced_state::expected);
}

TEST_CASE("parked entries that are neither recorded nor committed return to the root") {
    parked_world w;
    w.write(staging + parked_name(lost), "a user's");
    w.make_directory(staging + "parked-1-1-1");
    w.write(staging + "parked-1-1-1/inside", "also");
    w.write("returned-3-2-5", "came back before");
    const auto recovered = w.recover({});
    CHECK(recovered.displaced.empty());
    CHECK(w.disk().find("/r/returned-3-2-5-1"));
    CHECK(w.disk().find("/r/returned-1-1-1/inside"));
    CHECK(!w.disk().find("/r/" + staging + parked_name(lost)));
}

TEST_CASE("staged files without an intent are removed, unless intents may have been lost") {
    parked_world w;
    w.write(staging + "new-1-1", "being built, or a user's");
    w.write(staging + "new-1-2", "likewise");
    w.write(staging + "kept-1-1", "kept before");
    journal_state state;
    SECTION("after a journal was damaged") {
        state.damaged = true;
        (void)run_recovery(w.fs(), w.root(), std::move(state), {});
        CHECK(w.disk().find("/r/" + staging + "kept-1-1-1"));
        CHECK(w.disk().find("/r/" + staging + "kept-1-2"));
        // The next start leaves them alone.
        (void)run_recovery(w.fs(), w.root(), {}, {});
        CHECK(w.disk().find("/r/" + staging + "kept-1-1-1"));
    }
    SECTION("otherwise") { (void)run_recovery(w.fs(), w.root(), std::move(state), {}); }
    CHECK(w.disk().find("/r/" + staging + "kept-1-1"));
    CHECK(!w.disk().find("/r/" + staging + "new-1-1"));
    CHECK(!w.disk().find("/r/" + staging + "new-1-2"));
}

TEST_CASE("a file that moved keeps its entry, unless its old path holds a newer committed version") {
    for (const bool newer : {false, true}) {
        parked_world w;
        w.write("c", "recorded");
        local_record record;
        record.id = lost;
        record.where = {root_entry, "c"};
        record.type = folder::entry_type::file;
        record.mode = 0644;
        record.hash = sha256(as_bytes("recorded"));
        record.size = 8;
        record.content_version = record.placement_version = log_index(newer ? 40 : 48);
        record.disk = w.status("c");
        journal_state state;
        state.synced.put(record);
        w.rename("c", "v");
        if (newer) w.write("c", "decided, and not recorded");
        folder::tree committed;
        committed.put(committed_file(newer ? "decided, and not recorded" : "recorded"));
        const auto recovered = run_recovery(w.fs(), w.root(), std::move(state), {committed});
        const known_record at_v = recovered.state.synced.find_inode(w.status("v"));
        CHECK(!at_v == newer);  // otherwise a scan would report a move
        REQUIRE(recovered.state.synced.find(lost));
        CHECK(recovered.state.synced.find(lost)->stamps_trusted != newer);
    }
}

TEST_CASE("an edit from another node follows a moved file, unless the edit may be this node's own") {
    const bool knows_own = GENERATE(false, true);
    parked_world w;
    w.write("c", "recorded");
    local_record record = w.record_at("c", 1);
    record.id = lost;
    record.content_version = log_index(40);
    journal_state state;
    state.synced.put(record);
    state.knows_all_own_edits = knows_own;
    w.rename("c", "v");
    folder::tree committed;
    committed.put(committed_file("edited since"));
    const auto recovered = run_recovery(w.fs(), w.root(), std::move(state), {committed});
    const bool follows = recovered.state.synced.find_inode(w.status("v")).has_value();
    CHECK(follows == knows_own);
}

TEST_CASE("recovery syncs the directory of a completed step before it records the step") {
    for (const bool removal : {false, true}) {
        parked_world w;
        w.make_directory("d");
        w.write("d/f", "old");
        intent_record intent;
        intent.staged = "new-1-0";
        intent.path = "d/f";
        intent.removal = removal;
        intent.expected = w.record_at("d/f", 1);
        intent.record = *intent.expected;
        if (!removal) {
            w.write(staging + intent.staged, "new");
            intent.built = w.status(staging + intent.staged);
        }
        w.make_durable();
        if (removal) w.rename("d/f", staging + intent.staged);
        else w.rename(staging + intent.staged, "d/f", rename_mode::exchange);
        REQUIRE_FALSE(w.disk().is_durable_name(*w.disk().find("/r/d"), "f"));  // the run ended here
        journal_state state;
        state.synced.put(*intent.expected);
        state.intents.emplace(intent.staged, intent);
        const auto recovered = run_recovery(w.fs(), w.root(), std::move(state), {});
        CHECK_FALSE(recovered.root_error);
        CHECK(w.disk().is_durable_name(*w.disk().find("/r/d"), "f"));
    }
}

TEST_CASE("a new file whose name recovery cannot sync does not count as the committed version") {
    parked_world w;
    w.make_directory("d");
    w.write("d/f", "new");
    intent_record intent;
    intent.staged = "new-1-0";
    intent.path = "d/f";
    intent.built = w.status("d/f");
    intent.record = w.record_at("d/f", 2, id(1));
    intent.record.content_version = log_index(7);
    journal_state state;
    state.synced.put(w.record_at("d", 1));
    state.intents.emplace(intent.staged, intent);
    state.taken = "new-1-";
    const bool is_denied = GENERATE(false, true);
    if (is_denied) REQUIRE(w.disk().deny("/r/d"));
    const auto recovered = run_recovery(w.fs(), w.root(), std::move(state), {});
    const known_record record = recovered.state.synced.find(id(2));
    REQUIRE(record);
    CHECK(record->content_version == (is_denied ? log_index{} : log_index(7)));
}

TEST_CASE("recovery after a boot syncs what users have done to an unrecorded file of version 0.5") {
    rebooted_world w;
    w.rename("c", "d");
    REQUIRE_FALSE(w.recover().root_error);
    CHECK(w.disk().is_durable_name(*w.disk().find("/r"), "d"));
}

TEST_CASE("bytes that a user has moved after a power failure of version 0.5 do not count as the committed version") {
    rebooted_world w;
    w.wait(1s);
    const bool is_torn = GENERATE(false, true);
    w.write("c", is_torn ? "??? and new" : "old");
    w.set_mtime("c", is_torn ? w.proposed.disk.mtime_ns : 1);  // `cp -p` may have left any mtime
    w.rename("c", "d");
    const known_record record = w.recover().state.synced.find(lost);
    REQUIRE(record);
    CHECK(record->content_version == log_index{});
}

// A cycle in the records would make recovery loop forever.
TEST_CASE("recovery records no cycle when a directory and its parent have changed places") {
    for (const bool another : {true, false}) {
        parked_world w;
        w.make_directory("b");
        w.make_directory("b/a");
        w.write("b/a/f", "inside");
        constexpr entry_id a{{node_id(1), 1}, 1}, b{{node_id(1), 1}, 2}, f{{node_id(1), 1}, 3};
        journal_state state;
        folder::tree committed;
        state.lacks_move_intents = true;
        const auto stood = [&](entry_id id, folder::placement before, folder::placement now, const std::string& path) {
            local_record record;
            record.id = id;
            record.where = before;
            record.type = id == f ? folder::entry_type::file : folder::entry_type::directory;
            record.disk = w.status(path);
            if (id == b && another) record.disk.inode += 1000;
            state.synced.put(record);
            folder::entry e;
            e.id = id;
            e.where = now;
            e.type = record.type;
            e.placement_version = log_index(7);
            if (id == f)
                e.hash = sha256(as_bytes("another")),
                e.content_version = log_index(8);  // so that recovery looks up its path
            committed.put(e);
        };
        // In the records, b is in a. In the committed tree, a is in b.
        stood(a, {root_entry, "a"}, {b, "a"}, "b/a");
        stood(b, {a, "b"}, {root_entry, "b"}, "b");
        stood(f, {a, "f"}, {a, "f"}, "b/a/f");
        const auto recovered = run_recovery(w.fs(), w.root(), std::move(state), {committed});
        const local_tree& known = recovered.state.synced;
        known.for_each([&](const local_record& r) { CHECK(known.is_rooted(r.id)); });
        CHECK(known.path_of(a) == (another ? "a" : "b/a"));
        CHECK(known.path_of(f) == (another ? "a/f" : "b/a/f"));
    }
}

TEST_CASE("an unmounted disk counts as having the last commit, unless version 0.5 made it before a power failure") {
    mounted_world w;
    journal_state state = w.start().state;
    state.rebooted = GENERATE(false, true);
    state.has_durable_proposals = GENERATE(false, true);
    folder::entry committed = committed_file("new");
    committed.id = w.file.id;
    w.write("media/f", "new");
    state.proposed[w.file.id].push_back(
        {lost.session, 1, folder::operation::write, w.file.id, log_index(1), {}, w.record_at("media/f", 2, id(1))});
    committed_changes changes{.ended = {{lost.session.number, 1}}};
    changes.now.put(committed);
    REQUIRE(w.disk().unmount(w.card));

    const known_record record = run_recovery(w.fs(), w.root(), state, changes).state.synced.find(w.file.id);
    REQUIRE(record);
    const bool may_be_lost = state.rebooted && !state.has_durable_proposals;
    CHECK(record->content_version == (may_be_lost ? log_index{} : committed.content_version));
}

TEST_CASE("an edit of a displaced file is found once its disk is mounted again") {
    mounted_world w;
    const displaced_item displaced{"new-1-0", "media/f", w.file};
    w.record({encode_record(displaced_intent(displaced))});
    w.write("media/" + staging + displaced.staged, "old, and edited");
    REQUIRE(w.disk().unmount(w.card));

    const auto recovered = w.start();
    REQUIRE(recovered.displaced.size() == 1);
    const auto look = [&] {
        return examine_displaced(w.fs(), w.journal(), w.root(), {recovered.displaced.front()}, 1 << 20);
    };
    CHECK(look().what == displaced_result::state::open);  // barriers do not wait for open files
    const auto other = w.disk().make_volume();
    REQUIRE(w.disk().mount(other, "/r/media"));
    w.make_staging(78);
    CHECK(look().what == displaced_result::state::open);
    REQUIRE(w.disk().unmount(other));
    CHECK(w.start().displaced.size() == 1);

    REQUIRE(w.disk().mount(w.card, "/r/media"));
    const auto found = look();
    CHECK(found.what == displaced_result::state::edited);
    CHECK(text_of(found.found.content) == "old, and edited");
    CHECK(w.start().displaced.size() == 1);
}

TEST_CASE("a write to a disk that was unmounted is completed at the next start with the disk") {
    mounted_world w;
    intent_record intent;
    intent.staged = "new-1-0";
    intent.path = "media/f";
    intent.expected = intent.record = w.file;
    intent.record.content_version = log_index(9);
    w.write("media/" + staging + intent.staged, "new");
    intent.built = w.status("media/" + staging + intent.staged);
    w.record({encode_record(intent)});
    w.rename("media/" + staging + intent.staged, "media/f", rename_mode::exchange);
    REQUIRE(w.disk().unmount(w.card));
    const auto without_disk = w.start();
    CHECK(without_disk.displaced.empty());
    CHECK(without_disk.state.intents.size() == 1);

    REQUIRE(w.disk().mount(w.card, "/r/media"));
    const auto recovered = w.start();
    CHECK(recovered.state.intents.empty());
    CHECK(recovered.state.synced.find(w.file.id)->content_version == log_index(9));
    CHECK_FALSE(w.disk().find("/r/media/" + staging + intent.staged));
}
