// The demonstration: its example works when it is pasted, its status line fits the terminal, and cleaning up is quiet.
#include <tests/program/process.hpp>

#include <sstream>

using namespace program_test;

namespace {

constexpr const char* scripts = LOCKSTEP_SOURCE_DIR "/examples/live_replication/";

/// Runs the demonstration's scripts with the test's own data directory and ports.
struct demonstration {
    demonstration() {
        // The ports are below the ephemeral range, and differ between test processes.
        const int first = 11'000 + ::getpid() % 2'000 * 8;
        settings = {"env", "LOCKSTEP_DEMO_PROGRAM=" LOCKSTEP_PROGRAM, "LOCKSTEP_DEMO_DATA=" + data.string(),
                    "LOCKSTEP_DEMO_RAFT_PORT=" + std::to_string(first),
                    "LOCKSTEP_DEMO_ADMIN_PORT=" + std::to_string(first + 4)};
    }
    ~demonstration() { clean_up(); }

    outcome clean_up() const {
        return process(host, {}, settings, scripts + std::string("cleanup_replication.sh")).wait();
    }

    scratch host;
    std::filesystem::path data = host.path / "my data";
    arguments settings;
};

/// The indented lines after the one that holds `title`.
std::string example_after(const std::string& text, const std::string& title) {
    REQUIRE(text.find(title) != std::string::npos);
    std::istringstream lines(text.substr(text.find(title)));
    std::string line, example;
    std::getline(lines, line);
    while (std::getline(lines, line) && line.starts_with("  ")) example += line.substr(0, line.find('\r')) + "\n";
    return example;
}

}  // namespace

TEST_CASE("the demonstration's example works when it is pasted, and cleaning up after a normal stop is quiet") {
    demonstration demo;
    process running(demo.host, {}, demo.settings, scripts + std::string("run_live_replication.sh"));
    INFO(running.said());
    REQUIRE(within(seconds(60), [&] { return running.said().find("Ctrl-C") != std::string::npos; }));
    const std::string example = example_after(running.said(), "Try it in another terminal");
    INFO(example);
    const outcome pasted = process(demo.host, {"-c", example}, {}, "bash").wait();
    CHECK(pasted.code == 0);
    CHECK(pasted.out == "hello\n");
    CHECK(pasted.err.empty());
    CHECK(std::filesystem::exists(demo.data / "state1/identity"));
    CHECK(example_after(running.said(), "open this page").find("/#ticket=") != std::string::npos);
    CHECK(running.end(SIGTERM).code == 0);
    const outcome cleaned = demo.clean_up();
    CHECK(cleaned.code == 0);
    CHECK(cleaned.err.empty());
    const std::string node = "Removed " + demo.data.string() + "/node";
    CHECK(cleaned.out == node + "1\n" + node + "2\n" + node + "3\n");
    CHECK_FALSE(std::filesystem::exists(demo.data));
}

TEST_CASE("the demonstration's status line fits a terminal of 80 columns") {
    demonstration demo;
    arguments on_terminal = demo.settings;
    on_terminal.insert(on_terminal.end(), {"script", "--quiet", "--flush", "--return", "/dev/null", "--command"});
    process running(demo.host, {}, on_terminal, scripts + std::string("run_live_replication.sh"));
    const std::string begin_of_line = "\r\x1b[K";
    REQUIRE(within(seconds(60), [&] { return running.said().find(begin_of_line) != std::string::npos; }));
    // The status line is longest when two nodes are down.
    for (const char* id : {"2", "3"}) {
        const int pid = std::stoi(text_of(demo.data / "run" / ("node" + std::string(id) + ".pid")));
        REQUIRE(pid > 1);
        ::kill(pid, SIGKILL);
    }
    REQUIRE(within(seconds(30), [&] { return running.said().find("so edits wait") != std::string::npos; }));
    std::string text = running.said();
    for (auto at = text.find(begin_of_line); at != text.npos; at = text.find(begin_of_line, at + 1)) {
        const auto begin = at + begin_of_line.size(), end = text.find_first_of("\r\n", begin);
        CHECK(std::min(end, text.size()) - begin < 80);
    }
    running.end(SIGTERM);
}
