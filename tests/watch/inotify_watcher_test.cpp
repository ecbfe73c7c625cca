#include <tests/catch.hpp>

#include <lockstep/os/posix_file_system.hpp>
#include <lockstep/testing/fake_kernel_events.hpp>
#include <lockstep/testing/manual_runtime.hpp>
#include <lockstep/watch/selected_watcher.hpp>
#include <tests/os/temporary_directory.hpp>

#include <algorithm>

using namespace lockstep;
using namespace lockstep::testing;

namespace {

using fake = fake_kernel_events<os::posix_file_system>;
using selected = selected_watcher<manual_runtime, os::posix_file_system, fake>;
static_assert(kernel_events<fake, os::posix_file_system::directory>);
static_assert(watcher<selected, os::posix_file_system::directory>);
static_assert(watcher<polling_watcher<manual_runtime>, os::posix_file_system::directory>);

struct world {
    explicit world(watcher_choice choice = watcher_choice::automatic) : watch(rt, fs, kernel, choice) {
        REQUIRE(fs.make_directory(root, "marks", 0700));
        for (const char* name : {"a", "b"}) REQUIRE(fs.make_directory(root, name, 0755));
    }
    result<> try_start() {
        watcher_callbacks callbacks;
        callbacks.hints = [this](std::vector<hint> given) {
            for (auto& h : given) hints.push_back(std::move(h));
            if (told) told();
        };
        callbacks.problem = [this](std::string text) { problems.push_back(std::move(text)); };
        return watch.start(open("marks"), std::move(callbacks));
    }
    void start() {
        REQUIRE(try_start());
        marks = kernel.last_watch();
    }
    os::posix_file_system::directory open(std::string_view path) { return fs.open_directory_at(root, path).value(); }
    /// Watches the directory at `at` under the path `as`.
    watch_id add(const std::string& as, std::string_view at) {
        watch.add(as, open(at));
        return kernel.last_watch();
    }
    void give(watch_id id, event_kind kind, std::string name = {}) {
        kernel.give({id, kind, false, 0, std::move(name)});
    }
    std::vector<hint> delivered() {
        kernel.deliver();
        rt.run_until_idle();
        return std::exchange(hints, {});
    }
    /// Starts a flush. Records that it ended, and how many hints had arrived by then.
    void flush() {
        watch.flush([this](error_code error) {
            CHECK_FALSE(error);
            flushed_after.push_back(hints.size());
        });
    }

    temporary_directory directory;
    os::posix_file_system fs;
    os::posix_file_system::directory root = fs.open_directory(directory.path()).value();
    manual_runtime rt;
    fake kernel{fs};
    selected watch;
    watch_id marks = 0;
    std::vector<hint> hints;
    std::vector<std::string> problems;
    std::vector<std::size_t> flushed_after;
    unique_function<void()> told;
};

hint name(std::string path, bool open = false) {
    return {.what = hint::kind::name, .path = std::move(path), .open_for_write = open, .written = open};
}
hint inside(std::string path) { return {hint::kind::directory, std::move(path), false}; }
const hint everything{};
using hints_t = std::vector<hint>;

hint closed(hint h) {
    h.closed_write = true;
    return h;
}

}  // namespace

TEST_CASE("each event of a file causes a hint for its path") {
    world w;
    w.start();
    const auto a = w.add("a", "a");
    for (const auto kind : {event_kind::created, event_kind::closed_write, event_kind::attributes,
                            event_kind::moved_from, event_kind::moved_to, event_kind::removed}) {
        w.give(a, kind, "f");
        hint wanted = name("a/f");
        wanted.removed = kind == event_kind::moved_from || kind == event_kind::removed;
        wanted.moved_here = kind == event_kind::moved_to;
        wanted.closed_write = kind == event_kind::closed_write;
        CHECK(w.delivered() == hints_t{wanted});
    }
    w.give(a, event_kind::modified, "f");
    CHECK(w.delivered() == hints_t{name("a/f", true)});
    const auto root = w.add("", "");
    w.give(root, event_kind::created, "f");
    CHECK(w.delivered() == hints_t{name("f")});
}

