// The output of `lockstep run`, in a process of its own whose standard output is a pipe that the test reads late.
#include <examples/lockstep/run/run_log.hpp>

#include <tests/catch.hpp>

#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <string>

TEST_CASE("lines that nobody reads in time are dropped, oldest first, and counted") {
    constexpr int lines = 5000;
    std::array<int, 2> output{}, finished{};
    REQUIRE(::pipe(output.data()) == 0);
    REQUIRE(::pipe(finished.data()) == 0);
    const pid_t child = ::fork();
    REQUIRE(child >= 0);
    if (child == 0) {
        ::dup2(output[1], STDOUT_FILENO);
        for (const int fd : {output[0], output[1], finished[0]}) ::close(fd);
        program::run_log log("node 1", "info");
        for (int i = 1; i <= lines; ++i) log.lines().info("line {} {}", i, std::string(200, '.'));
        (void)!::write(finished[1], "", 1);
        std::_Exit(log.end(7));
    }
    ::close(output[1]);
    ::close(finished[1]);
    char byte = 1;
    REQUIRE(::read(finished[0], &byte, 1) == 1);  // the child logged all lines without a reader
    std::string text(4096, ' '), all;
    for (ssize_t got = 0; (got = ::read(output[0], text.data(), text.size())) > 0;)
        all.append(text, 0, static_cast<std::size_t>(got));
    int status = 0;
    REQUIRE(::waitpid(child, &status, 0) == child);
    CHECK(WEXITSTATUS(status) == 7);
    for (const int fd : {output[0], finished[0]}) ::close(fd);

    CHECK(all.find("line " + std::to_string(lines) + " ") != std::string::npos);
    std::size_t missing = 0, written = 0;
    const std::string gap = " lines are missing here";
    for (auto at = all.find(gap); at != std::string::npos; at = all.find(gap, at + 1))
        missing += std::stoul(all.substr(all.rfind(' ', at - 1) + 1));
    for (auto at = all.find(": line "); at != std::string::npos; at = all.find(": line ", at + 1)) ++written;
    CHECK(missing > 0);
    CHECK(missing + written == lines);
}
