// Tests publishing: a release is written to a new directory, then activated by a symlink or by two renames.
#include <tests/program/cluster.hpp>

#include <atomic>
#include <optional>
#include <thread>

#include <dirent.h>
#include <sys/stat.h>

using namespace program_test;
namespace fs = std::filesystem;

namespace {

constexpr int pages = 40;

void write_release(const cluster& nodes, const std::string& name) {
    fs::create_directory(nodes.dir[1] / name);
    for (int n = 0; n < pages; ++n) nodes.write(1, name + "/page" + std::to_string(n), name);
}

/// Returns nothing if the directory is missing, or left this path while it was read: it may be emptied then.
std::optional<int> count_files(const fs::path& path) {
    DIR* const directory = ::opendir(path.c_str());
    if (!directory) return std::nullopt;
    int files = -2;  // "." and ".."
    while (::readdir(directory)) ++files;
    struct stat opened{};
    struct stat now{};
    const bool stayed =
        ::fstat(::dirfd(directory), &opened) == 0 && ::stat(path.c_str(), &now) == 0 && now.st_ino == opened.st_ino;
    ::closedir(directory);
    return stayed ? std::optional(files) : std::nullopt;
}

}  // namespace

TEST_CASE("a replicated symlink always points to a complete release") {
    cluster nodes;
    for (auto& each : nodes.options) each = {"--watcher", "inotify"};
    nodes.start();
    std::atomic<bool> done = false;
    std::atomic<int> seen = 0;
    std::string wrong;
    std::jthread visitor([&] {
        std::string last;
        while (!done) {
            std::error_code missing;
            const std::string release = fs::read_symlink(nodes.dir[2] / "current", missing).string();
            if (missing) continue;
            for (int n = 0; n < pages; ++n)
                if (text_of(nodes.dir[2] / release / ("page" + std::to_string(n))) != release) wrong = release;
            if (std::exchange(last, release) != release) ++seen;
        }
    });
    for (int n = 0; n < 8; ++n) {
        const std::string release = "release" + std::to_string(n);
        write_release(nodes, release);
        fs::create_symlink(release, nodes.dir[1] / "next");
        fs::rename(nodes.dir[1] / "next", nodes.dir[1] / "current");
        const int before = seen;
        CHECK(within(seconds(20), [&] { return seen > before; }));
    }
    done = true;
    visitor.join();
    CHECK(wrong.empty());
    nodes.settle();
}

TEST_CASE("a directory renamed right after it was written is never incomplete on another node") {
    cluster nodes;
    for (auto& each : nodes.options) each = {"--watcher", "inotify"};
    nodes.start();
    enum class how { replaced, replaced_and_removed, moved_away };
    const how old_goes = GENERATE(how::replaced, how::replaced_and_removed, how::moved_away);
    const bool replaces = old_goes != how::moved_away;
    const fs::path site = nodes.dir[1] / "site";
    std::atomic<bool> done = false;
    std::atomic<int> incomplete = 0, found = 0, gone = 0;
    std::jthread visitor([&] {
        while (!done) {
            const auto files = count_files(nodes.dir[2] / "site");
            if (!files) {
                if (found != 0) ++gone;
                continue;
            }
            ++found;
            if (*files != pages) ++incomplete;
        }
    });
    for (int n = 0; n < 6; ++n) {
        const std::string old = "old" + std::to_string(n);
        if (!replaces && fs::exists(site)) {
            fs::rename(site, nodes.dir[1] / old);
            CHECK(within(seconds(20), [&] { return !fs::exists(nodes.dir[2] / "site"); }));
        }
        write_release(nodes, "new");
        if (replaces && fs::exists(site)) fs::rename(site, nodes.dir[1] / old);
        fs::rename(nodes.dir[1] / "new", site);
        if (old_goes == how::replaced_and_removed) fs::remove_all(nodes.dir[1] / old);
        CHECK(within(seconds(20), [&] {
            return text_of(nodes.dir[2] / "site/page0") == "new" && !fs::exists(nodes.dir[2] / "new");
        }));
        nodes.settle();
    }
    done = true;
    visitor.join();
    CHECK(incomplete == 0);
    INFO("missing at " << gone << " of " << gone + found << " looks");
    CHECK((!replaces || gone < 20000));
}

TEST_CASE("a directory that is replaced by two renames is replicated without extra files") {
    cluster nodes;
    nodes.start();
    write_release(nodes, "site");
    nodes.settle();
    for (int n = 0; n < 5; ++n) {
        write_release(nodes, "site.new");
        fs::rename(nodes.dir[1] / "site", nodes.dir[1] / "site.old");
        fs::rename(nodes.dir[1] / "site.new", nodes.dir[1] / "site");
        if (n % 2 == 0) nodes.settle();
        fs::remove_all(nodes.dir[1] / "site.old");
    }
    nodes.settle();
    CHECK(tree_of(nodes.dir[3]).size() == pages + 1);
}

TEST_CASE("a site with subdirectories and a large file stays complete when its old release is removed at once") {
    const bool by_link = GENERATE(true, false);
    const std::string circumstance = GENERATE("inotify", "polling", "the reader was down");
    CAPTURE(by_link, circumstance);
    const bool was_down = circumstance == "the reader was down";
    cluster nodes;
    if (!was_down) nodes.options[1] = {"--watcher", circumstance};
    const fs::path top = nodes.dir[1];
    const auto publish = [&](const std::string& name) {
        fs::create_directories(top / name / "a");
        write_release(nodes, name + "/a/b");
        nodes.write(1, name + "/a/large", std::string(8 << 20, name.front()));
        if (by_link) fs::create_symlink(name, top / "next");
        else if (fs::exists(top / "site")) fs::rename(top / "site", top / "first");
        fs::rename(top / (by_link ? "next" : name), top / "site");
    };
    nodes.start();
    publish("first");
    nodes.settle();
    if (was_down) nodes.node[2]->end(SIGTERM);
    std::atomic<int> incomplete = 0;
    {
        const std::jthread visitor([&](const std::stop_token& stop) {
            const fs::path site = nodes.dir[2] / "site";
            const auto inode = [&] {
                struct stat status{};
                return ::lstat(site.c_str(), &status) == 0 ? status.st_ino : 0;
            };
            while (!stop.stop_requested()) {
                const auto before = inode();
                std::error_code missing;
                const bool whole = fs::exists(site / "a/large", missing) && fs::exists(site / "a/b/page7", missing);
                if (!whole && before != 0 && before == inode()) ++incomplete;
            }
        });
        publish("second");
        fs::remove_all(top / "first");
        REQUIRE(nodes.barrier(1).code == 0);
        if (was_down) nodes.start(2);
        nodes.settle();
    }
    CHECK(incomplete == 0);
}
