// Decides how the members of a cluster change. A request only writes goals into the configuration; next_move() turns
// them into moves: add a learner, change the voters in one joint step, drop a learner. Every leader runs these pure
// functions, so a change goes on after any crash.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/codec/member_messages.hpp>
#include <lockstep/raft/configuration.hpp>

#include <map>
#include <optional>
#include <string>

namespace lockstep {

/// What the leader knows of a member. The default describes one that does not answer.
struct member_progress {
    bool answers = false;
    disk_id disk{};
    std::string address{};      ///< where the member says that it can be reached; empty if it has not said
    bool follows = false;       ///< its log is at most moments behind the leader's
    readiness_report report{};  ///< for the present configuration
};
using progress_map = std::map<node_id, member_progress>;

struct member_move {
    std::optional<raft::configuration> next;
    /// Without `next`: the end of the sentence "the change waits for …", or empty if no change is in progress.
    std::string waits_for;
};

/// Precondition: `present` is committed and not joint.
LOCKSTEP_DECL member_move next_move(const raft::configuration& present, const progress_map& progress);

/// Whether a learner is to be dropped, which needs the voters' audits.
LOCKSTEP_DECL bool awaits_drop(const raft::configuration& present);

struct granted_request {
    std::optional<raft::configuration> next;  ///< empty if the configuration already has the request's goal
    std::string refusal;
    std::string waits_for{};  ///< if set, the request is to be repeated
};

/// Writes the goal of an `add` or `remove` request into `present`.
LOCKSTEP_DECL granted_request grant(const raft::configuration& present, const change_request& request,
                                    const progress_map& progress);
/// Whether an `add` or `remove` request is done.
LOCKSTEP_DECL bool is_fulfilled(const raft::configuration& committed, const change_request& request);

/// The member that has this key, or no_node.
LOCKSTEP_DECL node_id owner_of(const raft::configuration& c, const public_key& key);

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/member/impl/next_move.ipp>
#endif
