#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>
#include <tests/mirror/record_lists.hpp>
#include <tests/mirror/unprivileged.hpp>

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstring>
#include <map>

using sync_test::unprivileged;
using sync_test::world;
namespace native = std::filesystem;

namespace {

std::size_t count(world& w, std::size_t i, const std::string& part) {
    std::size_t found = 0;
    for (const auto& item : native::recursive_directory_iterator(w[i].root))
        found += item.path().filename().string().find(part) != std::string::npos;
    return found;
}

std::vector<std::string> skipped(world& w, std::size_t i) {
    lockstep::mirror_status status;
    w[i].sync->fill(status);
    std::vector<std::string> paths;
    for (const auto& item : status.skipped.first) paths.push_back(item.path);
    CHECK(status.skipped.count == paths.size());
    return paths;
}

/// Scans one name, as after a kernel event.
void look_at(world& w, std::size_t i, const std::string& path) {
    w[i].sync->hinted({lockstep::hint{lockstep::hint::kind::name, path, false}});
    w.runtime().run_until_idle();
    w.runtime().advance(std::chrono::milliseconds(200));
}

using names = std::vector<std::string>;

/// Paths of entries whose records in the journal of a node differ from the committed tree.
names unrecorded(world& w, std::size_t i) {
    const auto state = lockstep::test::replay_journal(w[i].journal->records);
    REQUIRE(bool(state));
    names paths;
    const auto& committed = w[i].committed;
    committed.for_each([&](const lockstep::folder::entry& e) {
        const auto record = state->synced.find(e.id);
        if (!record || record->content_version != e.content_version || record->placement_version != e.placement_version)
            paths.push_back(*committed.path_of(e.id));
    });
    state->synced.for_each([&](const lockstep::sync::local_record& r) {
        if (!committed.find(r.id)) paths.push_back(r.where.name + ", removed");
    });
    return paths;
}

}  // namespace

TEST_CASE("a file appears on the other nodes") {
    world w(3);
    w.write(1, "a.txt", "hello");
    w.settle();
    CHECK(w.read(3, "a.txt") == "hello");
    CHECK(w.same());
}

// Without a pause between requests, a node that lacks a content would do nothing else.
TEST_CASE("an unavailable content is requested periodically, and written once it is available") {
    world w(2);
    w[2].options.batch_actions_max = GENERATE(std::size_t{1}, std::size_t{256});
    w.restart(2);
    w.write(1, "a", "hello");
    w.look(1);
    w.deliver(1);
    w.contents_to_be_had = false;
    w.contents_asked_for = 0;
    w.deliver(2);
    w.pass_seconds(10);
    CHECK(w.read(2, "a") == "<missing>");
    CHECK(w.contents_asked_for >= 5);
    CHECK(w.contents_asked_for <= 20);  // about once a second
    w.contents_to_be_had = true;
    w.pass_seconds(2);
    CHECK(w.read(2, "a") == "hello");
}

TEST_CASE("creating, changing, renaming and removing all arrive") {
    world w(2);
    w.write(1, "d/e/f.txt", "one");
    w.write(1, "g.txt", "two");
    native::create_directory(w.path(1, "empty"));
    native::create_symlink("g.txt", w.path(1, "link"));
    w.settle();
    REQUIRE(w.same());

    w.write(2, "d/e/f.txt", "one, and more");
    native::rename(w.path(2, "g.txt"), w.path(2, "d/h.txt"));
    native::remove(w.path(2, "empty"));
    w.settle();
    CHECK(w.read(1, "d/h.txt") == "two");
    CHECK(w.read(1, "d/e/f.txt") == "one, and more");
    CHECK(w.same());

    native::remove_all(w.path(1, "d"));
    w.settle();
    CHECK_FALSE(native::exists(w.path(2, "d")));
    CHECK(w.same());
}

TEST_CASE("a renamed directory is one command and no content") {
    world w(2);
    for (int i = 0; i < 20; ++i) w.write(1, "d/" + std::to_string(i), std::to_string(i));
    w.settle();
    const auto before = w.log().size();
    native::rename(w.path(1, "d"), w.path(1, "moved"));
    w.settle();
    REQUIRE(w.log().size() == before + 1);
    CHECK(w.log().back().what == lockstep::folder::operation::move);
    CHECK(w.log().back().content.empty());
    CHECK(w.same());
}

TEST_CASE("permissions set on one node and text written on another both stay") {
    world w(2);
    w.write(1, "f", "one");
    native::permissions(w.path(1, "f"), native::perms(0644));
    w.settle();
    native::permissions(w.path(1, "f"), native::perms(0600));
    w.write(2, "f", "one, two");
    const bool chmod_first = GENERATE(true, false);
    w.look(chmod_first ? 1 : 2);
    w.look(chmod_first ? 2 : 1);
    w.settle();
    for (std::size_t i : {1u, 2u}) {
        CHECK(w.read(i, "f") == "one, two");
        CHECK(native::status(w.path(i, "f")).permissions() == native::perms(0600));
    }
    CHECK(w.same());
}

TEST_CASE("concurrent edits of one file leave both contents on both nodes") {
    world w(2);
    w.write(1, "f.txt", "base");
    w.settle();
    w.write(1, "f.txt", "from one");
    w.write(2, "f.txt", "from two!");
    w.look(1);
    w.look(2);
    w.settle();
    CHECK(w.read(2, "f.txt") == "from one");
    CHECK(count(w, 1, "conflict") == 1);
    CHECK(w.same());
}

TEST_CASE("concurrent creations of one file leave both contents on both nodes") {
    world w(2);
    w.write(1, "f.txt", "from one");
    w.write(2, "f.txt", "from two!");
    w.look(1);
    w.look(2);
    w.settle();
    CHECK(w.read(2, "f.txt") == "from one");
    CHECK(count(w, 2, "conflict") == 1);
    CHECK(w.same());
}

TEST_CASE("two nodes that make the same directory and file merge them") {
    world w(2);
    w.write(1, "d/same", "x");
    w.write(2, "d/same", "x");
    w.write(2, "d/other", "y");
    w.look(1);
    w.look(2);
    w.settle();
    CHECK(count(w, 1, "conflict") == 0);
    CHECK(w.read(1, "d/other") == "y");
    CHECK(w.same());
}

TEST_CASE("saving twice before the first is decided makes no conflict copy") {
    world w(2);
    w.write(1, "f.txt", "first");
    w.look(1);
    w.write(1, "f.txt", "second");
    w.look(1);
    w.settle();
    CHECK(w.read(2, "f.txt") == "second");
    CHECK(count(w, 1, "conflict") == 0);
    CHECK(w.same());
}

TEST_CASE("an edit beats a removal") {
    world w(2);
    w.write(1, "d/f.txt", "base");
    w.settle();
    native::remove_all(w.path(1, "d"));
    w.write(2, "d/f.txt", "edited meanwhile");
    w.look(1);
    w.look(2);
    w.settle();
    CHECK(w.read(1, "d/f.txt") == "edited meanwhile");
    CHECK(w.same());
}

