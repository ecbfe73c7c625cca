// Runs the real program as a child process, either to completion or in the background.
#pragma once

#include <tests/catch.hpp>
#include <tests/free_address.hpp>

#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <sstream>
#include <string>
#include <vector>

extern char** environ;

namespace program_test {

using arguments = std::vector<std::string>;
using steady = std::chrono::steady_clock;
using std::chrono::milliseconds;
using std::chrono::seconds;

/// How long a test waits for something that normally takes a moment. It leaves room for a busy machine, and ends well
/// before the full scan, which would hide a missed event after 60 s.
inline constexpr seconds patience{30};

inline void pause(milliseconds time) { ::poll(nullptr, 0, static_cast<int>(time.count())); }

/// Polls until `f` returns true. Returns false after `time`. A slow `f` is polled less often.
inline bool within(milliseconds time, const std::function<bool()>& f) {
    const auto deadline = steady::now() + time;
    for (;;) {
        const auto began = steady::now();
        if (f()) return true;
        const auto now = steady::now();
        if (now > deadline) return false;
        pause(std::clamp(std::chrono::duration_cast<milliseconds>(4 * (now - began)), milliseconds(5),
                         milliseconds(100)));
    }
}

struct outcome {
    int code = -1;  ///< the exit status, or 128 + the number of the fatal signal
    std::string out;
    std::string err;
};

/// A temporary directory, which is removed with its contents.
struct scratch {
    scratch() {
        std::string name = (std::filesystem::temp_directory_path() / "lockstep-program-XXXXXX").string();
        REQUIRE(::mkdtemp(name.data()));
        path = name;
    }
    scratch(const scratch&) = delete;
    scratch& operator=(const scratch&) = delete;
    ~scratch() {
        std::error_code ignored;
        std::filesystem::remove_all(path, ignored);
    }
    std::string make(const std::string& name) const {
        std::filesystem::create_directory(path / name);
        return (path / name).string();
    }
    std::filesystem::path path;
};

inline std::string text_of(const std::filesystem::path& path) {
    std::ostringstream text;
    text << std::ifstream(path, std::ios::binary).rdbuf();
    return text.str();
}

/// A socket that listens on some port of 127.0.0.1 and keeps it taken.
struct taken_port {
    taken_port() : socket(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
        sockaddr_in at{};
        at.sin_family = AF_INET;
        at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        socklen_t size = sizeof at;
        REQUIRE(::bind(socket, reinterpret_cast<sockaddr*>(&at), size) == 0);
        REQUIRE(::listen(socket, 1) == 0);
        REQUIRE(::getsockname(socket, reinterpret_cast<sockaddr*>(&at), &size) == 0);
        number = ntohs(at.sin_port);
    }
    taken_port(const taken_port&) = delete;
    taken_port& operator=(const taken_port&) = delete;
    ~taken_port() { ::close(socket); }
    std::string address() const { return "127.0.0.1:" + std::to_string(number); }
    int socket;
    int number = 0;
};

/// A child process, which the destructor kills if it still runs. `wrapper` is prepended to its command line.
class process {
public:
    process(const scratch& s, const arguments& given, const arguments& wrapper = {},
            const std::string& program = LOCKSTEP_PROGRAM)
        : out_(s.path / "stdout"), err_(s.path / "stderr") {
        static int count = 0;
        out_ += std::to_string(++count);
        err_ += std::to_string(count);
        posix_spawn_file_actions_t files;
        ::posix_spawn_file_actions_init(&files);
        const int flags = O_WRONLY | O_CREAT | O_TRUNC;
        ::posix_spawn_file_actions_addopen(&files, 0, "/dev/null", O_RDONLY, 0);
        ::posix_spawn_file_actions_addopen(&files, 1, out_.c_str(), flags, 0600);
        ::posix_spawn_file_actions_addopen(&files, 2, err_.c_str(), flags, 0600);
        std::vector<std::string> words = wrapper;
        words.push_back(program);
        words.insert(words.end(), given.begin(), given.end());
        std::vector<char*> pointers;
        for (auto& word : words) pointers.push_back(word.data());
        pointers.push_back(nullptr);
        const int failed = ::posix_spawnp(&pid_, words.front().c_str(), &files, nullptr, pointers.data(), environ);
        ::posix_spawn_file_actions_destroy(&files);
        REQUIRE(failed == 0);
    }
    process(const process&) = delete;
    process& operator=(const process&) = delete;
    ~process() {
        if (pid_ > 0) end(SIGKILL);
    }

