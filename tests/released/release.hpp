// Locates the binaries and stored state of releases, and sets up a cluster on that state.
#pragma once

#include <tests/program/cluster.hpp>

#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

namespace released_test {

using namespace program_test;
namespace fs = std::filesystem;

/// Returns one directory per release. Each has the binary `lockstep` and `state.tar.xz`, an archive of three nodes'
/// directories. Reports a skip if there are none.
inline std::vector<fs::path> releases() {
    const char* const said = std::getenv("LOCKSTEP_RELEASED_DIR");
    const fs::path all = said ? fs::path(said) : fs::path(LOCKSTEP_SOURCE_DIR) / "../shared/released";
    std::vector<fs::path> found;
    std::error_code missing;
    for (const auto& item : fs::directory_iterator(all, missing))
        if (fs::exists(item.path() / "state.tar.xz")) found.push_back(item.path());
    if (found.empty()) report_skip("no state of a release in " + all.lexically_normal().string());
    return found;
}

/// Three nodes on the state of a release that was stopped with edits still pending.
struct stored_cluster : cluster {
    explicit stored_cluster(const fs::path& release) {
        const outcome unpacked =
            process(host, {"-xJf", (release / "state.tar.xz").string(), "-C", host.path.string()}, {}, "tar").wait();
        REQUIRE(unpacked.code == 0);
        for (std::size_t id : {1u, 2u, 3u}) dir[id] = host.path / ("n" + std::to_string(id));
        // Node 2 was killed: it lacks an edit of the others, and has one that it had not sent yet.
        files = tree_of(dir[1]);
        files.merge(tree_of(dir[2]));
        CHECK(files.contains("away.txt"));
        CHECK(files.contains("down.txt"));
    }
    /// The expected files once all nodes are in sync.
    std::map<std::string, std::string> files;
};

}  // namespace released_test