TEST_CASE("a moved file survives when another node concurrently renames it over another file") {
    world w(2);
    w.write(1, "a", "the only content");
    w.write(1, "e", "replaced");
    w.settle();
    native::rename(w.path(2, "a"), w.path(2, "e"));
    for (int i = 0; i < 10 && w.log().back().what != lockstep::folder::operation::write; ++i) w.look(2);
    w.deliver(1);
    REQUIRE(w.read(1, "e") == "the only content");
    for (int i = 0; i < 10 && w.log().back().what != lockstep::folder::operation::remove; ++i) w.look(2), w.deliver(2);
    REQUIRE(w.log().back().path == "a");
    native::rename(w.path(1, "e"), w.path(1, "f"));
    native::rename(w.path(1, "a"), w.path(1, "f"));
    w.look(1);
    w.settle();
    CHECK(w.same());
    CHECK(w.read(2, "f") == "the only content");
    w.restart(1);
    w.settle();
    CHECK(w.same());
    CHECK(w.read(1, "f") == "the only content");
}

TEST_CASE("a directory that a peer removes and a local edit revives keeps its inode") {
    world w(2);
    w.write(1, "d/kept", "kept");
    w.write(1, "d/e/below", "below");
    w.settle();
    REQUIRE(w.same());
    const auto inode = [&](const char* name) {
        struct stat found{};
        REQUIRE(::stat(w.path(1, name).c_str(), &found) == 0);
        return found.st_ino;
    };
    const auto directory = inode("d");
    const auto before = w.log().size();
    native::remove_all(w.path(2, "d"));
    for (int i = 0; i < 10 && w.log().size() == before; ++i) w.look(2);
    for (int i = 0; i < 10; ++i) w.look(2);
    w.write(1, "d/added", "added");
    w.look(1);
    w.deliver(1);
    CHECK(inode("d") == directory);
    CHECK(w.read(1, "d/added") == "added");
    w.settle();
    CHECK(w.same());
    CHECK(inode("d") == directory);
    CHECK(w.read(2, "d/added") == "added");
    w.restart(1);
    w.settle();
    CHECK(w.same());
    CHECK(count(w, 1, "added") == 1);
}

TEST_CASE("an edit that was not scanned before a peer's version arrives becomes a conflict copy") {
    world w(2);
    w.write(1, "f.txt", "base");
    w.settle();
    w.write(1, "f.txt", "the cluster's");
    w.look(1);
    w.write(2, "f.txt", "a user's, not yet seen");
    w.deliver(1);
    w.deliver(2);
    w.settle();
    CHECK(w.read(1, "f.txt") == "the cluster's");
    CHECK(count(w, 1, "conflict") == 1);
    CHECK(w.same());
}

TEST_CASE("a save that renames a temporary file over the original is replicated") {
    world w(2);
    w.write(1, "f.txt", "base");
    w.settle();
    w.write(1, "f.txt.tmp", "saved by rename");
    native::rename(w.path(1, "f.txt.tmp"), w.path(1, "f.txt"));
    w.settle();
    CHECK(w.read(2, "f.txt") == "saved by rename");
    CHECK(w.same());
}

TEST_CASE("changes of type are replicated, including the children of directories") {
    world w(2);
    w.write(1, "a/b/c", "deep");
    w.write(1, "f", "file");
    native::create_symlink("f", w.path(1, "l"));
    w.settle();
    native::remove_all(w.path(1, "a"));
    w.write(1, "a", "now a file");
    native::remove(w.path(1, "f"));
    w.write(1, "f/child", "now a directory");
    native::remove(w.path(1, "l"));
    w.write(1, "l", "now a file too");
    w.settle();
    CHECK(w.read(2, "a") == "now a file");
    CHECK(w.read(2, "f/child") == "now a directory");
    CHECK(w.same());
}

TEST_CASE("two directories swap their names") {
    world w(2);
    w.write(1, "a/in-a", "a");
    w.write(1, "b/in-b", "b");
    w.settle();
    native::rename(w.path(1, "a"), w.path(1, "t"));
    native::rename(w.path(1, "b"), w.path(1, "a"));
    native::rename(w.path(1, "t"), w.path(1, "b"));
    w.settle();
    CHECK(w.read(2, "a/in-b") == "b");
    CHECK(w.read(2, "b/in-a") == "a");
    CHECK(w.same());
}

TEST_CASE("an edit in a directory that is parked by one batch and placed by the next is synced and recorded") {
    world w(2);
    w[2].options.batch_actions_max = 5;
    w.restart(2);
    for (const char* name : {"1", "2", "3", "4", "d/f", "z"}) w.write(1, "b/" + std::string(name), name);
    native::create_directory(w.path(1, "c"));
    w.settle();
    // Another directory gets the name b, and d goes into that one.
    const auto decide = [&] {
        for (int i = 0; i < 5; ++i) {
            w.look(1);
            w.deliver(1);
        }
    };
    native::rename(w.path(1, "b/d"), w.path(1, "d"));
    decide();
    native::remove_all(w.path(1, "b"));
    decide();
    native::rename(w.path(1, "c"), w.path(1, "b"));
    native::rename(w.path(1, "d"), w.path(1, "b/d"));
    decide();
    w.write(2, "b/d/f", "newest");
    w.look(2);
    // Hold up a scan, so that all changes are planned together after it.
    w.runtime().hold(lockstep::lane::scan);
    w[2].sync->hinted({lockstep::hint{}});
    w.deliver(2);
    w.runtime().hold(lockstep::lane::scan, false);
    w.settle();
    CHECK(w.read(1, "b/d/f") == "newest");
    CHECK(w.same());
    CHECK(unrecorded(w, 2) == names{});
}

TEST_CASE("modes and times are replicated without sending the content") {
    world w(2);
    w.write(1, "f", "x");
    w.settle();
    ::chmod(w.path(1, "f").c_str(), 0640);
    const timespec times[2] = {{1000, 5}, {2000, 7}};
    ::utimensat(AT_FDCWD, w.path(1, "f").c_str(), times, 0);
    const auto before = w.log().size();
    w.settle();
    REQUIRE(w.log().size() == before + 1);
    CHECK(w.log().back().content.empty());
    CHECK(w.same());
}

TEST_CASE("a directory that is renamed and given another mode at once has both everywhere") {
    world w(2);
    w.write(1, "d/f", "f");
    w.settle();
    native::rename(w.path(1, "d"), w.path(1, "e"));
    ::chmod(w.path(1, "e").c_str(), 0700);
    w.settle();
    struct stat now{};
    REQUIRE(::stat(w.path(2, "e").c_str(), &now) == 0);
    CHECK((now.st_mode & 07777) == 0700);
    CHECK(w.same());
}

