// Tests members that are lost, silent, copied or rolled back, and the command `recover`.
#include <tests/program/open_machine.hpp>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

/// Copies a stopped node's state as a snapshot of the whole disk would: the identity file keeps its birth time.
void take_state_snapshot(const machine& m) {
    const fs::path state = m.states().at(0), snapshot = m.home / "snapshot";
    fs::remove(state / "admin.sock");
    fs::copy(state, snapshot, fs::copy_options::recursive);
    fs::remove(snapshot / "identity");
    fs::create_hard_link(state / "identity", snapshot / "identity");
}

void roll_state_back(const machine& m) {
    const fs::path state = m.states().at(0);
    fs::remove_all(state);
    fs::rename(m.home / "snapshot", state);
}

}  // namespace

TEST_CASE("a recovered learner keeps its history, and its old invitation does not lead it back") {
    scratch s;
    machine one(s, "one"), two(s, "two");
    one.found();
    const std::string invitation = one.invitation();
    two.join(invitation);
    two.write("file", "x");
    two.barrier();
    fs::remove(two.dir / "file");
    two.barrier();
    check_refused(two.command({"recover", two.dir}), {"stop it first"});
    two.stop();
    check_refused(two.command({"recover", two.dir}), {"alive", "--force"});
    CHECK(mentions(two.ask({"recover", two.dir, "--force"}), "may be missing"));

    for (const char* name : {"a", "b", "c"}) {
        one.write(name, "x");
        one.barrier();
    }
    one.ask({"member", "demote", "2"});  // the former cluster's configuration is the newer one
    two.join(invitation);
    two.barrier();
    two.ask({"restore", "file"});
    two.barrier();
    CHECK(two.ask({"status"}).starts_with("In sync: the only node holds 1 file"));
}

TEST_CASE("only the survivor with the newest log of an open cluster is recovered") {
    scratch s;
    open_machine one(s, 1), two(s, 2), three(s, 3);
    one.start_with({&two, &three});
    two.start_with({&one, &three});
    three.start_with({&one, &two});
    one.barrier_for_all();
    three.stop();
    two.write("file", "x");
    two.barrier();
    one.node->end(SIGKILL);
    check_refused(three.command({"recover", three.dir}), {"node 2 has a newer log"});

    two.stop();
    three.start_with({&one, &two});
    check_refused(two.command({"recover", two.dir}), {"lacks only this node"});
    three.stop();
    two.ask({"recover", two.dir});
    three.start_with({&one, &two});
    two.start_with({&one, &three});
    two.barrier();
    CHECK(two.ask({"status"}).starts_with("In sync: the only node holds 1 file"));
}

TEST_CASE("the removal of a silent node warns, and the node names its unsent files") {
    three_machines c;
    c.three.write(".lockstepignore", "ignored\n");
    for (const char* name : {"untouched", "changed"}) c.three.write(name, "x");
    c.three.barrier();
    c.three.stop();
    for (const char* name : {"new", "changed", "ignored"}) c.three.write(name, "unsent");
    const outcome removed = c.one.command({"member", "remove", "3"}, c.one.dir);
    CHECK(removed.code == 0);
    CHECK(mentions(removed.err, "Edits that only this node has"));
    const outcome ended = c.three.command({"run", c.three.dir, "--listen", c.three.listen});
    for (const std::string name : {"new", "changed"}) CHECK(mentions(ended.out + ended.err, name + " has an edit"));
    for (const std::string name : {"untouched", "ignored"}) CHECK_FALSE(mentions(ended.out + ended.err, name + " has"));
    CHECK_FALSE(mentions(c.one.command({"member", "remove", "2"}, c.one.dir).err, "Edits"));
}

TEST_CASE("learners that do not reach each other stay learners, and members says why") {
    scratch s;
    machine one(s, "one"), two(s, "two"), three(s, "three");
    one.found();
    for (machine* m : {&two, &three})
        m->start({"--listen", m->listen, "--advertise", free_address(), "--join", one.invitation()});
    REQUIRE(within(seconds(60), [&] { return !mentions(one.ask({"members"}), "joining"); }));
    one.ask({"member", "promote", "2"});
    CHECK(one.shows("Node 3 does not reach node 2. A learner"));
    one.ask({"member", "promote", "3"});
    CHECK(mentions(one.ask({"members"}), "No voter may fail"));
}

TEST_CASE("a copy of a running node neither joins nor takes its place") {
    three_machines c;
    machine copy(c.s, "copy");
    c.three.stop();
    const fs::path state = copy.home / "copied";
    fs::copy(c.three.states().at(0), state, fs::copy_options::recursive);
    fs::copy(c.three.dir, copy.dir, fs::copy_options::recursive);
    c.three.found();
    for (const machine* m : {&c.one, &c.two}) REQUIRE(m->shows("1 voter may fail"));
    arguments start{"run", copy.dir, "--state", state, "--listen", copy.listen, "--join", c.one.invitation()};
    check_refused(copy.command(start), {"cannot join as a new member", "lockstep leave"});
    start.resize(start.size() - 2);
    check_refused(copy.command(start), {"node 3 is already running"});
    c.three.barrier_for_all();
    CHECK(c.one.shows("1 voter may fail"));
}

TEST_CASE("a voter that was rolled back elects nobody, catches up, and votes after a promotion") {
    three_machines c;
    c.three.barrier();
    c.three.stop();
    take_state_snapshot(c.three);
    c.three.found();
    c.three.barrier_for_all();
    c.two.stop();
    c.three.write("file", "x");
    c.three.barrier();
    for (machine* m : {&c.one, &c.three}) m->node->end(SIGKILL);
    roll_state_back(c.three);
    for (machine* m : {&c.two, &c.three}) m->found();
    REQUIRE(c.two.shows("lost its vote"));
    c.one.found();
    c.one.ask({"member", "promote", "3"});
    c.three.barrier_for_all();
    CHECK(text_of(c.two.dir / "file") == "x");
    CHECK(tree_of(c.three.dir).size() == 1);
}

TEST_CASE("a node that leaves and joins again still withholds its private files") {
    scratch s;
    machine one(s, "one"), two(s, "two");
    fs::create_directory(one.dir / "app");
    one.write(".lockstepignore", "/app/password\n");
    one.found();
    one.barrier();
    two.join(one.invitation());
    two.barrier();
    two.write("app/password", "x");
    fs::rename(one.dir / "app", one.dir / "site");
    one.barrier_for_all();
    two.barrier();
    two.stop();
    one.ask({"member", "remove", "2"});
    CHECK(mentions(two.command({"leave", two.dir}).err, "withheld"));
    fs::remove_all(two.home / "state");
    two.merge(one.invitation());
    two.barrier_for_all();
    CHECK(fs::exists(two.dir / "site/password"));
    CHECK_FALSE(fs::exists(one.dir / "site/password"));
}
