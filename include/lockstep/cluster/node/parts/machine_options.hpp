// Turns the options of a machine_node into those of its parts.
#pragma once

#include <lockstep/cluster/machine/mark_format.hpp>
#include <lockstep/cluster/machine/outcomes/hash_budget.hpp>
#include <lockstep/cluster/member/commands/command_origin.hpp>
#include <lockstep/cluster/member/member_options.hpp>
#include <lockstep/cluster/node/cluster_options.hpp>
#include <lockstep/cluster/snapshot/snapshot_keeper.hpp>

#include <algorithm>
#include <chrono>
#include <memory>

namespace lockstep {

/// What a user has no reason to change, and a simulation draws small.
struct machine_tuning {
    duration turn_interval = std::chrono::milliseconds(200);
    duration resend_after = std::chrono::milliseconds(1500);
    std::uint64_t digest_interval = 1024;  ///< log entries between checks that the members' answers agree
    /// The directory and the sizes of the log come from cluster_options.
    /// Each attempt at a snapshot copies the machine, so one that has failed is not repeated soon.
    snapshot_keeper_options snapshots = [] {
        snapshot_keeper_options o;
        o.compaction.retry_after = std::chrono::seconds(10);
        return o;
    }();
    duration window_time_max = std::chrono::seconds(10);    ///< the longest that a command waits for a digest
    duration withhold_time_max = std::chrono::seconds(60);  ///< the longest that a doubtful snapshot is held back
    // For a machine on disk.
    duration commit_interval = std::chrono::seconds(1);
    duration checkpoint_keep_time = std::chrono::seconds(60);  ///< after the last member has asked for it

    // As in member_options.
    duration note_interval{};
    bool syncs_note = true;

    bool offers_rewind = true;  ///< the message of a failed machine advises `found_anew_at`

    std::shared_ptr<hash_budget> hashing{};  ///< if null, the node has a budget of its own
};

/// Not the group of a `replicated`, so that the two kinds of node never share a log.
inline constexpr group_id machine_group{3};

inline member_options member_options_of(const cluster_options& o, const machine_tuning& tuning, bool has_time) {
    constexpr std::size_t time_entries_bytes = 4 << 10;
    member_options m;
    m.id = o.id;
    m.directory = o.directory;
    m.listen = o.listen;
    m.advertise = o.advertise;
    m.founders = o.founders;
    m.addresses = o.addresses;
    m.certificates = o.certificates;
    m.found_anew = o.found_anew;
    m.found_anew_at = o.found_anew_at;
    if (o.founders.size() > 1) m.founding_wait = o.founding_wait;  // a lone founder waits in its founding_guard
    m.group = machine_group;
    m.peer_log_format_min = oldest_log_format;
    m.raft = o.raft;
    m.preferred_leader = o.preferred_leader;
    // A command above this limit needs an empty log, and never finds one behind its time entry.
    if (has_time)
        m.raft.uncommitted_bytes_max = std::max(o.raft.uncommitted_bytes_max, o.command_bytes_max + time_entries_bytes);
    m.turn_interval = tuning.turn_interval;
    m.note_interval = tuning.note_interval;
    m.syncs_note = tuning.syncs_note;
    return m;
}

inline command_origin_options origin_options_of(const cluster_options& o, const machine_tuning& tuning) {
    return {
        o.id, o.command_bytes_max, o.proposals_max, o.proposal_bytes_max, tuning.resend_after, tuning.turn_interval};
}

inline snapshot_keeper_options keeper_options_of(const cluster_options& o, const machine_tuning& tuning) {
    snapshot_keeper_options k = tuning.snapshots;
    k.directory = o.directory;
    k.compaction.log_bytes_max = o.log_bytes_max;
    k.compaction.log_tail_bytes = std::min(o.log_tail_bytes, o.log_bytes_max / 2);
    return k;
}

}  // namespace lockstep
