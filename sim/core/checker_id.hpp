// The checkers by name. A run records which of them have judged something, since a check that is off never fails.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>

namespace lockstep::sim {

// Each is the name of a source file. A suffix marks a check of that file which needs rarer runs.
#define LOCKSTEP_CHECKERS(X)                                                                                           \
    X(absent_files)                                                                                                    \
    X(ack_durability)                                                                                                  \
    X(acknowledged_bytes)                                                                                              \
    X(administrator)                                                                                                   \
    X(admitted_keys)                                                                                                   \
    X(announced_room)                                                                                                  \
    X(append_shape)                                                                                                    \
    X(append_window)                                                                                                   \
    X(apply_order)                                                                                                     \
    X(authors_copy)                                                                                                    \
    X(barrier_promise)                                                                                                 \
    X(bounded_log)                                                                                                     \
    X(bounds)                                                                                                          \
    X(call_promises)                                                                                                   \
    X(certain_stops)                                                                                                   \
    X(chunks_before_apply)                                                                                             \
    X(commit_on_majority)                                                                                              \
    X(commit_order)                                                                                                    \
    X(committed_stays)                                                                                                 \
    X(configuration_in_force)                                                                                          \
    X(confinement)                                                                                                     \
    X(contained_damage)                                                                                                \
    X(content_checker)                                                                                                 \
    X(counted_commands)                                                                                                \
    X(counted_peers)                                                                                                   \
    X(durable_arrivals)                                                                                                \
    X(durable_proposals)                                                                                               \
    X(election_safety)                                                                                                 \
    X(election_timer)                                                                                                  \
    X(entry_provenance)                                                                                                \
    X(erased_groups)                                                                                                   \
    X(exactly_once)                                                                                                    \
    X(feed_listing)                                                                                                    \
    X(final_syncs)                                                                                                     \
    X(flaws_noticed)                                                                                                   \
    X(flowing_log)                                                                                                     \
    X(follower_commit)                                                                                                 \
    X(frame_routes)                                                                                                    \
    X(full_hosts)                                                                                                      \
    X(granted_rights)                                                                                                  \
    X(honest_answers)                                                                                                  \
    X(honest_time)                                                                                                     \
    X(idle_cluster)                                                                                                    \
    X(ignored_files)                                                                                                   \
    X(kept_secrets)                                                                                                    \
    X(kept_votes)                                                                                                      \
    X(lasting_reads)                                                                                                   \
    X(leader_completeness)                                                                                             \
    X(leader_work)                                                                                                     \
    X(leaders_settle)                                                                                                  \
    X(linearizability_checker)                                                                                         \
    X(local_versions)                                                                                                  \
    X(lock_holds)                                                                                                      \
    X(lock_holds_updates)                                                                                              \
    X(log_matching)                                                                                                    \
    X(lone_failures)                                                                                                   \
    X(machine_operator)                                                                                                \
    X(match_progress)                                                                                                  \
    X(member_roles)                                                                                                    \
    X(needless_witness)                                                                                                \
    X(never_destroys)                                                                                                  \
    X(never_destroys_undo)                                                                                             \
    X(node_invariants)                                                                                                 \
    X(node_stores)                                                                                                     \
    X(nothing_lost)                                                                                                    \
    X(observations)                                                                                                    \
    X(one_change)                                                                                                      \
    X(one_cluster)                                                                                                     \
    X(past_states)                                                                                                     \
    X(past_states_kept)                                                                                                \
    X(pre_vote)                                                                                                        \
    X(probe_economy)                                                                                                   \
    X(prompt_arrival)                                                                                                  \
    X(prompt_failover)                                                                                                 \
    X(provenance)                                                                                                      \
    X(pull_window)                                                                                                     \
    X(purged_files)                                                                                                    \
    X(quorum_contact)                                                                                                  \
    X(read_freshness)                                                                                                  \
    X(reader_parts)                                                                                                    \
    X(remembered_log)                                                                                                  \
    X(removals)                                                                                                        \
    X(restored_files)                                                                                                  \
    X(rewound_log)                                                                                                     \
    X(running_node_wins)                                                                                               \
    X(same_machine)                                                                                                    \
    X(single_copies)                                                                                                   \
    X(snapshot_members)                                                                                                \
    X(sound_majority)                                                                                                  \
    X(spare_budget)                                                                                                    \
    X(stand_ins)                                                                                                       \
    X(state_machine_safety)                                                                                            \
    X(steady_leader)                                                                                                   \
    X(successive_saves)                                                                                                \
    X(taken_copy)                                                                                                      \
    X(term_order)                                                                                                      \
    X(timely_edits)                                                                                                    \
    X(trees_equal)                                                                                                     \
    X(true_readiness)                                                                                                  \
    X(true_reports)                                                                                                    \
    X(turns)                                                                                                           \
    X(users_modes)                                                                                                     \
    X(verify_answers)                                                                                                  \
    X(visible_files)                                                                                                   \
    X(vote_durability)                                                                                                 \
    X(watched_machine)                                                                                                 \
    X(whole_releases)                                                                                                  \
    X(write_order)

enum class checker_id : std::uint8_t {
#define LOCKSTEP_CHECKER_ENUM(name) name,
    LOCKSTEP_CHECKERS(LOCKSTEP_CHECKER_ENUM)
#undef LOCKSTEP_CHECKER_ENUM
};

inline constexpr std::string_view checker_names[] = {
#define LOCKSTEP_CHECKER_NAME(name) #name,
    LOCKSTEP_CHECKERS(LOCKSTEP_CHECKER_NAME)
#undef LOCKSTEP_CHECKER_NAME
};
#undef LOCKSTEP_CHECKERS

inline constexpr std::size_t checker_count = std::size(checker_names);

}  // namespace lockstep::sim
