// Tests full disks, using small tmpfs mounts. The affected node must report the problem and accept no data that it
// cannot store. The other nodes continue, nothing is lost, and all converge once there is space again.
#include <tests/program/cluster.hpp>

#include <arpa/inet.h>
#include <sys/mount.h>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

/// Mounts a tmpfs of a few megabytes on `at`. If mounting fails, it warns and converts to false.
class small_disk {
public:
    small_disk(const fs::path& at, int megabytes) : at_(at) {
        fs::create_directories(at);
        mounted_ = ::mount("tmpfs", at.c_str(), "tmpfs", 0, size(megabytes).c_str()) == 0;
        if (!mounted_) report_skip("nothing can be mounted here");
        else fs::permissions(at, fs::perms(0755));
    }
    small_disk(const small_disk&) = delete;
    small_disk& operator=(const small_disk&) = delete;
    ~small_disk() {
        if (mounted_) (void)::umount2(at_.c_str(), MNT_DETACH);
    }
    explicit operator bool() const { return mounted_; }
    void grow(int megabytes) {
        REQUIRE(::mount("tmpfs", at_.c_str(), "tmpfs", MS_REMOUNT, size(megabytes).c_str()) == 0);
    }
    void fill(const fs::path& name = "in_the_way") const {
        std::ofstream file(at_ / name, std::ios::binary);
        const std::string piece(4096, 'x');
        while (file.write(piece.data(), 4096).flush()) {
        }
    }
    /// Frees `bytes` of the space that fill() used.
    void leave(std::uintmax_t bytes) const {
        const auto file = at_ / "in_the_way";
        fs::resize_file(file, fs::file_size(file) - bytes);
    }
    void empty() const { fs::remove(at_ / "in_the_way"); }

private:
    static std::string size(int megabytes) { return "size=" + std::to_string(megabytes) + "m"; }
    fs::path at_;
    bool mounted_ = false;
};

std::size_t count(const std::string& text, const std::string& part) {
    std::size_t n = 0;
    for (auto at = text.find(part); at != std::string::npos; at = text.find(part, at + 1)) ++n;
    return n;
}

