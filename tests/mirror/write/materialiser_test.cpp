// Every kind of step, with a crash or an error at every call. Each entry must end in its old or its new state, records
// must never be ahead of the disk, and concurrent edits of users must survive.
#include <tests/mirror/disk_fixture.hpp>

#include <algorithm>

using namespace lockstep;
using namespace sync_test;
using namespace std::chrono_literals;
using sync::disk_action;
using status = sync::disk_outcome::status;

namespace {

/// Entries of every type, durable and recorded, and a batch that changes them.
struct batch_world : disk_world {
    explicit batch_world(std::uint64_t seed = 1, std::uint32_t mode_of_new = 0555, bool exchanges = true)
        : disk_world(seed), new_mode(mode_of_new) {
        if (!exchanges) disk().refuse_exchanges();
        make_directory("d");
        make_directory("e");
        make_directory("locked", 0555);
        write("a", "old a");
        write("d/b", "attributes");
        write("gone", "gone");
        write("m", "moved");
        make_symlink("l", "old target");
        make_durable();
        wait(200ms);
        const std::pair<std::uint64_t, const char*> tops[] = {{1, "a"}, {2, "d"}, {4, "l"},      {5, "gone"},
                                                              {6, "e"}, {7, "m"}, {10, "locked"}};
        for (const auto& [n, path] : tops) known[path] = record_at(path, n);
        known["d/b"] = record_at("d/b", 3, id(2));
        std::vector<byte_buffer> records;
        for (const auto& [path, r] : known) records.push_back(sync::encode_record(r));
        REQUIRE(journal().append(records, true).has_value());
        before = picture();
        build();
    }

    static void fill(disk_action& action, const std::string& text) {
        action.content = shared_bytes::copy_of(text);
        action.record.hash = sha256(as_bytes(text));
        action.record.size = text.size();
    }
    disk_action over(disk_action::kind what, const std::string& path) {
        disk_action action;
        action.what = what;
        action.path = path;
        action.expected = action.record = known.at(path);
        action.entry = action.record.id;
        action.record.content_version = log_index(100);
        return action;
    }
    static disk_action fresh(disk_action::kind what, const std::string& path, std::uint64_t n, entry_id parent,
                             folder::entry_type type, std::uint32_t mode) {
        disk_action action;
        action.what = what;
        action.path = path;
        action.entry = action.record.id = id(n);
        action.record.where = {parent, sync::split_path(path).name};
        action.record.type = type;
        action.record.mode = mode;
        action.record.mtime_ns = type == folder::entry_type::file ? 12345 : 0;
        return action;
    }

    void build() {
        using kind = disk_action::kind;
        auto write_a = over(kind::write, "a");
        fill(write_a, "new a");
        write_a.record.mode = 0600;
        actions.push_back(write_a);
        actions.push_back(fresh(kind::make_directory, "n", 8, root_entry, folder::entry_type::directory, new_mode));
        auto inside = fresh(kind::write, "n/f", 9, id(8), folder::entry_type::file, 0640);
        fill(inside, "in a directory that may not be written");
        actions.push_back(inside);
        auto move = over(kind::move, "m");
        move.to_path = "d/m";
        move.record.where = {id(2), "m"};
        actions.push_back(move);
        actions.push_back(over(kind::remove_file, "gone"));
        actions.push_back(over(kind::remove_directory, "e"));
        auto link = over(kind::write, "l");
        fill(link, "new target");
        actions.push_back(link);
        auto attributes = over(kind::set_attributes, "d/b");
        attributes.record.mode = 0600;
        actions.push_back(attributes);
        after = before;
        after["a"] = "file 0600 new a";
        after["n"] = new_mode == 0555 ? "directory 0555 " : "directory 0755 ";
        after["n/f"] = "file 0640 in a directory that may not be written";
        after["d/m"] = after.extract("m").mapped();
        after.erase("gone");
        after.erase("e");
        after["l"] = "link 0000 new target";
        after["d/b"] = "file 0600 attributes";
    }

