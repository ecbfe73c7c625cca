// The commit benchmark: three replica processes with the real transport, log and event loop, without folders.
// The cases "cluster/N" do the same through lockstep::cluster, with answers. "gatherer/N" sends batches.
#pragma once

#include "floor.hpp"
#include "measure.hpp"

#include <filesystem>
#include <string>
#include <vector>

namespace bench {

constexpr std::size_t entry_bytes = 256;

struct commit_case {
    std::string name;
    std::size_t in_flight = 0;
};

std::vector<commit_case> commit_cases();

/// Runs `cases`, each for `time`.
std::vector<case_result> measure_commits(const std::vector<commit_case>& cases, clock::duration time, int floor_times,
                                         const std::filesystem::path& directory, floor_probe& probe);

/// Compares single commits on one cluster, whose nodes switch between clear and encrypted links. Each turn takes `time`.
tls_cost measure_tls_commit(std::string name, std::size_t turns, clock::duration time,
                            const std::filesystem::path& directory);

/// Runs a node process. Arguments: ID DIRECTORY LISTEN PEER..., where PEER is ID=HOST:PORT.
int run_commit_node(const std::vector<std::string>& arguments);
/// `role` is "cluster", "cluster-on-loop", "cluster-tls" or "gatherer".
int run_cluster_node(const std::string& role, const std::vector<std::string>& arguments);

}  // namespace bench
