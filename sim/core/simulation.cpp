#include <sim/core/simulation.hpp>

#include <sim/folder/folder_cluster.hpp>
#include <sim/groups/group_run.hpp>
#include <sim/replicated/consensus.hpp>
#include <sim/user_machine/word_lists.hpp>

namespace lockstep::sim {

run_result simulate(const scenario& what, const run_hooks& hooks) {
    if (what.workload == workload_kind::consensus) return simulate_consensus(what, hooks);
    if (what.workload == workload_kind::machine) return simulate_word_lists(what, hooks);
    if (what.workload == workload_kind::groups) return simulate_groups(what, hooks);
    return simulate_folder(what, hooks);
}

}  // namespace lockstep::sim
