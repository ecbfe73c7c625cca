// The commands for the history, on one real node: log, show, cat, restore, watch, conflicts and resolve.
#include <tests/catch.hpp>
#include <tests/program/cluster.hpp>

#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <optional>
#include <thread>

using namespace program_test;
namespace fs = std::filesystem;
using namespace std::string_literals;

namespace {

struct undoing {
    undoing() { index(); }

    arguments in_directory(arguments words) const {
        words.insert(words.begin(), {"-C", dir.string()});
        return words;
    }
    outcome ask(const arguments& words) const { return run(host, in_directory(words)); }
    std::string said(const arguments& words) const {
        const outcome got = ask(words);
        INFO(got.err);
        REQUIRE(got.code == 0);
        return got.out;
    }

    /// In one step, so that it is one edit.
    void save(const std::string& path, const std::string& text) const {
        std::ofstream(host.path / "draft", std::ios::binary) << text;
        fs::create_directories((dir / path).parent_path());
        fs::rename(host.path / "draft", dir / path);
    }

    /// An index that covers all edits so far.
    std::string index() const {
        REQUIRE(node.barrier().code == 0);
        const std::string text = said({"history", "--json"});
        return std::to_string(std::stoull(text.substr(text.find("\"newest\":") + 9)));
    }

    scratch host;
    fs::path dir = host.make("node");
    single node{host, dir.string()};
};

bool has(const std::string& text, const std::string& part) { return text.find(part) != std::string::npos; }

}  // namespace

TEST_CASE("restore undoes a removal, with odd names, modes and times, and overwrites nothing") {
    const undoing u;
    for (const char* name : {"line\nbreak", "-n", "latin\xe9", "a+b c%41", "locked/file"}) u.save("p/"s + name, name);
    u.save("p/large", std::string(300'000, '\0') + "x" + std::string(200'000, '\0'));
    u.save("p/again", "old");
    fs::create_symlink("nowhere", u.dir / "p/link");
    fs::create_directory(u.dir / "p/empty");
    ::chmod((u.dir / "p/-n").c_str(), 0400);
    ::chmod((u.dir / "p/locked").c_str(), 0750);
    u.index();
    auto wanted = tree_of(u.dir);
    const auto time = fs::last_write_time(u.dir / "p/-n");
    fs::remove_all(u.dir / "p");
    u.index();
    u.save("p/again", "new");
    wanted["p/again"] = tree_of(u.dir)["p/again"];

    CHECK(has(u.said({"restore", "p", "--dry-run"}), "would restore p/line\\x0abreak\n"));
    CHECK(tree_of(u.dir).size() == 2);
    CHECK(has(u.said({"restore", "p"}), "to undo: lockstep -C "));
    CHECK(bool(tree_of(u.dir) == wanted));
    CHECK(bool(fs::last_write_time(u.dir / "p/-n") == time));
    CHECK(has(u.said({"log", "p/latin\xe9", "-n", "1"}), "node 1  created     p/latin\\xe9\n"));
}

TEST_CASE("restore goes back over changed types, follows no link, and can be undone") {
    const undoing u;
    const fs::path outside = u.host.make("outside");
    for (const char* path : {"p/was_file", "p/was_directory/a", "p/now_link/b", "p/locked/c"}) u.save(path, "first");
    ::chmod((u.dir / "p/locked").c_str(), 0555);
    const std::string first = u.index();
    const auto first_tree = tree_of(u.dir);
    for (const char* path : {"p/was_file", "p/was_directory", "p/now_link"}) fs::remove_all(u.dir / path);
    ::chmod((u.dir / "p/locked").c_str(), 0755);
    for (const char* path : {"p/was_file/new", "p/was_directory", "p/locked/c", "p/locked/d"}) u.save(path, "second");
    fs::create_symlink(outside, u.dir / "p/now_link");
    const std::string second = u.index();
    const auto second_tree = tree_of(u.dir);

    check_refused(u.ask({"restore", "p/now_link/b", "--at", first}), {"p/now_link", "no directory"});
    check_refused(u.ask({"restore", "p", "--at", first}), {"p/was_file", "--delete"});
    CHECK(text_of(u.dir / "p/was_file/new") == "second");
    CHECK(text_of(u.dir / "p/locked/d") == "second");
    u.said({"restore", "p", "--at", first, "--delete"});
    CHECK(tree_of(u.dir) == first_tree);
    CHECK(fs::is_empty(outside));
    CHECK(u.said({"cat", "p/locked/c", "--at", second}) == "second");
    u.said({"restore", "p", "--at", second, "--delete"});
    CHECK(tree_of(u.dir) == second_tree);
}

