// Ignore rules on mirrors with real directories and virtual time.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

#include <random>

namespace {

using lockstep::path_state;
using sync_test::world;
using path_list = std::vector<std::string>;
namespace native = std::filesystem;

constexpr const char* rules = ".lockstepignore";
constexpr const char* missing = "<missing>";

lockstep::mirror_status status_of(world& w, std::size_t i) {
    lockstep::mirror_status status;
    w[i].sync->fill(status);
    return status;
}

path_list left_over(world& w, std::size_t i) {
    path_list paths;
    for (const auto& item : status_of(w, i).left_over.first) paths.push_back(item.path);
    return paths;
}

/// The contents of all files of a node.
std::multiset<std::string> contents(world& w, std::size_t i) {
    std::multiset<std::string> all;
    for (const auto& item : native::recursive_directory_iterator(w[i].root)) {
        const std::string path = item.path().lexically_relative(w[i].root).string();
        if (item.is_regular_file() && !path.starts_with(".lockstep")) all.insert(w.read(i, path));
    }
    return all;
}

path_state state_of(world& w, std::size_t i, const std::string& path) {
    std::optional<path_state> state;
    w[i].sync->standing_of(path, [&](const lockstep::path_standing& standing) { state = standing.state; });
    w.runtime().run_until_idle();
    return state.value();
}

std::size_t release(world& w, std::size_t i, const std::string& path) { return w[i].sync->ignore().release(path); }

/// Node 2 has the ignored `app/sub/main.o` in a replicated directory.
struct project : world {
    project() : world(2) {
        write(1, rules, "/app/**/*.o\n");
        write(1, "app/sub/main.c", "source");
        settle();
        write(2, "app/sub/main.o", "object");
        settle();
    }
};

}  // namespace

TEST_CASE("a rule ignores new paths, and replicated ones stay replicated") {
    world w(2);
    w.write(1, "build/old", "old");
    w.settle();
    w.write(1, rules, "build/\n");
    w.write(1, "build/new", "new");
    w.write(1, "build/old", "edited");
    w.settle();
    CHECK(w.read(2, "build/old") == "edited");
    CHECK(w.read(2, "build/new") == missing);
    CHECK(state_of(w, 1, "build/old") == path_state::in_sync);
    CHECK(state_of(w, 1, "build/new") == path_state::ignored);
}

TEST_CASE("when a rule goes, a barrier waits for the files that it ignored") {
    project w;
    w.write(2, rules, "");
    bool passed = false;
    w[2].sync->flush([&] { passed = true; });
    for (int step = 0; step < 50 && !passed; ++step) {
        w.runtime().advance(std::chrono::milliseconds(100));
        w.deliver(2);
    }
    REQUIRE(passed);
    CHECK(w[2].committed.resolve("app/sub/main.o"));
}

TEST_CASE("nothing slips through while the rules are saved") {
    project w;
    if (GENERATE(true, false)) native::remove(w.path(2, rules));
    else w.write(2, rules, "");
    w.look(2);
    w.pass_seconds(1);
    w.write(2, rules, "/app/**/*.o\n");
    w.settle();
    CHECK(w.read(1, "app/sub/main.o") == missing);
}

TEST_CASE("the last good rules stay while the file cannot be used, also after a restart") {
    project w;
    w.write(2, rules, "");  // a scan may see this state of any save
    w.look(2);
    w.write(2, rules, GENERATE(std::string("*\0.\0", 4), std::string(65537, '#')));
    w.write(2, "new", "text");
    w.settle();
    w.restart(2);
    w.settle();
    w.pass_seconds(3);
    w.settle();
    CHECK(w.read(1, "app/sub/main.o") == missing);
    CHECK(w.read(1, "new") == "text");
    CHECK_FALSE(status_of(w, 2).ignore_error.empty());
    CHECK(w[2].sync->edits_left_out().text().starts_with(rules));
    w.write(2, rules, "other\n");
    w.settle();
    CHECK(status_of(w, 2).ignore_error.empty());
    CHECK(w.read(1, "app/sub/main.o") == "object");
}

TEST_CASE("a node that starts applies the committed rules before its disk has them") {
    world w(2);
    w.write(1, rules, "*.o\n");
    w.look(1);
    w.write(2, "main.o", "object");
    w.contents_to_be_had = GENERATE(true, false);
    w.restart(2);
    w.contents_to_be_had = true;
    w.settle();
    CHECK(w.read(2, rules) == "*.o\n");
    CHECK(w.read(1, "main.o") == missing);
}