TEST_CASE("each event of a directory itself causes a hint for the directory") {
    world w;
    w.start();
    const auto a = w.add("a", "a");
    for (const auto kind :
         {event_kind::attributes, event_kind::self_moved, event_kind::self_removed, event_kind::ignored}) {
        w.give(a, kind);
        CHECK(w.delivered() == hints_t{inside("a")});
    }
}

TEST_CASE("events of one path in a batch are merged into one hint") {
    world w;
    w.start();
    const auto a = w.add("a", "a");
    for (const auto kind : {event_kind::created, event_kind::modified, event_kind::modified, event_kind::closed_write})
        w.give(a, kind, "f");
    hint saved = closed(name("a/f"));
    saved.written = true;
    CHECK(w.delivered() == hints_t{saved});
    for (const auto kind : {event_kind::closed_write, event_kind::modified}) w.give(a, kind, "f");
    CHECK(w.delivered() == hints_t{closed(name("a/f", true))});
}

TEST_CASE("the hint of a rename names the former path, also if the two events are read apart") {
    world w;
    w.start();
    const auto a = w.add("a", "a");
    const auto b = w.add("b", "b");
    w.kernel.give({a, event_kind::moved_from, false, 7, "f"});
    CHECK(w.delivered().at(0).came_from.empty());
    w.kernel.give({b, event_kind::moved_to, false, 7, "g"});
    CHECK(w.delivered().at(0).came_from == std::vector<std::string>{"a/f"});
    w.kernel.give({b, event_kind::moved_to, false, 8, "h"});
    CHECK(w.delivered().at(0).came_from.empty());
}

TEST_CASE("the events of a burst are read together, and the first one after it at once") {
    world w;
    w.start();
    const auto a = w.add("a", "a");
    const auto create = [&](int number) {
        w.give(a, event_kind::created, std::to_string(number));
        w.kernel.deliver();
    };
    int reads = 0;
    w.told = [&] { ++reads; };
    for (int number = 0; number < 100; ++number) create(number);
    w.rt.advance(std::chrono::milliseconds(5));
    CHECK(w.hints.size() == 100);
    CHECK(reads < 20);
    w.rt.advance(std::chrono::milliseconds(5));
    create(100);
    CHECK(w.hints.size() == 101);
}

TEST_CASE("add() returns whether the directory is new at that path") {
    world w;
    w.start();
    CHECK(w.watch.add("a", w.open("a")));
    CHECK_FALSE(w.watch.add("a", w.open("a")));
    CHECK(w.watch.add("c", w.open("a")));
    CHECK(w.watch.add("a", w.open("a")));
}

TEST_CASE("a directory added again under another path reports the new path") {
    world w;
    w.start();
    const auto a = w.add("a", "a");
    REQUIRE(w.add("c", "a") == a);
    w.give(a, event_kind::created, "f");
    CHECK(w.delivered() == hints_t{name("c/f")});
    w.watch.remove("a");  // the watch has another path by now, so it stays
    CHECK(w.kernel.removed.empty());
    w.give(a, event_kind::created, "g");
    CHECK(w.delivered() == hints_t{name("c/g")});
}

TEST_CASE("a directory that is mounted at two paths reports its changes at both") {
    world w;
    w.start();
    w.add("", "");
    const auto a = w.add("a", "a");
    REQUIRE(w.add("c", "a") == a);  // as after mount --bind a c
    w.give(a, event_kind::created, "f");
    CHECK(w.delivered() == hints_t{name("a/f"), name("c/f")});
    SECTION("until one of them is removed, and the other is scanned") { w.watch.remove("c"); }
    SECTION("until another directory is at one of them, and the other is scanned") { w.add("c", "b"); }
    CHECK(w.kernel.removed == std::vector<watch_id>{a});
    CHECK(w.delivered() == hints_t{inside("a")});
}

TEST_CASE("a renamed directory reports its changes at its new path alone") {
    world w;
    w.start();
    w.add("", "");
    const auto a = w.add("a", "a");
    REQUIRE(w.fs.rename(w.root, "a", w.root, "c", rename_mode::no_replace));
    REQUIRE(w.add("c", "c") == a);
    w.give(a, event_kind::created, "f");
    CHECK(w.delivered() == hints_t{name("c/f")});
}