TEST_CASE("restore leaves what no history has") {
    const undoing u;
    u.save("p/pipe", "a file");
    u.save("p/file", "first");
    const std::string first = u.index();
    fs::remove(u.dir / "p/pipe");
    u.save("p/new/file", "newer");
    for (const char* path : {"p/pipe", "p/new/pipe"}) REQUIRE(::mkfifo((u.dir / path).c_str(), 0600) == 0);
    CHECK(u.ask({"restore", "p", "--at", first, "--delete"}).code == 1);
    CHECK(fs::is_fifo(u.dir / "p/pipe"));
    CHECK(fs::is_fifo(u.dir / "p/new/pipe"));
    CHECK(!fs::exists(u.dir / "p/new/file"));

    const fs::path copy = u.host.path / "copy";
    u.said({"restore", "p/file", "--at", first, "--to", copy});
    CHECK(text_of(copy / "p/file") == "first");
    CHECK(!fs::exists(copy / ".lockstep"));
    std::ofstream(copy / "p/file") << "mine";
    check_refused(u.ask({"restore", "p/file", "--at", first, "--to", copy}), {"copy/p/file", "stays"});
    CHECK(text_of(copy / "p/file") == "mine");
}

TEST_CASE("restore keeps ignored files private, and empties no directory that it cannot replace") {
    const undoing u;
    for (const char* path : {"d", "tracked.o"}) u.save(path, "first");
    const std::string first = u.index();
    for (const char* path : {"d", "tracked.o"}) fs::remove(u.dir / path);
    u.save(".lockstepignore", "*.o\n");
    u.index();
    for (const char* path : {"d/source", "d/built.o"}) u.save(path, "second");
    check_refused(u.ask({"restore", "d", "--at", first, "--delete"}), {"d", "not in the history"});
    CHECK(text_of(u.dir / "d/source") == "second");

    fs::remove_all(u.dir / "d");
    const outcome got = u.ask({"restore", ".", "--at", first, "--delete"});
    CHECK(got.code == 0);
    CHECK(text_of(u.dir / ".lockstepignore") == "*.o\n");
    CHECK(has(got.err, "tracked.o is back on this node only"));
}

TEST_CASE("the command that undoes a restore works in a shell, whatever the name") {
    const undoing u;
    u.save("a\n1", "text");
    u.index();
    fs::remove(u.dir / "a\n1");
    CHECK(has(u.said({"restore", "a\n1"}), R"( restore $'a\0121' --at )"));
}

TEST_CASE("restore points to --at for a file that exists, and proposes no file of a hidden directory") {
    const undoing u;
    for (const char* path : {"p/.git/gc.pid", "p/file"}) u.save(path, "first");
    u.index();
    fs::remove(u.dir / "p/.git/gc.pid");
    u.index();
    std::this_thread::sleep_for(seconds(11));  // ends the run of removals
    fs::remove_all(u.dir / "p");
    CHECK(has(u.ask({"restore", "p"}).err, "earlier removals in p/.git are not undone"));
    u.save("p/file", "edited");
    const outcome again = u.ask({"restore", "p/file"});
    CHECK(again.code == 0);
    CHECK(has(again.err, "use --at"));
}

TEST_CASE("a moment before the history is refused with the time that the command history shows") {
    const undoing u;
    const std::string range = u.said({"history"});
    const std::string start = range.substr(0, range.find('\n')).substr(range.find("index"));
    for (const char* command : {"cat", "show", "restore"})
        CHECK(has(u.ask({command, "file", "--at", "1d"}).err, start));
}

TEST_CASE("restore gives large files to the node, which deletes those that have a spare") {
    const undoing u;
    u.save("file", "small");
    const std::string first = u.index();
    u.save("file", std::string(1 << 20, 'x'));
    std::ofstream(u.dir / ".lockstep/replaced-1") << "of a command that was killed";
    u.said({"restore", "file", "--at", first});
    CHECK(!fs::exists(u.dir / ".lockstep/replaced-1"));
    CHECK(within(seconds(30), [&] { return fs::is_empty(u.dir / ".lockstep/staging"); }));
}

TEST_CASE("a purged version gives status 3, and nothing in its place") {
    const undoing u;
    u.save("key", "secret");
    const std::string leaked = u.index();
    u.save("key", "changed");
    u.said({"history", "purge", "key"});
    for (const char* command : {"cat", "restore"}) CHECK(u.ask({command, "key", "--at", leaked}).code == 3);
    CHECK(text_of(u.dir / "key") == "changed");
}