TEST_CASE("directories that their owner may not write are filled, changed and removed without privileges") {
    world w(2);
    const unprivileged user(w);
    w.write(1, "ro/sub/f", "f");
    ::chmod(w.path(1, "ro/sub/f").c_str(), 0444);
    ::chmod(w.path(1, "ro/sub").c_str(), 0555);
    ::chmod(w.path(1, "ro").c_str(), 0555);
    w.settle();
    REQUIRE(w.read(2, "ro/sub/f") == "f");
    REQUIRE(w.same());

    // Edit on the other node, and make the directories read-only again before it scans them.
    for (const char* dir : {"ro", "ro/sub"}) ::chmod(w.path(2, dir).c_str(), 0755);
    w.write(2, "ro/new", "new");
    native::rename(w.path(2, "ro/new"), w.path(2, "ro/sub/f"));
    native::rename(w.path(2, "ro/sub"), w.path(2, "ro/moved"));
    for (const char* dir : {"ro/moved", "ro"}) ::chmod(w.path(2, dir).c_str(), 0555);
    w.settle();
    CHECK(w.read(1, "ro/moved/f") == "new");
    CHECK(w.same());

    for (const char* dir : {"ro", "ro/moved"}) ::chmod(w.path(1, dir).c_str(), 0755);
    native::remove_all(w.path(1, "ro"));
    w.settle();
    CHECK_FALSE(native::exists(w.path(2, "ro")));
}

TEST_CASE("an unreadable file is reported, retried without an event, and not lost") {
    world w(2);
    const unprivileged user(w);
    w.write(1, "born", "secret");
    ::chmod(w.path(1, "born").c_str(), 0);
    w.write(1, "known", "one");
    w.settle();
    CHECK(skipped(w, 1) == names{"born"});
    CHECK_FALSE(native::exists(w.path(2, "born")));

    ::chmod(w.path(1, "known").c_str(), 0);
    w.look(1);
    CHECK(skipped(w, 1) == names{"born", "known"});
    w.write(2, "known", "two");  // must not replace the unreadable file
    w.look(2);
    for (std::size_t i : {1u, 2u}) w.deliver(i);
    CHECK(w[1].sync->unwritable_at(lockstep::log_index(w.log().size())) ==
          "known: a local file or directory is in the way and cannot be replicated: cannot be read");
    for (const char* name : {"born", "known"}) ::chmod(w.path(1, name).c_str(), 0600);
    // Only the timer causes the retry: there is no event.
    w.runtime().advance(std::chrono::seconds(11));
    CHECK(skipped(w, 1).empty());
    w.settle();
    CHECK(w.read(2, "born") == "secret");
    CHECK(w.same());
    CHECK(w.read(1, "known") == "two");
}

TEST_CASE("a redaction that cannot be read keeps its directory at the private path, and a flush leaves the move out") {
    world w(2);
    const unprivileged user(w);
    w.write(1, "private/case/report", "secret");
    w.write(1, "public/other", "other");
    ::chmod(w.path(1, "private").c_str(), 0700);
    ::chmod(w.path(1, "public").c_str(), 0755);
    w.settle();

    w.write(1, "private/case/report", "redacted");
    ::chmod(w.path(1, "private/case/report").c_str(), 0);
    native::rename(w.path(1, "private/case"), w.path(1, "public/case"));
    w.look(1);
    bool flushed = false;
    w[1].sync->flush([&] { flushed = true; });
    for (int round = 0; round != 10; ++round) {
        w.look(1);
        for (std::size_t i : {1u, 2u}) w.deliver(i);
        w.runtime().advance(std::chrono::seconds(1));
    }
    CHECK_FALSE(native::exists(w.path(2, "public/case")));
    CHECK(flushed);
    CHECK_FALSE(w[1].sync->edits_left_out().about("private/case").empty());
    CHECK(w[1].sync->edits_left_out().about("public/other").empty());

    ::chmod(w.path(1, "public/case/report").c_str(), 0644);
    w.runtime().advance(std::chrono::seconds(11));
    w.settle();
    CHECK(w.read(2, "public/case/report") == "redacted");
    CHECK(w[1].sync->edits_left_out().empty());
}

TEST_CASE("an unreadable directory is reported, and its files are replicated once it is readable") {
    world w(2);
    const unprivileged user(w);
    w.write(1, "d/f", "f");
    w.write(1, "d/known", "one");
    w.settle();
    ::chmod(w.path(1, "d").c_str(), 0300);
    w.write(1, "d/g", "g");
    look_at(w, 1, "d");
    for (std::size_t i : {1u, 2u}) w.deliver(i);
    CHECK(skipped(w, 1) == names{"d"});
    look_at(w, 1, "d/known");
    CHECK(skipped(w, 1) == names{"d"});
    ::chmod(w.path(1, "d").c_str(), 0755);
    const auto before = w.log().size();
    look_at(w, 1, "d");
    CHECK(skipped(w, 1).empty());
    w.settle();
    CHECK(w.log().size() == before + 2);  // the new file, and then the mode
    CHECK(w.read(2, "d/g") == "g");
    w.write(2, "d/known", "two");
    w.settle();
    CHECK(w.read(1, "d/known") == "two");
    CHECK(w.same());
}

TEST_CASE("the temporary mode of a directory between two batches is not proposed after a restart") {
    world w(2);
    w[2].options.batch_actions_max = 2;
    w.restart(2);
    w.write(1, "d/f", "text");
    w.settle();
    for (const char* name : {"1", "2", "3"}) w.write(1, "d/" + std::string(name), name);
    w.look(1);
    const auto closed = native::perms::owner_read | native::perms::owner_exec;
    native::permissions(w.path(2, "d"), closed);
    w.look(2);
    // Hold up a scan, so that all changes are planned together after it.
    w.runtime().hold(lockstep::lane::scan);
    w[2].sync->hinted({lockstep::hint{}});
    w.deliver(2);
    w.runtime().hold(lockstep::lane::files);
    w.runtime().hold(lockstep::lane::scan, false);
    while (native::status(w.path(2, "d")).permissions() == closed) {
        w.runtime().run_until_idle();
        REQUIRE(w.runtime().jobs_waiting(lockstep::lane::files) != 0);
        w.runtime().run_one_job(lockstep::lane::files);
    }
    REQUIRE(native::status(w.path(2, "d")).permissions() == (closed | native::perms::owner_write));
    w[2].sync.reset();
    w.runtime().hold(lockstep::lane::files, false);
    w.restart(2);
    w.settle();
    CHECK(native::status(w.path(1, "d")).permissions() == closed);
    CHECK(w.same());
}

TEST_CASE("a write that must wait in a read-only directory is repeated only after a pause") {
    world w(2);
    w.write(1, "d/f", "text");
    native::permissions(w.path(1, "d"), native::perms::owner_write, native::perm_options::remove);
    w.look(1);
    w.contents_to_be_had = false;
    w.deliver(2);
    CHECK(w.contents_asked_for < 10);
    w.contents_to_be_had = true;
    w.pass_seconds(2);
    CHECK(w.read(2, "d/f") == "text");
    for (const std::size_t i : {1u, 2u}) native::permissions(w.path(i, "d"), native::perms::owner_all);
}

