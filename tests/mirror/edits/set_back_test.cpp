// A reader's mirror on a real directory: local edits are set back, and kept below `.lockstep/aside`.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>
#include <tests/mirror/unprivileged.hpp>

#include <sys/stat.h>

#include <map>

namespace {

namespace native = std::filesystem;
using kept_versions = std::map<std::string, std::string>;

/// Node 1 has a small site, and node 2 is a reader.
struct served_site : sync_test::world {
    explicit served_site(bool starts = true) : world(2) {
        (*this)[2].options.is_reader = true;
        restart(2);
        write(1, "index", "page");
        write(1, "app/main", "script");
        native::create_symlink("index", path(1, "link"));
        if (starts) settle();
    }

    /// Runs a barrier's part on the reader. It must leave the tree of node 1, and no command.
    void set_back() {
        const std::size_t commands = log().size();
        bool is_flushed = false;
        (*this)[2].sync->flush([&] { is_flushed = true; });
        runtime().run_until_idle();
        for (int second = 0; second < 20 && (!is_flushed || (*this)[2].sync->first_behind()); ++second) pass_seconds(1);
        INFO((*this)[2].sync->explain());
        REQUIRE(is_flushed);
        CHECK(!(*this)[2].sync->first_behind());
        CHECK(picture(2) == picture(1));
        CHECK(log().size() == commands);
        (*this)[2].sync->check_invariants();
    }

    kept_versions aside() {
        kept_versions all;
        const native::path top = path(2, ".lockstep/aside");
        if (!native::exists(top)) return all;
        for (const auto& item : native::recursive_directory_iterator(top)) {
            const std::string name = item.path().lexically_relative(top).string();
            if (item.is_symlink()) all[name] = "-> " + native::read_symlink(item.path()).string();
            else if (item.is_regular_file()) all[name] = read(2, ".lockstep/aside/" + name);
            else if (!item.is_directory()) all[name] = "special";
        }
        return all;
    }

    lockstep::mirror_status status() {
        lockstep::mirror_status now;
        (*this)[2].sync->fill(now);
        return now;
    }

    ::ino_t inode(const std::string& name) {
        struct ::stat found{};
        REQUIRE(::lstat(path(2, name).c_str(), &found) == 0);
        return found.st_ino;
    }
};

}  // namespace

TEST_CASE("a reader moves changed, added and renamed files aside") {
    served_site w;
    w.write(2, "index", "mine");
    w.write(2, "new/deep/file", "added");
    native::rename(w.path(2, "app/main"), w.path(2, "app/old"));
    if (GENERATE(false, true)) w.restart(2);
    w.set_back();
    CHECK(w.aside() == kept_versions{{"index.~1~", "mine"}, {"new/deep/file.~1~", "added"}, {"app/old.~1~", "script"}});
    CHECK(w.status().aside.count == 3);
    CHECK(std::ranges::count_if(w[2].reports, [](const auto& line) { return line.ends_with("aside/index.~1~"); }) == 1);
}

TEST_CASE("a reader sets removals and attributes back, and keeps nothing for them") {
    served_site w;
    const auto before = w.inode("index");
    native::permissions(w.path(2, "index"), native::perms::owner_read);
    native::last_write_time(w.path(2, "index"), native::last_write_time(w.path(2, "index")) - std::chrono::hours(1));
    native::remove(w.path(2, "link"));
    if (GENERATE(false, true)) native::remove_all(w.path(2, "app"));
    else native::permissions(w.path(2, "app"), native::perms::owner_all);
    w.set_back();
    CHECK(w.aside().empty());
    CHECK(w.inode("index") == before);
}

TEST_CASE("a reader sets a renamed directory back") {
    served_site w;
    native::rename(w.path(2, "app"), w.path(2, "old"));
    w.write(2, "app/main", "other");
    w.set_back();
    CHECK(w.aside() == kept_versions{{"old/main.~1~", "script"}, {"app/main.~1~", "other"}});
}

TEST_CASE("a reader sets each change of type back") {
    served_site w;
    const std::string name = GENERATE("index", "app", "link");
    native::remove_all(w.path(2, name));
    kept_versions wanted;
    SECTION("to a file") { w.write(2, name, wanted[name + ".~1~"] = "file"); }
    SECTION("to a directory") { w.write(2, name + "/in", wanted[name + "/in.~1~"] = "inside"); }
    SECTION("to a link") {
        native::create_symlink("nowhere", w.path(2, name));
        wanted[name + ".~1~"] = "-> nowhere";
    }
    SECTION("to a FIFO") {
        REQUIRE(::mkfifo(w.path(2, name).c_str(), 0600) == 0);
        wanted[name + ".~1~"] = "special";
    }
    w.set_back();
    CHECK(w.aside() == wanted);
}

