// Locates the binaries and stored state of releases, and sets up a cluster on that state.
#pragma once

#include <tests/program/cluster.hpp>

#include <cstdlib>
#include <filesystem>
#include <map>
#include <string>
#include <vector>

namespace released_test {

using namespace program_test;
namespace fs = std::filesystem;

/// The directory of one release. contents.sh checks that it holds nothing that the tests leave out.
struct release {
    fs::path directory;
    /// Whether a node recognises the unpacked state as a copy, so that it votes only after `--state-moved`.
    bool needs_state_moved = false;

    std::string program() const { return (directory / "lockstep").string(); }
    /// An archive of the directories of three nodes.
    fs::path state() const { return directory / (needs_state_moved ? "moved-state.tar.xz" : "state.tar.xz"); }

    /// Version 0.1 lacks keys, changes of members, history and `barrier --all`. Its first release lacks `--version`.
    bool is_version_0_1() const {
        const scratch host;
        const outcome asked = process(host, {"--version"}, {}, program()).wait();
        return asked.out == "lockstep 0.1.0\n" || asked.err.starts_with("lockstep: unknown argument --version");
    }
};

/// Returns every release. Reports a skip if there are none.
inline std::vector<release> releases() {
    const char* const said = std::getenv("LOCKSTEP_RELEASED_DIR");
    const fs::path all = said ? fs::path(said) : fs::path(LOCKSTEP_SOURCE_DIR) / "../shared/released";
    std::vector<release> found;
    std::error_code missing;
    for (const auto& item : fs::directory_iterator(all, missing))
        if (item.is_directory()) found.push_back({item.path(), fs::exists(item.path() / "moved-state.tar.xz")});
    if (found.empty()) report_skip("no release in " + all.lexically_normal().string());
    return found;
}

/// Three nodes on the state of a release that was stopped with edits still pending.
struct stored_cluster : cluster {
    explicit stored_cluster(const release& from) : needs_state_moved(from.needs_state_moved) {
        const outcome unpacked =
            process(host, {"-xJf", from.state().string(), "-C", host.path.string()}, {}, "tar").wait();
        INFO(unpacked.err);
        REQUIRE(unpacked.code == 0);
        for (std::size_t id : {1u, 2u, 3u}) dir[id] = host.path / ("n" + std::to_string(id));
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
};

}  // namespace released_test
