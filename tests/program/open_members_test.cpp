// Tests how the program's commands change the members of an open cluster.
#include <tests/program/open_machine.hpp>

using namespace program_test;
namespace fs = std::filesystem;

TEST_CASE("an open cluster adds, replaces, demotes and promotes members under a writer") {
    scratch s;
    open_machine one(s, 1), two(s, 2), three(s, 3), four(s, 4), five(s, 5);
    one.start_with({&two, &three});
    two.start_with({&one, &three});
    three.start_with({&one, &two});
    one.barrier();
    std::size_t written = 0;
    {
        const file_writer writing(one, written);

        four.start_with({&three});
        CHECK(four.has_state("waiting"));
        CHECK(within(seconds(60), [&] { return mentions(four.node->said(), "lockstep member add"); }));
        CHECK(within(seconds(60), [&] { return mentions(four.ask({"status"}), "lockstep member add"); }));
        CHECK(one.ask({"member", "add", four.as_peer(), "--admin", two.admin}) == "node 4 is a member\n");
        CHECK(four.shows("4   learner"));

        two.node->end(SIGKILL);
        const arguments replace{"member", "replace", "2", five.as_peer()};
        arguments impatient = replace;
        impatient.insert(impatient.end(), {"--timeout", "1900ms"});
        check_refused(one.command(impatient, one.dir), {"the replacement waits for"});
        five.start_with({&one, &four});
        CHECK(three.ask(replace) == "node 5 has replaced node 2\n");
        CHECK(mentions(three.ask({"members"}), "5   "));
        CHECK(!mentions(three.ask({"members"}), two.listen));

        CHECK(one.ask({"member", "promote", "4"}) == "node 4 is a voter\n");
        CHECK(one.ask({"member", "demote", "5"}) == "node 5 is a learner\n");
        CHECK(mentions(one.ask({"members"}), "5   learner"));

        three.stop();
        fs::remove_all(three.dir);
        fs::create_directory(three.dir);
        three.start_with({&one, &two});
        CHECK(three.has_state("following"));
        CHECK(within(seconds(60), [&] { return mentions(three.node->said(), "lockstep member promote"); }));
        CHECK(one.ask({"member", "promote", "3"}) == "node 3 is a voter\n");
        CHECK(three.has_state("ready"));

        four.stop();  // edits need the vote of node 3 from here on
        one.barrier();
        four.start_with({&three});
    }
    one.barrier_for_all();
    CHECK(tree_of(one.dir).size() == written);
    for (const machine* m : {&three, &four, &five}) CHECK(tree_of(m->dir) == tree_of(one.dir));
}

TEST_CASE("a change of members that cannot work gets one line that says why") {
    scratch s;
    open_machine one(s, 1);
    one.start_with({});
    one.barrier();
    const auto member = [&](arguments words) {
        words.insert(words.begin(), "member");
        return one.command(words, one.dir);
    };
    check_refused(one.command({"invite"}, one.dir), {"lockstep member add", "lockstep secure"});
    check_refused(member({"add"}), {"ID=HOST:PORT"});
    check_refused(member({"add", "2"}), {"ID=HOST:PORT"});
    check_refused(member({"replace", "2=" + free_address()}), {"OLD"});
    check_refused(member({"replace", "x", "2=" + free_address()}), {"x", "id"});
    check_refused(member({"replace", "9", "2=" + free_address()}), {"9"});
    check_refused(member({"add", "2=" + one.listen}), {"node 1"});
    check_refused(member({"add", "2=0.0.0.0:1"}), {"--insecure"});
    check_refused(member({"promote"}), {"ID"});
    check_refused(member({"promote", "9"}), {"9"});
    check_refused(member({"demote", "1"}), {"voter"});
    check_refused(member({"demote", "1", "2"}), {"unknown argument 2"});
}

TEST_CASE("a cluster with keys adds members only by invitation, and changes none through the admin port") {
    scratch s;
    machine one(s);
    const std::string admin = free_address();
    one.start({"--listen", one.listen, "--admin", admin});
    one.barrier();
    check_refused(one.command({"member", "add", "2=" + free_address()}, one.dir), {"lockstep invite"});
    check_refused(one.command({"member", "promote", "1", "--admin", admin}), {"socket"});
}
