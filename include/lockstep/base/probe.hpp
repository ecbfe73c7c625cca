// Probes mark rare situations that tests must reach. The simulator counts them and lists those never reached: for
// these, the simulation lacks a fault or a workload. Probes do not change behaviour. Without a handler, a probe costs a
// load and a branch.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>

namespace lockstep {

// All probes, by layer. Reports show these names.
#define LOCKSTEP_PROBES(X)                                                                                             \
    /* raft: elections */                                                                                              \
    X(pre_vote_refused_leader_is_well)                                                                                 \
    X(vote_refused_log_is_behind)                                                                                      \
    X(vote_refused_given_to_another)                                                                                   \
    X(vote_refused_promised)                                                                                           \
    X(vote_request_ignored_leader_is_well)                                                                             \
    X(election_lost)                                                                                                   \
    X(candidate_timed_out)                                                                                             \
    X(own_vote_waited_for_disk)                                                                                        \
    X(election_waited_for_disk)                                                                                        \
    X(former_leader_told)                                                                                              \
    X(leader_lost_its_quorum)                                                                                          \
    X(leader_stopped_for_slow_disk)                                                                                    \
    X(leader_deposed)                                                                                                  \
    X(elected_with_uncommitted_tail)                                                                                   \
    /* raft: log and commit */                                                                                         \
    X(append_refused_logs_differ)                                                                                      \
    X(append_present_already)                                                                                          \
    X(append_below_base)                                                                                               \
    X(tail_truncated)                                                                                                  \
    X(tail_truncated_while_written)                                                                                    \
    X(entry_of_old_term_not_counted)                                                                                   \
    X(committed_before_own_disk_had_it)                                                                                \
    X(apply_waited_for_own_disk)                                                                                       \
    X(acknowledgement_waited_for_disk)                                                                                 \
    X(entries_read_back_for_peer)                                                                                      \
    X(entries_read_back_to_apply)                                                                                      \
    X(proposal_forwarded)                                                                                              \
    X(proposal_reached_former_leader)                                                                                  \
    X(proposal_without_leader)                                                                                         \
    X(repeated_command_not_taken)                                                                                      \
    /* raft: reads */                                                                                                  \
    X(read_waited_for_own_term)                                                                                        \
    X(read_forwarded)                                                                                                  \
    X(read_answered_by_lease)                                                                                          \
    X(read_failed_leader_changed)                                                                                      \
    X(read_timed_out)                                                                                                  \
    /* raft: snapshots */                                                                                              \
    X(follower_left_behind_by_cut)                                                                                     \
    X(snapshot_offered_already_held)                                                                                   \
    X(snapshot_offer_replaced)                                                                                         \
    X(install_overtaken_by_log)                                                                                        \
    X(log_begun_anew)                                                                                                  \
    X(start_with_snapshot_ahead_of_log)                                                                                \
    /* folder */                                                                                                       \
    X(edit_kept_beside)                                                                                                \
    X(conflict_copy_amended)                                                                                           \
    X(conflict_copy_withdrawn)                                                                                         \
    X(removed_file_returned_unchanged)                                                                                 \
    X(finding_already_committed)                                                                                       \
    X(edit_beat_removal)                                                                                               \
    X(removal_refused)                                                                                                 \
    X(move_refused_entry_moved_on)                                                                                     \
    X(move_refused_below_itself)                                                                                       \
    X(same_thing_merged)                                                                                               \
    X(directories_merged_name_taken)                                                                                   \
    X(parents_made_anew)                                                                                               \
    X(duplicate_command_dropped)                                                                                       \
    X(gap_in_session)                                                                                                  \
    X(lock_released)                                                                                                   \
    X(lock_expiry_proposed)                                                                                            \
    X(lock_eviction_proposed)                                                                                          \
    X(lock_waiter_passed_over)                                                                                         \
    X(lock_renewed_by_note)                                                                                            \
    X(lock_requests_installed)                                                                                         \
    X(command_fenced)                                                                                                  \
    X(mode_set_elsewhere_kept)                                                                                         \
    /* sync: scanning */                                                                                               \
    X(file_changed_while_read)                                                                                         \
    X(open_file_read_between_writes)                                                                                   \
    X(open_file_taken_as_it_is)                                                                                        \
    X(edit_waited_for_decision)                                                                                        \
    X(moved_file_seen_before_gone)                                                                                     \
    X(file_waited_for_account)                                                                                         \
    X(name_sent_late)                                                                                                  \
    X(path_waited_for_owner)                                                                                           \
    X(rights_proposed_before_move)                                                                                     \
    X(opening_waited_for_edit)                                                                                         \
    X(late_edit_kept_private)                                                                                          \
    X(winner_closed_before_opening)                                                                                    \
    X(directory_move_delayed)                                                                                          \
    X(found_in_another_directory)                                                                                      \
    X(temporary_name_replaced)                                                                                         \
    X(place_cleared_for_swap)                                                                                          \
    X(large_file_changed_while_read)                                                                                   \
    X(open_file_grew_while_read)                                                                                       \
    X(mount_away)                                                                                                      \
    X(unrecorded_file_recognised)                                                                                      \
    X(large_file_lost_its_chunks)                                                                                      \
    /* sync: writing */                                                                                                \
    X(twin_extended)                                                                                                   \
    X(twin_in_use)                                                                                                     \
    X(draft_continued)                                                                                                 \
    X(block_of_old_version_reused)                                                                                     \
    X(edit_before_exchange)                                                                                            \
    X(edit_between_exchange_and_look)                                                                                  \
    X(displaced_file_still_open)                                                                                       \
    X(displaced_edit_proposed)                                                                                         \
    X(replaced_in_steps)                                                                                               \
    X(half_replacement_undone)                                                                                         \
    X(old_version_kept)                                                                                                \
    X(kept_file_written)                                                                                               \
    X(kept_file_gave_way)                                                                                              \
    X(kept_file_shown_open)                                                                                            \
    X(kept_file_returned)                                                                                              \
    X(write_overtook)                                                                                                  \
    X(scan_overtook)                                                                                                   \
    X(directory_removed_in_parts)                                                                                      \
    X(step_held_after_failed_one)                                                                                      \
    X(moved_thing_not_in_its_place)                                                                                    \
    X(directory_not_empty_yet)                                                                                         \
    X(entry_parked)                                                                                                    \
    X(claim_in_parked_directory_given_up)                                                                              \
    X(no_room_in_staging)                                                                                              \
    /* sync: recovery */                                                                                               \
    X(intent_never_began)                                                                                              \
    X(intent_done_unrecorded)                                                                                          \
    X(intent_left_an_edit)                                                                                             \
    X(copied_move_unrecorded)                                                                                          \
    X(attributes_set_unrecorded)                                                                                       \
    X(whole_tree_searched)                                                                                             \
    X(past_version_recognised)                                                                                         \
    X(torn_file_kept_beside)                                                                                           \
    X(move_done_unrecorded)                                                                                            \
    X(removed_elsewhere_while_down)                                                                                    \
    X(replaced_while_unrecorded)                                                                                       \
    X(staging_cleared)                                                                                                 \
    X(lent_rights_taken_back)                                                                                          \
    /* storage */                                                                                                      \
    X(log_tail_torn)                                                                                                   \
    X(log_segment_reused)                                                                                              \
    X(log_refused_as_corrupt)                                                                                          \
    X(log_could_not_be_read)                                                                                           \
    X(failed_sync_ended_log)                                                                                           \
    X(damaged_chunk_forgotten)                                                                                         \
    X(damaged_chunk_fetched_anew)                                                                                      \
    X(journal_tail_torn)                                                                                               \
    X(journal_begun_anew)                                                                                              \
    X(edits_decided_unrecorded)                                                                                        \
    X(chunks_drew_on_reserve)                                                                                          \
    X(journal_drew_on_reserve)                                                                                         \
    X(chunk_store_full)                                                                                                \
    X(chunk_store_has_room_again)                                                                                      \
    /* transport */                                                                                                    \
    X(damaged_frame_refused)                                                                                           \
    /* watch */                                                                                                        \
    X(event_queue_overflowed)                                                                                          \
    X(kernel_gives_no_events)                                                                                          \
    X(watch_ended_with_its_directory)                                                                                  \
    /* node: contents */                                                                                               \
    X(append_waited_for_content)                                                                                       \
    X(waiting_append_dropped_by_term)                                                                                  \
    X(waiting_content_covered)                                                                                         \
    X(content_passed_for_want_of_room)                                                                                 \
    X(proposal_without_its_content)                                                                                    \
    X(asked_for_what_only_the_log_has)                                                                                 \
    X(collection_given_up)                                                                                             \
    X(collection_waited_for_disk)                                                                                      \
    X(collection_kept_list_in_pieces)                                                                                  \
    X(store_failed_in_collection)                                                                                      \
    /* spares */                                                                                                       \
    X(committed_content_passed)                                                                                        \
    X(undecided_content_passed)                                                                                        \
    X(draft_resumed)                                                                                                   \
    X(earlier_draft_taken)                                                                                             \
    X(draft_returned)                                                                                                  \
    X(source_file_failed)                                                                                              \
    X(retired_file_shelved)                                                                                            \
    X(content_file_packed)                                                                                             \
    X(displaced_file_is_source)                                                                                        \
    X(spare_dropped)                                                                                                   \
    X(spare_made)                                                                                                      \
    X(spare_cloned)                                                                                                    \
    X(users_file_lent)                                                                                                 \
    /* node */                                                                                                         \
    X(election_while_change_undecided)                                                                                 \
    X(commands_said_again)                                                                                             \
    X(commands_split_into_batches)                                                                                     \
    X(snapshot_installed_while_append_waits)                                                                           \
    X(newer_snapshot_wanted_meanwhile)                                                                                 \
    X(snapshot_gone_at_source)                                                                                         \
    X(snapshot_installed_for_want_of_room)                                                                             \
    X(log_cut_for_its_chunks)                                                                                          \
    X(compaction_overtaken)                                                                                            \
    X(own_edits_decided_in_snapshot)                                                                                   \
    X(file_system_refused)                                                                                             \
    X(shared_file_system_found)                                                                                        \
    X(start_waited_for_leader)                                                                                         \
    X(session_numbers_lost)

enum class probe : std::uint16_t {
#define LOCKSTEP_PROBE_ENUM(name) name,
    LOCKSTEP_PROBES(LOCKSTEP_PROBE_ENUM)
#undef LOCKSTEP_PROBE_ENUM
};

inline constexpr std::string_view probe_names[] = {
#define LOCKSTEP_PROBE_NAME(name) #name,
    LOCKSTEP_PROBES(LOCKSTEP_PROBE_NAME)
#undef LOCKSTEP_PROBE_NAME
};
#undef LOCKSTEP_PROBES

inline constexpr std::size_t probe_count = std::size(probe_names);

constexpr std::string_view to_string(probe p) noexcept { return probe_names[static_cast<std::size_t>(p)]; }

/// Called when a probe is reached, in any thread. Must not call the library.
using probe_handler = void (*)(probe) noexcept;

namespace detail {
inline std::atomic<probe_handler> current_probe_handler{nullptr};
}

/// Sets the handler, and returns the old one. By default there is none.
inline probe_handler set_probe_handler(probe_handler handler) noexcept {
    return detail::current_probe_handler.exchange(handler, std::memory_order_acq_rel);
}

/// Reports that the probe was reached.
inline void sometimes(probe p) noexcept {
    if (const auto handler = detail::current_probe_handler.load(std::memory_order_relaxed)) [[unlikely]]
        handler(p);
}
/// Reports the probe if `condition` is true.
inline void sometimes(probe p, bool condition) noexcept {
    if (condition) sometimes(p);
}

}  // namespace lockstep
