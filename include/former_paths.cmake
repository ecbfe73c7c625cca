# The former include paths of headers that have moved. CMake writes a header of one line at each former path.

set(lockstep_former_dir ${PROJECT_BINARY_DIR}/former_paths)
set(lockstep_former_headers "")

# moved_headers(FROM TO NAME...): lockstep/FROM/NAME.hpp includes lockstep/TO/NAME.hpp.
function(moved_headers from to)
    foreach(name IN LISTS ARGN)
        set(former ${lockstep_former_dir}/lockstep/${from}/${name}.hpp)
        file(CONFIGURE OUTPUT ${former} CONTENT "#include <lockstep/${to}/${name}.hpp>  // the header has moved\n")
        list(APPEND lockstep_former_headers ${former})
    endforeach()
    set(lockstep_former_headers ${lockstep_former_headers} PARENT_SCOPE)
endfunction()

# merged_headers(INTO PATH...): lockstep/PATH.hpp includes lockstep/INTO.hpp, which has taken over its job.
function(merged_headers into)
    foreach(path IN LISTS ARGN)
        set(former ${lockstep_former_dir}/lockstep/${path}.hpp)
        file(CONFIGURE OUTPUT ${former} CONTENT "#include <lockstep/${into}.hpp>  // the header has moved\n")
        list(APPEND lockstep_former_headers ${former})
    endforeach()
    set(lockstep_former_headers ${lockstep_former_headers} PARENT_SCOPE)
endfunction()

moved_headers(mirror mirror/barrier barrier_desk barrier_scans barriers edit_flushes left_out)
moved_headers(mirror mirror/displaced displaced_edits)
moved_headers(mirror mirror/edits doubtful_edits mirror_reports proposal_log temporary_names unconfirmed_edits)
moved_headers(mirror mirror/large large_file_builder large_file_reader)
moved_headers(mirror mirror/local callbacks options status)
moved_headers(mirror mirror/scan folder_reader incomplete_moves scan_records waiting_links)
moved_headers(mirror mirror/write cross_volume_steps disk_steps folder_writer step_scans taken_names
    unwritable write_obstacles)
moved_headers(sync mirror/displaced check_kept displaced_files examine_displaced kept_files)
moved_headers(sync mirror/edits delayed_moves edit_tracker)
merged_headers(mirror/recovery/own_edits sync/proposed_edits mirror/edits/proposed_edits)
moved_headers(sync mirror/large large_file)
moved_headers(sync mirror/local directory_sync disk_types file_system_probe journal_records keep link_goal link_targets
    local_attributes local_source local_tree mounts own_watch path_statuses root scan_types skip_reason sparse staging
    time_grain volume_identity volumes)
moved_headers(sync mirror/recovery committed_changes recovery relocated_records stray_files)
merged_headers(mirror/recovery/past_versions sync/seen_versions mirror/recovery/seen_versions)
moved_headers(sync mirror/scan listed_paths listings new_mounts open_file_pace read_content removal_evidence
    rename_evidence scan_handles scan_order scan_queue scanner stale_listings unreplicated_names unseen_changes)
moved_headers(sync mirror/write backlog carried_attributes failed_paths materialiser publications temporary_permissions)
moved_headers(sync/recovery mirror/recovery disk intents unrecorded_changes)
moved_headers(sync/steps mirror/write/steps attributes batch build confirm directories move put_content take_away)
moved_headers(node node/report conflict_copies folder_authors folder_change_feed folder_change_queue node_condition
    path_explainer peer_disks status_changes status_parts)
moved_headers(node node/parts commit_timer folder_options folder_readiness folder_recovery folder_session
    machine_options)
moved_headers(node node/state control_files control_keeper control_repair copied_state directory_place enrolment
    enrolment_files identity_renewal known_root machine_directory member_files member_state rescued_state
    state_directory state_files state_guard state_locks)
moved_headers(member member/changes change_desk grant invitations inviter member_changes member_progress next_move
    open_changes)
moved_headers(member member/start formation identity_writes logged_configurations member_records member_recovery
    membership new_cluster start_checks)
moved_headers(member member/commands command_origin outbox proposal_receipts session_table undecided_commands)
moved_headers(member/impl member/changes/impl answering_voters)
moved_headers(codec folder_codec command tree_snapshot)
moved_headers(transfer folder_transfer blocked_leader committed_contents content_audit log_contents named_manifest
    newer_entries payload_gate tree_roots tree_store)
moved_headers(snapshot folder_snapshot applied_state local_copies replicated_tree tree_history tree_snapshots
    tree_spares)
moved_headers(embed folder_embed folder_directories folder_option_checks hosted_folder hosted_locks make_folder
    real_folder)
moved_headers(embed machine fitting_machine)
moved_headers(node cluster machine_node)
moved_headers(node/parts cluster/parts leadership_waits machine_opening machine_options)
moved_headers(node/report cluster/report cluster_event_feed machine_members machine_meter status_events)
moved_headers(node/state cluster/state applied_notes copied_state enrolment enrolment_files founding_guard
    identity_store machine_directory member_files member_state node_start rescued_state state_files verdict_file)
moved_headers(mirror/local concepts subdirectory)

merged_headers(mirror/folder_mirror mirror/disk_turns mirror/large_files mirror/large/large_files)
merged_headers(mirror/edits/edit_syncs mirror/edits/rights_sync)
merged_headers(mirror/recovery/unconfirmed_recovery mirror/recovery/edit_remains)
merged_headers(spares/drafts mirror/large/draft_files)
merged_headers(mirror/write/folder_writer mirror/batch_contents)

foreach(former IN LISTS lockstep_former_headers)
    file(RELATIVE_PATH path ${lockstep_former_dir} ${former})
    if(EXISTS ${CMAKE_CURRENT_LIST_DIR}/${path})
        message(FATAL_ERROR "${path} is also a former path, whose header would replace it in an installed copy")
    endif()
endforeach()
