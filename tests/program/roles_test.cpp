// Tests invitations with a role, and what the program's commands do on and about such members.
#include <tests/program/machine.hpp>

using namespace program_test;

namespace {

bool status_comes_to(const machine& m, const std::string& part, const arguments& options = {"status"}) {
    return within(seconds(60), [&] { return mentions(m.ask(options), part); });
}

void check_refusals(const machine& m, const std::vector<arguments>& commands, const std::string& why) {
    for (const arguments& command : commands) {
        INFO(command.front());
        const outcome got = m.command(command, m.dir);
        check_refused(got, {why});
        CHECK(got.code == 1);
    }
}

bool stores_text(const machine& m, const std::string& text) {
    for (const auto& item : std::filesystem::recursive_directory_iterator(m.home))
        if (item.is_regular_file() && mentions(text_of(item.path()), text)) return true;
    return false;
}

const std::vector<arguments> changing_commands{{"invite"},
                                               {"transfer"},
                                               {"member", "remove", "1"},
                                               {"accept-removals"},
                                               {"restore", "page"},
                                               {"history", "purge", "page"},
                                               {"resolve", "page", "--keep", "copy"},
                                               {"untrack", "page"},
                                               {"barrier", "--readers"}};

}  // namespace

TEST_CASE("a reader changes nothing in its cluster, and holds up only barriers for readers") {
    scratch s;
    machine origin(s, "origin"), laptop(s, "laptop"), web(s, "web");
    origin.found();
    CHECK(origin.command({"invite", origin.dir, "--reader", "--witness"}).code == 2);
    const std::string for_learner = origin.invitation({"--learner"});
    CHECK(web.command({"run", web.dir, "--reader", "--join", for_learner}).code == 3);
    laptop.join(for_learner);
    web.start({"--reader", "--join", laptop.invitation({"--reader"})});
    laptop.write("page", "text");
    laptop.ask({"barrier", "--all", "--readers"});
    CHECK(text_of(web.dir / "page") == "text");
    check_refusals(web, changing_commands, "this node is a reader");
    check_refusals(origin, {{"member", "promote", "3"}, {"transfer", "3"}}, "node 3 is a reader");

    web.stop();
    check_refusals(web, {{"recover", web.dir, "--force"}}, "this node is a reader");
    CHECK(status_comes_to(origin, "1 reader: 0 in sync, 1 away"));
    CHECK(status_comes_to(origin, "In sync: 2 of 2"));
    CHECK(laptop.command({"barrier", "--all"}, laptop.dir).err.empty());
    check_refusals(laptop, {{"barrier", "--all", "--readers", "--timeout", "2s"}}, "node 3");

    laptop.stop();
    CHECK(laptop.command({"run", laptop.dir, "--reader"}).code == 3);
    web.start();
    web.ask({"member", "remove", "3"});
    CHECK(web.node->wait().code == 3);
}

TEST_CASE("a witness stands in for a server, learns nothing of the files, and elects no stale server") {
    scratch s;
    machine one(s, "one"), two(s, "two"), witness(s, "witness");
    one.found();
    two.join(one.invitation());
    witness.write("own", "text");
    CHECK(mentions(two.ask({"invite", "--witness"}), " --merge --join "));
    witness.merge(two.invitation({"--witness"}));
    REQUIRE(one.shows("1 voter may fail"));
    check_refusals(one, {{"invite", "--witness"}, {"transfer", "3"}}, "witness");
    check_refusals(witness, changing_commands, "this node is a witness");
    check_refusals(witness, {{"barrier"}, {"log"}, {"show"}, {"cat", "page"}, {"why", "page"}, {"watch"}},
                   "this node is a witness");

    one.node->end(SIGKILL);
    two.write("confidential", "confidential");
    two.write("large", "confidential" + std::string(1 << 20, 'x'));
    two.barrier();
    CHECK(status_comes_to(two, "Edits are on one disk only"));

    two.node->end(SIGKILL);
    one.start({"--listen", one.listen});
    CHECK(one.command({"barrier", "--timeout", "3s"}, one.dir).code == 1);
    CHECK(status_comes_to(one, "edits wait for node 2"));

    two.start({"--listen", two.listen});
    two.barrier_for_all();
    CHECK(tree_of(one.dir).size() == 2);
    for (const machine* m : {&one, &two, &witness})
        CHECK(status_comes_to(*m, R"("on_one_disk":false)", {"status", "--json"}));
    for (machine* m : {&one, &witness}) m->stop();
    CHECK(stores_text(one, "confidential"));
    CHECK_FALSE(stores_text(witness, "confidential"));
    CHECK(text_of(witness.dir / "own") == "text");
}
