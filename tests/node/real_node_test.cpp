// Three complete nodes in one process. This lets the thread sanitizer find races within and between nodes, and lets
// tests destroy a node in the middle of its work.
#include <tests/node/real_cluster.hpp>

#include <lockstep/os/asio_streams.hpp>
#include <lockstep/transport/stream_transport.hpp>

#include <tests/catch.hpp>

#include <boost/asio/post.hpp>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <thread>

#include <poll.h>
#include <sys/inotify.h>
#include <unistd.h>

using namespace node_test;

namespace {

void require_barrier(real_cluster& cluster, std::uint64_t id) {
    const auto result = cluster.barrier(id);
    INFO("node " << id << ": " << result.missing);
    REQUIRE(result.ok);
}

/// Watches a directory for new names.
class arrivals {
public:
    explicit arrivals(const std::filesystem::path& directory) : fd_(::inotify_init1(IN_CLOEXEC)) {
        REQUIRE(::inotify_add_watch(fd_, directory.c_str(), IN_CREATE | IN_MOVED_TO) >= 0);
    }
    ~arrivals() { ::close(fd_); }
    arrivals(const arrivals&) = delete;
    arrivals& operator=(const arrivals&) = delete;
    /// Blocks until a name appears. Returns false on a timeout.
    bool wait(std::chrono::milliseconds time) const {
        pollfd event{fd_, POLLIN, 0};
        return ::poll(&event, 1, static_cast<int>(time.count())) == 1;
    }

private:
    int fd_;
};

/// Stands in for a node: it connects and sends only malformed frames, from a thread of its own.
class babbler {
public:
    explicit babbler(const lockstep::node_options& options) : options_(options), thread_([this] { run(); }) {}
    ~babbler() {
        boost::asio::post(rt_.context(), [this] { rt_.stop(); });
        thread_.join();
    }
    babbler(const babbler&) = delete;
    babbler& operator=(const babbler&) = delete;

private:
    void run() {
        const lockstep::hello self{options_.id, lockstep::disk_id::from(1, 2), {}};
        if (transport_.start(self, options_.listen, options_.peers, {})) babble();
        rt_.run();
    }
    void babble() {
        for (const auto& peer : options_.peers)
            transport_.send(peer.node, lockstep::channel::control, lockstep::shared_bytes::copy_of("\xff?"));
        rt_.schedule(rt_.now() + std::chrono::milliseconds(20), [this] { babble(); });
    }

    lockstep::node_options options_;
    lockstep::asio_runtime rt_;
    lockstep::asio_streams streams_{rt_};
    lockstep::stream_transport<lockstep::asio_runtime, lockstep::asio_streams> transport_{rt_, streams_};
    std::thread thread_;
};

std::uint64_t leader_of(real_cluster& cluster, std::uint64_t asked) { return cluster.status(asked).leader.value; }

}  // namespace

TEST_CASE("a file written on any of three real nodes is on the others after a barrier") {
    real_cluster cluster(3);
    for (std::uint64_t id = 1; id <= 3; ++id) {
        cluster.write(id, "from " + std::to_string(id), std::string(id * 10'000, 'x'));
        require_barrier(cluster, id);
    }
    CHECK(cluster.tree(1).size() == 3);
    CHECK(cluster.tree(2) == cluster.tree(1));
    CHECK(cluster.tree(3) == cluster.tree(1));
}

TEST_CASE("concurrent edits on three real nodes converge to one tree") {
    real_cluster cluster(3);
    std::vector<std::thread> users;
    for (std::uint64_t id = 1; id <= 3; ++id) {
        users.emplace_back([&cluster, id] {
            const std::string own = "of " + std::to_string(id);
            std::filesystem::create_directory(cluster.path(id, own));
            for (int i = 0; i < 100; ++i) cluster.write(id, own + "/" + std::to_string(i % 40), std::to_string(i));
            std::filesystem::rename(cluster.path(id, own), cluster.path(id, own + ", moved"));
        });
    }
    for (auto& user : users) user.join();
    for (std::uint64_t id = 1; id <= 3; ++id) require_barrier(cluster, id);
    CHECK(cluster.tree(1).size() == 3 + 3 * 40);
    CHECK(cluster.tree(1)["of 2, moved/19"] == "99");
    CHECK(cluster.tree(2) == cluster.tree(1));
    CHECK(cluster.tree(3) == cluster.tree(1));
}

TEST_CASE("a real leader that is destroyed while it works is replaced, and has everything once it is back") {
    real_cluster cluster(3);
    cluster.write(1, "first", "1");
    require_barrier(cluster, 1);

    const std::uint64_t leader = leader_of(cluster, 1);
    const std::uint64_t other = leader % 3 + 1, third = other % 3 + 1;
    for (int i = 0; i < 50; ++i) cluster.write(leader, "late " + std::to_string(i), std::string(5'000, 'l'));
    cluster.kill(leader);
    cluster.write(leader, "while down", "kept");
    cluster.write(other, "second", "2");
    std::filesystem::remove(cluster.path(other, "first"));
    require_barrier(cluster, other);
    CHECK(leader_of(cluster, other) != leader);
    CHECK(cluster.tree(third) == cluster.tree(other));

    cluster.start(leader);
    require_barrier(cluster, leader);
    const auto all = cluster.tree(leader);
    CHECK(all.contains("late 49"));
    CHECK(all.at("while down") == "kept");
    CHECK(all.at("second") == "2");
    CHECK_FALSE(all.contains("first"));
    CHECK(cluster.tree(1) == cluster.tree(2));
    CHECK(cluster.tree(1) == cluster.tree(3));
}

TEST_CASE("an open large file is replicated to other real nodes while it grows") {
    real_cluster cluster(3);
    require_barrier(cluster, 1);
    std::ofstream log(cluster.path(1, "log"), std::ios::binary);
    const std::string lines(10'000, 'x');  // a node with a sanitizer must read faster than the file grows
    const arrivals on_other(cluster.path(2, "log").parent_path());
    log << std::string(100'000, 'x') << std::flush;
    bool there = false;
    for (int written = 0; written < 600 && !there; ++written) {
        log << lines << std::flush;
        there = on_other.wait(std::chrono::milliseconds(100));
    }
    CHECK(there);
    CHECK(std::filesystem::file_size(cluster.path(2, "log")) != 0);
    log.close();
    require_barrier(cluster, 1);
    CHECK(cluster.tree(1) == cluster.tree(2));
}

TEST_CASE("a peer that sends only malformed frames does not count as reachable, and its frames are counted") {
    real_cluster cluster(3);
    cluster.write(1, "first", "1");
    require_barrier(cluster, 1);
    cluster.kill(3);
    const babbler noise(cluster.options(3));
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(60);
    while (cluster.status(1).malformed_frames < 50 || cluster.status(2).malformed_frames < 50)
        REQUIRE(std::chrono::steady_clock::now() < deadline);
    cluster.write(1, "second", "2");
    require_barrier(cluster, 1);
    CHECK(cluster.tree(2).size() == 2);
}