    std::uint32_t new_mode;  ///< mode of the directory that the batch creates
    std::map<std::string, sync::local_record> known;
    std::map<std::string, std::string> before, after;
    std::vector<disk_action> actions;
};

std::string shown(const std::map<std::string, std::string>& picture) {
    std::string text;
    for (const auto& [path, what] : picture) text += path + ": " + what + "\n";
    return text;
}

/// Checks that each path is in its old or its new state, and that no entry was lost.
void check_old_or_new(batch_world& w) {
    const auto now = w.picture();
    INFO(shown(now));
    for (const auto& [path, what] : now) {
        const bool old = w.before.contains(path) && w.before.at(path) == what;
        const bool fresh = w.after.contains(path) && w.after.at(path) == what;
        INFO(path);
        CHECK((old || fresh));
    }
    for (const auto& [path, what] : w.before)
        if (w.after.contains(path)) CHECK(now.contains(path));
    CHECK((now.contains("m") != now.contains("d/m")));
}

/// Checks that the next run takes no step of the batch for an edit.
void check_findings(batch_world& w, const sync::local_tree& local) {
    w.wait(200ms);
    for (const auto& f : w.scan_all(local)) {
        INFO(f.path);
        CHECK(f.what == sync::finding::kind::refreshed);
    }
}

}  // namespace

TEST_CASE("a batch carries out and records each of its steps") {
    batch_world w;
    const auto result = w.materialise(w.actions);
    REQUIRE_FALSE(result.fatal);
    for (const auto& outcome : result.outcomes) {
        CHECK(outcome.what == status::done);
        CHECK_FALSE(outcome.displaced);
        CHECK_FALSE(outcome.scan_again);
    }
    CHECK(shown(w.picture()) == shown(w.after));
    CHECK(w.staging().empty());
    CHECK(w.status("n/f").mtime_ns == 12345);
    const auto recovered = w.restart();
    CHECK(recovered.state.synced.size() == w.known.size() + 2 - 2);
    CHECK(recovered.state.intents.empty());
    w.wait(200ms);
    for (const auto& f : w.scan_all(recovered.state.synced)) CHECK(f.what == sync::finding::kind::refreshed);
}

TEST_CASE("once the records of a batch are durable, its changes survive a power failure") {
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
        INFO("seed " << seed);
        batch_world w(seed);
        REQUIRE_FALSE(w.materialise(w.actions).fatal);
        REQUIRE(w.journal().append({}, true).has_value());
        w.box().crash(crash_kind::power);
        const auto recovered = w.restart();
        CHECK(shown(w.picture()) == shown(w.after));
        w.wait(200ms);
        for (const auto& f : w.scan_all(recovered.state.synced)) CHECK(f.what == sync::finding::kind::refreshed);
    }
}

TEST_CASE("a new file is not recorded if its directory cannot be opened for the sync") {
    const errc error = GENERATE(errc::too_many_open_files, errc::io_error);
    for (std::uint64_t seed = 1; seed <= 10; ++seed)
        for (std::uint64_t call = 1; call <= 10; ++call) {
            INFO("seed " << seed << ", call " << call);
            batch_world w(seed);
            auto write = w.fresh(disk_action::kind::write, "d/new", 20, id(2), folder::entry_type::file, 0644);
            w.fill(write, "text");
            bool failed_after_rename = false;
            std::uint64_t opened = 0;
            w.box().fail_at_call(call, error, [](sim::fs_call c) { return c == sim::fs_call::open_directory_at; });
            w.box().set_before_call([&](sim::fs_call c) {
                if (c == sim::fs_call::open_directory_at && ++opened == call)
                    failed_after_rename = w.picture().contains("d/new");
            });
            const auto result = w.materialise({write});
            w.box().set_before_call({});
            CHECK(bool(result.fatal) == failed_after_rename);
            w.box().fail_at_call(0, error);
            REQUIRE(w.journal().append({}, true).has_value());
            w.box().crash(crash_kind::power);
            if (w.restart().state.synced.find(id(20))) CHECK(w.picture().contains("d/new"));
        }
}