TEST_CASE("a replicated path that is made anew stays replicated, unless a barrier or a pause came between") {
    world w(2);
    w.write(1, "out/manual", "first");
    w.settle();
    w.write(1, rules, "out/\n");
    w.settle();
    native::remove_all(w.path(1, "out"));
    w.look(1);
    w.pass_seconds(1);
    w.deliver(1);
    REQUIRE_FALSE(w[1].committed.resolve("out"));
    const std::string between = GENERATE("nothing", "barrier", "pause");
    if (between == "barrier") w[1].sync->flush([] {});
    w.pass_seconds(between == "pause" ? 6 : 1);
    for (const char* path : {"out/manual", "out/other"}) w.write(1, path, "second");
    w.settle();
    CHECK(w.read(2, "out/manual") == (between == "nothing" ? "second" : missing));
    CHECK(w.read(2, "out/other") == missing);
}

TEST_CASE("a rename to an ignored name is a removal, and the other way a new file") {
    project w;
    native::rename(w.path(2, "app/sub/main.o"), w.path(2, "app/sub/shown"));
    native::rename(w.path(2, "app/sub/main.c"), w.path(2, "app/sub/hidden.o"));
    w.settle();
    CHECK(contents(w, 1) == std::multiset<std::string>{"object"});
    CHECK(w.read(2, "app/sub/hidden.o") == "source");
}

TEST_CASE("a directory that is renamed here has its ignored files judged again") {
    project w;
    native::rename(w.path(2, "app"), w.path(2, "other"));
    w.settle();
    CHECK(w.read(1, "other/sub/main.o") == "object");
}

TEST_CASE("renames on another node reveal no ignored file, until a person acts") {
    project w;
    w.write(1, "lib/old.o", "replicated");
    w.settle();
    native::rename(w.path(1, "app"), w.path(1, "other"));
    native::rename(w.path(1, "lib"), w.path(1, "app"));
    w.settle();
    CHECK(w.read(2, "app/old.o") == "replicated");
    native::rename(w.path(1, "other/sub"), w.path(1, "top"));
    w.look(1);
    for (int start = 0; start < 2; ++start) {
        w.restart(2);
        w.settle();
    }
    w.write(2, "top/new.o", "never ignored");
    w.settle();
    CHECK(contents(w, 1) == std::multiset<std::string>{"source", "replicated", "never ignored"});
    CHECK(status_of(w, 2).skipped.text().starts_with("top/main.o: withheld"));
    if (GENERATE(true, false)) CHECK(release(w, 2, "top") == 1);
    else native::rename(w.path(2, "top/main.o"), w.path(2, "top/sent.o"));
    w.settle();
    CHECK(w.same());
}

TEST_CASE("no edit of the rules on another node sends an ignored file") {
    project w;
    const std::string edit = GENERATE("remove", "rename", "empty", "exception", "directory", "with a move");
    const std::string arrival = GENERATE("log", "snapshot", "start", "kill", "kill without a store");
    CAPTURE(edit, arrival);
    if (edit == "rename") native::rename(w.path(1, rules), w.path(1, "old rules"));
    else if (edit == "empty") w.write(1, rules, "");
    else if (edit == "exception") w.write(1, rules, "/app/**/*.o\n!main.*\n");
    else native::remove(w.path(1, rules));
    if (edit == "directory") native::create_directory(w.path(1, rules));
    if (edit == "with a move") native::rename(w.path(1, "app"), w.path(1, "web"));
    for (int round = 0; round < 3; ++round) {
        w.look(1);
        w.deliver(1);
        w.pass_seconds(1);
    }
    const std::string stored = w[2].ignore_rules;
    if (arrival == "snapshot") w.install(2);
    if (arrival.starts_with("kill")) w.deliver(2);
    if (arrival == "kill without a store" && edit != "with a move") w[2].ignore_rules = stored;
    if (arrival == "start" || arrival.starts_with("kill")) w.restart(2);
    w.settle();
    if (edit == "directory") native::remove(w.path(1, rules));
    for (int start = 0; start < 2; ++start) {
        w.settle();
        w.restart(2);
    }
    w.settle();
    CHECK_FALSE(contents(w, 1).contains("object"));
    const std::string path = edit == "with a move" ? "web/sub/main.o" : "app/sub/main.o";
    CHECK(state_of(w, 2, path) == path_state::skipped);
    CHECK(release(w, 2, path) == 1);
    w.settle();
    CHECK(w.read(1, path) == "object");
}

