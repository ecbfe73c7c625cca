// Words what an outdated or incomplete state means for a node of each role.
#pragma once

#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/observer.hpp>

#include <string>

namespace lockstep {

/// Ends a warning whose `text` says that `node` catches up. Only a voter loses a vote, and gets advice about it.
inline report outdated_state_report(const std::string& text, node_id node, const member_files& files) {
    if (!files.members || files.members->value.is_voter(node))
        return {report::level::warning, text + " and does not vote any more", report_kind::lost_vote};
    const raft::configuration& stored = files.members->value;
    if (stored.is_of_kind(node, member_kind::reader)) return {report::level::warning, text};
    return {report::level::warning, text + ". If it has become a voter meanwhile, it does not vote any more"};
}

namespace detail {

/// Ends each report of the kind `lost_vote`.
inline std::string promotion_advice(const option_names& names) {
    return ". The safe way to return its vote is " + names.promote;
}

}  // namespace detail

}  // namespace lockstep