TEST_CASE("another directory at a known path replaces the old one") {
    world w;
    w.start();
    const auto old = w.add("a", "a");
    const auto fresh = w.add("a", "b");
    CHECK(w.kernel.removed == std::vector<watch_id>{old});
    w.give(old, event_kind::created, "stale");
    w.give(fresh, event_kind::created, "f");
    CHECK(w.delivered() == hints_t{name("a/f")});
}

TEST_CASE("removing a path ends only the watches at and below it") {
    world w;
    w.start();
    const std::vector<std::string> spare{"d1", "d2", "d3"};
    for (const auto& d : spare) REQUIRE(w.fs.make_directory(w.root, d, 0755));
    const auto a = w.add("a", "a");
    const auto below = w.add("a/x", spare[0]);
    const auto deeper = w.add("a/x/y", spare[1]);
    const auto beside = w.add("a-b", spare[2]);
    w.watch.remove("a");
    CHECK(w.kernel.removed == std::vector<watch_id>{a, below, deeper});
    w.give(beside, event_kind::created, "f");
    CHECK(w.delivered() == hints_t{name("a-b/f")});
}

TEST_CASE("a watch that the kernel removed is forgotten, so its id can be reused") {
    world w;
    w.start();
    const auto a = w.add("a", "a");
    w.give(a, event_kind::ignored);
    CHECK(w.delivered() == hints_t{inside("a")});
    CHECK(w.watch.counters().watches == 0);
    w.give(a, event_kind::created, "f");
    CHECK(w.delivered().empty());
}

TEST_CASE("lost events and an unmounted root request a full scan") {
    world w;
    w.start();
    w.give(-1, event_kind::overflow);
    CHECK(w.delivered() == hints_t{everything});
    CHECK(w.watch.counters().overflows == 1);
    const auto a = w.add("a", "a");
    w.give(a, event_kind::unmounted);
    CHECK(w.delivered() == hints_t{everything});
}

TEST_CASE("a flush ends with its marker file, after all earlier hints") {
    world w;
    w.start();
    const auto a = w.add("a", "a");
    w.kernel.batch_max = 1;
    w.flush();
    CHECK(w.fs.list(w.open("marks")).value().empty());
    w.give(a, event_kind::created, "f");
    w.give(w.marks, event_kind::created, "mark-of-somebody-else");
    w.give(a, event_kind::created, "g");
    w.kernel.deliver();
    CHECK(w.flushed_after.empty());
    w.give(w.marks, event_kind::created, "mark-1");
    w.kernel.deliver();
    CHECK(w.flushed_after == std::vector<std::size_t>{2});
}

TEST_CASE("a flush whose marker event was lost requests a full scan") {
    world w;
    w.start();
    w.flush();
    SECTION("by an overflow") {
        w.give(-1, event_kind::overflow);
        w.kernel.deliver();
    }
    SECTION("in bounded time") { w.rt.advance(std::chrono::seconds(3)); }
    CHECK(w.flushed_after == std::vector<std::size_t>{1});
    CHECK(w.hints == hints_t{everything});
}

TEST_CASE("without free watches the watcher reports it once, polls and keeps its watches") {
    world w;
    w.start();
    const auto a = w.add("a", "a");
    w.kernel.watches_max = 2;
    w.add("b", "b");
    w.add("b", "b");
    CHECK(w.problems.empty());
    w.rt.run_until_idle();
    REQUIRE(w.problems.size() == 1);
    CHECK(w.problems[0].find("max_user_watches") != std::string::npos);
    CHECK(w.watch.counters().polling);
    w.give(a, event_kind::created, "f");
    CHECK(w.delivered() == hints_t{name("a/f")});
    w.rt.advance(std::chrono::seconds(20));
    CHECK(w.watch.counters().polls == 10);
    w.hints.clear();
    w.flush();
    w.give(w.marks, event_kind::created, "mark-1");
    w.kernel.deliver();
    CHECK(w.flushed_after == std::vector<std::size_t>{1});
    CHECK(w.hints == hints_t{everything});
}