TEST_CASE("a rule that an edit from elsewhere has kept can still be removed here") {
    project w;
    w.write(1, rules, "*.tmp\n/app/**/*.o\n");
    w.look(1);
    w.deliver(2);
    w.write(2, "unrelated", "text");
    w.look(2);
    w.write(2, rules, "*.tmp\n");
    w.look(2);
    if (GENERATE(true, false)) w.restart(2);
    w.settle();
    CHECK(w.read(1, "app/sub/main.o") == "object");
}

TEST_CASE("a withheld file is ignored again once it has a rule") {
    project w;
    for (const char* text : {"", "*.o\n"}) {
        w.write(1, rules, text);
        w.settle();
    }
    CHECK(state_of(w, 2, "app/sub/main.o") == path_state::ignored);
    CHECK(status_of(w, 2).skipped.count == 0);
    const std::size_t editor = GENERATE(1u, 2u);
    w.write(editor, rules, "");
    w.settle();
    CHECK(w.read(1, "app/sub/main.o") == (editor == 2 ? "object" : missing));
}

TEST_CASE("a withheld file stays withheld while users work around it") {
    world w(2);
    w.write(1, rules, "*.key\n*~\n");
    w.write(1, "app/source", "source");
    w.settle();
    w.write(2, "app/a.key", "secret");
    native::remove(w.path(1, rules));
    w.settle();
    SECTION("an editor moves it to a backup") {
        native::rename(w.path(2, "app/a.key"), w.path(2, "app/a.key~"));
        w.settle();
        w.restart(2);
        w.write(2, "app/a.key", "secret");
    }
    SECTION("an editor renames a file over it that a scan has sent") {
        w.write(2, "app/draft", "unfinished");
        w.settle();
        native::rename(w.path(2, "app/draft"), w.path(2, "app/a.key"));
        w.settle();
        w.write(2, "app/a.key", "secret");
    }
    SECTION("its directory is renamed") {
        const std::size_t node = GENERATE(1u, 2u);
        native::rename(w.path(node, "app"), w.path(node, "web"));
    }
    w.write(2, "new.key", "never ignored");
    w.settle();
    CHECK(contents(w, 1) == std::multiset<std::string>{"source", "never ignored"});
    CHECK(contents(w, 2).contains("secret"));
}

TEST_CASE("rules that lose a conflict withhold new files too, for as long as the conflict copy exists") {
    world w(2);
    if (GENERATE(true, false)) w.write(1, rules, "common\n");
    w.settle();
    w.write(1, rules, "*.o\n");
    w.write(2, rules, "*.key\n");
    w.write(2, "a.key", "secret");
    w.settle();
    w.restart(2);
    w.write(2, "b.key", "secret");
    w.settle();
    REQUIRE(w.read(2, rules) == "*.o\n");
    const std::size_t node = GENERATE(1u, 2u);
    for (const auto& item : native::directory_iterator(w[node].root))
        if (lockstep::folder::is_copy_of(item.path().filename(), rules)) native::remove(item.path());
    w.settle();
    w.write(2, "c.key", "never ignored");
    w.settle();
    CHECK(contents(w, 1) == std::multiset<std::string>{"never ignored"});
    CHECK(release(w, 2, "") == 2);
    w.settle();
    CHECK(w.same());
}

TEST_CASE("what version 0.6 has withheld stays withheld") {
    using namespace std::string_literals;
    world w(2);
    w[2].ignore_rules = "\0lost\0*.key\n\0\0withheld\0password\0app/password\0"s;
    for (const char* path : {"a.key", "password", "notes"}) w.write(2, path, path);
    w.restart(2);
    w.settle();
    CHECK(contents(w, 1) == std::multiset<std::string>{"notes"});
}

