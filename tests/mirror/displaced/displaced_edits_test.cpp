// Files that a peer's version replaces while programs have them open, when the kernel cannot report that they are open.
#include <tests/catch.hpp>
#include <tests/mirror/mirror_world.hpp>

#include <fcntl.h>
#include <unistd.h>

#include <string_view>

using sync_test::world;
namespace native = std::filesystem;

namespace {

/// A program that has a file open and appends to it.
class program {
public:
    explicit program(const native::path& path) : fd_(::open(path.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC)) {
        REQUIRE(fd_ >= 0);
    }
    program(const program&) = delete;
    program& operator=(const program&) = delete;
    ~program() { close(); }
    void append(std::string_view text) {
        REQUIRE(::write(fd_, text.data(), text.size()) == static_cast<ssize_t>(text.size()));
    }
    void close() {
        if (fd_ >= 0) ::close(fd_);
        fd_ = -1;
    }

private:
    int fd_;
};

lockstep::mirror_status status(world& w, std::size_t i) {
    lockstep::mirror_status all;
    w[i].sync->fill(all);
    return all;
}

/// The contents of all files of a node.
std::set<std::string> texts(world& w, std::size_t i) {
    std::set<std::string> all;
    for (const auto& item : native::directory_iterator(w[i].root))
        if (item.is_regular_file()) all.insert(w.read(i, item.path().filename()));
    return all;
}

/// Replicates the edits of node 1 to the disk of node 2.
void bring(world& w) {
    w.look(1);
    w.deliver(1);
    w.deliver(2);
}

/// Flushes the edits of node `i` as a barrier does, and waits until they are decided.
void flush(world& w, std::size_t i) {
    bool passed = false;
    w[i].sync->flush([&] { passed = true; });
    for (int round = 0; round < 200 && !passed; ++round) {
        w.runtime().run_until_idle();
        w.deliver(i);
        w.runtime().advance(std::chrono::milliseconds(100));
    }
    REQUIRE(passed);
}

/// The number of lines in which node 2 has reported that its kept files are at their limit.
std::ptrdiff_t limit_reports(world& w) {
    return std::ranges::count_if(w[2].reports, [](const std::string& s) { return s.find("CAP_LEASE") != s.npos; });
}

using texts_type = std::set<std::string>;

}  // namespace

TEST_CASE("a write to a displaced file is an edit, even if the kernel cannot report that the file is open") {
    world w(2);
    w.disk().refuse_leases(true);
    w.write(1, "f", "base");
    w.settle();
    program editor(w.path(2, "f"));
    SECTION("of a file that a peer edited") {
        w.write(1, "f", "newer");
        bring(w);
        CHECK(w.read(2, "f") == "newer");
        editor.append(", one");
        flush(w, 2);
        w.settle();
        CHECK(texts(w, 1) == texts_type{"newer", "base, one"});
        // Further writes update the conflict copy, and create no second one.
        editor.append(", two");
        flush(w, 2);
        w.settle();
        editor.append(", three");
        editor.close();
        flush(w, 2);
        w.settle();
        CHECK(texts(w, 1) == texts_type{"newer", "base, one, two, three"});
    }
    SECTION("of a file that a peer removed") {
        native::remove(w.path(1, "f"));
        w.settle();
        CHECK_FALSE(native::exists(w.path(2, "f")));
        editor.append(", one");
        flush(w, 2);
        w.settle();
        CHECK(w.read(1, "f") == "base, one");
        editor.append(", two");
        flush(w, 2);
        w.settle();
        CHECK(w.read(1, "f") == "base, one, two");
        CHECK(texts(w, 1).size() == 1);
    }
    SECTION("in a later run of the node") {
        w.write(1, "f", "newer");
        bring(w);
        w.restart(2);
        w.restart(2);
        editor.append(", one");
        w.restart(2);
        flush(w, 2);
        w.settle();
        CHECK(texts(w, 1) == texts_type{"newer", "base, one"});
    }
    SECTION("without a barrier, in a bounded time") {
        w.write(1, "f", "newer");
        bring(w);
        w.pass_seconds(100);
        editor.append(", one");
        w.pass_seconds(35);
        w.settle();
        CHECK(texts(w, 1) == texts_type{"newer", "base, one"});
    }
    CHECK(w.same());
}

TEST_CASE("continuous writes to a replaced file cause few commands and one conflict copy") {
    world w(2);
    w.disk().refuse_leases(true);
    w.write(1, "f", "base\n");
    w.settle();
    program log(w.path(2, "f"));
    w.write(1, "f", "newer");
    bring(w);
    const auto before = w.log().size();
    for (int line = 0; line < 300; ++line) {
        log.append("a line\n");
        w.runtime().advance(std::chrono::milliseconds(100));
        w.deliver(2);
    }
    flush(w, 2);
    w.settle();
    CHECK(w.log().size() - before <= 35);
    CHECK(texts(w, 1).size() == 2);
    CHECK(w.same());
}

