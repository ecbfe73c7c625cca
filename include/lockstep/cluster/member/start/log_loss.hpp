// Words what the log of a starting member has lost, and what a member without peers can do then. No I/O.
#pragma once

#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/concepts/log_storage.hpp>

#include <string>

namespace lockstep::detail {

/// Empty if the member can trust its log. Only meaningful if it has a cluster: a node writes to its log before it
/// stores the founding record, which rules out a blank log that was merely never written.
inline std::string log_loss_text(const std::string& directory, const member_start& with, const recovered_log& log) {
    const std::string name = "the Raft log of " + directory;
    if (is_blank(log)) return name + " is empty, although this node wrote to it";
    if (with.evidence.proves_loss_in(log))
        return name + " has lost entries up to index " + std::to_string(with.evidence.index().value) + " at least";
    if (with.noted.proves_lost_write(with.identity.disk, log)) return name + " has lost its last write";
    return with.is_log_doubted ? name + " may have lost entries or votes" : std::string();
}

/// Whether `state_moved` must never return the vote, since later starts do not know of the doubt. A log that is missing
/// altogether may still be put back. Until then, the member's own files prove the loss.
inline bool needs_promotion(const member_start& with, const recovered_log& log) {
    return with.is_log_doubted && !(is_blank(log) && with.evidence.proves_loss_in(log));
}

/// Whether `found_anew` can use the remaining log. A folder cannot: it would remove the files of the lost entries.
inline bool can_outlive_loss(const member_start& with, const recovered_log& log) {
    return !with.has_files && (!is_blank(log) || with.snapshot.index != log_index{});
}

inline start_result sole_loss_failure(const std::string& loss, const member_start& with, const recovered_log& log) {
    std::string why = loss + ", and there is no other member. If a newer log exists, put it back first";
    if (with.is_log_doubted) why += ": `found_anew` is then still needed, and keeps all commands of that log";
    if (!can_outlive_loss(with, log)) return needs_new_state(errc::corrupt, why);
    return {errc::corrupt, why + ". To go on with the log as it is, start with a new name in `found_anew`"};
}

}  // namespace lockstep::detail