TEST_CASE("a directory that cannot be watched is polled, and a removed one is scanned") {
    world w;
    w.start();
    SECTION("permission denied") {
        w.kernel.add_error = errc::permission_denied;
        CHECK_FALSE(w.watch.add("a", w.open("a")));
        w.rt.run_until_idle();
        CHECK(w.hints.empty());  // the next scan adds it again
        REQUIRE(w.problems.size() == 1);
        CHECK(w.problems[0].starts_with("cannot watch a "));
        CHECK(w.watch.counters().polling);
    }
    SECTION("already removed") {
        w.kernel.add_error = errc::not_found;
        CHECK_FALSE(w.watch.add("a", w.open("a")));
        w.rt.run_until_idle();
        CHECK(w.hints == hints_t{inside("a")});
        CHECK(w.problems.empty());
    }
}

TEST_CASE("on a network file system the watcher reports it once and polls") {
    /// Reports all directories as shared.
    struct network_file_system : os::posix_file_system {
        std::string sharing(const directory&) const { return "NFS"; }
    };
    const auto choice = GENERATE(watcher_choice::automatic, watcher_choice::inotify);
    temporary_directory here;
    network_file_system fs;
    const auto root = fs.open_directory(here.path()).value();
    manual_runtime rt;
    fake_kernel_events<network_file_system> kernel{fs};
    selected_watcher<manual_runtime, network_file_system, fake_kernel_events<network_file_system>> watch(rt, fs, kernel,
                                                                                                         choice);
    std::vector<std::string> problems;
    std::size_t looks = 0;
    watcher_callbacks callbacks;
    callbacks.hints = [&](const std::vector<hint>& hints) {
        looks += static_cast<std::size_t>(std::ranges::count(hints, everything));
    };
    callbacks.problem = [&](std::string text) { problems.push_back(std::move(text)); };
    REQUIRE(watch.start(root, std::move(callbacks)));
    for (const char* path : {"", "a", "b"}) watch.add(path, root);
    rt.advance(std::chrono::seconds(20));
    REQUIRE(problems.size() == 1);
    CHECK(problems[0].starts_with("the directory is on a network or shared file system (NFS)"));
    const bool polls =
        choice == watcher_choice::automatic;  // with watcher_choice::inotify the watcher does not poll as well
    CHECK((problems[0].find("every few seconds") != std::string::npos));
    CHECK(looks == (polls ? 10 : 0));
}

TEST_CASE("broken kernel events are reported once, and the watcher polls") {
    world w;
    w.start();
    const auto a = w.add("a", "a");
    w.flush();
    w.give(a, event_kind::created, "f");
    w.give(-1, event_kind::broken);
    CHECK(w.delivered() == hints_t{name("a/f"), everything, everything});  // one for the lost events, one for the flush
    CHECK(w.flushed_after == std::vector<std::size_t>{3});
    REQUIRE(w.problems.size() == 1);
    CHECK(w.watch.counters().watches == 0);
    const auto last = w.kernel.last_watch();
    w.add("b", "b");
    w.watch.remove("a");
    CHECK(w.kernel.last_watch() == last);
    CHECK(w.kernel.removed.empty());
    w.rt.advance(std::chrono::seconds(20));
    CHECK(w.hints == hints_t(10, everything));
    w.flush();
    w.rt.run_until_idle();
    CHECK(w.flushed_after == std::vector<std::size_t>{3, 11});
    CHECK(w.problems.size() == 1);
}

TEST_CASE("without kernel events the automatic watcher polls, and the inotify watcher fails to start") {
    SECTION("automatic") {
        world w;
        w.kernel.start_error = errc::instance_limit;
        REQUIRE(w.try_start());
        w.rt.run_until_idle();
        REQUIRE(w.problems.size() == 1);
        CHECK(w.problems[0].find("polling") != std::string::npos);
        CHECK(w.problems[0].find("fs.inotify.max_user_instances") != std::string::npos);
        CHECK(w.problems[0].find("max_user_watches") == std::string::npos);
        w.rt.advance(std::chrono::seconds(3));
        CHECK(w.hints == hints_t(3, everything));
        w.flush();
        w.rt.run_until_idle();
        CHECK(w.flushed_after == std::vector<std::size_t>{4});
    }
    SECTION("inotify") {
        world w{watcher_choice::inotify};
        w.kernel.start_error = errc::instance_limit;
        CHECK(w.try_start().error() == errc::instance_limit);
    }
}