TEST_CASE("a save that led to no command is synced before it is recorded, and is not recorded if the file has moved") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        INFO("seed " << seed);
        batch_world w(seed);
        w.write("a", "decided");
        disk_action confirm = w.over(disk_action::kind::confirm, "a");
        confirm.record = w.record_at("a", 1);
        confirm.record.content_version = log_index(100);
        confirm.sync_content = true;
        const bool stays = seed % 4 == 0;
        if (!stays) w.rename("a", "d/elsewhere");
        if (seed % 4 == 1) w.write("a", "another file");
        const auto result = w.materialise({confirm});
        REQUIRE_FALSE(result.fatal);
        CHECK(result.outcomes[0].what == (stays ? status::done : status::retry));
        // Stands in for the next sync of the journal.
        REQUIRE(w.journal().append({}, true).has_value());
        w.box().crash(crash_kind::power);
        const auto recovered = w.restart();
        const auto record = recovered.state.synced.find(id(1));
        REQUIRE(record);
        CHECK((record->content_version == log_index(100)) == stays);
        if (stays) CHECK(w.picture().at("a").find("decided") != std::string::npos);
    }
}

TEST_CASE("a user's edit is synced before the move of its file is recorded") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        INFO("seed " << seed);
        batch_world w(seed);
        w.write("m", "decided, and never synced by its user");
        disk_action move = w.over(seed % 2 == 0 ? disk_action::kind::move : disk_action::kind::park, "m");
        move.expected = move.record = w.record_at("m", 7);
        move.sync_content = true;
        if (move.what == disk_action::kind::move) move.to_path = "d/m", move.record.where = {id(2), "m"};
        else move.record.parked = true;
        REQUIRE(w.materialise({move}).outcomes[0].what == status::done);
        REQUIRE(w.journal().append({}, true).has_value());
        w.box().crash(crash_kind::power);
        const auto recovered = w.restart();
        const auto record = recovered.state.synced.find(id(7));
        REQUIRE(record);
        const auto inode =
            w.disk().find(record->parked ? "/r/.lockstep/staging/" + sync::parked_name(id(7)) : "/r/d/m");
        REQUIRE(inode);
        CHECK(as_text(inode->content) == "decided, and never synced by its user");
    }
}

TEST_CASE("a move reports its entry as lost if the source or its directory is missing") {
    for (const auto what : {disk_action::kind::move, disk_action::kind::park})
        for (const char* path : {"d/gone", "gone/m", "m/below"}) {
            INFO(path);
            batch_world w;
            w.write("m", "a file");
            disk_action action = w.over(what, "m");
            action.expected = action.record = w.record_at("m", 7);
            action.path = path;
            if (what == disk_action::kind::move) action.to_path = "elsewhere";
            const auto outcome = w.materialise({action}).outcomes[0];
            CHECK(outcome.what == status::retry);
            CHECK(outcome.lost);
        }
}

TEST_CASE("after a crash at any call of a batch, each entry is old or new and the records are consistent") {
    const bool exchanges = GENERATE(true, false);
    batch_world whole(1, 0555, exchanges);
    const auto first = whole.box().calls();
    (void)whole.materialise(whole.actions);
    const auto calls = whole.box().calls() - first;
    REQUIRE(calls > 50);
    for (const crash_kind how : {crash_kind::process, crash_kind::power}) {
        for (std::uint64_t n = 1; n <= calls; ++n) {
            for (std::uint64_t seed = 1; seed <= (how == crash_kind::power ? 5u : 1u); ++seed) {
                INFO((how == crash_kind::power ? "power, call " : "process, call ") << n << ", seed " << seed);
                batch_world w(seed, 0555, exchanges);
                w.box().crash_at_call(n, how);
                const auto result = w.materialise(w.actions);
                REQUIRE((result.fatal || result.root_error || result.outcomes.size() == w.actions.size()));
                const auto recovered = w.restart();
                REQUIRE_FALSE(recovered.root_error);
                check_old_or_new(w);
                CHECK(recovered.displaced.empty());
                CHECK(recovered.state.intents.empty());
                CHECK(w.staging().empty());
                check_findings(w, recovered.state.synced);
            }
        }
    }
}

