// Tests the upgrade of a cluster with keys that a release has formed and used.
#include <tests/program/machine.hpp>
#include <tests/released/release.hpp>

#include <initializer_list>
#include <random>

using namespace released_test;

namespace {

/// A content of many chunks, which all differ.
std::string large_content() {
    constexpr std::size_t size_bytes = 12 << 20;
    std::mt19937_64 random(1);
    std::string text;
    while (text.size() < size_bytes) text += std::to_string(random());
    return text;
}

/// Stops these nodes, and starts them with the current program. On each, a file is saved while it is down.
void upgrade_together(std::initializer_list<machine*> machines) {
    for (machine* m : machines) m->stop();
    for (machine* m : machines) {
        m->write("saved on " + m->home.filename().string(), "text");
        m->program = LOCKSTEP_PROGRAM;
        m->start({"--listen", m->listen});
    }
    for (const machine* m : machines) m->barrier_for_all();
}

/// One by one, if the release allows that.
void upgrade(const release& from, std::initializer_list<machine*> machines) {
    if (from.version() < version_0_6) return upgrade_together(machines);
    for (machine* m : machines) upgrade_together({m});
}

}  // namespace

TEST_CASE("keys, changed members, ignore rules and the history survive an upgrade") {
    const std::string video = large_content();
    for (const release& from : releases(version_0_2)) {
        INFO(from.directory.string());
        three_machines c(from.program());
        c.one.write(".lockstepignore", "*.local\n");
        fs::create_directory(c.one.dir / "talk");
        c.one.write("talk/video", video);
        c.one.write("talk/notes", "text");
        c.one.barrier_for_all();
        c.one.write("before.local", "text");
        fs::remove_all(c.one.dir / "talk");
        c.one.barrier_for_all();

        c.two.node->end(SIGKILL);
        machine four(c.s, "four"), five(c.s, "five");
        four.program = from.program();
        four.join(c.one.invitation({"--replace", "2"}));
        REQUIRE(four.shows("1 voter may fail"));

        upgrade(from, {&c.one, &c.three, &four});

        c.one.write("after.local", "text");
        c.three.ask({"restore", "talk"});
        five.join(four.invitation());
        for (const machine* m : {&five, &c.one, &c.three}) m->barrier_for_all();
        for (const machine* m : {&c.three, &four, &five}) {
            std::vector<std::string> paths;
            for (const auto& file : tree_of(m->dir)) paths.push_back(file.first);
            CHECK(paths == std::vector<std::string>{".lockstepignore", "saved on four", "saved on one",
                                                    "saved on three", "talk", "talk/notes", "talk/video"});
            const bool is_video_whole = text_of(m->dir / "talk/video") == video;  // too large for Catch to print
            CHECK(is_video_whole);
        }
        CHECK(text_of(c.one.dir / "before.local") == "text");
    }
}

TEST_CASE("roles survive an upgrade") {
    for (const release& from : releases(version_0_3)) {
        INFO(from.directory.string());
        three_machines c(from.program());
        machine reader(c.s, "reader");
        reader.program = from.program();
        reader.start({"--reader", "--join", c.one.invitation({"--reader"})});
        reader.barrier();

        reader.stop();
        upgrade(from, {&c.one, &c.two, &c.three});
        reader.program = LOCKSTEP_PROGRAM;
        reader.start({"--reader"});
        reader.barrier();
        CHECK(text_of(reader.dir / "saved on three") == "text");
        CHECK(c.three.shows("reader"));
    }
}

TEST_CASE("a reader of the last release joins during a rolling upgrade") {
    for (const release& from : releases(version_0_6)) {
        INFO(from.directory.string());
        three_machines c(from.program());
        upgrade(from, {&c.one, &c.two});
        machine reader(c.s, "reader");
        reader.program = from.program();
        reader.start({"--reader", "--join", c.one.invitation({"--reader"})});
        reader.barrier();
        CHECK(text_of(reader.dir / "saved on two") == "text");
    }
}
