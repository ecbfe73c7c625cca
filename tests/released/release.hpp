// Locates the binaries and stored state of releases, and sets up a cluster on that state.
#pragma once

#include <tests/program/cluster.hpp>

#include <cstdio>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace released_test {

using namespace program_test;
namespace fs = std::filesystem;

/// The major and the minor number.
using version_number = std::pair<int, int>;

constexpr version_number version_0_1{0, 1};
/// Adds keys, changes of members, history and `barrier --all`.
constexpr version_number version_0_2{0, 2};
/// Adds roles and budgets for spares.
constexpr version_number version_0_3{0, 3};
/// The oldest one that runs beside the current program.
constexpr version_number version_0_6{0, 6};

/// The directory of one release. contents.sh checks that it holds nothing that the tests leave out.
struct release {
    fs::path directory;
    /// Whether a node recognises the unpacked state as a copy, so that it votes only after `--state-moved`.
    bool needs_state_moved = false;

    std::string program() const { return (directory / "lockstep").string(); }
    /// An archive of the directories of three nodes. build_release.sh makes none.
    fs::path state() const { return directory / (needs_state_moved ? "moved-state.tar.xz" : "state.tar.xz"); }

    version_number version() const {
        const scratch host;
        const outcome asked = process(host, {"--version"}, {}, program()).wait();
        if (asked.err.starts_with("lockstep: unknown argument --version")) return {0, 1};  // the first release
        version_number number;
        const int fields = std::sscanf(asked.out.c_str(), "lockstep %d.%d.", &number.first, &number.second);
        if (fields != 2) FAIL(program() << " prints no version: " << asked.out << asked.err);
        return number;
    }
};

/// The releases in `all`, by the first digits of their commits.
inline std::map<std::string, release> releases_in(const fs::path& all) {
    constexpr std::size_t commit_digits = 7;
    std::map<std::string, release> found;
    std::error_code missing;
    for (const auto& item : fs::directory_iterator(all, missing)) {
        if (!item.is_directory()) continue;
        const fs::path directory = fs::absolute(item.path());
        const std::string commit = directory.filename().string().substr(0, commit_digits);
        if (found.contains(commit)) FAIL("two releases in " << all << " begin with " << commit);
        found[commit] = {directory, fs::exists(directory / "moved-state.tar.xz")};
    }
    return found;
}

/// The suitable releases among the outside data and the programs of build_release.sh. If there are none, the test is
/// reported as left out for lack of `needed`.
template <class Predicate>
std::vector<release> releases_if(Predicate is_suitable, const std::string& needed) {
    std::map<std::string, release> all;
    if (const auto outside = outside_directory("LOCKSTEP_RELEASED_DIR", "released")) {
        all = releases_in(*outside);
        if (all.empty()) FAIL("no release in " << *outside);
    }
    all.merge(releases_in(LOCKSTEP_SOURCE_DIR "/build/released"));
    std::vector<release> found;
    for (const auto& [commit, candidate] : all)
        if (is_suitable(candidate)) found.push_back(candidate);
    if (found.empty()) report_left_out("needs " + needed);
    return found;
}

/// The releases from version `first` on, and before version `end` if that is given.
inline std::vector<release> releases(version_number first = version_0_1, std::optional<version_number> end = {}) {
    const auto text = [](version_number v) { return std::to_string(v.first) + '.' + std::to_string(v.second); };
    std::string needed = "a release";
    if (first != version_0_1) needed += " since " + text(first);
    if (end) needed += " before " + text(*end);
    const auto is_in_range = [&](const release& r) {
        const version_number version = r.version();
        return version >= first && (!end || version < *end);
    };
    return releases_if(is_in_range, needed + " (tests/released/build_release.sh)");
}

/// Stops all nodes, and starts them with the current program.
inline void upgrade_at_once(cluster& c) {
    for (std::size_t id : {1u, 2u, 3u}) CHECK(c.node[id]->end(SIGTERM).code == 0);
    c.program.fill(LOCKSTEP_PROGRAM);
    c.start();
}

/// Node 1 removes a private directory while node 2 edits a file in it.
inline void check_directory_returns_with_mode(cluster& c) {
    fs::create_directory(c.dir[2] / "private");
    fs::permissions(c.dir[2] / "private", fs::perms(0700));
    c.write(2, "private/note", "first");
    c.settle();
    CHECK(c.node[2]->end(SIGTERM).code == 0);
    fs::remove_all(c.dir[1] / "private");
    REQUIRE(c.barrier(1).code == 0);
    c.write(2, "private/note", "second");
    c.start(2);
    c.settle();
    for (std::size_t id : {1u, 2u, 3u}) CHECK(fs::status(c.dir[id] / "private").permissions() == fs::perms(0700));
}

/// Three nodes on the state of a release that was stopped with edits still pending.
struct stored_cluster : cluster {
    explicit stored_cluster(const release& from) : needs_state_moved(from.needs_state_moved) {
        if (fs::exists(from.state())) unpack(from.state());
        else store_with(from.program());
        // Node 2 was killed: it lacks an edit of the others, and has one that it had not sent yet.
        files = tree_of(dir[1]);
        files.merge(tree_of(dir[2]));
        CHECK(files.contains("away.txt"));
        CHECK(files.contains("down.txt"));
    }

    /// Starts all nodes for the first time after unpacking. Later starts get no `--state-moved`.
    void start_first() {
        if (needs_state_moved) options.fill({"--state-moved"});
        start();
        options.fill({});
    }

    bool needs_state_moved;
    /// The expected files once all nodes are in sync.
    std::map<std::string, std::string> files;

private:
    void unpack(const fs::path& archive) {
        const outcome unpacked = process(host, {"-xJf", archive.string(), "-C", host.path.string()}, {}, "tar").wait();
        INFO(unpacked.err);
        REQUIRE(unpacked.code == 0);
        for (std::size_t id : {1u, 2u, 3u}) dir[id] = host.path / ("n" + std::to_string(id));
    }

    /// Lets the release write a state with the same pending edits as in an archive, but with fewer files.
    void store_with(const std::string& released_program) {
        program.fill(released_program);
        start();
        write(1, "hello.txt", "hello\n");
        fs::create_symlink("hello.txt", dir[2] / "link");
        fs::create_directory(dir[3] / "dir");
        write(3, "dir/large.bin", std::string(2 << 20, 'l'));
        settle();
        node[2]->end(SIGKILL);
        write(1, "away.txt", "edited while node 2 was away");
        write(2, "down.txt", "edited on node 2 while it was down");
        REQUIRE(barrier(1).code == 0);
        for (std::size_t id : {1u, 3u}) REQUIRE(node[id]->end(SIGTERM).code == 0);
        program.fill(LOCKSTEP_PROGRAM);
    }
};

}  // namespace released_test
