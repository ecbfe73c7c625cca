// Decides whether the leader grants a request for a change of members, and when the request is done. A granted request
// only writes goals into the configuration; next_move.hpp pursues them. Pure functions.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/cluster/codec/member_messages.hpp>
#include <lockstep/cluster/member/changes/member_progress.hpp>
#include <lockstep/raft/configuration.hpp>

#include <chrono>
#include <optional>
#include <string>

namespace lockstep {

/// The refusal of a newcomer that needs an address, and has none. It is a fixed text, by which the newcomer knows it.
inline constexpr const char* addressless_newcomer_text = "the new node has no valid key and address";

/// A reader that has been silent for longer gives its place to a new one, if the cluster has no other.
inline constexpr duration reader_silence_max = std::chrono::minutes(10);

struct granted_request {
    std::optional<raft::configuration> next;  ///< empty if the configuration already has the request's goal
    std::string refusal;
    std::string waits_for{};  ///< if set, the request is to be repeated
};

/// Writes the goal of a request into `present`. Precondition: it is no `transfer`.
LOCKSTEP_DECL granted_request grant(const raft::configuration& present, const change_request& request,
                                    const progress_map& progress);
/// Whether a request is done. For `promote`, the caller must also check the voter's disk.
LOCKSTEP_DECL bool is_fulfilled(const raft::configuration& committed, const change_request& request);

/// Why the cluster takes no witness besides `replaced`. Empty if it does.
LOCKSTEP_DECL std::string why_no_witness(const raft::configuration& c, node_id replaced);

/// The member that has this key, or no_node.
LOCKSTEP_DECL node_id owner_of(const raft::configuration& c, const public_key& key);

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/cluster/member/changes/impl/grant.ipp>
#endif
