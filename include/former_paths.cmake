# The former include paths of headers that have moved. CMake writes a header of one line at each former path.

set(lockstep_former_dir ${PROJECT_BINARY_DIR}/former_paths)
set(lockstep_former_headers "")

# former_path(FROM TO): <FROM> includes <TO>. A public header has that line in the source tree.
macro(former_path from to)
    if(NOT EXISTS ${CMAKE_CURRENT_LIST_DIR}/${from} AND NOT EXISTS ${CMAKE_CURRENT_LIST_DIR}/../${from})
        file(CONFIGURE OUTPUT ${lockstep_former_dir}/${from} CONTENT "#include <${to}>  // the header has moved\n")
        list(APPEND lockstep_former_headers ${lockstep_former_dir}/${from})
    endif()
endmacro()

# moved_folder(FROM TO): each header and body below TO is also below FROM.
macro(moved_folder from to)
    file(GLOB_RECURSE moved_files RELATIVE ${base_of_folders}/${to} ${base_of_folders}/${to}/*.[hi]pp)
    foreach(moved IN LISTS moved_files)
        former_path(${from}/${moved} ${to}/${moved})
    endforeach()
endmacro()

# moved_headers(FROM TO NAME...): lockstep/FROM/NAME.hpp includes lockstep/TO/NAME.hpp.
macro(moved_headers from to)
    foreach(moved IN ITEMS ${ARGN})
        former_path(lockstep/${from}/${moved}.hpp lockstep/${to}/${moved}.hpp)
    endforeach()
endmacro()

# merged_headers(INTO PATH...): lockstep/PATH.hpp includes lockstep/INTO.hpp, which has taken over its job.
macro(merged_headers into)
    foreach(moved IN ITEMS ${ARGN})
        former_path(lockstep/${moved}.hpp lockstep/${into}.hpp)
    endforeach()
endmacro()

# --- the library ---

set(base_of_folders ${CMAKE_CURRENT_LIST_DIR})
foreach(part codec embed groups machine member snapshot transfer)
    moved_folder(lockstep/${part} lockstep/cluster/${part})
endforeach()
moved_folder(lockstep/cluster lockstep/cluster/node)
moved_folder(lockstep/group_embed lockstep/cluster/groups/embed)
foreach(part history http mirror node rendezvous spares)
    moved_folder(lockstep/${part} lockstep/folder/${part})
endforeach()
foreach(part codec embed snapshot transfer)
    moved_folder(lockstep/folder_${part} lockstep/folder/${part})
endforeach()
moved_folder(lockstep/folder lockstep/folder/tree)
foreach(body standard_folder standard_tls_folder)
    former_path(lockstep/embed/impl/${body}.ipp lockstep/folder/embed/impl/${body}.ipp)
endforeach()

moved_headers(codec folder/codec command tree_snapshot)
moved_headers(embed cluster/machine fitting_machine)
moved_headers(embed folder/embed folder_directories folder_option_checks hosted_folder hosted_locks make_folder
    real_folder)
moved_headers(member cluster/member/changes change_desk grant invitations inviter member_changes member_progress
    next_move open_changes)
moved_headers(http admin admin_connection answer_text foreign_requests request_parameters)
moved_headers(node/report cluster/member/changes awaited_role)
moved_headers(http/wording admin escapes)
merged_headers(folder/http/admin_route http/admin_answer)
moved_headers(member cluster/member/commands command_origin outbox proposal_receipts session_table undecided_commands)
moved_headers(member cluster/member/start formation identity_writes logged_configurations member_records member_recovery
    membership new_cluster start_checks)
moved_headers(member/impl cluster/member/changes/impl answering_voters)
moved_headers(mirror folder/mirror/barrier barrier_desk barrier_scans barriers edit_flushes left_out)
moved_headers(mirror folder/mirror/displaced displaced_edits)
moved_headers(mirror folder/mirror/edits doubtful_edits mirror_reports proposal_log temporary_names unconfirmed_edits)
moved_headers(mirror folder/mirror/large large_file_builder large_file_reader)
moved_headers(mirror folder/mirror/local callbacks options status)
moved_headers(mirror folder/mirror/scan folder_reader incomplete_moves scan_records waiting_links)
moved_headers(mirror folder/mirror/write cross_volume_steps disk_steps folder_writer step_scans taken_names unwritable
    write_obstacles)
moved_headers(mirror/local concepts subdirectory)
moved_headers(node cluster/member digest_watch replica start_result)
moved_headers(node cluster/member/commands command_origin outbox session_table undecided_commands)
moved_headers(node cluster/member/start formation membership)
moved_headers(node cluster/node cluster_events cluster_metrics cluster_options cluster_status machine_node)
moved_headers(node cluster/node/parts machine_options)
moved_headers(node cluster/node/state copied_state enrolment enrolment_files machine_directory member_files member_state
    rescued_state state_files)
moved_headers(node cluster/snapshot catch_up compaction log_extent)
moved_headers(node cluster/transfer collection content_cache content_exchange)
moved_headers(node folder/mirror/barrier barriers)
moved_headers(node folder/mirror/write folder_writer unwritable)
moved_headers(node folder/node/parts commit_timer folder_options folder_readiness folder_recovery folder_session)
moved_headers(node folder/node/report conflict_copies folder_authors folder_change_feed folder_change_queue
    node_condition path_explainer peer_disks status_changes status_parts)
moved_headers(node folder/node/state control_files control_keeper control_repair directory_place identity_renewal
    known_root state_directory state_guard state_locks)
moved_headers(node folder/transfer log_contents named_manifest payload_gate tree_store)
moved_headers(node/parts cluster/node/parts leadership_waits machine_opening machine_options)
moved_headers(node/report cluster/node/report cluster_event_feed machine_members machine_meter status_events)
moved_headers(node/state cluster/node/state applied_notes copied_state enrolment enrolment_files founding_guard
    identity_store machine_directory member_files member_state node_start rescued_state state_files verdict_file)
moved_headers(snapshot folder/snapshot applied_state local_copies replicated_tree tree_history tree_snapshots
    tree_spares)
moved_headers(sync folder/mirror/displaced check_kept displaced_files examine_displaced kept_files)
moved_headers(sync folder/mirror/edits delayed_moves edit_tracker)
moved_headers(sync folder/mirror/large large_file)
moved_headers(sync folder/mirror/local directory_sync disk_types file_system_probe journal_records keep link_goal
    link_targets local_attributes local_source local_tree mounts own_watch path_statuses root scan_types skip_reason
    sparse staging time_grain volume_identity volumes)
moved_headers(sync folder/mirror/recovery committed_changes recovery relocated_records stray_files)
moved_headers(sync folder/mirror/scan listed_paths listings new_mounts open_file_pace read_content removal_evidence
    rename_evidence scan_handles scan_order scan_queue scanner stale_listings unreplicated_names unseen_changes)
moved_headers(sync folder/mirror/write backlog carried_attributes failed_paths materialiser publications
    temporary_permissions)
moved_headers(sync/recovery folder/mirror/recovery disk intents unrecorded_changes)
moved_headers(sync/steps folder/mirror/write/steps attributes batch build confirm directories move put_content
    take_away)
moved_headers(transfer folder/transfer blocked_leader committed_contents content_audit log_contents named_manifest
    newer_entries payload_gate tree_roots tree_store)

merged_headers(base/persistent_index base/persistent_map)
merged_headers(cluster/transfer/content_exchange node/undelivered)
merged_headers(folder/mirror/barrier/barrier_desk node/barrier)
merged_headers(folder/mirror/displaced/displaced_files sync/aside_shelf sync/set_aside)
merged_headers(folder/mirror/edits/edit_syncs mirror/edits/rights_sync)
merged_headers(folder/mirror/folder_mirror mirror/disk_turns mirror/large/large_files mirror/large_files
    node/folder_sync node/large_files)
merged_headers(folder/mirror/recovery/own_edits mirror/edits/proposed_edits sync/proposed_edits)
merged_headers(folder/mirror/recovery/past_versions mirror/recovery/seen_versions sync/seen_versions)
merged_headers(folder/mirror/recovery/unconfirmed_recovery mirror/recovery/edit_remains)
merged_headers(folder/mirror/scan/scan_queue sync/look_queue)
merged_headers(folder/mirror/write/failed_paths sync/spoiled_ground)
merged_headers(folder/mirror/write/folder_writer mirror/batch_contents)
merged_headers(folder/mirror/write/temporary_permissions sync/lent_rights)
merged_headers(folder/spares/drafts mirror/large/draft_files)

# --- the simulator ---

set(lockstep_former_library_dir ${lockstep_former_dir})
set(lockstep_former_library_headers ${lockstep_former_headers})
set(lockstep_former_headers "")
# A directory of its own, since a user of the library alone may have headers in sim/.
set(lockstep_former_dir ${PROJECT_BINARY_DIR}/sim/former_paths)
set(base_of_folders ${CMAKE_CURRENT_LIST_DIR}/..)
moved_folder(sim sim/core)
moved_folder(sim/machine sim/computer)
moved_folder(sim/history sim/commands/history)
moved_folder(sim/workload sim/folder/users)
foreach(part checkers rendezvous turns)
    moved_folder(sim/${part} sim/folder/${part})
endforeach()
foreach(header folder_liveness folder_program folder_status faults/rollback_guard faults/started_copies faults/state_loss
        members/lying_readers trace/files_trace)
    cmake_path(GET header FILENAME moved)
    former_path(sim/${header}.hpp sim/folder/${moved}.hpp)
endforeach()
former_path(sim/all/fault_mix.hpp sim/faults/fault_mix.hpp)
former_path(sim/checkers/mirror_invariants.hpp sim/checkers/node_invariants.hpp)
former_path(sim/checkers/stood_somewhere.hpp sim/folder/checkers/shown_contents.hpp)
former_path(sim/checkers/witness.hpp sim/checkers/onlooker.hpp)
former_path(sim/members/change_crashes.hpp sim/faults/change_faults.hpp)
former_path(sim/network/impl/sim_transport.ipp sim/computer/impl/sim_transport.ipp)
former_path(sim/network/sim_transport.hpp sim/computer/sim_transport.hpp)
former_path(sim/trace/exports.hpp sim/commands/exports.hpp)
former_path(sim/trace/trace_reader.hpp sim/commands/trace_reader.hpp)
set(lockstep_former_sim_headers ${lockstep_former_headers})