TEST_CASE("a stopped watcher gives no hints") {
    world w;
    w.start();
    const auto a = w.add("a", "a");
    w.flush();
    w.give(a, event_kind::created, "f");
    w.watch.stop();
    w.kernel.deliver();
    w.rt.advance(std::chrono::seconds(10));
    CHECK(w.hints.empty());
    CHECK(w.flushed_after.empty());
}

TEST_CASE("a watcher that is stopped at once reports no problem") {
    world w;
    w.kernel.start_error = errc::watch_limit;
    REQUIRE(w.try_start());
    w.watch.stop();
    w.rt.advance(std::chrono::seconds(10));
    CHECK(w.problems.empty());
    CHECK(w.hints.empty());
}

TEST_CASE("a watcher stopped in its own callback gives no more hints") {
    world w;
    w.start();
    w.told = [&w] { w.watch.stop(); };
    SECTION("by an event") {
        w.give(w.add("a", "a"), event_kind::created, "f");
        w.flush();
        w.kernel.deliver();
    }
    SECTION("by a flush whose marker event was lost") {
        w.flush();
        w.rt.advance(std::chrono::seconds(3));
    }
    SECTION("by a poll, without free watches") {
        w.kernel.watches_max = 1;
        w.add("b", "b");
        w.rt.advance(std::chrono::seconds(3));
    }
    REQUIRE(w.hints.size() == 1);
    CHECK(w.rt.next_timer() == never);
    w.rt.advance(std::chrono::seconds(10));
    CHECK(w.hints.size() == 1);
    CHECK(w.flushed_after.empty());
}

namespace {

struct linked_world : world {
    explicit linked_world(watcher_choice choice = watcher_choice::automatic) : world(choice) {
        for (const char* name : {"f", "g"}) REQUIRE(bool(fs.open_file(root, name, open_mode::create_new, 0644)));
        start();
    }
    file_watch add_file(const std::string& path, const std::string& name) {
        return watch.add_file(path, root, name, fs.status_at(root, name)->inode);
    }
};

hint by_file(std::string path, bool open = false) {
    hint h = name(std::move(path), open);
    h.by_file = true;
    return h;
}

}  // namespace

TEST_CASE("the watch of a file gives one hint for each of its paths") {
    linked_world w;
    CHECK(w.add_file("f", "f") == file_watch::added);
    const auto file = w.kernel.last_watch();
    CHECK(w.add_file("f", "f") == file_watch::known);
    CHECK(w.add_file("a/same", "f") == file_watch::added);
    w.give(file, event_kind::modified);
    w.give(file, event_kind::ignored);
    CHECK(w.delivered() == hints_t{by_file("a/same", true), by_file("f", true)});
    CHECK(w.add_file("f", "f") == file_watch::added);
}

TEST_CASE("a path with a new file can be watched again") {
    linked_world w;
    CHECK(w.add_file("f", "f") == file_watch::added);
    const auto before = w.kernel.last_watch();
    CHECK(w.add_file("f", "g") == file_watch::added);
    w.give(before, event_kind::closed_write);
    CHECK(w.delivered().empty());
    w.give(w.kernel.last_watch(), event_kind::closed_write);
    CHECK(w.delivered() == hints_t{closed(by_file("f"))});
}

TEST_CASE("after lost events, watched files are scanned and added again") {
    linked_world w;
    CHECK(w.add_file("f", "f") == file_watch::added);
    w.give(-1, event_kind::overflow);
    CHECK(w.delivered() == hints_t{by_file("f"), everything});
    CHECK(w.add_file("f", "f") == file_watch::added);
}

TEST_CASE("without free watches, file watches are released for directories") {
    linked_world w;
    CHECK(w.add_file("f", "f") == file_watch::added);
    w.kernel.watches_max = 2;
    CHECK(w.watch.add("a", w.open("a")));
    CHECK(w.delivered() == hints_t{by_file("f")});
    CHECK(w.add_file("f", "f") == file_watch::refused);
    CHECK(w.problems.empty());
    CHECK_FALSE(w.watch.counters().polling);
}

TEST_CASE("a polling watcher does not watch files") {
    linked_world w(watcher_choice::polling);
    CHECK(w.add_file("f", "f") == file_watch::refused);
}
