// Tests `lockstep secure`, which gives an open cluster keys.
#include <tests/program/open_machine.hpp>

#include <lockstep/cluster/node/state/member_files.hpp>
#include <lockstep/os/posix_file_system.hpp>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

/// The hash that `status` shows as the node's own.
std::string own_key(const machine& m) {
    const std::string status = m.ask({"status"}), before = "This node's key is ";
    REQUIRE(mentions(status, before));
    const auto begin = status.find(before) + before.size();
    return status.substr(begin, status.find('.', begin) - begin);
}

}  // namespace

TEST_CASE("an open cluster gets keys under a writer, keeps its command lines, and then admits only invited nodes") {
    scratch s;
    open_machine one(s, 1), two(s, 2), three(s, 3);
    machine four(s, "node4");
    const auto start_all = [&] {
        one.start_with({&two, &three});
        two.start_with({&one, &three});
        three.start_with({&one, &two});
    };
    start_all();
    three.barrier();
    std::size_t written = 0;
    {
        const file_writer writing(one, written);
        three.node->end(SIGKILL);
        check_refused(one.command({"secure", "--admin", two.admin}), {"--token"});
        const auto securing = one.spawn({"secure", "--admin", two.admin, "--token", two.dir / ".lockstep/token"});
        CHECK(within(seconds(60), [&] { return mentions(securing->complained(), "waits for node 3 to answer"); }));
        CHECK(mentions(one.ask({"status"}), "Links are open"));

        three.start_with({&one, &two});
        const outcome secured = securing->wait(seconds(100));
        INFO(secured.err);
        REQUIRE(secured.code == 0);
        CHECK(one.ask({"secure"}) == secured.out);
        for (const open_machine* m : {&one, &two, &three})
            CHECK(mentions(secured.out, "node " + m->id + "  " + own_key(*m) + "\n"));
    }
    for (const open_machine* m : {&one, &two, &three}) m->node->end(SIGKILL);
    start_all();
    one.barrier();
    three.stop();
    three.start({"--listen", three.listen});
    four.join(two.invitation());
    CHECK(one.shows("4   learner  "));
    one.barrier_for_all();
    CHECK(tree_of(one.dir).size() == written);
    for (const fs::path& dir : {two.dir, three.dir, four.dir}) CHECK(tree_of(dir) == tree_of(one.dir));

    // Without keys, the old command line and an empty directory were enough to get all files.
    three.stop();
    fs::remove_all(three.dir);
    fs::create_directory(three.dir);
    three.start_with({&one, &two});
    CHECK(within(seconds(60), [&] { return mentions(three.node->said(), "accepts only encrypted connections"); }));
    CHECK(tree_of(three.dir).empty());
    check_refused(one.command({"member", "remove", "3", "--admin", one.admin}), {"Unix socket"});
    check_refused(one.command({"status", "--admin", one.admin}), {"--token"});
}

TEST_CASE("a key that its cluster does not use yet neither encrypts links nor allows a start without --id") {
    scratch s;
    open_machine one(s, 1), two(s, 2);
    one.start_with({});
    one.barrier();
    two.start_with({&one});
    one.ask({"member", "add", two.as_peer()});
    two.stop();
    lockstep::os::posix_file_system files;
    auto state = files.open_directory((two.dir / ".lockstep").string());
    REQUIRE(lockstep::write_key(files, *state, lockstep::private_key{{7}}, lockstep::key_purpose::securing));

    check_refused(two.command({"run", two.dir, "--listen", two.listen}), {"--id"});
    two.start_with({&one});
    two.barrier();
    CHECK(mentions(two.ask({"status"}), "Links are open"));
    CHECK(mentions(two.ask({"secure"}), "node 2  "));
    two.barrier();
}

TEST_CASE("a member that can only dial out follows its cluster to keys") {
    scratch s;
    open_machine one(s, 1), two(s, 2);
    const taken_port silent;
    one.start({"--id", "1", "--listen", one.listen, "--peer", "2=" + silent.address()});
    two.start_with({&one});
    two.barrier();
    one.ask({"secure"});
    two.write("file", "text");
    two.barrier();
    CHECK(text_of(one.dir / "file") == "text");
}

TEST_CASE("a node that listens on all addresses gets into the list of members at the address that the others dial") {
    scratch s;
    open_machine one(s, 1), two(s, 2);
    machine three(s, "node3");
    const std::string everywhere = wildcard_address();
    one.listen = one.listen.substr(0, one.listen.rfind(':')) + everywhere.substr(everywhere.rfind(':'));
    one.start({"--id", "1", "--listen", everywhere, "--insecure"});
    one.barrier();
    two.start_with({&one});
    one.ask({"member", "add", two.as_peer()});
    one.ask({"secure"});
    REQUIRE(one.shows(one.listen));
    three.join(one.invitation());
    three.barrier();
}