TEST_CASE("a reader moves a large file aside") {
    served_site w;
    w.write(1, "large", std::string(200'000, 'c'));
    w.settle();
    const std::string local(GENERATE(200'000u, 300'000u), 'l');
    w.write(2, "large", local);
    w.set_back();
    CHECK((w.aside() == kept_versions{{"large.~1~", local}}));
}

TEST_CASE("a reader keeps the five newest versions of a path, also across restarts") {
    served_site w;
    w.write(2, "index.~1~/other", "stays");
    for (int version = 1; version <= 11; ++version) {
        w.write(2, "index", std::to_string(version));
        if (version % 4 == 0) w.restart(2);
        w.set_back();
    }
    const kept_versions kept = w.aside();
    CHECK(kept.size() == 6);
    for (const std::string number : {"7", "8", "9", "10", "11"}) CHECK(kept.at("index.~" + number + "~") == number);
    CHECK(w.status().aside.count == 6);
    native::remove_all(w.path(2, ".lockstep/aside"));
    w.pass_seconds(11);
    CHECK(w.status().aside.count == 0);
    CHECK(w.status().aside.first.empty());
}

TEST_CASE("long names that differ at their ends have their own versions") {
    served_site w;
    for (char last = 'a'; last <= 'g'; ++last) w.write(2, std::string(254, 'n') + last, "long");
    w.set_back();
    CHECK(w.aside().size() == 7);
}

TEST_CASE("at its first start a reader leaves equal and ignored files alone") {
    served_site w(/*starts=*/false);
    w.write(1, ".lockstepignore", "cache/\n");
    w.look(1);
    w.deliver(1);
    w.write(2, "app/main", "script");
    w.write(2, "index", "older");
    w.write(2, "var/cache/item", "cached");
    w.write(2, ".lockstepignore", "*.php\n");
    w.write(2, "shell.php", "hidden");
    const auto before = w.inode("app/main");
    w[2].journal->records.clear();
    w.restart(2);
    w.settle();
    CHECK(w.inode("app/main") == before);
    CHECK(w.read(2, "var/cache/item") == "cached");
    CHECK(w.aside() ==
          kept_versions{{"index.~1~", "older"}, {".lockstepignore.~1~", "*.php\n"}, {"shell.php.~1~", "hidden"}});
}

TEST_CASE("a reader follows the cluster's rules, and withholds what they no longer ignore") {
    served_site w;
    w.write(1, ".lockstepignore", "*.tmp\n");
    w.settle();
    w.write(2, "a.tmp", "cached");
    native::remove(w.path(2, ".lockstepignore"));
    w[2].ignore_rules.clear();
    w.contents_to_be_had = false;
    w.restart(2);
    w.pass_seconds(5);
    w.contents_to_be_had = true;
    w.settle();
    CHECK(w.read(2, "a.tmp") == "cached");
    native::remove(w.path(1, ".lockstepignore"));
    w.settle();
    w.pass_seconds(5);
    CHECK(w.read(2, "a.tmp") == "cached");
    CHECK(w[2].sync->ignore().release("a.tmp") == 1);
    w.set_back();
    CHECK(w.aside() == kept_versions{{"a.tmp.~1~", "cached"}});
}

TEST_CASE("a late write to a file that a reader has replaced goes aside") {
    served_site w;
    std::ofstream open(w.path(2, "index"), std::ios::app);
    w.write(1, "index", "second");
    w.look(1);
    w.deliver(1);
    w.deliver(2);
    REQUIRE(w.read(2, "index") == "second");
    open << " late";
    open.close();
    w.set_back();
    CHECK(w.aside() == kept_versions{{"index.~1~", "page late"}});
}

TEST_CASE("a local version waits in staging while it cannot go aside, also across a restart") {
    served_site w;
    w.write(2, ".lockstep/aside", "in the way");
    w.write(2, "index", "mine");
    w.set_back();
    w.restart(2);
    w.pass_seconds(3);
    CHECK(w.status().displaced == 1);
    native::remove(w.path(2, ".lockstep/aside"));
    w.settle();
    CHECK(w.aside() == kept_versions{{"index.~1~", "mine"}});
}

TEST_CASE("a reader lets a program finish before it sets an edit back") {
    served_site w;
    native::create_directory(w.path(2, "new"));
    w.look(2);
    CHECK(native::exists(w.path(2, "new")));
    w.pass_seconds(1);
    CHECK(w.same());
}

TEST_CASE("a reader separates hard links whose committed attributes differ") {
    served_site w;
    w.write(1, "twin", "page");
    native::permissions(w.path(1, "twin"), native::perms::owner_all);
    w.settle();
    native::remove(w.path(2, "twin"));
    native::create_hard_link(w.path(2, "index"), w.path(2, "twin"));
    w.set_back();
    CHECK(w.inode("twin") != w.inode("index"));
}

TEST_CASE("a reader sets back permissions that lock it out") {
    served_site w;
    const sync_test::unprivileged user(w);
    native::permissions(w.path(2, GENERATE("index", "app")), native::perms::none);
    w.set_back();
}