TEST_CASE("recovery takes no file for missing when descriptors run out") {
    const auto opens = [](sim::fs_call c) { return c == sim::fs_call::open_directory_at; };
    const auto renames = [](sim::fs_call c) { return c == sim::fs_call::rename; };
    bool has_failed = true;
    for (std::uint64_t n = 1; has_failed; ++n) {
        INFO("open " << n);
        batch_world w(1, 0755, /*exchanges=*/true);
        w.box().crash_at_call(6, crash_kind::process, renames);
        (void)w.materialise(w.actions);
        w.before_recovery = [&] { w.box().fail_at_call(n, errc::too_many_open_files, opens); };
        auto recovered = w.restart();
        has_failed = w.box().counts().failed_calls != 0;
        w.box().fail_at_call(0, errc::ok);
        w.before_recovery = [] {};
        if (recovered.root_error) recovered = w.restart();
        check_findings(w, recovered.state.synced);
    }
}

TEST_CASE("after an error at any call of a batch, each entry is old or new and the outcomes are accurate") {
    const bool exchanges = GENERATE(true, false);
    batch_world whole(1, 0755, exchanges);
    const auto first = whole.box().calls();
    (void)whole.materialise(whole.actions);
    const auto calls = whole.box().calls() - first;
    for (const errc error : {errc::no_space, errc::io_error, errc::too_many_open_files}) {
        for (std::uint64_t n = 1; n <= calls; ++n) {
            INFO("call " << n << " fails with " << make_error_code(error).message());
            batch_world w(1, 0755, exchanges);
            w.box().fail_at_call(n, error, [](sim::fs_call) { return true; });
            const auto result = w.materialise(w.actions);
            check_old_or_new(w);
            if (!result.fatal && !result.root_error) {
                for (std::size_t i = 0; i < w.actions.size(); ++i) {
                    INFO("step " << i);
                    const auto& path = w.actions[i].to_path.empty() ? w.actions[i].path : w.actions[i].to_path;
                    const auto now = w.picture();
                    if (result.outcomes[i].what != status::done) continue;
                    CHECK(now.contains(path) == w.after.contains(path));
                    if (now.contains(path) && w.after.contains(path) && path != "n")
                        CHECK(now.at(path) == w.after.at(path));
                }
            }
            const auto recovered = w.restart();
            check_old_or_new(w);
            CHECK(recovered.state.intents.size() == recovered.displaced.size());
            check_findings(w, recovered.state.synced);
        }
    }
}

TEST_CASE("a user's edit at any point of a batch survives in place or in staging, even after a crash") {
    const bool exchanges = GENERATE(true, false);
    batch_world whole(1, 0555, exchanges);
    const auto first = whole.box().calls();
    (void)whole.materialise(whole.actions);
    const auto calls = whole.box().calls() - first;
    using edit = void (*)(batch_world&);
    const edit edits[] = {
        [](batch_world& w) { w.write("a", "a user's"); },
        [](batch_world& w) {
            w.write("a.tmp", "a user's");
            w.rename("a.tmp", "a");
        },
        [](batch_world& w) {
            if (w.picture().contains("gone")) w.write("gone", "a user's");
            else w.write("other", "a user's");
        },
        [](batch_world& w) {
            if (w.picture().contains("e")) w.write("e/x", "a user's");
            else w.write("other", "a user's");
        },
        [](batch_world& w) { w.write(w.picture().contains("m") ? "m" : "d/m", "a user's"); },
    };
    for (const edit& act : edits) {
        for (std::uint64_t n = 1; n <= calls; ++n) {
            for (const std::uint64_t killed_after : {0u, 1u, 2u, 5u, 12u, 30u}) {
                INFO("edit " << &act - edits << " before call " << n << ", killed " << killed_after << " calls later");
                batch_world w(1, 0555, exchanges);
                std::uint64_t call = 0;
                w.box().set_before_call([&](sim::fs_call) {
                    if (++call != n) return;
                    act(w);
                    if (killed_after != 0) w.box().crash_at_call(killed_after, crash_kind::process);
                });
                const auto result = w.materialise(w.actions);
                w.box().set_before_call({});
                w.box().crash_at_call(0, crash_kind::process);
                std::set<std::string> aside;
                for (const auto& outcome : result.outcomes)
                    if (outcome.displaced) aside.insert(outcome.displaced->staged);
                const auto recovered = w.restart();
                for (const auto& item : recovered.displaced) aside.insert(item.staged);
                std::size_t found = 0;
                for (const auto& [path, what] : w.picture()) found += what.find("a user's") != std::string::npos;
                for (const auto& [name, text] : w.staging()) found += aside.contains(name) && text == "a user's";
                INFO(shown(w.picture()) << "aside: " << shown(w.staging()));
                CHECK(found == 1);
                // The node also finds the edit, by a scan or as a displaced file.
                w.wait(200ms);
                bool seen = false;
                for (const auto& f : w.scan_all(recovered.state.synced)) {
                    seen = seen || text_of(f.content) == "a user's";
                    // A move is reported first. The changed status then causes another scan.
                    if (f.what == sync::finding::kind::moved)
                        seen = seen || !sync::same_state_but_ctime(recovered.state.synced.find(f.entry)->disk, f.disk);
                }
                for (const auto& item : recovered.displaced) {
                    const auto looked = sync::examine_displaced(w.fs(), w.journal(), w.root(), {item}, 1 << 20);
                    seen = seen || (looked.what == sync::displaced_result::state::edited &&
                                    text_of(looked.found.content) == "a user's");
                }
                CHECK(seen);
            }
        }
    }
}