TEST_CASE("with an unusable file and no earlier rules, a node sends no new path and no removal") {
    world w(2);
    for (const char* path : {"edited", "moved"}) w.write(1, path, path);
    w.settle();
    native::create_symlink(".gitignore", w.path(1, rules));
    w.write(1, "new/.env", "secret");
    w.write(1, "edited", "again");
    native::rename(w.path(1, "moved"), w.path(1, "new/moved"));
    w.restart(1);
    w.settle();
    CHECK(contents(w, 2) == std::multiset<std::string>{"again", "moved"});
    CHECK_FALSE(w[1].sync->edits_left_out().empty());
    native::remove(w.path(1, rules));
    w.look(1);
    w.write(1, rules, ".env\n");
    w.settle();
    CHECK(contents(w, 2) == std::multiset<std::string>{"again", "moved"});
    CHECK(w.read(2, "new/moved") == "moved");
}

TEST_CASE("a newcomer whose own rules are unusable does not trade them for the cluster's") {
    world w(2);
    w.write(1, rules, "*.o\n");
    w.look(1);
    native::create_symlink(".gitignore", w.path(2, rules));
    w.write(2, ".env", "secret");
    for (int start = 0; start < 2; ++start) {
        w.restart(2);
        w.pass_seconds(3);
        w.deliver(2);
    }
    CHECK_FALSE(w[2].committed.resolve(".env"));
    CHECK(native::is_symlink(w.path(2, rules)));
}

TEST_CASE("a removed directory stays where it holds ignored files, until they are gone") {
    project w;
    native::remove_all(w.path(1, "app"));
    w.settle();
    if (GENERATE(false, true)) w.restart(2);
    w.settle();
    CHECK(contents(w, 2) == std::multiset<std::string>{"object"});
    CHECK_FALSE(native::exists(w.path(1, "app")));
    CHECK_FALSE(w[2].sync->first_behind());
    CHECK(left_over(w, 2) == path_list{"app"});
    CHECK(state_of(w, 2, "app") == path_state::removed);

    SECTION("the last one is removed") {
        native::remove(w.path(2, "app/sub/main.o"));
        w[2].sync->hinted({{lockstep::hint::kind::name, "app/sub/main.o"}});
        w.pass_seconds(1);
        CHECK_FALSE(native::exists(w.path(2, "app")));
    }
    SECTION("their directory is removed") {
        native::remove_all(w.path(2, "app/sub"));
        w.settle();
        CHECK_FALSE(native::exists(w.path(2, "app")));
    }
    SECTION("the cluster makes the directory again") {
        w.write(GENERATE(1u, 2u), "app/sub/new.c", "new");
        w.settle();
        CHECK(contents(w, 1) == std::multiset<std::string>{"new"});
        CHECK(w.read(2, "app/sub/new.c") == "new");
        CHECK(w.read(2, "app/sub/main.o") == "object");
    }
    SECTION("the rule goes") {
        native::remove(w.path(2, rules));
        w.settle();
        CHECK(w.read(1, "app/sub/main.o") == "object");
    }
    CHECK(left_over(w, 2).empty());
}

TEST_CASE("a new directory with ignored files is not left over while it waits for its commit") {
    project w;
    w.write(2, "app/new/main.o", "object");
    w.look(2);
    CHECK(left_over(w, 2).empty());
}

TEST_CASE("a left-over directory makes way for a committed entry, and its files stay ignored") {
    project w;
    const bool by_file = GENERATE(true, false);
    w.write(1, by_file ? "next" : "next/file", "next");
    const std::string usual_name = lockstep::sync::left_over_name("app", w[1].committed.resolve("app").value());
    if (GENERATE(false, true)) native::create_directory(w.path(1, usual_name));
    w.settle();
    native::remove_all(w.path(1, "app"));
    if (GENERATE(true, false)) w.settle();
    native::rename(w.path(1, "next"), w.path(1, "app"));
    w.settle();
    w.restart(2);
    w.settle();
    CHECK(w.read(2, by_file ? "app" : "app/file") == "next");
    CHECK(contents(w, 1) == std::multiset<std::string>{"next"});
    REQUIRE(left_over(w, 2).size() == 1);
    CHECK(w.read(2, left_over(w, 2).front() + "/sub/main.o") == "object");
}

