// The file benchmark: three complete nodes, timed from closing a file on one until both others have its content.
#pragma once

#include "floor.hpp"
#include "measure.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace bench {

struct file_case {
    std::string name;
    std::size_t files = 1;  ///< files per sample, written in sequence
    std::size_t bytes = 0;  ///< size of each file
    int times = 1;
    int floor_every = 1;         ///< samples per measurement of the floor
    std::size_t tree_files = 0;  ///< if not 0, the samples are taken beside copies of a tree of this size
};

std::vector<file_case> file_cases(bool quick);

std::vector<case_result> measure_files(const std::vector<file_case>& cases, const std::filesystem::path& directory,
                                       floor_probe& probe);

/// Compares a file of `bytes` on an open cluster and on one with keys. Both run all the time, and take turns.
tls_cost measure_tls_file(std::string name, std::size_t turns, std::size_t bytes,
                          const std::filesystem::path& directory);

/// Runs a node process. Arguments: ID DIRECTORY LISTEN PEER..., where PEER is ID=HOST:PORT. For a cluster with keys:
/// 0 DIRECTORY LISTEN [INVITATION].
int run_file_node(const std::vector<std::string>& arguments);

}  // namespace bench