TEST_CASE("commands for the history refuse wrong input") {
    const undoing u;
    for (const arguments& words : std::vector<arguments>{{"restore"},
                                                         {"restore", ""},
                                                         {"restore", "../x"},
                                                         {"restore", "a", "--delete"},
                                                         {"cat", ".lockstep/token"},
                                                         {"show", "--at", "yesterday"},
                                                         {"log", "-n", "x"},
                                                         {"history", "purge", "."},
                                                         {"watch", "a", "b"},
                                                         {"watch", "--"},
                                                         {"resolve", "a", "--keep", "both"}}) {
        const outcome got = u.ask(words);
        check_refused(got, {});
        CHECK(got.code == 2);
    }
    for (const char* command : {"log", "show", "cat", "restore"}) {
        const outcome got = u.ask({command, "none"});
        check_refused(got, {"none"});
        CHECK(got.code == 1);
    }
}

TEST_CASE("watch repeats a program that fails, and moves its cursor only after success") {
    const undoing u;
    const std::string start = u.index(), work = u.host.make("work");
    u.save("site/$(x) y", "text");
    u.save("other", "text");
    u.index();
    const char* const script = R"(cat >"$0/input"; test -e "$0/cursor" && touch "$0/early"
                                  test -e "$0/failed" || { touch "$0/failed"; exit 1; }
                                  echo "$LOCKSTEP_INDEX" >"$0/index")";
    const process watch(u.host, u.in_directory({"watch", "site/$(x) y", "--own", "--after", start, "--cursor",
                                                work + "/cursor", "--", "sh", "-c", script, work}));
    REQUIRE(within(seconds(30), [&] { return fs::exists(work + "/cursor"); }));
    CHECK(text_of(work + "/input") == "./site/$(x) y\0"s);
    CHECK(std::stoull(text_of(work + "/cursor")) >= std::stoull(text_of(work + "/index")));
    CHECK(!fs::exists(work + "/early"));
}

TEST_CASE("a first watch writes its cursor at once, so that a restart misses nothing") {
    const undoing u;
    const std::string start = u.index(), cursor = u.host.path / "cursor";
    const process watch(u.host, u.in_directory({"watch", "--cursor", cursor, "--", "false"}));
    REQUIRE(within(seconds(30), [&] { return fs::exists(cursor); }));
    CHECK(std::stoull(text_of(cursor)) == std::stoull(start));
}

TEST_CASE("cat --follow prints what is appended, and starts again after a rewrite") {
    const undoing u;
    u.save("log", "1\n");
    u.index();
    const process follow(u.host, u.in_directory({"cat", "--follow", "log"}));
    const auto prints = [&](const char* text) { return within(seconds(30), [&] { return follow.said() == text; }); };
    REQUIRE(prints("1\n"));
    u.save("log", "1\n2\n");
    REQUIRE(prints("1\n2\n"));
    CHECK(follow.complained().empty());
    u.save("log", "3\n4\n5\n");
    CHECK(prints("1\n2\n3\n4\n5\n"));
    CHECK(has(follow.complained(), "rewritten"));
}

TEST_CASE("resolve keeps one version, and leaves the other in the history") {
    const undoing u;
    for (const char* path : {"a.txt", "b", "c/inner"}) u.save(path, "original");
    for (const char* path : {"a.conflict-n2-5.txt", "b.conflict-n2-6", "c.conflict-n2-7"}) u.save(path, "copy");
    const std::string before = u.index();
    CHECK(has(u.said({"conflicts"}), "a.conflict-n2-5.txt  (an edit of a.txt on node 2, index 5)"));
    check_refused(u.ask({"resolve", "a.txt", "--keep", "copy"}), {"no conflict copy"});
    u.said({"resolve", "a.conflict-n2-5.txt", "--keep", "copy"});
    u.said({"resolve", "b.conflict-n2-6", "--keep", "original"});
    u.said({"resolve", "c.conflict-n2-7", "--keep", "copy"});
    CHECK(text_of(u.dir / "a.txt") + text_of(u.dir / "b") + text_of(u.dir / "c") == "copyoriginalcopy");
    CHECK(u.said({"conflicts"}).empty());
    CHECK(u.said({"cat", "c/inner", "--at", before}) == "original");
}

TEST_CASE("a small limit without a unit gets a warning, and spares the history from before the start") {
    const arguments limit = GENERATE(arguments{"--history-age", "0.001"}, arguments{"--history-max", "10"});
    undoing u;
    u.save("early", "before the start");
    u.index();
    fs::remove(u.dir / "early");
    REQUIRE(u.node.barrier().code == 0);
    u.node.node.end(GENERATE(SIGTERM, SIGKILL));  // after a kill, only the log has the last edits
    const process again(u.host, u.node.command(limit));
    u.save("late", "after the start");
    u.index();
    fs::remove(u.dir / "late");
    u.index();
    CHECK(has(u.said({"status"}), "warning      " + limit[0]));
    CHECK(has(again.said() + again.complained(), limit[0]));
    u.said({"history", "trim"});
    CHECK(u.ask({"restore", "early"}).code == 0);
    CHECK(u.ask({"restore", "late"}).code == 3);
}