TEST_CASE("a file that a user creates between the two renames of a replacement is no edit of the new version") {
    for (std::uint64_t killed_after = 0; killed_after <= 20; ++killed_after) {
        INFO("killed " << killed_after << " calls later");
        batch_world w(1, 0755, /*exchanges=*/false);
        bool has_raced = false;
        w.box().set_before_call([&](sim::fs_call) {
            if (w.picture().contains("a")) return;
            w.write("a", "a user's");
            w.box().crash_at_call(killed_after, crash_kind::process);
            has_raced = true;
        });
        (void)w.materialise({w.actions.front()});
        w.box().set_before_call({});
        w.box().crash_at_call(0, crash_kind::process);
        REQUIRE(has_raced);
        const auto recovered = w.restart();
        CHECK(recovered.state.synced.find(id(1))->content_version == w.known.at("a").content_version);
        CHECK(w.picture().at("a") == "file 0644 a user's");
        CHECK(w.staging().size() == recovered.displaced.size());  // the old file may await its check
    }
}

TEST_CASE("a step is not carried out if its path has changed, nor are the steps that depend on it") {
    batch_world w;
    w.write("a", "a user's");
    w.write("n", "a user's too");
    const auto result = w.materialise(w.actions);
    REQUIRE_FALSE(result.fatal);
    CHECK(result.outcomes[0].what == status::retry);
    CHECK(result.outcomes[1].what == status::retry);
    CHECK(result.outcomes[2].what == status::not_tried);
    CHECK(result.outcomes[3].what == status::done);
    CHECK(w.picture().at("a") == "file 0644 a user's");
    CHECK(w.picture().at("n") == "file 0644 a user's too");
    CHECK(w.staging().empty());
    CHECK(w.restart().state.intents.empty());
}

TEST_CASE("a file is written into a read-only directory, which keeps its mode after a crash at any call") {
    const auto action_in = [](batch_world&) {
        auto action =
            batch_world::fresh(disk_action::kind::write, "locked/f", 20, id(10), folder::entry_type::file, 0644);
        batch_world::fill(action, "put into it");
        return action;
    };
    // The simulated disk enforces no permissions here, so inject the error for the rename into the locked directory.
    const auto refuse = [](batch_world& w) {
        w.box().fail_at_call(1, errc::permission_denied, [](sim::fs_call c) { return c == sim::fs_call::rename; });
    };
    batch_world whole;
    refuse(whole);
    const auto first = whole.box().calls();
    const auto result = whole.materialise({action_in(whole)});
    const auto calls = whole.box().calls() - first;
    REQUIRE(result.outcomes.at(0).what == status::done);
    CHECK(whole.picture().at("locked") == "directory 0555 ");
    CHECK(whole.picture().at("locked/f") == "file 0644 put into it");
    for (const crash_kind how : {crash_kind::process, crash_kind::power}) {
        for (std::uint64_t n = 1; n <= calls; ++n) {
            INFO((how == crash_kind::power ? "power, call " : "process, call ") << n);
            batch_world w;
            refuse(w);
            w.box().crash_at_call(n, how);
            (void)w.materialise({action_in(w)});
            w.box().fail_at_call(0, errc::permission_denied);
            const auto recovered = w.restart();
            CHECK(w.picture().at("locked") == "directory 0555 ");
            CHECK(recovered.state.loosened.empty());
            w.wait(200ms);
            for (const auto& f : w.scan_all(recovered.state.synced)) CHECK(f.what == sync::finding::kind::refreshed);
        }
    }
}

