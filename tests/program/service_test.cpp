// Tests what a service needs of `lockstep run`: the file of options, signals, exit statuses, and the guard against
// founding a second cluster.
#include <tests/program/machine.hpp>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

std::string options_file(const machine& m, const std::string& text) {
    const fs::path path = m.home / "node.conf";
    std::ofstream(path, std::ios::binary) << text;
    return path;
}

void await_serving(const machine& m) {
    within(seconds(60), [&] { return m.node->has_ended() || mentions(m.node->said(), "serving "); });
    if (m.node->has_ended()) FAIL(m.node->wait().err);
}

}  // namespace

TEST_CASE("a file of options may have a byte-order mark, CRLF, quotes, blanks and comments") {
    scratch s;
    machine m(s, "a home");
    const std::string admin = free_address();
    const std::string file =
        options_file(m, "\xEF\xBB\xBF# a node\r\n\r\n  dir = \"~/shared\"  # quoted\r\n--listen=" + m.listen +
                            "\r\n\tadmin\t'" + admin +
                            "' \r\nadmin-host a.example\r\n"
                            "admin-host = b.example # again\r\ninsecure = No\r\nstate = ~/my#state");
    m.wrapper = {"env", "HOME=" + m.home.string()};
    m.node = m.spawn({"run", "--config", file, "--log-level", "debug"});
    await_serving(m);
    CHECK(mentions(m.node->said(), "serving " + m.dir.string() + ": listening for other nodes on " + m.listen +
                                       ", for admin requests on " + admin));
    CHECK(fs::exists(m.home / "my#state/identity"));
}

TEST_CASE("a mistake in a file of options is refused with its line") {
    scratch s;
    machine m(s);
    for (const auto& [line, words] : std::map<std::string, std::string>{{"lisen = :1", "unknown option lisen"},
                                                                        {"config = /x", "unknown option config"},
                                                                        {"= 1", "expected an option"},
                                                                        {"listen", "no value"},
                                                                        {"insecure =", "no value"},
                                                                        {"insecure = perhaps", "true or false"},
                                                                        {"listen = \":1", "quote"},
                                                                        {"listen = ':1' id = 2", "one option a line"},
                                                                        {"listen = nonsense", "HOST:PORT"},
                                                                        {"admin-group = -1", "number of a group"},
                                                                        {"state = relative", "begins with /"},
                                                                        {"state-moved", "one start"},
                                                                        {"dir = /other", "twice"},
                                                                        {"watcher = polling", "command line"}}) {
        const std::string file = options_file(m, "dir = " + m.dir.string() + "\r\n\r\n" + line + "\n");
        const outcome ended = m.command({"run", "--config", file, "--watcher", "auto"});
        check_refused(ended, {file + ":3: ", words});
        CHECK(ended.code == 2);
    }
    check_refused(m.command({"run", "--config", options_file(m, std::string("\xFF\xFE#\0", 4))}), {"UTF-16"});
    for (const char* file : {"missing", ".", "", "/dev/zero"})
        check_refused(m.command({"run", "--config", file}), {"--config"});
    CHECK(fs::is_empty(m.dir));
}

TEST_CASE("SIGHUP ends a node cleanly, except under nohup") {
    scratch s;
    machine m(s);
    m.wrapper = {"env", "--default-signal=HUP"};
    m.start();
    const outcome ended = m.node->end(SIGHUP);
    CHECK(ended.code == 0);
    CHECK(mentions(ended.out, "stopping"));

    m.wrapper = {"nohup"};
    m.start();
    m.node->signal(SIGHUP);
    m.barrier();
    CHECK(!mentions(m.node->said(), "stopping"));
}

TEST_CASE("a start ends with status 1 for an error that may pass, and with 3 for one that lasts") {
    scratch s;
    machine m(s);
    const taken_port taken;
    CHECK(m.command({"run", m.dir, "--listen", taken.address()}).code == 1);
    const std::string late = m.home / "not mounted yet";
    CHECK(m.command({"run", late}).code == 1);
    CHECK(m.command({"run", "--config", late}).code == 1);
    CHECK(m.command({"run", m.dir, "--join", "@" + late}).code == 1);
    m.start({"--id", "1", "--listen", m.listen});
    m.barrier();
    CHECK(m.command({"run", m.dir, "--id", "1", "--listen", free_address()}).code == 1);  // in use
    m.stop();
    CHECK(m.command({"run", m.dir, "--id", "2", "--listen", m.listen}).code == 3);
    CHECK(m.command({"run", m.dir}).code == 3);
}

TEST_CASE("with --found-on-request, a node founds one cluster for each request") {
    scratch s;
    machine m(s);
    const fs::path state = s.make("state");
    const arguments options{"--state", state, "--found-on-request"};
    const auto check_no_founding = [&] {
        const outcome ended = m.command({"run", m.dir, "--state", state, "--found-on-request"});
        check_refused(ended, {"touch " + (state / "found").string()});
        CHECK(ended.code == 3);
        CHECK(fs::is_empty(state));
    };
    check_no_founding();
    std::ofstream(state / "found").close();
    m.start(options);
    CHECK(!fs::exists(state / "found"));
    CHECK(m.command({"barrier", "-C", state}).code == 0);
    m.stop();
    m.start(options);
    m.stop();

    for (const fs::path& wiped : {state, m.dir}) {
        fs::remove_all(wiped);
        fs::create_directory(wiped);
    }
    check_no_founding();
}
