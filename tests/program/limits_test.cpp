// Tests nodes under constraints: limits on open files and file size, blocked output, and unresponsive peer addresses.
#include <tests/program/cluster.hpp>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

arguments limited_by(const std::string& command) { return {"bash", "-c", command + " && exec \"$@\"", "bash"}; }

/// A named pipe whose buffer is full from the start.
class full_pipe {
public:
    explicit full_pipe(fs::path at) : path(std::move(at)) {
        REQUIRE(::mkfifo(path.c_str(), 0600) == 0);
        fd_ = ::open(path.c_str(), O_RDWR | O_NONBLOCK | O_CLOEXEC);
        REQUIRE(fd_ >= 0);
        const std::string line(4096, '-');
        while (::write(fd_, line.data(), line.size()) > 0) {
        }
    }
    full_pipe(const full_pipe&) = delete;
    full_pipe& operator=(const full_pipe&) = delete;
    ~full_pipe() { ::close(fd_); }

    /// Returns the data written since the last call.
    std::string read() {
        std::string text(1 << 20, ' ');
        const auto got = ::read(fd_, text.data(), text.size());
        text.resize(got > 0 ? static_cast<std::size_t>(got) : 0);
        return text;
    }
    const fs::path path;

private:
    int fd_ = -1;
};

}  // namespace

TEST_CASE("a node whose output is blocked keeps working, and exits on SIGTERM") {
    cluster n;
    full_pipe output(n.host.path / "output");
    n.wrapper[1] = limited_by("exec >" + output.path.string() + " 2>&1");
    n.start();
    n.write(2, "file", "text");
    n.settle();
    SECTION("its log lines appear once the pipe is read") {
        std::string text;
        CHECK(within(patience, [&] { return (text += output.read()).find("serving ") != std::string::npos; }));
        n.node[1]->end(SIGTERM);
        CHECK((text + output.read()).find("info: stopping") != std::string::npos);
    }
    SECTION("it exits even if the pipe is never read") { CHECK(n.node[1]->end(SIGTERM).code == 0); }
}

TEST_CASE("a file above a node's file size limit is reported, and other files still arrive") {
    cluster n;
    n.wrapper[3] = limited_by("ulimit -f 20480");  // 20 MiB
    n.start();
    const auto is_named = [&] { return n.status(3).find("{\"path\":\"large\"") != std::string::npos; };
    n.write(1, "large", std::string(30 << 20, 'x'));
    CHECK(within(seconds(20), is_named));
    n.write(1, "small", "text");
    CHECK(within(seconds(20), [&] { return text_of(n.dir[3] / "small") == "text"; }));
    const auto missing = n.barrier(1);
    CHECK(missing.code == 3);
    CHECK(missing.err.find("node 3 cannot write large: too large for") != std::string::npos);
    CHECK(n.is(3, "state", "ready"));

    CHECK(n.node[3]->end(SIGTERM).code == 0);
    n.wrapper[3] = {};
    n.start(3);
    n.settle();
}

TEST_CASE("a node with a low limit on open files receives and sends many directories") {
    cluster n;
    const auto [open_files, directories] = GENERATE(std::pair(128, 200), std::pair(56, 60));
    n.wrapper[3] = limited_by("ulimit -n " + std::to_string(open_files));
    n.start();
    for (const std::size_t id : {1u, 3u})
        for (int i = 0; i < directories; ++i) {
            const std::string name = "directory" + std::to_string(id) + "-" + std::to_string(i);
            fs::create_directories(n.dir[id] / name / "below");
            n.write(id, name + "/below/file", "text");
        }
    n.settle();
}

TEST_CASE("a node with little address space works, and one with too little names the memory") {
    cluster n;
    const auto limited_to = [](int mib) { return limited_by("ulimit -c 0 -s 8192 -v " + std::to_string(mib * 1024)); };
    if (process(n.host, {"--version"}, limited_to(200)).wait().code != 0) {
        report_skip("this build of the program needs more address space, as sanitizers do");
        return;
    }
    n.wrapper[3] = limited_by("ulimit -c 0 -s 262144 -v 204800");  // no room for the stack of a thread
    n.start(3);
    check_refused(n.node[3]->wait(), {"memory", "ulimit -v"});
    n.wrapper[3] = limited_to(300);
    n.start();
    n.write(1, "large", std::string(8 << 20, 'x'));
    CHECK(run(n.host, {"barrier", "--all", "--admin", n.admin[1]}).code == 0);
}

TEST_CASE("a peer is reached by a name whose first address does not answer") {
    cluster n;
    const fs::path hosts = n.host.path / "hosts";
    std::ofstream(hosts) << "127.0.0.1 localhost\n127.0.0.1 peer.test\n127.0.0.2 peer.test\n";
    const std::string mount = "mount --bind " + hosts.string() + " /etc/hosts";
    if (::geteuid() != 0 || std::system(("unshare --mount sh -c '" + mount + "' >/dev/null 2>&1").c_str()) != 0) {
        report_skip("it needs a mount name space of its own");
        return;
    }
    // The peer's first address either has a full listen queue, or accepts connections and never answers.
    const bool accepts = GENERATE(false, true);
    const taken_port first;
    std::vector<int> callers;
    for (int i = 0; i < 4 && !accepts; ++i) {
        callers.push_back(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
        sockaddr_in at{};
        at.sin_family = AF_INET;
        at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        at.sin_port = htons(static_cast<std::uint16_t>(first.number));
        (void)::connect(callers.back(), reinterpret_cast<sockaddr*>(&at), sizeof at);
    }
    const std::string port = std::to_string(first.number);
    const auto start = [&](std::size_t id, const std::string& listen, const std::string& peer) {
        const arguments wrapper{"unshare", "--mount", "sh", "-c", mount + " && exec \"$@\"", "sh"};
        const arguments all{"run",  "--id",    std::to_string(id), "--dir",      n.dir[id].string(), "--listen",
                            listen, "--admin", n.admin[id],        "--insecure", "--peer",           peer};
        n.node[id] = std::make_unique<process>(n.host, all, wrapper);
    };
    start(1, n.listen[1], "2=peer.test:" + port);
    start(2, "127.0.0.2:" + port, "1=" + n.listen[1]);
    for (const std::size_t id : {1u, 2u}) CHECK(within(seconds(30), [&] { return n.is(id, "state", "ready"); }));
    for (const int caller : callers) ::close(caller);
}
