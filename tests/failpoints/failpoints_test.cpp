// Runs the real program on a real disk, and kills it or injects an error at the Nth intercepted call. This spot-checks
// the simulator's results. Meanwhile files are edited on all nodes, and no closed file may be lost.
#include <tests/program/cluster.hpp>

#include <sys/mman.h>

#include <cstring>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

/// The shim's counters. They are readable while the process runs and after it was killed.
class counts {
public:
    explicit counts(const scratch& s) : path_((s.path / "counts").string()) {
        std::ofstream(path_, std::ios::binary) << std::string(16, '\0');
    }
    const std::string& path() const { return path_; }
    std::uint64_t met() const { return at(0); }
    std::uint64_t struck() const { return at(8); }
    void clear() const {
        // Do not truncate the file: it may be mapped.
        std::fstream(path_, std::ios::in | std::ios::out | std::ios::binary) << std::string(16, '\0');
    }

private:
    std::uint64_t at(std::size_t offset) const {
        const std::string bytes = text_of(path_);
        std::uint64_t n = 0;
        REQUIRE(bytes.size() == 16);
        std::memcpy(&n, bytes.data() + offset, sizeof n);
        return n;
    }
    std::string path_;
};

/// Three nodes, one of them with a failpoint. Records the expected content of every saved file.
struct failing_cluster : cluster {
    counts calls{host};

    void arm(std::size_t id, const std::string& failpoint) {
        calls.clear();
        wrapper[id] = {"env", std::string("LD_PRELOAD=") + LOCKSTEP_FAILPOINTS, "LOCKSTEP_FAILPOINT=" + failpoint,
                       "LOCKSTEP_FAILPOINT_COUNTS=" + calls.path()};
    }
    void disarm(std::size_t id) { wrapper[id].clear(); }

    /// Starts a node, and waits until it is ready or its failpoint has triggered.
    void start_armed(std::size_t id) {
        start(id);
        REQUIRE(within(seconds(20), [&] { return calls.struck() != 0 || is(id, "state", "ready"); }));
    }