TEST_CASE("a temporary mode is no edit if a user moves its directory after a crash") {
    bool was_open = false;
    for (std::uint64_t n = 1; !was_open; ++n) {
        REQUIRE(n < 100);
        batch_world w;
        auto action = w.over(disk_action::kind::set_attributes, "locked");
        action.expected = action.record;
        action.record.mode = 0755;
        w.box().crash_at_call(n, crash_kind::process);
        (void)w.materialise({action});
        was_open = w.picture().at("locked") == "directory 0755 ";
        w.rename("locked", "moved");
        CHECK(w.restart().state.synced.find(id(10))->disk.mode == 0555);
        CHECK(w.picture().at("moved") == "directory 0555 ");
    }
}

TEST_CASE("a step that sets the mode, and fails to set the mtime, leaves the file as it was") {
    batch_world w;
    const std::string before = w.picture().at("d/b");
    auto action = w.over(disk_action::kind::set_attributes, "d/b");
    action.record.mode = 0600;
    action.record.mtime_ns = 12345;
    w.box().fail_at_call(2, errc::io_error, [](sim::fs_call c) { return c == sim::fs_call::set_attributes; });
    CHECK(w.materialise({action}).outcomes.at(0).what == status::failed);
    CHECK(w.picture().at("d/b") == before);
}

TEST_CASE("no step on a directory overwrites or hides a user's chmod") {
    using kind = disk_action::kind;
    for (const kind what : {kind::move, kind::park, kind::set_attributes, kind::confirm}) {
        for (const bool locked : {false, true}) {
            INFO("kind " << static_cast<int>(what) << (locked ? ", of a directory that is lent its rights" : ""));
            batch_world w;
            const std::string path = locked ? "locked" : "d";
            auto action = w.over(what, path);
            action.expected = action.record;
            if (what == kind::move) action.to_path = "moved", action.record.where = {root_entry, "moved"};
            if (what == kind::park) action.record.parked = true;
            if (what == kind::set_attributes) action.record.mode = 0775;
            w.set_mode(path, 0700);
            const auto outcome = w.materialise({action}).outcomes.at(0);
            if (what == kind::set_attributes) {
                CHECK(outcome.what == status::retry);
                CHECK(w.picture().at(path) == "directory 0700 ");
                continue;
            }
            REQUIRE(outcome.what == status::done);
            CHECK((outcome.record.disk.mode & 0777) == outcome.record.mode);
            if (what == kind::park) continue;
            sync::local_tree local;
            for (const auto& [known, record] : w.known) local.put(record);
            local.put(outcome.record);
            std::size_t edits = 0;
            for (const auto& f : w.scan_all(local))
                edits +=
                    f.what == sync::finding::kind::changed && f.entry == action.entry && (f.disk.mode & 0777) == 0700;
            CHECK(edits == 1);
        }
    }
}

