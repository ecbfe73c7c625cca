// Tests how a cluster with keys is formed and changed with the program's commands.
#include <tests/program/handover.hpp>
#include <tests/program/machine.hpp>

using namespace program_test;
namespace fs = std::filesystem;

TEST_CASE("a node that ran alone invites once it has an address, and the newcomer's files are merged") {
    scratch s;
    machine one(s, "one"), two(s, "two");
    one.write("first", "1");
    one.write("both", "of one");
    one.start();
    one.barrier();
    check_refused(one.command({"invite", one.dir}), {"--listen"});
    one.stop();
    one.found();

    std::ofstream(two.home / "invitation") << one.ask({"invite"});
    two.write("second", "2");
    two.write("both", "of two");
    two.merge("@invitation");
    REQUIRE(within(seconds(60), [&] { return !mentions(two.ask({"members"}), "joining"); }));
    two.barrier();
    one.barrier();
    CHECK(tree_of(one.dir) == tree_of(two.dir));
    CHECK(tree_of(one.dir).size() == 4);
    CHECK(text_of(two.dir / "both") == "of one");
    const std::string settled = "node 2 (learner): in sync\n\nLinks are encrypted.";
    CHECK(within(seconds(60), [&] { return mentions(one.ask({"status"}), settled); }));
    CHECK(within(seconds(60), [&] { return mentions(two.node->said(), "node 2 info: the first copy is complete"); }));

    two.stop();
    two.join("@invitation");  // the option may stay
    two.barrier();
}

TEST_CASE("a join that cannot work gets one line that says why") {
    scratch s;
    machine one(s, "one"), two(s, "two"), three(s, "three");
    one.found();
    const auto join = [&](const std::string& invitation) {
        return three.command({"run", three.dir, "--listen", three.listen, "--join", invitation});
    };
    const std::string used = one.invitation();
    two.join(used);
    check_refused(join(used), {"--join", "used"});
    std::string wrong = one.invitation();
    wrong[wrong.size() - 5] = wrong[wrong.size() - 5] == '2' ? '3' : '2';
    check_refused(join(wrong), {"--join"});
    for (const char* text : {"", "nonsense", "@missing", "@/dev/null", "@."}) check_refused(join(text), {"--join"});
    const std::string anywhere = wildcard_address();
    check_refused(three.command({"run", three.dir, "--listen", anywhere, "--join", one.invitation()}), {"--advertise"});
    check_refused(one.command({"invite", one.dir, "--replace", "9"}), {"9"});
    three.join(one.invitation());
    CHECK(one.shows("1 voter may fail"));
}

TEST_CASE("the directory of another cluster joins only after leave") {
    scratch s;
    machine one(s, "one"), two(s, "two");
    one.found();
    two.found();
    two.write("file", "x");
    two.barrier();
    two.stop();
    const std::string invitation = one.invitation();
    check_refused(two.command({"run", two.dir, "--listen", two.listen, "--join", invitation}),
                  {"lockstep leave " + two.dir.string()});
    two.ask({"leave", two.dir});
    two.merge(invitation);
    CHECK(within(seconds(60), [&] { return text_of(one.dir / "file") == "x"; }));
}

TEST_CASE("the leadership moves by a command, and when the leader is stopped") {
    three_machines c;
    CHECK(c.three.ask({"transfer", "2"}) == "node 2 is the leader\n");
    CHECK(c.one.shows("2   leader"));
    check_refused(c.one.command({"transfer", "9"}, c.one.dir), {"9"});
    CHECK(c.one.ask({"transfer"}) != "node 2 is the leader\n");
    c.one.ask({"transfer", "1"});
    check_stop_hands_over(*c.one.node, 1);
    c.two.write("file", "x");
    c.two.barrier();
    CHECK(text_of(c.three.dir / "file") == "x");
}

TEST_CASE("a removed node ends and keeps its files, and joins again after leave") {
    three_machines c;
    c.three.write("file", "x");
    c.three.barrier();
    const machine& asked = GENERATE(false, true) ? c.three : c.two;
    CHECK(asked.ask({"member", "remove", "3"}) == "node 3 is removed\n");
    const std::vector<std::string> advice{"removed", "lockstep leave " + c.three.dir.string()};
    check_refused(c.three.node->wait(), advice);
    check_refused(c.three.command({"run", c.three.dir, "--listen", c.three.listen}), advice);
    CHECK(text_of(c.three.dir / "file") == "x");
    CHECK(c.one.ask({"member", "remove", "3"}) == "node 3 is removed\n");
    check_refused(c.one.command({"member", "remove", "9"}, c.one.dir), {"9"});

    c.three.ask({"leave", c.three.dir});
    c.three.merge(c.one.invitation());
    CHECK(c.one.shows("4   voter"));
}

TEST_CASE("a removal without a majority says what it waits for, and the survivor can found a new cluster") {
    three_machines c;
    c.one.write("file", "x");
    c.one.barrier();
    for (machine* m : {&c.two, &c.three}) m->node->end(SIGKILL);
    CHECK(c.one.shows("Too few voters are reachable"));
    check_refused(c.one.command({"member", "remove", "3", "--timeout", "1s"}, c.one.dir), {"the removal waits for"});
    c.one.stop();
    c.one.ask({"leave", c.one.dir});
    c.one.found();
    c.one.barrier();
    CHECK(c.one.ask({"status"}).starts_with("In sync: the only node holds 1 file"));
    check_refused(c.one.command({"member", "remove", "1"}, c.one.dir), {"voter"});
}

TEST_CASE("members whose addresses have all changed find each other through --peer") {
    scratch s;
    machine one(s, "one"), two(s, "two");
    one.found();
    two.join(one.invitation());
    two.barrier();
    for (machine* m : {&two, &one}) m->stop();
    for (machine* m : {&one, &two}) m->listen = free_address();
    one.found();
    two.start({"--listen", two.listen, "--peer", "1=" + one.listen});
    two.write("file", "x");
    two.barrier();
    CHECK(text_of(one.dir / "file") == "x");
}