TEST_CASE("limits of the history may be written as people write them") {
    const scratch host;
    std::ofstream(host.path / "options") << GENERATE("history-age = 30 days\nhistory-max =\u00A01.5G\n",
                                                     "history-age = 2w\nhistory-max = 1 TB\n");
    const single one(host, host.make("node"), {"--config", host.path / "options"});
    REQUIRE(one.barrier().code == 0);
    CHECK(!has(run(host, {"-C", one.dir, "status"}).out, "warning"));
}

TEST_CASE("log, cat, restore and purge find a file under the former names of its directory") {
    const undoing u;
    for (const char* path : {"a/d/gone", "a/d/kept"}) u.save(path, path);
    const std::string first = u.index();
    fs::remove(u.dir / "a/d/gone");
    u.save("a/d/kept", "edited");
    u.index();
    fs::rename(u.dir / "a/d", u.dir / "a/e");
    fs::create_directory(u.dir / "top");
    u.index();
    fs::rename(u.dir / "a", u.dir / "top/b");
    u.index();
    CHECK(has(u.said({"log", "top/b/e/kept"}), "created     a/d/kept\n"));
    CHECK(u.said({"cat", "top/b/e/kept", "--at", first}) == "a/d/kept");
    u.said({"restore", GENERATE("top/b/e/gone", "top", ".")});
    CHECK(text_of(u.dir / "top/b/e/gone") == "a/d/gone");
    u.said({"restore", "top/b", "--at", first});
    CHECK(text_of(u.dir / "top/b/d/kept") == "a/d/kept");
    CHECK(!fs::exists(u.dir / "a"));

    const outcome mistyped = u.ask({"history", "purge", "top/b/e/gnoe"});
    check_refused(mistyped, {"top/b/e/gnoe", "not in the history"});
    CHECK(mistyped.out.empty());
    fs::create_symlink("top/b", u.dir / "current");
    CHECK(u.ask({"history", "purge", "current/"}).code == 1);
}

TEST_CASE("a file that was made anew keeps its earlier versions when its directory moves") {
    const undoing u;
    u.save("old/file", "first");
    const std::string first = u.index();
    fs::remove(u.dir / "old/file");
    u.index();
    u.save("old/file", "second");
    u.index();
    fs::rename(u.dir / "old", u.dir / "new");
    u.index();
    CHECK(u.said({"cat", "new/file", "--at", first}) == "first");
}

TEST_CASE("watch names a path behind a link, and refuses an index of another cluster") {
    const undoing u;
    fs::create_symlink("releases/1", u.dir / "current");
    const process behind(u.host, u.in_directory({"watch", "current/conf"}));
    CHECK(within(seconds(30), [&] { return has(behind.complained(), "current is a link"); }));
    const outcome foreign = u.ask({"watch", "--after", "5000"});
    check_refused(foreign, {"5000", "not from this cluster"});
    CHECK(foreign.code == 3);
}

TEST_CASE("watch runs its program for an unwritable path once it has arrived, and keeps the cursor before it") {
    cluster nodes;
    nodes.start();
    REQUIRE(::mkfifo((nodes.dir[2] / "late").c_str(), 0600) == 0);
    nodes.pass_barriers();
    const std::string input = nodes.host.path / "input", cursor = nodes.host.path / "cursor";
    const arguments words{"-C", nodes.dir[2], "watch", "--cursor",          cursor,
                          "--", "sh",         "-c",    "xargs -0 >>\"$0\"", input};
    std::optional<process> watch(std::in_place, nodes.host, words);
    REQUIRE(within(seconds(30), [&] { return fs::exists(cursor); }));
    nodes.write(1, "late", "text");
    REQUIRE(within(seconds(30), [&] { return has(watch->complained(), "waiting for late"); }));
    for (const char* path : {"first", "second"}) {
        nodes.write(1, path, "text");
        REQUIRE(within(seconds(30), [&] { return has(text_of(input), path); }));
    }
    watch.emplace(nodes.host, words);
    REQUIRE(within(seconds(30), [&] { return has(watch->complained(), "waiting for late"); }));
    CHECK(!has(text_of(input), "late"));
    fs::remove(nodes.dir[2] / "late");
    CHECK(within(seconds(30), [&] { return has(text_of(input), "late"); }));
}

TEST_CASE("a start does not count the commands of its log again") {
    undoing u;
    for (const char* path : {"a", "b", "c"}) u.save(path, "text");
    u.index();
    REQUIRE(u.node.node.end(SIGTERM).code == 0);
    const process again(u.host, u.node.command({}));
    u.index();
    CHECK(has(u.said({"status", "--json"}), "\"commands\":1,"));  // it opens the session
}
