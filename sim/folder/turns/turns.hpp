// Plays a story, and checks that each node equals the model after each barrier that reaches it, and in the end.
// If faults may overlap, a node may have more than the model, but not less.
// Source: docs/operating/files.md.
#pragma once

#include <sim/computer/machine.hpp>
#include <sim/core/tunables.hpp>
#include <sim/folder/turns/plain_tree.hpp>
#include <sim/folder/turns/story_step.hpp>

#include <lockstep/folder/mirror/local/status.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace lockstep::sim::turns {

/// What a story needs of a cluster. The functions hide the type of the node, and are called only for a running one.
struct stage {
    world& in;
    links& network;
    const std::vector<std::unique_ptr<machine>>& machines;
    std::string root;
    std::function<void(node_id, duration timeout, std::function<void(barrier_result)>)> barrier;
    std::function<void(node_id, std::function<void()> done)> hand_over;
    std::function<void(node_id)> stop;
    metadata_parts parts = 0;  ///< that all nodes replicate
    const tunables& tuned;
};

struct played_story {
    plain_tree tree;  ///< what each node must hold from now on
    std::uint64_t edits = 0;
    std::uint64_t barriers = 0;
    std::uint64_t crashes = 0;
    std::uint64_t cuts = 0;
    std::uint64_t armed_calls = 0;  ///< the calls, or syncs, that waiting crashes have counted
};

/// Runs the world until the story is over and all nodes are back, or until the run fails.
played_story play(const stage& on, const std::vector<story_step>& story);
/// Fails the run unless the nodes are equal, and hold `tree`.
void check_end(const stage& on, const plain_tree& tree);

}  // namespace lockstep::sim::turns
