// Runs the phases of the benchmark for one number of files.
#pragma once

#include <bench/replication_latency/measure.hpp>

#include <array>
#include <cstdint>
#include <filesystem>

namespace bench {

struct many_files_options {
    int edits = 20;
    /// The rest lasts about three minutes, and includes a full scan. Otherwise it lasts a second.
    bool whole_rest = false;
    std::filesystem::path directory;
    std::filesystem::path states;  ///< if empty, each node keeps its state in its directory
};

struct many_files_result {
    struct at_rest {
        double seconds = 0;
        bool has_full_scan = false;
        double scan_cpu_seconds = 0;                ///< of the full scan, on the busiest node
        double core_percent = 0;                    ///< of the busiest node, with one full scan for each default pause
        std::uint64_t files_written = 0;            ///< of the files that the nodes keep for themselves
        std::array<std::uint64_t, 3> peak_bytes{};  ///< since the restart
    };
    struct step {
        std::size_t files = 0;  ///< that the step copies or checks
        double seconds = 0;
        double cpu_seconds = 0;                     ///< total of all nodes; excludes other processes
        std::array<std::uint64_t, 3> peak_bytes{};  ///< each node's peak resident set size since its start

        double per_file_us(double all_seconds) const { return all_seconds * 1e6 / static_cast<double>(files); }
    };
    std::size_t files = 0;
    std::uint64_t bytes = 0;                               ///< total size of the files; `live` adds as much again
    step scan;                                             ///< first start, until all nodes have node 1's files
    step live;                                             ///< creating as many files again, until all nodes have them
    step restart;                                          ///< restart of all nodes, until they are up to date
    std::uint64_t restart_read = 0;                        ///< most files that any node read and hashed in the restart
    summary edit;                                          ///< time from one edit until the last node shows it
    summary edit_among_ten;                                ///< the same in a cluster of ten files
    std::array<std::uint64_t, 3> resident_bytes{};         ///< each node's resident set size at the end
    std::array<std::uint64_t, 3> copied_resident_bytes{};  ///< the same before the restart
    at_rest rest;
    std::uint64_t terms = 0;      ///< of Raft, before the restart; more than one means further elections
    std::uint64_t log_bytes = 0;  ///< on the first node's disk at the end
    std::uint64_t chunk_bytes = 0;
    std::uint64_t tree_bytes = 0;
};

/// Works in the two directories of `options`, and removes them before it returns.
many_files_result measure_many_files(std::size_t files, const many_files_options& options);

}  // namespace bench