TEST_CASE("files below directories with mode 0 are written without privileges") {
    world w(2);
    const unprivileged user(w);
    w.write(1, "a/b/f", "one");
    w.write(1, "a/b/gone", "gone");
    w.settle();
    for (const char* dir : {"a/b", "a"}) ::chmod(w.path(2, dir).c_str(), 0);
    w.look(2);
    w.write(1, "a/b/f", "two");
    w.write(1, "a/b/g", "new");
    native::remove(w.path(1, "a/b/gone"));
    w.look(1);
    for (int round = 0; round < 5; ++round)
        for (std::size_t i : {1u, 2u}) {
            w.deliver(i);
            w.runtime().advance(std::chrono::milliseconds(1200));
        }
    for (std::size_t i : {1u, 2u}) {
        struct stat now{};
        CHECK(::stat(w.path(i, "a/b").c_str(), &now) != 0);  // still inaccessible
        INFO(w[i].sync->explain());
        CHECK(!w[i].sync->first_behind());
        for (const char* dir : {"a", "a/b"}) ::chmod(w.path(i, dir).c_str(), 0755);
    }
    w.settle();
    CHECK(w.read(2, "a/b/f") == "two");
    CHECK(w.read(2, "a/b/g") == "new");
    CHECK_FALSE(native::exists(w.path(2, "a/b/gone")));
    CHECK(w.same());
}

TEST_CASE("edits made while a node was down are found, and nothing else is proposed") {
    world w(2);
    w.write(1, "kept", "k");
    w.write(1, "gone", "g");
    w.settle();
    native::remove(w.path(1, "gone"));
    w.write(1, "new", "n");
    const auto before = w.log().size();
    w.restart(1);
    w.settle();
    CHECK(w.log().size() == before + 3);  // the session, a removal, a creation
    CHECK(w.read(2, "new") == "n");
    CHECK_FALSE(native::exists(w.path(2, "gone")));
    CHECK(w.same());
}

TEST_CASE("a missing root causes no removals, and replication resumes when it is back") {
    world w(2);
    w.write(1, "f", "x");
    w.settle();
    const auto before = w.log().size();
    const native::path away = w[2].root.string() + "-away";
    native::rename(w[2].root, away);
    w.look(2);
    CHECK(w[2].sync->root_missing());
    CHECK(w.log().size() == before);
    native::create_directory(w[2].root);  // an empty mount point
    w.look(2);
    CHECK(w.log().size() == before);
    CHECK_FALSE(w[2].reports.empty());
    native::remove(w[2].root);
    native::rename(away, w[2].root);
    w.write(1, "g", "y");
    w.settle();
    CHECK(w.read(2, "g") == "y");
    CHECK(w.same());
}

TEST_CASE("a removal that is decided while the root is missing is recorded when it is back") {
    world w(1);
    w.write(1, "f", "x");
    w.settle();
    native::remove(w.path(1, "f"));
    for (int i = 0; i < 5; ++i) w.look(1);
    const native::path away = w[1].root.string() + "-away";
    native::rename(w[1].root, away);
    w.deliver(1);
    native::rename(away, w[1].root);
    w.settle();
    CHECK(unrecorded(w, 1) == names{});
}

TEST_CASE("a writer that keeps a displaced file open loses nothing") {
    world w(2);
    w.write(1, "f", "base");
    w.settle();
    const int held = ::open(w.path(2, "f").c_str(), O_WRONLY | O_APPEND);
    REQUIRE(held >= 0);
    w.write(1, "f", "newer");
    w.look(1);
    w.deliver(1);
    w.deliver(2);
    CHECK(w.read(2, "f") == "newer");
    REQUIRE(::write(held, " and late", 9) == 9);
    ::close(held);
    w.settle();
    CHECK(count(w, 1, "conflict") == 1);
    CHECK(w.same());
}

TEST_CASE("an edited displaced file waits for a missing root without a busy loop") {
    world w(2);
    w.write(1, "f", "base");
    w.settle();
    const int held = ::open(w.path(2, "f").c_str(), O_WRONLY | O_APPEND);
    REQUIRE(held >= 0);
    w.write(1, "f", "newer");
    w.look(1);
    w.deliver(1);
    w.deliver(2);
    REQUIRE(::write(held, " and late", 9) == 9);
    const native::path away = w[2].root.string() + "-away";
    native::rename(w[2].root, away);
    w.look(2);
    REQUIRE(w[2].sync->root_missing());
    // If the check of the file were always due at once, virtual time would never reach the next check of the root.
    for (int i = 0; i < 30; ++i) w.runtime().advance(std::chrono::milliseconds(100));
    CHECK(w[2].sync->root_missing());
    native::rename(away, w[2].root);
    ::close(held);
    w.settle();
    CHECK(count(w, 1, "conflict") == 1);
    CHECK(w.same());
}

TEST_CASE("an idle world proposes nothing") {
    world w(3);
    w.write(1, "d/f", "x");
    w.write(2, "e", "y");
    w.settle();
    const auto before = w.log().size();
    for (int i = 0; i < 5; ++i) w.settle();
    CHECK(w.log().size() == before);
}

TEST_CASE("an editor's backup is a new file and the save is an edit, even if the backup is scanned first") {
    world w(2);
    w.write(1, "f.txt", "old");
    w.settle();
    const auto before = w.log().size();
    native::rename(w.path(1, "f.txt"), w.path(1, "f.txt~"));
    w.write(1, "f.txt", "new");
    w[1].sync->hinted({lockstep::hint{lockstep::hint::kind::name, "f.txt~", false}});
    w.runtime().run_until_idle();
    for (int i = 0; i < 8; ++i) w.runtime().advance(std::chrono::milliseconds(100));
    w.settle();
    for (auto i = before; i < w.log().size(); ++i) CHECK(w.log()[i].what != lockstep::folder::operation::move);
    CHECK(w.read(2, "f.txt") == "new");
    CHECK(w.read(2, "f.txt~") == "old");
    CHECK(w.same());
}

TEST_CASE("a file created at the old path of a renamed one is new, even if the rename was never recorded") {
    world w(2);
    w.write(1, "f.txt", "old");
    w.settle();
    native::rename(w.path(1, "f.txt"), w.path(1, "g.txt"));
    const auto before = w.log().size();
    w.look(1);
    REQUIRE(w.log().size() == before + 1);
    REQUIRE(w.log().back().what == lockstep::folder::operation::move);
    // The move is committed, but the process ends before it learns that. The user keeps working.
    w.write(1, "f.txt", "new");
    w.restart(1);
    w.settle();
    CHECK(w.read(2, "g.txt") == "old");
    CHECK(w.read(2, "f.txt") == "new");
    CHECK(w.same());
}