    /// Makes one round of edits on a node: small files, a large file, a directory, a rename and a removal.
    void edit(std::size_t id, int round) {
        const std::string name = "n" + std::to_string(id) + "-" + std::to_string(round);
        save(id, name, "small " + name);
        save(id, name + "-large", name + std::string(300'000, static_cast<char>('a' + round % 26)));
        fs::create_directory(dir[id] / (name + "-dir"));
        save(id, name + "-dir/inner", "inner " + name);
        save(id, name + "-moved.tmp", "moved " + name);
        fs::rename(dir[id] / (name + "-moved.tmp"), dir[id] / (name + "-moved"));
        closed_[name + "-moved"] = std::exchange(closed_[name + "-moved.tmp"], {});
        closed_.erase(name + "-moved.tmp");
        save(id, name + "-gone", "gone");
        fs::remove(dir[id] / (name + "-gone"));
        closed_.erase(name + "-gone");
    }

    /// Checks that all nodes are equal and have every saved file. Each file has one writer, so none is in conflict.
    void check_nothing_lost() {
        settle();
        for (const auto& [name, text] : closed_) {
            INFO(name);
            CHECK(text_of(dir[1] / name) == text);
        }
        for (std::size_t id : {1u, 2u, 3u}) CHECK(fs::is_empty(dir[id] / ".lockstep" / "staging"));
    }

private:
    void save(std::size_t id, const std::string& name, const std::string& text) {
        write(id, name, text);
        closed_[name] = text;
    }
    std::map<std::string, std::string> closed_;
};

}  // namespace

TEST_CASE("a node killed at any call that changes a file has lost nothing after a restart") {
    failing_cluster nodes;
    nodes.start();
    int round = 0;
    // Count the calls of a restart and one round of edits, to find the range of failpoint numbers.
    nodes.node[3]->end(SIGKILL);
    nodes.arm(3, "short:any::1000000000");
    nodes.start_armed(3);
    for (std::size_t id : {1u, 2u, 3u}) nodes.edit(id, round);
    nodes.check_nothing_lost();
    const std::uint64_t all = nodes.calls.met();
    REQUIRE(all > 100);

    int killed = 0;
    for (std::uint64_t number = 1; number <= all; number += std::max<std::uint64_t>(1, all / 25)) {
        INFO("killed at call " << number << " of " << all);
        ++round;
        nodes.node[3]->end(SIGKILL);
        nodes.arm(3, "kill:any::" + std::to_string(number));
        nodes.start_armed(3);
        for (std::size_t id : {1u, 2u, 3u}) nodes.edit(id, round);
        // The number of calls varies with batching, especially on a busy machine. High numbers may not be reached.
        if (within(seconds(3), [&] { return nodes.calls.struck() != 0; })) {
            ++killed;
            CHECK(nodes.node[3]->wait().code == 128 + SIGKILL);
        }
        nodes.node[3].reset();
        nodes.disarm(3);
        nodes.start(3);
        REQUIRE(within(seconds(20), [&] { return nodes.is(3, "state", "ready"); }));
        nodes.check_nothing_lost();
    }
    CHECK(killed >= 15);
}

TEST_CASE("a node stops when a write or sync of its state fails, and has lost nothing after a restart") {
    failing_cluster nodes;
    nodes.start();
    int round = 0;
    for (const char* part : {"/wal/", "/synced", "/chunks/"}) {
        for (const char* call : {"sync:1", "sync:3", "write:1", "write:3"}) {
            const std::string kind(call, std::string_view(call).find(':')), number = call + kind.size() + 1;
            INFO(kind << " " << number << " of " << part);
            ++round;
            nodes.node[3]->end(SIGKILL);
            nodes.arm(3, "eio:" + kind + ":" + part + ":" + number);
            nodes.start_armed(3);
            for (std::size_t id : {1u, 2u, 3u}) nodes.edit(id, round);
            REQUIRE(within(seconds(20), [&] { return nodes.calls.struck() != 0; }));
            const auto ended = nodes.node[3]->wait();
            INFO(ended.out << ended.err);
            check_refused(ended, {});
            const bool says_why = ended.err.find("input/output error") != ended.err.npos ||
                                  ended.err.find("cannot sync") != ended.err.npos ||
                                  ended.err.find("cannot write") != ended.err.npos;
            CHECK(says_why);
            nodes.disarm(3);
            nodes.start(3);
            REQUIRE(within(seconds(20), [&] { return nodes.is(3, "state", "ready"); }));
            nodes.check_nothing_lost();
        }
    }
}

TEST_CASE("a failed sync of the replicated directory during recovery names that directory") {
    failing_cluster nodes;
    nodes.state[3] = nodes.host.path / "state3";
    fs::create_directory(nodes.dir[1] / "below");
    nodes.start();
    nodes.settle();
    nodes.node[3]->end(SIGTERM);
    nodes.arm(3, "kill:sync:/below:1");
    nodes.start_armed(3);
    nodes.write(1, "below/file", "text");
    REQUIRE(nodes.node[3]->wait().code == 128 + SIGKILL);

    nodes.arm(3, "eio:sync:/below:1");
    nodes.start_armed(3);
    check_refused(nodes.node[3]->wait(), {nodes.dir[3].string(), "input/output error"});
}

TEST_CASE("a node completes short writes") {
    failing_cluster nodes;
    nodes.arm(3, "short:write::0");
    nodes.start();
    for (int round = 0; round < 3; ++round)
        for (std::size_t id : {1u, 2u, 3u}) nodes.edit(id, round);
    nodes.check_nothing_lost();
    CHECK(nodes.calls.struck() > 10);
    CHECK(nodes.node[3]->end(SIGTERM).code == 0);
}

TEST_CASE("after a single ENOSPC a node retries or stops cleanly, and nothing is lost") {
    failing_cluster nodes;
    nodes.start();
    int round = 0;
    for (const char* part : {"/wal/", "/synced", "/chunks/", "/staging/"}) {
        INFO("no room at " << part);
        ++round;
        nodes.node[3]->end(SIGKILL);
        nodes.arm(3, std::string("enospc:write:") + part + ":2");
        nodes.start_armed(3);
        for (std::size_t id : {1u, 2u, 3u}) nodes.edit(id, round);
        REQUIRE(within(seconds(20), [&] { return nodes.calls.struck() != 0; }));
        // The node either recovers by itself, or exits with a one-line error and is restarted.
        REQUIRE(within(patience, [&] { return nodes.node[3]->has_ended() || nodes.barrier(3, "1s").code == 0; }));
        if (nodes.node[3]->has_ended()) {
            check_refused(nodes.node[3]->wait(), {"no space left on device"});
            nodes.disarm(3);
            nodes.start(3);
            REQUIRE(within(seconds(20), [&] { return nodes.is(3, "state", "ready"); }));
        }
        nodes.disarm(3);
        nodes.check_nothing_lost();
    }
}
