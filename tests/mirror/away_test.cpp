// A node that was away catches up: with edits of files that its user has changed too, and with releases.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

#include <chrono>
#include <cstddef>
#include <filesystem>
#include <set>
#include <string>

using sync_test::world;
namespace native = std::filesystem;

namespace {

using copy_contents = std::multiset<std::string>;

/// Node 1 has edited `project/plan`, and node 2 does not know that yet.
struct offline_laptop : world {
    offline_laptop() : world(2) {
        for (const char* name : {"project/plan", "backup"}) write(1, name, "base");
        settle();
        write(1, "project/plan", "theirs");
        look(1);
        deliver(1);
    }

    native::path at(const std::string& name) { return path(2, name); }
    void scans() {
        for (int n = 0; n < 8; ++n) look(2);
    }
    void renames(const std::string& from, const std::string& to) {
        native::rename(at(from), at(to));
        (*this)[2].sync->hinted({{.what = lockstep::hint::kind::name, .path = from, .removed = true},
                                 {.what = lockstep::hint::kind::name, .path = to, .moved_here = true}});
    }
    /// The contents of the conflict copies, once the nodes are equal.
    copy_contents comes_home() {
        scans();
        deliver(2);
        settle();
        REQUIRE(same());
        CHECK(read(1, "project/plan") == "theirs");
        copy_contents copies;
        for (const auto& file : native::directory_iterator(at("project")))
            if (const std::string name = file.path().filename().string(); name != "plan")
                copies.insert(read(2, "project/" + name));
        return copies;
    }
};

/// Node 2 shows version 1 in `blue`, and hears nothing of later deployments.
struct lagging_server : world {
    static constexpr std::size_t pages = 6;

    lagging_server() : world(2) {
        (*this)[2].options.batch_actions_max = 1;
        restart(2);
        fill("blue", '1');
        point_at("blue");
        settle();
    }

    void commit() {
        for (int n = 0; n < 8; ++n) {
            look(1);
            pass_seconds(1);
            deliver(1);
        }
    }
    void fill(const std::string& release, char version, std::size_t last_bytes = 1) {
        for (std::size_t n = 1; n <= pages; ++n)
            write(1, release + "/" + std::to_string(n), std::string(n == pages ? last_bytes : 1, version));
        commit();
    }
    void remove(const std::string& name) {
        native::remove_all(path(1, name));
        commit();
    }
    void point_at(const std::string& release) {
        native::create_symlink(release, path(1, "next"));
        native::rename(path(1, "next"), path(1, "current"));
        commit();
    }

    /// The version of each page behind node 2's link, or `<` if it is missing.
    std::string shown() {
        std::string versions;
        for (std::size_t n = 1; n <= pages; ++n) versions += read(2, "current/" + std::to_string(n)).front();
        return versions;
    }
    /// All that a visitor can see between two batches of writes, during some seconds.
    std::set<std::string> visits() {
        std::set<std::string> seen;
        runtime().run_until(
            [&] {
                seen.insert(shown());
                return false;
            },
            std::chrono::seconds(5));
        return seen;
    }
};

}  // namespace

TEST_CASE("offline edits that end with a removal or with the old bytes leave no conflict copy") {
    offline_laptop w;
    SECTION("a save is removed") {
        w.write(2, "project/plan", "mine");
        w.scans();
        native::remove(w.at("project/plan"));
    }
    SECTION("the file is removed, made anew and restored") {
        native::remove(w.at("project/plan"));
        w.scans();
        w.write(2, "project/plan", "of another branch");
        w.scans();
        w.write(2, "project/plan", "base");
    }
    SECTION("a backup is renamed to its path") {
        const int before = GENERATE(0, 1, 2);
        if (before == 1) w.write(2, "project/plan", "mine");
        if (before == 2) native::remove(w.at("project/plan"));
        w.scans();
        w.renames("backup", "project/plan");
    }
    CHECK(w.comes_home().empty());
}

TEST_CASE("an edit keeps its name in a directory that an offline node has replaced with a copy") {
    const bool is_slow = GENERATE(false, true);
    const std::string text = GENERATE("base", "mine");
    CAPTURE(is_slow, text);
    offline_laptop w;
    w.write(2, "new/plan", text);
    if (is_slow) w.scans();
    native::remove_all(w.at("project"));
    if (is_slow) w.scans();
    w.renames("new", "project");
    CHECK(w.comes_home() == (text == "base" ? copy_contents{} : copy_contents{"mine"}));
}

TEST_CASE("the release that a node shows stays as it is while the cluster fills its name again") {
    lagging_server w;
    w.fill("green", '2');
    w.point_at("green");
    if (GENERATE(false, true)) w.remove("blue");
    w.fill("blue", '3');
    w.point_at("blue");
    w.fill("green", '4');
    w.point_at("green");
    SECTION("from the log") { w.apply(2); }
    SECTION("after a restart, which knows no link's target") {
        w.runtime().hold(lockstep::lane::files);
        w.restart(2);
        w.runtime().hold(lockstep::lane::files, false);
    }
    CHECK(w.visits() == std::set<std::string>{"111111", "444444"});
    w.settle();
    CHECK(w.same());
}

TEST_CASE("a link that is back at a directory which was made anew shows no mix of the two") {
    lagging_server w;
    w.fill("green", '2');
    w.point_at("green");
    w.remove("blue");
    w.fill("blue", '3');
    w.point_at("blue");
    w.apply(2);
    std::set<std::string> seen = w.visits();
    seen.erase("<<<<<<");  // between the two renames
    CHECK(seen == std::set<std::string>{"111111", "333333"});
    w.settle();
    CHECK(w.same());
}

TEST_CASE("a shown release that must change in place waits for all of its contents") {
    lagging_server w;
    w.fill("green", '2');
    w.point_at("green");
    w.fill("blue", '3', /*last_bytes=*/2 * w[1].options.inline_max);
    w.point_at("blue");
    w.runtime().hold(lockstep::lane::large);
    w.apply(2);
    CHECK(w.visits() == std::set<std::string>{"111111"});
    w.runtime().hold(lockstep::lane::large, false);
    w.settle();
    CHECK(w.shown() == "333333");
}

TEST_CASE("a link that was removed and made anew is never missing on a node that has missed both") {
    lagging_server w;
    w.fill("green", '2');
    w.remove("current");
    w.point_at("green");
    SECTION("from the log") { w.apply(2); }
    SECTION("from a snapshot") { w.install(2); }
    CHECK(w.visits() == std::set<std::string>{"111111", "222222"});
    w.settle();
    w.restart(2);
    const std::size_t commands = w.log().size();
    w.settle();
    CHECK(w.log().size() == commands);
    CHECK(w.same());
}
