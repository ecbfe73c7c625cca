// A cluster of real nodes in one process: real sockets, real disks, a thread for each node's loop.
#pragma once

#include <lockstep/folder/node/any_folder_node.hpp>

#include <tests/os/temporary_directory.hpp>

#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

namespace node_test {

/// Maps each path below a root to its content, or to "(directory)". Omits the control directory.
using listing = std::map<std::string, std::string>;

class real_cluster {
public:
    /// Starts all nodes. Does not wait for a leader.
    explicit real_cluster(std::uint64_t nodes);
    ~real_cluster();
    real_cluster(const real_cluster&) = delete;
    real_cluster& operator=(const real_cluster&) = delete;

    std::filesystem::path path(std::uint64_t id, const std::string& name) const;
    void write(std::uint64_t id, const std::string& name, const std::string& text) const;
    listing tree(std::uint64_t id) const;

    void start(std::uint64_t id);
    /// Destroys a node as a crash would, abandoning its unfinished work.
    void kill(std::uint64_t id);
    lockstep::barrier_result barrier(std::uint64_t id);
    lockstep::node_status status(std::uint64_t id);
    /// Changes to the options take effect at the node's next start.
    lockstep::node_options& options(std::uint64_t id) { return options_.at(id); }

private:
    struct running;

    /// Runs `f` on the loop of a node, and returns the value that `f` passes to its callback.
    template <class T>
    T ask(std::uint64_t id, std::function<void(lockstep::any_folder_node&, std::function<void(T)>)> f);

    lockstep::testing::temporary_directory base_;
    std::map<std::uint64_t, lockstep::node_options> options_;
    std::map<std::uint64_t, std::unique_ptr<running>> running_;
};

}  // namespace node_test