    /// Waits for the process to exit. After `limit` it is killed, and the outcome shows SIGKILL.
    outcome wait(std::chrono::seconds limit = std::chrono::seconds(30)) {
        REQUIRE(pid_ > 0);
        const auto deadline = std::chrono::steady_clock::now() + limit;
        int status = 0;
        while (::waitpid(pid_, &status, WNOHANG) == 0) {
            if (std::chrono::steady_clock::now() > deadline) {
                ::kill(pid_, SIGKILL);
                ::waitpid(pid_, &status, 0);
                break;
            }
            pause(milliseconds(2));
        }
        pid_ = -1;
        const int code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
        return {code, text_of(out_), text_of(err_)};
    }

    /// Fails the test if the process has ended: kill(-1) would signal every process of this machine.
    void signal(int number) {
        REQUIRE(pid_ > 0);
        ::kill(pid_, number);
    }

    /// Whether wait() would return at once.
    bool has_ended() const {
        siginfo_t info{};
        return ::waitid(P_PID, static_cast<id_t>(pid_), &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid != 0;
    }

    pid_t pid() const { return pid_; }

    /// Returns the standard output so far.
    std::string said() const { return text_of(out_); }

    /// Returns the standard error so far.
    std::string complained() const { return text_of(err_); }

    /// Returns the CPU time used so far.
    long cpu_ms() const {
        const std::string all = text_of("/proc/" + std::to_string(pid_) + "/stat");
        std::istringstream fields(all.substr(all.rfind(')') + 2));
        std::string skipped;
        for (int i = 3; i < 14; ++i) fields >> skipped;
        long user = 0, system = 0;
        fields >> user >> system;
        return (user + system) * 1000 / ::sysconf(_SC_CLK_TCK);
    }

    outcome end(int number) {
        signal(number);
        return wait();
    }

private:
    std::filesystem::path out_;
    std::filesystem::path err_;
    pid_t pid_ = -1;
};

inline outcome run(const scratch& s, const arguments& given) { return process(s, given).wait(); }

/// The timeout of a barrier that is expected to end. It detects only a node that is stuck: on a busy disk, the fsyncs
/// for a few thousand files take half a minute.
inline constexpr const char* barrier_timeout = "90s";

/// Runs `lockstep barrier` on the node with this admin address. `timeout` must not exceed `barrier_timeout`.
inline outcome run_barrier(const scratch& s, const std::string& admin, const std::string& timeout,
                           const std::string& program = LOCKSTEP_PROGRAM) {
    return process(s, {"barrier", "--admin", admin, "--timeout", timeout}, {}, program).wait(std::chrono::seconds(100));
}

/// Checks that the program failed with exactly one line on stderr, which contains all of `words`.
inline void check_refused(const outcome& o, const std::vector<std::string>& words) {
    CAPTURE(o.code, o.out, o.err);
    CHECK(o.code > 0);
    CHECK(o.code < 126);
    CHECK(o.err.rfind("lockstep: ", 0) == 0);
    CHECK(o.err.find('\n') == o.err.size() - 1);
    for (const auto& word : words) {
        INFO(word);
        CHECK(o.err.find(word) != std::string::npos);
    }
}

/// As check_refused(), for a command with a short time-out. It is repeated while a busy node answers too late.
inline void check_times_out(const std::function<outcome()>& command, const std::vector<std::string>& words) {
    outcome last;
    within(patience, [&] {
        last = command();
        return last.code == 0 || last.err.find(words.back()) != std::string::npos;
    });
    check_refused(last, words);
}

/// A single-node cluster on `dir`.
struct single {
    explicit single(const scratch& s, std::string directory, const arguments& more = {})
        : dir(std::move(directory)), admin(free_address()), listen(free_address()), host(s), node(s, command(more)) {}

    arguments command(const arguments& more) const {
        arguments all{"run", "--id", "1", "--dir", dir, "--listen", listen, "--admin", admin};
        all.insert(all.end(), more.begin(), more.end());
        return all;
    }
    outcome barrier(const std::string& time = barrier_timeout) const { return run_barrier(host, admin, time); }

    std::string dir;
    std::string admin;
    std::string listen;
    const scratch& host;
    process node;
};

}  // namespace program_test
