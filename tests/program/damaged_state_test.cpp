// A part of a stopped node's state is damaged, or older than the rest. The remedy that the node names must work.
#include <tests/program/open_machine.hpp>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

void damage_file(const fs::path& file) { std::fstream(file).put('?'); }

/// Leaves the node stopped, with a log from before it wrote "file".
void restore_older_log(machine& m) {
    const fs::path log = m.states().at(0) / "wal", backup = m.home / "backup";
    m.barrier();
    m.stop();
    fs::copy(log, backup);
    m.start();
    m.write("file", "x");
    m.barrier();
    m.stop();
    fs::copy(backup, log, fs::copy_options::overwrite_existing | fs::copy_options::recursive);
}

}  // namespace

TEST_CASE("a node whose journal is ahead of its log does not vote until it is promoted") {
    three_machines c;
    restore_older_log(c.three);
    c.three.start();
    REQUIRE(mentions(c.three.node->said(), "has lost entries"));
    CHECK(mentions(c.three.node->said(), "lockstep member promote"));
    c.three.barrier();
    c.three.ask({"member", "promote", "3"});
    c.three.stop();
    c.three.start();
    c.one.stop();
    c.three.barrier();
    CHECK(text_of(c.three.dir / "file") == "x");
}

TEST_CASE("the only node keeps its files when a part of its state is lost") {
    scratch s;
    machine one(s, "one");
    one.found();
    restore_older_log(one);
    check_refused(one.command({"recover", one.dir}), {"has lost entries", "lockstep leave"});
    check_refused(one.command({"run", one.dir}), {"has lost entries", "lockstep leave"});
    for (const char* name : {"snapshot", "diverged", "key", "identity"}) {  // a start reads the last one first
        std::ofstream(one.states().at(0) / name) << "damaged";
        check_refused(one.command({"run", one.dir}), {name, "backup", "lockstep leave"});
    }
    one.ask({"leave", one.dir});
    for (int start = 0; start < 2; ++start) {
        one.found();
        one.barrier();
        one.stop();
    }
    CHECK(text_of(one.dir / "file") == "x");
}

TEST_CASE("founder and newcomer go on without their damaged lists of members") {
    scratch s;
    machine one(s, "one"), two(s, "two");
    one.found();
    const std::string invitation = one.invitation();
    two.join(invitation);
    two.barrier();
    for (machine* m : {&two, &one}) {
        m->stop();
        damage_file(m->states().at(0) / "members");
        check_refused(m->command({"run", m->dir}), {"members", "Remove that file"});
        fs::remove(m->states().at(0) / "members");
    }
    two.join(invitation);
    two.ask({"members"});
    one.found();
    two.write("file", "x");
    two.barrier_for_all();
    CHECK(text_of(one.dir / "file") == "x");
}

TEST_CASE("a node that was once open does not start without its list of keys") {
    scratch s;
    open_machine one(s, 1), two(s, 2);
    one.start_with({&two});
    two.start_with({&one});
    one.barrier();
    one.ask({"secure"});
    one.barrier();
    one.stop();
    damage_file(one.dir / ".lockstep/members");
    check_refused(one.command({"run", one.dir, "--listen", one.listen}), {"members", "backup"});
    std::filesystem::remove(one.dir / ".lockstep/members");
    check_refused(one.command({"run", one.dir, "--id", "1", "--listen", one.listen, "--peer", two.as_peer()}),
                  {"members is missing", "backup"});
}

TEST_CASE("a founder that has not met its peers does not start without them") {
    scratch s;
    open_machine one(s, 1), two(s, 2);
    one.start_with({&two});
    one.stop();
    check_refused(one.command({"run", one.dir, "--id", "1", "--listen", one.listen}), {"--peer", "peer-addresses"});
    fs::remove(one.dir / ".lockstep/peer-addresses");
    one.start_with({});
    one.barrier();
}
