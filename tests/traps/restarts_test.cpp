// Restarts a node repeatedly while its user keeps editing. No other node edits, so there must be no conflicts.
#include <tests/traps/three_nodes.hpp>

#include <atomic>
#include <thread>

using namespace traps_test;

namespace {

/// The number of restarts: LOCKSTEP_TEST_RESTARTS, or a small default for routine runs.
int restarts() {
    const char* const given = std::getenv("LOCKSTEP_TEST_RESTARTS");
    return given ? std::atoi(given) : 8;
}

/// A thread that keeps saving files in place and by rename, changing modes, and renaming a file and its directory.
class busy_user {
public:
    explicit busy_user(fs::path root) : root_(std::move(root)), work_([this] { run(); }) {}
    busy_user(const busy_user&) = delete;
    busy_user& operator=(const busy_user&) = delete;
    ~busy_user() { stop(); }
    void stop() {
        done_ = true;
        if (work_.joinable()) work_.join();
    }
    /// The error that ended the thread, such as a path that vanished, or empty. Call stop() first.
    const std::string& trouble() const { return trouble_; }
    /// The expected files and contents after stop().
    std::map<std::string, std::string> wanted() const {
        const std::string number = std::to_string(count_);
        return {{"notes", "notes " + number}, {"saved", "saved " + number}, {"d" + number + "/f" + number, "kept"}};
    }

private:
    void run() {
        try {
            work();
        } catch (const std::exception& e) {
            trouble_ = e.what();
        }
    }
    void work() {
        fs::create_directory(root_ / "d0");
        write(root_ / "d0" / "f0", "kept");
        while (!done_) {
            const std::string before = std::to_string(count_), now = std::to_string(count_ + 1);
            write(root_ / "notes", "notes " + now);
            write(root_ / "saved.new", "saved " + now);
            fs::rename(root_ / "saved.new", root_ / "saved");
            fs::permissions(root_ / "notes", count_ % 2 ? fs::perms(0640) : fs::perms(0600));
            fs::rename(root_ / ("d" + before), root_ / ("d" + now));
            fs::rename(root_ / ("d" + now) / ("f" + before), root_ / ("d" + now) / ("f" + now));
            ++count_;
            pause(milliseconds(1 + count_ * 7 % 60));
        }
    }

    fs::path root_;
    std::atomic<bool> done_{false};
    int count_ = 0;
    std::string trouble_;
    std::thread work_;
};

}  // namespace

TEST_CASE("saves and renames during restarts of a node leave no conflict copy and no old name") {
    for (const std::string watcher : {"inotify", "polling"}) {
        three_nodes nodes;
        const int node = nodes.leader() == 2 ? 3 : 2;
        busy_user user(nodes.dir(node));
        for (int i = 0; i < restarts(); ++i) {
            pause(milliseconds(40 + i * 37 % 300));
            nodes.end(node, i % 2 ? SIGTERM : SIGKILL);
            pause(milliseconds(i * 53 % 200));
            nodes.start(node, {"--watcher", watcher});
            if (i % 4 != 3) REQUIRE(within(seconds(20), [&] { return nodes.is(node, "state", "ready"); }));
        }
        user.stop();
        INFO("watcher " << watcher);
        REQUIRE(user.trouble() == "");
        nodes.settle();
        std::map<std::string, std::string> found;
        for (const auto& [path, line] : tree_of(nodes.dir(1)))
            if (line.starts_with("file")) found[path] = text_of(nodes.dir(1) / path);
        CHECK(found == user.wanted());
    }
}