TEST_CASE("a write while the node sets the attributes of a file keeps its own mtime") {
    for (const bool is_timed : {false, true}) {
        for (std::uint64_t n = 1; n <= 12; ++n) {
            INFO("written before call " << n << (is_timed ? ", with a new mtime" : ", with a new mode"));
            batch_world w;
            auto action = w.over(disk_action::kind::set_attributes, "d/b");
            if (is_timed) action.record.mtime_ns = 12345;
            else action.record.mode = 0600;
            std::int64_t written_ns = 0;
            std::uint64_t call = 0;
            w.box().set_before_call([&](sim::fs_call) {
                if (++call != n) return;
                w.write("d/b", "a user's");
                written_ns = w.status("d/b").mtime_ns;
            });
            const auto outcome = w.materialise({action}).outcomes.at(0);
            w.box().set_before_call({});
            const auto now = w.status("d/b");
            if (outcome.what != status::done || now.mtime_ns != written_ns) continue;
            CHECK(sync::mtime_of_edit(now, outcome.record.disk, outcome.record.mtime_ns) == written_ns);
        }
    }
}

TEST_CASE("a file saved over one that is being parked returns to its path, or to the root if that is taken") {
    for (const bool taken : {false, true}) {
        INFO((taken ? "another one came meanwhile" : "the place is free"));
        batch_world w;
        auto park = w.over(disk_action::kind::park, "a");
        park.record.parked = true;
        int renames = 0;
        w.box().set_before_call([&](sim::fs_call call) {
            if (call != sim::fs_call::rename) return;
            if (++renames == 1) {
                w.write("a.tmp", "saved");
                w.rename("a.tmp", "a");
            } else if (renames == 2 && taken) {
                w.write("a", "another");
            }
        });
        const auto outcome = w.materialise({park}).outcomes.at(0);
        w.box().set_before_call({});
        CHECK(outcome.what != status::done);
        const auto now = w.picture();
        INFO(shown(now) << "aside: " << shown(w.staging()));
        const std::string top = "returned-" + sync::parked_name(park.entry).substr(sync::parked_prefix.size());
        CHECK(now.at(taken ? top : "a").find("saved") != std::string::npos);
        if (taken) CHECK(now.at("a").find("another") != std::string::npos);
        CHECK(w.staging().empty());
    }
}

TEST_CASE("a parked directory that is not empty at its removal returns under a free name each time") {
    batch_world w;
    for (int time = 0; time < 3; ++time) {
        auto park = w.over(disk_action::kind::park, "e");
        park.expected = park.record = w.record_at("e", 6);
        park.record.parked = true;
        REQUIRE(w.materialise({park}).outcomes.at(0).what == status::done);
        w.write(".lockstep/staging/" + sync::parked_name(park.entry) + "/new", "put into it");
        auto gone = park;
        gone.what = disk_action::kind::remove_directory;
        gone.path.clear();
        gone.expected = park.record;
        const auto outcome = w.materialise({gone}).outcomes.at(0);
        REQUIRE(outcome.what == status::done);
        CHECK(outcome.returned);
        const std::string name = "returned-" + sync::parked_name(park.entry).substr(sync::parked_prefix.size());
        CHECK(outcome.record.where.name == (time == 0 ? name : name + "-" + std::to_string(time)));
        CHECK(w.picture().contains(outcome.record.where.name + "/new"));
        w.make_directory("e");
    }
}

TEST_CASE("a displaced file stays while it is open for writing, and late writes are found as an edit") {
    batch_world w;
    const auto writer = w.hold("a");
    const auto result = w.materialise({w.actions[0]});
    REQUIRE(result.outcomes[0].what == status::done);
    REQUIRE(result.outcomes[0].displaced);
    const auto item = *result.outcomes[0].displaced;
    CHECK(item.path == "a");
    CHECK(item.expected.id == id(1));
    const auto look = [&] { return sync::examine_displaced(w.fs(), w.journal(), w.root(), {item}, 1 << 20); };
    CHECK(look().what == sync::displaced_result::state::open);
    REQUIRE(w.disk().write_at(writer, 0, as_bytes("late!")));
    w.disk().close(writer);
    const auto looked = look();
    CHECK(looked.what == sync::displaced_result::state::edited);
    CHECK(text_of(looked.found.content) == "late!");
    CHECK(w.picture().at("a") == w.after.at("a"));
    const auto recovered = w.restart();
    REQUIRE(recovered.displaced.size() == 1);
    CHECK(recovered.displaced[0].staged == item.staged);
}