TEST_CASE("a file that is written continuously and never closed is replicated at bounded intervals") {
    world w(2);
    SECTION("a new file") {}
    SECTION("a recorded file") {
        w.write(1, "f", std::string(8, '-'));
        w.settle();
    }
    const int held = ::open(w.path(1, "f").c_str(), O_WRONLY | O_CREAT, 0644);
    REQUIRE(held >= 0);
    std::string text;
    std::vector<int> arrived;
    for (int second = 0; second < 30; ++second) {
        text = "state " + std::to_string(10 + second);
        REQUIRE(::pwrite(held, text.data(), text.size(), 0) == static_cast<ssize_t>(text.size()));
        w[1].sync->hinted({lockstep::hint{lockstep::hint::kind::name, "f", true}});
        w.runtime().run_until_idle();
        w.runtime().advance(std::chrono::seconds(1));
        const auto before = w.read(2, "f");
        w.deliver(1);
        w.deliver(2);
        if (w.read(2, "f") != before) arrived.push_back(second);
    }
    REQUIRE(!arrived.empty());
    CHECK(arrived.front() <= 7);
    for (std::size_t i = 1; i < arrived.size(); ++i) CHECK(arrived[i] - arrived[i - 1] <= 7);
    CHECK(30 - arrived.back() <= 7);
    ::close(held);
    w.settle();
    CHECK(w.read(2, "f") == text);
    CHECK(w.same());
}

TEST_CASE("a change without an event is found by the next full scan") {
    world w(2);
    w.write(1, "a/b/known", std::string(4096, 'x'));
    w.settle();
    const auto before = w.log().size();
    w.runtime().advance(std::chrono::seconds(300));
    CHECK(w.log().size() == before);

    w.write(1, "a/b/new", "new");
    const int fd = ::open(w.path(1, "a/b/known").c_str(), O_RDWR);
    REQUIRE(fd >= 0);
    char* at = static_cast<char*>(::mmap(nullptr, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0));
    REQUIRE(at != MAP_FAILED);
    ::close(fd);
    const auto arrives = [&](const std::string& text) {
        for (int i = 0; i < 62; ++i) {
            w.runtime().advance(std::chrono::seconds(1));
            for (std::size_t node : {1u, 2u}) w.deliver(node);
        }
        return w.read(2, "a/b/known").substr(0, text.size()) == text;
    };
    std::memcpy(at, "one", 3);
    CHECK(arrives("one"));
    CHECK(w.read(2, "a/b/new") == "new");
    // The page is still dirty, so this write changes no timestamp.
    std::memcpy(at, "two", 3);
    CHECK(arrives("two"));
    ::munmap(at, 4096);
}

TEST_CASE("an unreadable file stays skipped and is not overwritten during full scans") {
    world w(2);
    w.write(2, "d/f", "mine");
    w.settle();
    unprivileged nobody(w);
    w.write(2, "d/f", "mine, and closed to all");
    REQUIRE(::chmod(w.path(2, "d/f").c_str(), 0) == 0);
    w.look(2);
    w.write(1, "d/f", "theirs");
    w.look(1);
    w.deliver(1);
    w.deliver(2);
    for (int i = 0; i < 130; ++i) {
        w.runtime().advance(std::chrono::seconds(1));
        CHECK(skipped(w, 2) == names{"d/f"});
    }
    REQUIRE(::chmod(w.path(2, "d/f").c_str(), 0644) == 0);
    CHECK(w.read(2, "d/f") == "mine, and closed to all");
}

TEST_CASE("a special file at the path of a committed entry is reported to a barrier") {
    world w(2);
    REQUIRE(::mkfifo(w.path(2, "f").c_str(), 0644) == 0);
    const std::string why = "not a file, directory or symbolic link";
    w.look(2);
    w.write(1, "f", "theirs");
    for (int i = 0; i < 3; ++i) {
        w.look(1);
        w.deliver(1);
        w.deliver(2);
    }
    const lockstep::log_index last(w.log().size());
    REQUIRE(w[2].sync->first_behind());
    CHECK(w[2].sync->unwritable_at(last) ==
          "f: a local file or directory is in the way and cannot be replicated: " + why);
    CHECK(w[1].sync->unwritable_at(last).empty());
    native::remove(w.path(2, "f"));
    w.settle();
    CHECK(w.same());
}

