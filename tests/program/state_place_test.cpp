// Tests where `lockstep run DIR` keeps its state, and how it finds that state again.
#include <tests/program/machine.hpp>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

/// The hash of the node's key. It stays the same exactly as long as the state does.
std::string key_of(const machine& m) {
    m.barrier();
    const std::string members = m.ask({"members", "--json"});
    REQUIRE(mentions(members, R"("key":")"));
    return members.substr(members.find(R"("key":")") + 7, 32);
}

/// Runs a node with one file once, and returns the hash of its key.
std::string first_run(machine& m, const arguments& options = {}) {
    m.write("file", "x");
    m.start(options);
    std::string key = key_of(m);
    m.stop();
    return key;
}

void copy_all(const scratch& s, const fs::path& from, const fs::path& to) {
    REQUIRE(process(s, {"-a", from, to}, {}, "cp").wait().code == 0);
}

}  // namespace

TEST_CASE("the state is outside the directory and private, and only the first start prints its place") {
    scratch s;
    machine m(s);
    const std::string key = first_run(m);
    REQUIRE(m.states().size() == 1);
    const fs::path state = m.states()[0];
    CHECK(state.filename().string().starts_with("shared-"));
    for (const fs::path& path : {state, state.parent_path()})
        CHECK(fs::status(path).permissions() == fs::perms::owner_all);
    CHECK_FALSE(fs::exists(m.dir / ".lockstep/identity"));
    CHECK(mentions(m.node->said(), state));

    fs::create_directory_symlink(m.dir, m.home / "link");
    m.dir = m.home / "link";
    m.start();
    CHECK(key_of(m) == key);
    CHECK_FALSE(mentions(m.node->said(), state));
}

TEST_CASE("a renamed directory keeps its state, and a new one under the old name gets another") {
    scratch s;
    machine m(s);
    const std::string key = first_run(m);
    const fs::path old = std::exchange(m.dir, m.home / "renamed");
    fs::rename(old, m.dir);
    CHECK(first_run(m) == key);
    m.dir = old;
    fs::create_directory(old);
    CHECK(first_run(m) != key);
    CHECK(m.states().size() == 2);
}

TEST_CASE("an empty directory in the place of a replicated one founds no second cluster") {
    scratch s;
    machine m(s);
    first_run(m);
    fs::rename(m.dir, m.home / "unmounted");
    fs::create_directory(m.dir);
    check_refused(m.command({"run", m.dir}), {"mounted", "lockstep leave " + m.dir.string()});
    CHECK(m.states().size() == 1);
    m.ask({"leave", m.dir});
    m.start();
}

TEST_CASE("a copy of the directory neither takes nor moves the original's state") {
    scratch s;
    machine m(s);
    const std::string key = first_run(m);
    const fs::path original = m.dir, copy = m.home / "a copy";
    copy_all(s, original, copy);
    for (const char* command : {"run", "status"})
        check_refused(m.command({command, copy}),
                      {"is a copy of " + original.string(), "leave '" + copy.string() + "'"});
    m.ask({"leave", copy});
    m.dir = copy;
    CHECK(first_run(m) != key);
    m.dir = original;
    fs::remove_all(original / ".lockstep");
    CHECK(first_run(m) == key);
    fs::remove_all(original / ".lockstep");
    copy_all(s, copy / ".lockstep", original);
    CHECK(first_run(m) == key);
}

TEST_CASE("a directory whose state is gone is refused until it leaves") {
    scratch s;
    machine m(s);
    const arguments options = GENERATE(arguments{}, arguments{"--state", "volume"});
    const std::string key = first_run(m, options);
    const fs::path state = options.empty() ? m.states().at(0) : m.home / "volume";
    fs::remove_all(state);
    fs::create_directory(state);
    arguments again{"run", m.dir};
    again.insert(again.end(), options.begin(), options.end());
    check_refused(m.command(again), {"is missing from", "lockstep leave"});
    CHECK(m.command(again).code == 1);  // its disk may still be mounted
    CHECK(fs::is_empty(state));
    m.ask({"leave", m.dir});
    CHECK(first_run(m, options) != key);
    CHECK(text_of(m.dir / "file") == "x");
}

TEST_CASE("a directory remembers its --state, and refuses another or an --id") {
    scratch s;
    machine m(s);
    const std::string key = first_run(m, {"--state", "volume"});
    check_refused(m.command({"run", m.dir, "--state", "other"}), {"--state other", "volume"});
    CHECK(first_run(m) == key);
    CHECK(m.states().empty());

    machine n(s, "second");
    first_run(n);
    check_refused(n.command({"run", n.dir, "--id", "1", "--listen", n.listen}), {"without --id"});
}

TEST_CASE("leave moves every file of the node aside, and no file of its user") {
    scratch s;
    machine m(s);
    first_run(m, {"--state", "volume"});
    std::ofstream(m.home / "volume/notes") << "mine";
    m.ask({"leave", m.dir});
    const std::set<std::string> staying{"lock", "notes", ".gitignore"};
    for (const fs::path& place : {m.home / "volume", m.dir / ".lockstep"})
        for (const auto& item : fs::directory_iterator(place)) {
            const std::string name = item.path().filename();
            INFO(item.path());
            CHECK((staying.contains(name) || name.starts_with("left-")));
        }
    CHECK(text_of(m.home / "volume/notes") == "mine");
}

TEST_CASE("a directory that contains the default place needs --state, and stays untouched") {
    scratch s;
    machine m(s);
    check_refused(m.command({"run", m.home}), {"--state is required"});
    check_refused(m.command({"run", "missing"}), {"missing", "not found"});
    CHECK_FALSE(fs::exists(m.home / "state"));
}

TEST_CASE("a node of an open cluster does not start without its --id on an address that needs --insecure") {
    scratch s;
    machine m(s);
    m.start({"--id", "1", "--listen", m.listen});
    m.barrier();
    m.stop();
    check_refused(m.command({"run", m.dir, "--listen", wildcard_address()}), {"--id"});
    CHECK(m.states().empty());
}