std::string block(int number) { return std::string(500'000, static_cast<char>('a' + number % 26)); }

/// Replicates a file to node 3 before its disk is full. The test removes it later to free some space.
void write_first(const cluster& nodes) {
    nodes.write(1, "first", block(0));
    REQUIRE(within(patience, [&] { return text_of(nodes.dir[3] / "first") == block(0); }));
}

/// Returns pseudo-random bytes, so that no two chunks are equal.
std::string noise(std::size_t bytes, std::uint64_t seed) {
    std::string text;
    for (text.reserve(bytes + 8); text.size() < bytes; seed = seed * 6364136223846793005u + 1442695040888963407u) {
        const std::uint64_t word = (seed >> 29) ^ seed;
        text.append(reinterpret_cast<const char*>(&word), sizeof word);
    }
    text.resize(bytes);
    return text;
}

/// Returns the HTTP response to GET /healthz, including the status line.
std::string health(const cluster& nodes, std::size_t id) {
    const auto& address = nodes.admin[id];
    const std::size_t colon = address.find(':');
    const int s = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    sockaddr_in at{};
    at.sin_family = AF_INET;
    REQUIRE(::inet_pton(AF_INET, address.substr(0, colon).c_str(), &at.sin_addr) == 1);
    at.sin_port = htons(static_cast<std::uint16_t>(std::stoi(address.substr(colon + 1))));
    std::string answer;
    const std::string request = "GET /healthz HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";
    if (::connect(s, reinterpret_cast<sockaddr*>(&at), sizeof at) == 0 &&
        ::send(s, request.data(), request.size(), MSG_NOSIGNAL) > 0) {
        char buffer[4096];
        for (ssize_t got = 0; (got = ::recv(s, buffer, sizeof buffer, 0)) > 0;)
            answer.append(buffer, static_cast<std::size_t>(got));
    }
    ::close(s);
    return answer;
}

/// Checks that the node exits by itself with a one-line error about the full disk.
void check_stopped(process& node) {
    const auto ended = node.wait();
    check_refused(ended, {"no space left on device", "this node stops"});
    INFO(ended.out);
    CHECK(ended.out.size() < 10'000);
}

}  // namespace

TEST_CASE("a node whose replicated directory is full reports it, waits, and resumes by itself") {
    cluster nodes;
    small_disk disk(nodes.dir[3], 3);
    if (!disk) return;
    nodes.state[3] = nodes.host.path / "state3";
    nodes.start();
    write_first(nodes);
    for (int i = 1; i < 10; ++i) nodes.write(1, "f" + std::to_string(i), block(i));
    const auto refused = nodes.barrier(1);
    check_refused(refused, {"node 3 cannot write", "no space left on device"});
    CHECK(nodes.is(3, "state", "disk_full"));
    CHECK(health(nodes, 3).find(" 503 ") != std::string::npos);
    CHECK(health(nodes, 3).find("no space left on device") != std::string::npos);
    CHECK(health(nodes, 1).find(" 200 ") != std::string::npos);

    // The other nodes continue. Node 3 still replicates its own edits, so that a user can free space by a removal.
    nodes.write(2, "small", "small");
    CHECK(within(patience, [&] { return text_of(nodes.dir[1] / "small") == "small"; }));
    REQUIRE(fs::remove(nodes.dir[3] / "first"));
    CHECK(within(patience, [&] { return !fs::exists(nodes.dir[1] / "first"); }));

    disk.grow(30);
    CHECK(within(patience, [&] { return nodes.is(3, "state", "ready"); }));
    nodes.settle();
    CHECK(nodes.node[3]->cpu_ms() < 2000);
    CHECK(fs::is_empty(nodes.dir[3] / ".lockstep" / "staging"));
    const auto ended = nodes.node[3]->end(SIGTERM);
    CHECK(ended.code == 0);
    INFO(ended.out);
    CHECK(count(ended.out, "the disk accepts no writes (no space left on device") <= 2);
    CHECK(count(ended.out, "no space left") <= 2);
}

TEST_CASE("a node without space for large files waits, even across a restart, and then resumes") {
    cluster nodes;
    small_disk disk(nodes.dir[3], 20);  // slightly more than the first log segment
    if (!disk) return;
    nodes.start();
    write_first(nodes);
    for (int i = 1; i < 40; ++i) nodes.write(1, "f" + std::to_string(i), block(i));
    check_refused(nodes.barrier(1), {"node 3 cannot write", "no space left on device"});
    const auto is_full = [&] { return nodes.is(3, "state", "disk_full"); };
    CHECK(is_full());
    CHECK(health(nodes, 3).find(" 503 ") != std::string::npos);
    nodes.write(2, "meanwhile", "meanwhile");
    nodes.write(2, "large meanwhile", block(0) + block(1));
    CHECK(within(patience, [&] { return text_of(nodes.dir[1] / "large meanwhile") == block(0) + block(1); }));
    CHECK(text_of(nodes.dir[1] / "meanwhile") == "meanwhile");

    // A large file written on the full node waits too, and is not lost. A small file would need no chunk space.
    const std::string own = "written on the full disk " + std::string(70'000, 'o');
    REQUIRE(fs::remove(nodes.dir[3] / "first"));
    nodes.write(3, "own", own);
    REQUIRE(text_of(nodes.dir[3] / "own") == own);
    const auto ended = nodes.node[3]->end(SIGTERM);
    CHECK(ended.code == 0);
    INFO(ended.out);
    CHECK(count(ended.out, "replication of large files is paused") <= 2);
    CHECK(count(ended.out, "no space left") <= 4);
    nodes.start(3);
    CHECK(within(patience, is_full));
    check_times_out([&] { return nodes.barrier(3, "300ms"); }, {"no space left on device"});
    disk.grow(200);
    CHECK(within(seconds(20), [&] { return nodes.is(3, "state", "ready"); }));
    nodes.settle();
    CHECK(text_of(nodes.dir[3] / "meanwhile") == "meanwhile");
    CHECK(text_of(nodes.dir[1] / "own") == own);
    CHECK(fs::is_empty(nodes.dir[3] / ".lockstep" / "staging"));
}

TEST_CASE("a node without space for its log stops cleanly, and catches up once there is space") {
    cluster nodes;
    small_disk disk(nodes.dir[3], 20);  // slightly more than the first log segment
    if (!disk) return;
    nodes.start();
    for (int i = 0; i < 400; ++i)
        nodes.write(1, "f" + std::to_string(i), std::string(60'000, static_cast<char>('a' + i % 26)));
    check_stopped(*nodes.node[3]);
    CHECK(nodes.barrier(1).code == 0);  // passes without the stopped node 3
    nodes.write(2, "meanwhile", "meanwhile");
    CHECK(nodes.barrier(2).code == 0);

    nodes.start(3);  // the disk is still full: the node stops again, with its log intact
    check_stopped(*nodes.node[3]);
    disk.grow(100);
    nodes.start(3);
    CHECK(within(seconds(20), [&] { return nodes.is(3, "state", "ready"); }));
    nodes.settle();
    CHECK(text_of(nodes.dir[3] / "meanwhile") == "meanwhile");
}

TEST_CASE("a node whose chunk store is full reports it, delays large files, and resumes by itself") {
    cluster nodes;
    nodes.options.fill({"--spare-max", "all"});
    nodes.state[3] = nodes.host.path / "small" / "state";
    small_disk disk(nodes.host.path / "small", 28);
    if (!disk) return;
    nodes.start();
    const auto full = [&] { return nodes.is(3, "state", "disk_full"); };
    const auto ready = [&] { return nodes.is(3, "state", "ready"); };

    // Node 3 cannot replicate its large file yet. Small files still replicate in both directions.
    nodes.write(3, "mine", noise(15'000'000, 1));
    CHECK(within(patience, full));
    check_times_out([&] { return nodes.barrier(3, "1s"); }, {nodes.state[3].string(), "no space left on device"});
    CHECK(health(nodes, 3).find(" 503 ") != std::string::npos);
    CHECK(nodes.status(3).find("--spare-max") != std::string::npos);
    nodes.write(3, "small", "small");
    nodes.write(2, "other", "other");
    CHECK(within(patience, [&] { return text_of(nodes.dir[1] / "small") == "small"; }));
    CHECK(within(patience, [&] { return text_of(nodes.dir[3] / "other") == "other"; }));
    CHECK_FALSE(fs::exists(nodes.dir[1] / "mine"));
    std::size_t pauses_max = 1;
    SECTION("the user removes the large file") {
        fs::remove(nodes.dir[3] / "mine");
        CHECK(within(patience, ready));
    }
    SECTION("the disk is enlarged") {
        disk.grow(100);
        CHECK(within(patience, ready));
    }
    SECTION("a large file from another node waits too") {
        nodes.write(1, "theirs", noise(15'000'000, 2));
        check_refused(nodes.barrier(1), {"node 3 cannot write", nodes.state[3].string(), "no space left on device"});
        CHECK(within(patience, [&] { return fs::exists(nodes.dir[2] / "theirs"); }));
        CHECK(full());
        nodes.node[3]->end(SIGKILL);  // after a restart the disk is still full, and nothing is lost
        pauses_max = 3;               // the new process may find room for a moment, before the disk has grown
        nodes.start(3);
        CHECK(within(seconds(20), full));
        disk.grow(100);
        CHECK(within(seconds(20), ready));
    }
    nodes.settle();
    const auto ended = nodes.node[3]->end(SIGTERM);
    CHECK(ended.code == 0);
    INFO(ended.out);
    const std::size_t pauses = count(ended.out, "replication of large files is paused");
    CHECK(pauses >= 1);
    CHECK(pauses <= pauses_max);
    CHECK(count(ended.out, "replication of large files resumes") == pauses);
    CHECK(count(ended.out, "no space left") <= pauses + 1);
}

TEST_CASE("a file that a majority has no space for stops blocking barriers once it is removed") {
    cluster nodes;
    nodes.options.fill({"--spare-max", "all"});
    std::vector<std::unique_ptr<small_disk>> disks;
    for (std::size_t id : {2u, 3u}) {
        const fs::path at = nodes.host.path / ("small" + std::to_string(id));
        nodes.state[id] = at / "state";
        disks.push_back(std::make_unique<small_disk>(at, 28));
        if (!*disks.back()) return;
    }
    nodes.start();
    nodes.write(1, "large", noise(15'000'000, 1));
    for (std::size_t id : {2u, 3u}) CHECK(within(seconds(20), [&] { return nodes.is(id, "state", "disk_full"); }));
    CHECK(nodes.barrier(1, "1s").code == 1);
    fs::remove(nodes.dir[1] / "large");
    CHECK(within(seconds(30), [&] { return nodes.barrier(1, "2s").code == 0; }));
    nodes.write(1, "small", "small");
    CHECK(within(patience, [&] { return text_of(nodes.dir[2] / "small") == "small"; }));
}

TEST_CASE("a full chunk store frees the chunks of a removed file that the log still refers to") {
    cluster nodes;
    nodes.options.fill({"--spare-max", "all"});
    nodes.state[3] = nodes.host.path / "small" / "state";
    small_disk disk(nodes.host.path / "small", 110);
    if (!disk) return;
    nodes.start();
    nodes.write(1, "old", noise(70'000'000, 1));
    nodes.settle();
    fs::remove(nodes.dir[1] / "old");
    nodes.write(2, "new", noise(50'000'000, 2));
    const bool healed = within(seconds(180), [&] { return fs::exists(nodes.dir[3] / "new"); });
    INFO(nodes.status(3));
    REQUIRE(healed);
    nodes.settle();
    CHECK(nodes.status(3).find("\"collections\":0") == std::string::npos);
}

TEST_CASE("a node that starts on a full disk applies the removals that free it") {
    cluster nodes;
    const fs::path state_disk = nodes.host.make("apart");
    nodes.state[3] = state_disk / "state";
    const bool is_state_full = GENERATE(true, false);
    small_disk disk(is_state_full ? state_disk : nodes.dir[3], 48);
    if (!disk) return;
    nodes.start();
    for (std::uint64_t i = 0; i < 40; ++i) nodes.write(1, "f" + std::to_string(i), noise(200'000, i));
    nodes.settle();
    nodes.node[3]->end(SIGKILL);
    // In .lockstep, the file that fills the disk is not replicated.
    disk.fill(is_state_full ? "in_the_way" : ".lockstep/in_the_way");
    for (int i = 0; i < 40; ++i) fs::remove(nodes.dir[1] / ("f" + std::to_string(i)));
    nodes.write(1, "new", noise(4'000'000, 100));
    REQUIRE(nodes.barrier(1).code == 0);
    nodes.start(3);
    const bool healed = within(seconds(30), [&] { return fs::exists(nodes.dir[3] / "new"); });
    INFO(nodes.status(3));
    REQUIRE(healed);
    nodes.settle();
}

TEST_CASE("a node without a reserve whose state directory is full waits or stops cleanly, and loses nothing") {
    cluster nodes;
    nodes.state[3] = nodes.host.path / "small" / "state";
    small_disk disk(nodes.host.path / "small", 20);
    if (!disk) return;
    fs::create_directories(nodes.state[3]);
    std::ofstream(nodes.state[3] / "reserve") << "takes the name of the reserve's directory";
    nodes.start();
    for (int i = 0; i < 200; ++i) nodes.write(1, "old" + std::to_string(i), "old");
    nodes.write(3, "mine", "before");
    nodes.settle();
    disk.fill();
    // The log still has space, but the journal has none. If a journal write fails before a step, the node waits. If it
    // fails after the step, the node stops.
    const auto ready = [&] { return nodes.is(3, "state", "ready"); };
    const auto full = [&] { return nodes.is(3, "state", "disk_full"); };
    for (int i = 0; i < 1000 && ready(); ++i) nodes.write(1, "f" + std::to_string(i), std::to_string(i));
    if (full()) nodes.node[3]->end(SIGKILL);
    else check_stopped(*nodes.node[3]);
    nodes.write(3, "mine", "while it was down");
    CHECK(nodes.barrier(1).code == 0);  // passes without the stopped node 3

    const auto check_waits = [&] {
        nodes.start(3);
        CHECK(within(patience, full));
        check_refused(nodes.barrier(1), {"node 3 cannot write", nodes.state[3].string(), "no space left on device"});
        check_times_out([&] { return nodes.barrier(3, "300ms"); },
                        {nodes.state[3].string(), "no space left on device"});
        CHECK(health(nodes, 3).find(" 503 ") != std::string::npos);
    };
    check_waits();
    nodes.node[3]->end(SIGKILL);
    disk.leave(8192);  // enough for small writes, but not for a journal
    check_waits();
    disk.empty();
    CHECK(within(patience, ready));
    nodes.settle();
    CHECK(text_of(nodes.dir[1] / "mine") == "while it was down");
    CHECK(nodes.node[3]->end(SIGTERM).code == 0);
}
