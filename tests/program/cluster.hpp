// A cluster of three real processes. A test can set each node's directories, options and wrapper command.
#pragma once

#include <tests/program/process.hpp>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <memory>
#include <set>

namespace program_test {

/// Everything replicated below `root`: type, mode, and content or target of each path.
inline std::map<std::string, std::string> tree_of(const std::filesystem::path& root) {
    namespace fs = std::filesystem;
    std::map<std::string, std::string> out;
    for (auto it = fs::recursive_directory_iterator(root); it != fs::recursive_directory_iterator(); ++it) {
        const auto path = it->path().lexically_relative(root).string();
        if (it->path().filename() == ".lockstep") {  // mounted disks have one, too
            it.disable_recursion_pending();
            continue;
        }
        const auto status = fs::symlink_status(*it);
        std::string line = std::to_string(static_cast<int>(status.type())) + " " +
                           std::to_string(static_cast<unsigned>(status.permissions())) + " ";
        if (fs::is_symlink(status)) line += fs::read_symlink(*it).string();
        if (fs::is_regular_file(status)) line += text_of(*it);
        out.emplace(path, std::move(line));
    }
    return out;
}

/// Nodes 1 to 3. A changed setting takes effect at the node's next start.
struct cluster {
    cluster() {
        for (std::size_t id : {1u, 2u, 3u}) {
            dir[id] = host.make("node" + std::to_string(id));
            listen[id] = free_address();
            admin[id] = free_address();
            program[id] = LOCKSTEP_PROGRAM;
        }
    }

    void start(std::size_t id) {
        arguments all{"run",      "--id",     std::to_string(id), "--dir",  dir[id].string(),
                      "--listen", listen[id], "--admin",          admin[id]};
        all.insert(all.end(), options[id].begin(), options[id].end());
        if (!state[id].empty()) all.insert(all.end(), {"--state", state[id].string()});
        for (std::size_t other : {1u, 2u, 3u})
            if (other != id) all.insert(all.end(), {"--peer", std::to_string(other) + "=" + listen[other]});
        all.insert(all.end(), more[id].begin(), more[id].end());
        node[id] = std::make_unique<process>(host, all, wrapper[id], program[id]);
    }
    void start() {
        for (std::size_t id : {1u, 2u, 3u}) start(id);
        for (std::size_t id : {1u, 2u, 3u}) REQUIRE(within(seconds(20), [&] { return is(id, "state", "ready"); }));
    }

    /// A barrier leaves out a node that is starting, or that a busy machine has held up for a second. While all nodes
    /// run, such a barrier is repeated. The command is that of the node's own release.
    outcome barrier(std::size_t id, const std::string& time = barrier_timeout) const {
        const auto runs = [](const std::unique_ptr<process>& p) { return p && !p->has_ended(); };
        outcome last;
        within(seconds(10), [&] {
            last = run_barrier(host, admin[id], time, program[id]);
            return last.err.find("did not wait for node") == std::string::npos ||
                   !std::all_of(node.begin() + 1, node.end(), runs);
        });
        return last;
    }
    std::string status(std::size_t id) const { return run(host, {"status", "--admin", admin[id], "--json"}).out; }
    bool is(std::size_t id, const std::string& key, const std::string& value) const {
        return status(id).find("\"" + key + "\":\"" + value + "\"") != std::string::npos;
    }
    void write(std::size_t id, const std::string& name, const std::string& text) const {
        std::ofstream file(dir[id] / name, std::ios::binary | std::ios::trunc);
        file << text;
        file.close();
        REQUIRE(file);
    }

    /// Whether a file of any name on this node contains the text.
    bool has_text(std::size_t id, const std::string& text) const {
        return std::ranges::any_of(tree_of(dir[id]),
                                   [&](const auto& file) { return file.second.find(text) != std::string::npos; });
    }

    void pass_barriers() const {
        for (std::size_t id : {1u, 2u, 3u}) {
            const auto reached = barrier(id);
            INFO("barrier on node " << id << ": " << reached.err << status(id));
            REQUIRE(reached.code == 0);
        }
    }

    /// Runs a barrier on each node, then checks that the three directories are equal.
    void settle() const {
        pass_barriers();
        // A release that only writes a stored state for a test may leave out a node without saying so.
        if (std::count(program.begin(), program.end(), LOCKSTEP_PROGRAM) < 3) pass_barriers();
        const auto first = tree_of(dir[1]);
        CHECK(first == tree_of(dir[2]));
        CHECK(first == tree_of(dir[3]));
    }

    scratch host;
    std::array<std::filesystem::path, 4> dir;    ///< indexed by node id, like all arrays here
    std::array<std::filesystem::path, 4> state;  ///< if empty, the default inside `dir`
    std::array<arguments, 4> options;            ///< extra options for `lockstep run`
    std::array<arguments, 4> wrapper;
    std::array<std::string, 4> program;
    std::array<arguments, 4> more;  ///< like `options`, but placed last
    std::array<std::string, 4> listen;
    std::array<std::string, 4> admin;
    std::array<std::unique_ptr<process>, 4> node;
};

}  // namespace program_test
