// Runs the commands of docs/operating/backups.md, as the page shows them, on a cluster with keys and default states.
#include <tests/program/machine.hpp>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

/// The blocks of shell commands on the page, in their order.
enum class recipe : std::uint8_t { back_up, restore, promote };

std::string commands_of(recipe wanted) {
    std::vector<std::string> blocks;
    std::istringstream page(text_of(LOCKSTEP_SOURCE_DIR "/docs/operating/backups.md"));
    for (std::string line; std::getline(page, line);) {
        if (line != "```sh") continue;
        blocks.emplace_back();
        while (std::getline(page, line) && line != "```") blocks.back() += line + "\n";
    }
    REQUIRE(blocks.size() == 3);
    return blocks[static_cast<std::size_t>(wanted)];
}

fs::path backup_of(const machine& m) { return m.host.path / "the backup"; }

/// Runs a recipe on the machine of node 1.
outcome attempt(const machine& m, recipe wanted) {
    const arguments variables{"env",
                              "dir=" + m.dir.string(),
                              "backup=" + backup_of(m).string(),
                              "id=1",
                              "XDG_STATE_HOME=" + (m.home / "state").string(),
                              "PATH=" + fs::path(m.program).parent_path().string() + ":/usr/bin:/bin"};
    return process(m.host, {"-uc", commands_of(wanted)}, variables, "sh").wait(seconds(100));
}

void follow(const machine& m, recipe wanted) {
    const outcome done = attempt(m, wanted);
    INFO(commands_of(wanted) << done.err);
    REQUIRE(done.code == 0);
}

}  // namespace

TEST_CASE("a node that is restored as the manual says brings back no old file, and votes again") {
    const bool is_new_machine = GENERATE(false, true);
    CAPTURE(is_new_machine);
    three_machines c;
    for (const char* name : {"edited", "removed", "unchanged"}) c.one.write(name, "before the backup");
    c.one.barrier_for_all();
    c.one.stop();
    follow(c.one, recipe::back_up);
    c.one.start({"--listen", c.one.listen});

    for (const char* name : {"edited", "created"}) c.two.write(name, "after the backup");
    fs::remove(c.two.dir / "removed");
    c.two.barrier_for_all();
    const auto newest = tree_of(c.two.dir);

    c.one.stop();
    if (is_new_machine) fs::remove_all(c.one.home);
    follow(c.one, recipe::restore);
    CHECK(text_of(c.one.dir / "edited") == "before the backup");
    if (!is_new_machine) CHECK(tree_of(c.one.dir.string() + ".replaced/files") == newest);
    c.one.start({"--listen", c.one.listen});
    CHECK(within(seconds(60), [&] { return mentions(c.one.ask({"status", "--json"}), R"("state":"following")"); }));
    follow(c.one, recipe::promote);
    c.one.barrier_for_all();
    for (const machine* m : {&c.one, &c.two, &c.three}) CHECK(tree_of(m->dir) == newest);

    c.three.stop();  // edits need the vote of node 1 from here on
    c.one.write("last", "text");
    c.one.barrier();
    CHECK(within(seconds(60), [&] { return text_of(c.two.dir / "last") == "text"; }));
}

TEST_CASE("the commands of the manual neither overwrite a backup nor restore an interrupted one") {
    scratch s;
    machine one(s);
    one.found();
    one.barrier();
    one.stop();
    follow(one, recipe::back_up);
    one.write("newer", "text");
    CHECK(attempt(one, recipe::back_up).code != 0);
    REQUIRE(fs::remove(backup_of(one) / "taken-from"));
    CHECK(attempt(one, recipe::restore).code != 0);
    CHECK(text_of(one.dir / "newer") == "text");
}

TEST_CASE("the commands of the manual refuse a node that runs") {
    scratch s;
    machine one(s);
    one.found();
    one.barrier();
    CHECK(mentions(attempt(one, recipe::back_up).err, "not the directory of a stopped node"));
    one.stop();
    follow(one, recipe::back_up);
    one.start({"--listen", one.listen});
    one.write("newer", "text");
    one.barrier();
    CHECK(mentions(attempt(one, recipe::restore).err, "stop the node first"));
    CHECK(text_of(one.dir / "newer") == "text");
}
