// Tests the upgrade of a cluster with keys that a release has formed and used.
#include <tests/program/machine.hpp>
#include <tests/released/release.hpp>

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

/// Restarts the node with the current program. A file is saved while it is down.
void upgrade(machine& m) {
    m.stop();
    m.write("saved on " + m.home.filename().string(), "text");
    m.program = LOCKSTEP_PROGRAM;
    m.start({"--listen", m.listen});
    m.barrier_for_all();
}

}  // namespace

TEST_CASE("keys, changed members, ignore rules and the history survive a rolling upgrade") {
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

        for (machine* m : {&c.one, &c.three, &four}) upgrade(*m);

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

TEST_CASE("the first invitation with a role waits for the upgrade of each reachable member") {
    for (const release& from : releases(version_0_2, version_0_3)) {
        INFO(from.directory.string());
        three_machines c(from.program());
        for (machine* m : {&c.one, &c.two}) upgrade(*m);
        check_refused(c.one.command({"invite", c.one.dir, "--reader"}), {"node 3 to be upgraded"});

        c.three.stop();
        machine reader(c.s, "reader");
        reader.start({"--reader", "--join", c.one.invitation({"--reader"})});
        c.three.start({"--listen", c.three.listen});
        CHECK(within(seconds(60), [&] { return mentions(c.one.ask({"status"}), "upgrade that node"); }));
        upgrade(c.three);
        reader.barrier();
        CHECK(text_of(reader.dir / "saved on three") == "text");

        machine late(c.s, "late");
        const std::string invitation = c.one.invitation();
        late.program = from.program();
        check_refused(late.command({"run", late.dir, "--listen", late.listen, "--join", invitation}), {"upgrade"});
        late.program = LOCKSTEP_PROGRAM;
        late.join(invitation);

        c.two.stop();
        c.two.program = from.program();
        CHECK(c.two.command({"run", c.two.dir, "--listen", c.two.listen}).code == 3);
    }
}

TEST_CASE("an invitation with a role does not wait for a release that has roles, and roles survive the upgrade") {
    for (const release& from : releases(version_0_3)) {
        INFO(from.directory.string());
        three_machines c(from.program());
        for (machine* m : {&c.one, &c.two}) upgrade(*m);
        machine reader(c.s, "reader");
        reader.program = from.program();
        reader.start({"--reader", "--join", c.one.invitation({"--reader"})});
        reader.barrier();
        CHECK(text_of(reader.dir / "saved on two") == "text");

        upgrade(c.three);
        reader.stop();
        c.three.write("late", "text");
        c.three.barrier();
        reader.program = LOCKSTEP_PROGRAM;
        reader.start({"--reader"});
        reader.barrier();
        CHECK(text_of(reader.dir / "late") == "text");
        CHECK(c.three.shows("reader"));
    }
}