TEST_CASE("a large file is replicated in chunks") {
    world w(2);
    for (std::size_t i : {1u, 2u}) {
        w[i].options.inline_max = 100;
        w[i].options.cuts = {64, 256, 1024};
        w[i].options.piece_bytes = 4096;
        w.restart(i);
    }
    std::string text;
    for (int i = 0; text.size() < 100'000; ++i) text += "line " + std::to_string(i * i) + "\n";
    w.write(1, "d/large", text);
    w.settle();
    CHECK(w.read(2, "d/large") == text);
    CHECK(w.same());
    CHECK(w.log().back().chunked);
    CHECK(w.log().back().content.size() < 5'000);
    SECTION("an edit in the middle stores only the new chunks") {
        const auto before = w.chunks().stored;
        text.insert(50'000, "an edit");
        w.write(1, "d/large", text);
        w.settle();
        CHECK(w.read(2, "d/large") == text);
        CHECK(w.chunks().stored - before < 10);
    }
    SECTION("it replaces a directory that is not empty") {
        w.write(1, "d/small", "small");
        w.settle();
        native::remove_all(w.path(1, "d"));
        w.write(1, "d", text);
        w.settle();
        CHECK(w.read(2, "d") == text);
        CHECK(w.same());
    }
    SECTION("a copy and a rename store no chunks") {
        const auto before = w.chunks().stored;
        w.write(2, "copy", text);
        native::rename(w.path(1, "d"), w.path(1, "e"));
        w.settle();
        CHECK(w.read(1, "copy") == text);
        CHECK(w.read(2, "e/large") == text);
        CHECK(w.chunks().stored == before);
    }
    SECTION("two edits at once are both kept") {
        w.write(1, "d/large", "one" + text);
        w.write(2, "d/large", "two" + text);
        w.look(1);
        w.look(2);
        w.settle();
        CHECK(count(w, 1, "large") == 2);
        CHECK(w.same());
    }
    SECTION("an edit that was not scanned before a peer's version arrives becomes a conflict copy") {
        w.write(1, "d/large", "one" + text);
        w.look(1);
        w.deliver(1);
        w.write(2, "d/large", "two" + text);
        w.deliver(2);
        w.settle();
        CHECK(count(w, 1, "large") == 2);
        CHECK(w.same());
    }
    SECTION("a version that is overwritten before it can be proposed is dropped") {
        w.leaderless(true);
        w.write(1, "d/large", "older" + text);
        w.look(1);
        w.write(1, "d/large", "newer");
        w.look(1);
        w.deliver(1);
        w.leaderless(false);
        w.settle();
        CHECK(w.read(1, "d/large") == "newer");
        CHECK(w.read(2, "d/large") == "newer");
    }
    SECTION("a flush covers an edit made while the previous version waits to be proposed") {
        w.leaderless(true);
        w.write(1, "d/large", "older" + text);
        w.look(1);
        w.write(1, "d/large", "newest" + text);
        bool flushed = false;
        w[1].sync->flush([&] { flushed = true; });
        w.runtime().run_until_idle();
        CHECK_FALSE(flushed);
        w.leaderless(false);
        for (int i = 0; i < 30 && !flushed; ++i) {
            w.runtime().advance(std::chrono::milliseconds(100));
            w.deliver(1);
        }
        REQUIRE(flushed);
        CHECK(w[1].committed.find(*w[1].committed.resolve("d/large"))->size == ("newest" + text).size());
        w.settle();
        CHECK(w.read(2, "d/large") == "newest" + text);
    }
    SECTION("it becomes small and then large again") {
        w.write(2, "d/large", "small");
        w.settle();
        CHECK(w.read(1, "d/large") == "small");
        CHECK_FALSE(w.log().back().chunked);
        w.write(1, "d/large", text + text);
        w.settle();
        CHECK(w.read(2, "d/large") == text + text);
    }
    SECTION("a restart does not propose it again") {
        const auto before = w.log().size();
        w.restart(1);
        w.settle();
        CHECK(w.log().size() == before + 1);  // only the new session
    }
    CHECK(w.chunks().full == false);
}

namespace {

bool all_certain(world& w, std::size_t i) {
    bool all = true;
    w[i].sync->tracker().local().for_each([&](const auto& record) {
        all = all && (record.stamps_trusted || record.type != lockstep::folder::entry_type::file);
    });
    return all;
}

std::uint64_t files_read(world& w, std::size_t i) {
    lockstep::mirror_status status;
    w[i].sync->fill(status);
    return status.files_read;
}

/// Two nodes for which a file of a few kilobytes is a large one.
struct large_world : world {
    large_world() : world(2) {
        for (std::size_t i : {1u, 2u}) {
            (*this)[i].options.inline_max = 100;
            (*this)[i].options.cuts = {64, 256, 1024};
            (*this)[i].options.piece_bytes = 4096;
            restart(i);
        }
        for (int i = 0; text.size() < 20'000; ++i) text += "line " + std::to_string(i * i) + "\n";
    }
    std::string text;
};

std::size_t said(world& w, std::size_t i, const std::string& part) {
    std::size_t times = 0;
    for (const auto& line : w[i].reports) times += line.find(part) != std::string::npos;
    return times;
}

}  // namespace

TEST_CASE("a restart reads no file whose timestamps were trusted in the last run") {
    constexpr int files = 40;
    world w(2);
    for (int i = 0; i < files; ++i) w.write(1, "d/" + std::to_string(i), std::to_string(i));
    w.settle();
    for (const std::size_t node : {1u, 2u}) {
        while (!all_certain(w, node)) w.look(node);  // the disk's clock is the real one
        w.restart(node);
        w.settle();
        CHECK(files_read(w, node) == 0);
        CHECK(all_certain(w, node));
    }
    // Only the file that changed while the node was down is read.
    w[2].sync->stop();
    w.write(2, "d/7", "another text");
    w.restart(2);
    CHECK(files_read(w, 2) == 1);
    w.settle();
    CHECK(w.read(1, "d/7") == "another text");
    CHECK(w.same());
}

TEST_CASE("large files that wait for peers let others be read, up to half the limit of proposals") {
    large_world w;
    w[1].options.proposals_max = 20;
    w[1].options.large_files_at_once = 1;
    w.restart(1);
    w.settle();
    w.leaderless(true);
    for (int i = 0; i < 12; ++i) w.write(1, "f" + std::to_string(i), std::to_string(i) + w.text.substr(0, 200));
    w.look(1);
    w.pass_seconds(2);
    CHECK(w.preparing() == 10);
    w.leaderless(false);
    w.settle();
    CHECK(w.same());
}

TEST_CASE("a write to a displaced large file becomes a conflict copy") {
    large_world w;
    w.write(1, "f", w.text);
    w.settle();
    const int held = ::open(w.path(2, "f").c_str(), O_WRONLY | O_APPEND);
    REQUIRE(held >= 0);
    w.write(1, "f", "newer" + w.text);
    w.look(1);
    w.deliver(1);
    w.deliver(2);
    w.runtime().advance(std::chrono::milliseconds(200));
    CHECK(w.read(2, "f") == "newer" + w.text);
    REQUIRE(::write(held, " and late", 9) == 9);
    SECTION("the writer closes the file") { ::close(held); }
    SECTION("the chunk store is full for a while") {
        ::close(held);
        w.chunks().full = true;
        w.pass_seconds(5);
        CHECK_FALSE(w[2].sync->idle());
        w.chunks().full = false;
    }
    SECTION("the node restarts") {
        ::close(held);
        w.restart(2);
    }
    w.settle();
    REQUIRE(count(w, 1, "conflict") == 1);
    for (const auto& item : native::directory_iterator(w[1].root))
        if (const auto name = item.path().filename().string(); name.find("conflict") != std::string::npos)
            CHECK(w.read(1, name) == w.text + " and late");
    CHECK(w.read(1, "f") == "newer" + w.text);
    CHECK(w.same());
    CHECK(native::is_empty(w.path(2, ".lockstep/staging")));
}

TEST_CASE("an open large file is read by each full scan, and is not scanned in between") {
    large_world w;
    w[1].options.racy = std::chrono::seconds(20);
    w[1].options.changing_scans_max = 1;
    w.restart(1);
    w.write(1, "f", w.text);
    const int held = ::open(w.path(1, "f").c_str(), O_WRONLY | O_APPEND);
    REQUIRE(held >= 0);
    w.look(1);
    w.pass_seconds(5);
    for (std::size_t i : {1u, 2u}) w.deliver(i);
    CHECK(w.read(2, "f") == w.text);
    w.pass_seconds(25);  // a newly recorded file is scanned once more
    const auto read_before = files_read(w, 1);
    int seconds = 0;  // seconds with pending scans
    for (int i = 0; i < 130; ++i) {
        w.pass_seconds(1);
        lockstep::mirror_status status;
        w[1].sync->fill(status);
        seconds += status.hints != 0;
    }
    CHECK(files_read(w, 1) >= read_before + 2);
    CHECK(seconds < 10);
    ::close(held);
    w.settle();
    CHECK(w.same());
}

TEST_CASE("a growing large file is read at a limited rate, but also for a barrier and when it is closed") {
    large_world w;
    w[1].options.open_file_rate = w.text.size() / 20;  // bytes a second
    w.restart(1);
    w.write(1, "f", w.text);
    w.settle();
    std::ofstream file(w.path(1, "f"), std::ios::app);
    const auto write_on = [&](int seconds) {
        for (int i = 0; i < seconds; ++i) {
            file << 'x' << std::flush;
            w[1].sync->hinted({lockstep::hint{lockstep::hint::kind::name, "f", true}});
            w.pass_seconds(1);
            for (std::size_t site : {1u, 2u}) w.deliver(site);
        }
    };
    const auto read_before = files_read(w, 1);
    write_on(100);
    CHECK(files_read(w, 1) >= read_before + 3);
    CHECK(files_read(w, 1) <= read_before + 6);
    CHECK(w.read(2, "f").size() > w.text.size());

    bool flushed = false;
    w[1].sync->flush([&] { flushed = true; });
    w.settle();
    CHECK(flushed);
    CHECK(w.same());

    write_on(1);
    CHECK_FALSE(w.same());
    file.close();
    w.look(1);
    w.settle();
    CHECK(w.same());
}

TEST_CASE("a large file is not read repeatedly while its edit is undecided") {
    large_world w;
    for (int i = 0; all_certain(w, 1);
         ++i) {  // until a file is read with untrusted timestamps, which causes another scan
        w.write(1, "f" + std::to_string(i), w.text);
        w.look(1);
    }
    for (const auto since = w.disk().clock_ns(); w.disk().clock_ns() < since + 100'000'000;) {
    }  // the disk's clock is the real one
    const auto read_before = files_read(w, 1);
    w.pass_seconds(5);
    CHECK(files_read(w, 1) <= read_before + 1);
    w.settle();
    CHECK(all_certain(w, 1));
    CHECK(w.same());
}

TEST_CASE("a barrier that waits for an unfinished edit causes no busy loop") {
    large_world w;
    bool flushed = false;
    SECTION("in a directory that was renamed before it was decided") {
        native::create_directory(w.path(1, "d"));
        w.look(1);
        native::rename(w.path(1, "d"), w.path(1, "e"));
        w.write(1, "e/f", w.text);
    }
    SECTION("in a large file that was moved over another and is being read") {
        w.write(1, "f", w.text);
        w.write(1, "g", "another" + w.text);
        w.settle();
        w.runtime().hold(lockstep::lane::reads);
        native::rename(w.path(1, "f"), w.path(1, "g"));
    }
    w[1].sync->flush([&] { flushed = true; });
    const auto read_before = files_read(w, 1);
    w.pass_seconds(1);  // throws on a busy loop
    CHECK(files_read(w, 1) <= read_before + 50);
    CHECK_FALSE(flushed);
    w.runtime().hold(lockstep::lane::reads, false);
    w.settle();
    CHECK(flushed);
    CHECK(w.same());
}

TEST_CASE("a large file that is removed before it is proposed is not held") {
    large_world w;
    w.write(1, "d/other", "text");
    w.settle();
    w.leaderless(true);
    w.write(1, "d/large", w.text);
    w.look(1);  // reads the file, which gets a record only once a majority has its chunks
    w.runtime().hold(lockstep::lane::scan);
    w[1].sync->hinted({lockstep::hint{lockstep::hint::kind::directory, "d"}});
    w.runtime().run_until_idle();
    REQUIRE(w.runtime().jobs_waiting(lockstep::lane::scan) == 1);
    native::remove(w.path(1, "d/large"));
    native::last_write_time(w.path(1, "d"), native::last_write_time(w.path(1, "d")) - std::chrono::hours(1));
    w.leaderless(false);
    w.runtime().run_until_idle();
    REQUIRE(w[1].sync->tracker().local().resolve("d/large"));
    w.runtime().hold(lockstep::lane::scan, false);
    w.settle();
    CHECK(w[1].sync->tracker().held().empty());
    CHECK(w.same());
}

TEST_CASE("soon after a change in a directory, its names are compared with the records") {
    world w(1);
    w.write(1, "d/f", "text");
    w.settle();
    native::last_write_time(w.path(1, "d"), native::last_write_time(w.path(1, "d")) - std::chrono::hours(1));
    struct stat now{};
    REQUIRE(::stat(w.path(1, "d").c_str(), &now) == 0);
    w[1].sync->hinted({lockstep::hint{lockstep::hint::kind::name, "d/f"}});
    w.runtime().run_until_idle();
    w.runtime().advance(std::chrono::milliseconds(200));
    w.runtime().run_until_idle();
    const auto& records = w[1].sync->tracker().local();
    CHECK(records.find(*records.resolve("d"))->listed_ns / 1'000'000'000 == now.st_mtim.tv_sec);
}

TEST_CASE("barriers pass while a displaced file stays open, even if new ones arrive during each check") {
    world w(2);
    w.write(1, "log", "start\n");
    w.settle();
    const int held = ::open(w.path(2, "log").c_str(), O_WRONLY | O_APPEND);
    w.write(1, "log", "new version\n");
    for (int round = 0; round < 10; ++round) {
        w.look(1);
        w.deliver(1);
        w.deliver(2);
        w.runtime().advance(std::chrono::milliseconds(1200));
    }
    w.runtime().hold(lockstep::lane::files);
    std::size_t passed = 0;
    for (int barrier = 0; barrier < 100; ++barrier) {
        w[2].sync->flush([&] { ++passed; });
        w.runtime().advance(std::chrono::milliseconds(20));
        if (w.runtime().jobs_waiting(lockstep::lane::files) != 0) w.runtime().run_one_job(lockstep::lane::files);
        w.deliver(2);
    }
    CHECK(passed > 90);
    ::close(held);
}

TEST_CASE("a large file that does not fit on the disk is reported, and retried until there is room") {
    large_world w;
    w.write(1, "d/f", w.text);
    w.look(1);
    w.deliver(1);
    const lockstep::log_index last(w.log().size());
    w.disk().fail_writes(lockstep::make_error_code(lockstep::errc::no_space));
    w.deliver(2);
    w.pass_seconds(15);
    CHECK(w.read(2, "d/f") == "<missing>");
    CHECK(w[2].sync->disk_trouble() == lockstep::errc::no_space);
    CHECK(w[2].sync->unwritable_at(last) == "d/f: no space left on device");
    CHECK(said(w, 2, "no space left on device") == 1);
    CHECK(native::is_empty(w.path(2, ".lockstep/staging")));
    CHECK(w[1].sync->disk_trouble() == lockstep::error_code{});
    SECTION("written") {
        w.disk().fail_writes({});
        w.settle();
        CHECK(w.read(2, "d/f") == w.text);
    }
    SECTION("removed, with nothing else to be written") {
        native::remove(w.path(1, "d/f"));
        w.look(1);
        w.look(1);
        w.deliver(1);
        w.deliver(2);
        w.pass_seconds(1);
        CHECK(w[2].sync->disk_trouble() == lockstep::error_code{});
        w.disk().fail_writes({});
        w.settle();
    }
    CHECK(w.same());
    CHECK(w[2].sync->disk_trouble() == lockstep::error_code{});
    CHECK(said(w, 2, "the disk accepts writes again") == 1);
}

TEST_CASE("a large file that cannot be built while it is moved is tried again") {
    large_world w;
    w.write(1, "f", w.text);
    w.settle();
    for (const std::size_t node : {1u, 2u})
        while (!all_certain(w, node)) w.look(node);  // the disk's clock is the real one
    native::rename(w.path(1, "f"), w.path(1, "g"));
    for (int i = 0; i < 5; ++i) w.look(1);
    w.write(1, "g", "newer" + w.text);
    w.look(1);
    w.deliver(1);
    // Hold up a scan, so that both changes are planned together after it.
    w.runtime().hold(lockstep::lane::scan);
    w[2].sync->hinted({lockstep::hint{}});
    w.deliver(2);
    w.disk().fail_writes(lockstep::make_error_code(lockstep::errc::no_space));
    w.runtime().hold(lockstep::lane::files);  // the move waits
    w.runtime().hold(lockstep::lane::scan, false);
    w.runtime().run_until_idle();
    CHECK(w[2].sync->disk_trouble() == lockstep::errc::no_space);
    CHECK(w.read(2, "f") == w.text);
    w.disk().fail_writes({});
    w.runtime().hold(lockstep::lane::files, false);
    w.settle();
    CHECK(w.read(2, "g") == "newer" + w.text);
    CHECK(w.same());
}

TEST_CASE("a failed sync of a large file stops the node") {
    large_world w;
    w.write(1, "f", w.text);
    w.look(1);
    w.deliver(1);
    w.disk().fail_syncs(lockstep::make_error_code(lockstep::errc::io_error));
    w.deliver(2);
    w.pass_seconds(2);
    CHECK(said(w, 2, "fatal: ") == 1);
    CHECK(said(w, 2, "this node stops (f: ") == 1);
    w.disk().fail_syncs({});
}

TEST_CASE("a user's large file waits while the chunk store is full") {
    large_world w;
    w.settle();
    w.chunks().full = true;
    w.write(1, "f", w.text);
    w.look(1);
    const auto before = w.log().size();
    bool flushed = false;
    w[1].sync->flush([&] { flushed = true; });
    w.pass_seconds(5);
    CHECK(w.log().size() == before);
    CHECK_FALSE(flushed);
    CHECK(skipped(w, 1).empty());
    SECTION("and is replicated once there is room") {
        w.chunks().full = false;
        w.settle();
        CHECK(w.read(2, "f") == w.text);
    }
    SECTION("and is dropped if the user removes it") {
        native::remove(w.path(1, "f"));
        w.pass_seconds(3);
        w.settle();
        CHECK_FALSE(w.is_full());
        w.chunks().full = false;
    }
    SECTION("and is dropped if the user removes it while only its manifest waits") {
        w.chunks().refuses = [](const auto& chunks) {
            return lockstep::content::decode_manifest(chunks.back().bytes.view()).has_value();
        };
        w.chunks().full = false;
        w.pass_seconds(3);
        REQUIRE(w.is_full());
        native::remove(w.path(1, "f"));
        w.pass_seconds(3);
        w.settle();
        CHECK_FALSE(w.is_full());
    }
    SECTION("and is read again if the user replaces it") {
        native::remove(w.path(1, "f"));
        w.write(1, "f", "another" + w.text);
        w.pass_seconds(3);
        w.chunks().full = false;
        w.settle();
        CHECK(w.read(2, "f") == "another" + w.text);
    }
    CHECK(flushed);
    CHECK(w.same());
    CHECK(w.log().size() <= before + 1);
}

TEST_CASE("a file that is moved over one that is being sent is not removed before its new name has its content") {
    sync_test::world w(2);
    const std::string moved(100'000, 'm');
    w.write(1, "moved", moved);
    w.write(1, "target", "old");
    w.settle();
    w.leaderless(true);
    w.write(1, "target", std::string(100'000, 't'));
    w.look(1);
    std::filesystem::rename(w.path(1, "moved"), w.path(1, "target"));
    for (int scans = 0; scans < 10; ++scans) w.look(1);
    w.deliver(2);
    CHECK(std::filesystem::exists(w.path(2, "moved")));
    w.leaderless(false);
    w.settle();
    CHECK(w.same());
    CHECK((w.read(2, "target") == moved));
}

TEST_CASE("each node keeps a replicated file's entry in memory once, for both of its trees") {
    world w(2);
    w.write(1, "a", "hello");
    w.settle();
    for (std::size_t i = 1; i <= 2; ++i) {
        const auto entry = w[i].committed.share(*w[i].committed.resolve("a"));
        CHECK(entry->use_count() == 3);  // the third is `entry`
    }
}

TEST_CASE("the first scan of a new directory does not collect all its files in the backlog") {
    world w(2);
    w[1].options.batch_actions_max = 4;
    w[1].options.proposals_max = 8;
    for (int file = 0; file < 100; ++file) w.write(1, "f" + std::to_string(file), "content");
    w.restart(1);
    std::uint64_t longest = 0;
    for (int round = 0; round < 100 && w[1].committed.files() < 90; ++round) {
        w.deliver(1);
        lockstep::mirror_status status;
        w[1].sync->fill(status);
        longest = std::max(longest, status.to_write);
    }
    CHECK(w[1].committed.files() >= 90);
    CHECK(longest < 30);
    w.settle();
    CHECK(w.same());
    CHECK(unrecorded(w, 1).empty());
}

TEST_CASE("a start queues no unchanged file, but the disk counts as behind until the first scan has ended") {
    world w(1);
    w.write(1, "old", "content");
    w.settle();
    w[1].options.proposals_max = 4;  // stalls the first scan
    for (int file = 0; file < 20; ++file) w.write(1, "new" + std::to_string(file), "content");
    w.restart(1);
    lockstep::mirror_status status;
    w[1].sync->fill(status);
    CHECK(status.to_write == w[1].committed.files() - 1);  // all but the old one
    CHECK(w[1].sync->first_behind() == lockstep::log_index(1));
    w.settle();
    CHECK_FALSE(w[1].sync->first_behind());
}

TEST_CASE("a file that is saved twice during the first scan stays behind until it is synced") {
    world w(1);
    w[1].options.batch_actions_max = 128;
    w[1].options.proposals_max = 8;
    w.write(1, "a", "first");
    for (int file = 0; file < 240; ++file)
        w.write(1, "d" + std::to_string(file / 20) + "/" + std::to_string(file), "x");
    w.restart(1);
    const auto committed = [&] { return *w[1].committed.find(w[1].committed.resolve("a").value()); };
    w.write(1, "a", "second");
    w[1].sync->hinted({lockstep::hint{lockstep::hint::kind::name, "a", false}});
    for (int round = 0; round < 100 && committed().size != 6; ++round) w.deliver(1);
    REQUIRE(w[1].committed.size() < 128);
    native::remove(w.path(1, "a"));  // so the fsync fails
    for (int round = 0; round < 100 && w[1].committed.size() < 200; ++round) w.deliver(1);
    REQUIRE(w[1].committed.size() < 253);
    CHECK(w[1].sync->first_behind().value() <= committed().content_version);
}

TEST_CASE("a listing that had to wait for an edit reaches the journal without a further scan") {
    world w(1);
    native::create_directory(w.path(1, "d"));
    native::last_write_time(w[1].root, native::last_write_time(w[1].root) - std::chrono::hours(1));
    w.restart(1);
    const auto recorded = lockstep::test::replay_journal(w[1].journal->records).value();
    CHECK(recorded.synced.root().listed_ns != 0);
    CHECK(recorded.synced.root() == w[1].sync->tracker().local().root());
}