TEST_CASE("unchanged kept files leave the node idle, and are deleted after a day") {
    world w(2);
    w.disk().refuse_leases(true);
    for (int i = 0; i < 300; ++i) w.write(1, "f" + std::to_string(i), "base");
    w.settle();
    for (int i = 0; i < 300; ++i) w.write(1, "f" + std::to_string(i), "newer");
    w.settle();
    CHECK(w[2].sync->idle());
    CHECK(status(w, 2).displaced == 0);
    CHECK(status(w, 2).kept_files == 300);
    CHECK(status(w, 2).kept_bytes > 0);
    flush(w, 2);
    w.pass_seconds(60);
    const auto calls = w.disk().calls();
    flush(w, 2);
    CHECK(w.disk().calls() - calls < 3300);  // a few for each of the files in the directory and in staging
    w.runtime().advance(std::chrono::hours(25));
    w.runtime().run_until_idle();
    CHECK(status(w, 2).kept_files == 0);
    CHECK(native::is_empty(w.path(2, ".lockstep/staging")));
    CHECK(w.same());
}

TEST_CASE("at their limit, kept files stop no other file, and those that hidden programs are likely to hold stay") {
    world w(2);
    w.disk().refuse_leases(true);
    w.disk().hide_open_files(true);
    w[2].options.kept_bytes_max = 3500;
    const auto text = [](char c) { return std::string(1000, c); };
    for (const char* name : {"log", "page", "removed"}) w.write(1, name, text(*name));
    w.settle();
    program logger(w.path(2, "log")), editor(w.path(2, "page"));
    w.write(1, "page", "newer");
    native::remove(w.path(1, "removed"));
    for (const char version : {'1', '2', '3', '4', '5'}) {
        w.write(1, "log", text(version));
        w.settle();
        CHECK(w.read(2, "log") == text(version));
        CHECK(status(w, 2).kept_bytes == 3000);
        if (version == '2') w.restart(2);
    }
    texts_type staged;
    for (const auto& item : native::directory_iterator(w.path(2, ".lockstep/staging")))
        staged.insert(w.read(2, ".lockstep/staging" / item.path().filename()));
    CHECK(staged == texts_type{text('l'), text('p'), text('4')});
    CHECK(limit_reports(w) == 2);  // once in each run
    logger.append(", one");
    editor.append(", two");
    flush(w, 2);
    w.settle();
    CHECK(texts(w, 1) == texts_type{text('5'), "newer", text('l') + ", one", text('p') + ", two"});
    CHECK(w.same());
}

TEST_CASE("a kept file that is listed as open stays beyond the limits of space and time") {
    world w(2);
    w.disk().refuse_leases(true);
    w[2].options.kept_bytes_max = GENERATE(0u, 1000u);
    for (const char* name : {"a", "b", "c"}) w.write(1, name, name);
    w.settle();
    program editor(w.path(2, "a")), viewer(w.path(2, "b"));
    for (const char* name : {"a", "b", "c"}) native::remove(w.path(1, name));
    w.settle();
    if (w[2].options.kept_bytes_max != 0) {
        w[2].options.kept_for = std::chrono::seconds(5);
        w.restart(2);
        w.pass_seconds(10);
    }
    CHECK(status(w, 2).kept_files == 2);
    viewer.close();
    w.pass_seconds(10);
    CHECK(status(w, 2).kept_files == 1);
    editor.append(", one");
    flush(w, 2);
    w.settle();
    CHECK(texts(w, 1) == texts_type{"a, one"});
}

TEST_CASE("a write to a replaced file edits its other hard link, and creates no conflict copy") {
    world w(2);
    w.disk().refuse_leases(true);
    w.write(2, "f", "base");
    native::create_hard_link(w.path(2, "f"), w.path(2, "g"));
    w.settle();
    program editor(w.path(2, "f"));
    w.write(1, "f", "newer");
    bring(w);
    editor.append(", one");
    flush(w, 2);
    w.settle();
    CHECK(w.read(1, "f") == "newer");
    CHECK(w.read(1, "g") == "base, one");
    CHECK(texts(w, 1).size() == 2);
    CHECK(w.same());
}

TEST_CASE("a late write to a displaced file brings its directories back with their last modes") {
    world w(2);
    w.disk().refuse_leases(true);
    native::create_directories(w.path(1, "a/b"));
    w.write(1, "a/b/log", "base");
    w.settle();
    program logger(w.path(2, "a/b/log"));
    w.write(1, "a/b/log", "newer");
    bring(w);
    const std::string closed = GENERATE("a", "a/b");
    native::permissions(w.path(1, closed), native::perms::owner_all);
    bring(w);
    native::remove_all(w.path(GENERATE(1u, 2u), "a"));
    w.settle();
    REQUIRE_FALSE(native::exists(w.path(1, "a")));

    logger.append(", a secret");
    logger.close();
    flush(w, 2);
    w.settle();
    CHECK(w.read(1, "a/b/log") == "base, a secret");
    CHECK(native::status(w.path(1, closed)).permissions() == native::perms::owner_all);
}
