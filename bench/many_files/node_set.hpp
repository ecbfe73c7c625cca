// Three node processes that can be restarted on the same directories, and their memory and CPU usage.
#pragma once

#include <bench/replication_latency/child.hpp>

#include <boost/json/object.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace bench {

class node_set {
public:
    static constexpr std::size_t count = 3;

    /// Makes a directory for each node below `directory`; starts nothing. If `states` is not empty, the nodes keep
    /// their state directories there.
    explicit node_set(const std::filesystem::path& directory, std::filesystem::path states = {});

    const std::filesystem::path& root(std::size_t node) const { return roots_[node]; }
    /// The loopback ports on which the nodes listen.
    const std::vector<int>& ports() const { return ports_; }
    /// `route` returns the address at which one node reaches another. Without it, they connect directly.
    void start(const std::function<std::string(std::size_t from, std::size_t to)>& route = {});
    /// Takes effect at the next start.
    void set_rescan_interval(std::chrono::milliseconds interval) { rescan_interval_ = interval; }
    void stop() { nodes_.clear(); }

    boost::json::object status(std::size_t node);
    /// Waits until all nodes are connected, have `files` files, and have every earlier edit on disk. Throws `failure`
    /// after `limit`.
    void await(std::uint64_t files, clock::duration limit);

    /// Resource usage of a process since its start.
    struct usage {
        std::uint64_t peak_bytes = 0;      ///< peak resident set size
        std::uint64_t resident_bytes = 0;  ///< current resident set size
        double cpu_seconds = 0;            ///< user plus system time
    };
    usage usage_of(std::size_t node) const;
    /// The time of the last write for each file that the nodes keep for themselves.
    std::map<std::filesystem::path, std::filesystem::file_time_type> own_files() const;
    /// Total CPU time of all nodes.
    double cpu_seconds() const;

private:
    bool settled(std::size_t node, std::uint64_t files);

    std::vector<std::filesystem::path> roots_;
    std::filesystem::path states_;
    std::optional<std::chrono::milliseconds> rescan_interval_;
    std::vector<int> ports_;
    std::vector<std::unique_ptr<child>> nodes_;
};

}  // namespace bench