TEST_CASE("an ignored file at a path that the cluster gets is merged if equal, and otherwise stays in the way") {
    world w(2);
    w.write(1, rules, "/app/*.o\n");
    w.write(1, "app/source", "source");
    w.settle();
    w.write(2, "app/equal.o", "equal");
    w.write(2, "app/other.o", "of node 2");
    w.settle();
    native::remove(w.path(1, rules));
    w.look(1);
    w.pass_seconds(3);
    w.write(1, "app/equal.o", "equal");
    w.write(1, "app/other.o", "of node 1");
    w.look(1);
    w.deliver(1);
    w.write(1, rules, "/app/*.o\n");
    w.look(1);
    for (int round = 0; round < 4; ++round) {
        w.deliver(2);
        w.pass_seconds(1);
    }
    CHECK(contents(w, 2) == std::multiset<std::string>{"source", "equal", "of node 2"});
    CHECK(w[2].sync->unwritable_at(lockstep::log_index(w.log().size())).starts_with("app/other.o: "));
    native::remove(w.path(2, "app/other.o"));
    w.settle();
    CHECK(contents(w, 1) == std::multiset<std::string>{"source", "equal", "of node 1"});
    CHECK(w.same());
}

TEST_CASE("the state of a path follows an edit from one disk to another") {
    world w(2);
    CHECK(state_of(w, 1, "a") == path_state::unknown);
    w.write(1, "a", "text");
    CHECK(state_of(w, 1, "a") == path_state::sending);
    w.look(1);
    CHECK(state_of(w, 1, "a") == path_state::sending);
    w.deliver(1);
    CHECK(state_of(w, 1, "a") == path_state::in_sync);
    w.contents_to_be_had = false;
    w.deliver(2);
    CHECK(state_of(w, 2, "a") == path_state::arriving);
    w.contents_to_be_had = true;
    w.settle();
    CHECK(state_of(w, 2, "a") == path_state::in_sync);
    native::remove(w.path(2, "a"));
    CHECK(state_of(w, 2, "a") == path_state::sending);
    CHECK(state_of(w, 2, ".lockstep/marker") == path_state::skipped);
}

// Only node 1 removes and renames directories, and only node 2 has ignored files. So each of them must survive.
TEST_CASE("under random edits and restarts, no ignored file is lost or replicated") {
    std::mt19937 random(GENERATE(range(1u, 9u)));
    world w(2);
    // Each anchored rule matches a file only in the directory where it is made.
    const bool is_anchored = GENERATE(false, true);
    const auto suffix_in = [](const std::string& path) { return path.substr(0, 1) + path.back() + ".o"; };
    std::string anchored;
    for (const std::string top : {"a", "b", "c"})
        for (const char* below : {"", "/a", "/b", "/c"})
            anchored += "/" + top + below + "/*" + suffix_in(top + below) + "\n";
    w.write(1, rules, is_anchored ? anchored : "*.o\n");
    w.settle();
    const auto draw_path = [&] {
        std::string path(1, "abc"[random() % 3]);
        return random() % 2 == 0 ? path : path + "/" + "abc"[random() % 3];
    };
    std::multiset<std::string> objects;
    for (int step = 0; step < 60; ++step) {
        const std::string path = draw_path(), other = draw_path(), text = "object " + std::to_string(step);
        const std::size_t node = 1 + random() % 2;
        std::error_code may_fail;
        switch (random() % 9) {
            case 0: native::create_directories(w.path(node, path), may_fail); break;
            case 1: std::ofstream(w.path(node, path)) << "source"; break;
            case 2: native::remove_all(w.path(1, path), may_fail); break;
            case 3: native::rename(w.path(1, path), w.path(1, other), may_fail); break;
            case 4:
            case 5:
                native::create_directories(w.path(2, path), may_fail);
                if (std::ofstream(w.path(2, path + "/" + std::to_string(step) + suffix_in(path))) << text)
                    objects.insert(text);
                break;
            case 6:
                w.look(node);
                w.deliver(node);
                break;
            case 7: w.settle(); break;
            default: w.restart(node);
        }
    }
    w.settle();
    auto expected = contents(w, 1);
    CHECK(std::ranges::none_of(expected, [](const std::string& text) { return text.starts_with("object"); }));
    expected.insert(objects.begin(), objects.end());
    CHECK(contents(w, 2) == expected);
    w[2].sync->check_invariants();
    const auto shared = contents(w, 1);
    native::remove(w.path(1, rules));
    w.settle();
    CHECK(contents(w, 1) == shared);
    release(w, 2, "");
    w.settle();
    CHECK(contents(w, 1) == expected);
}
