// The bodies of the library, compiled once. Define LOCKSTEP_SEPARATE_COMPILATION in every translation
// unit of the program and include this header in exactly one of them (base/config.hpp).
#pragma once

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#error "lockstep/src.hpp is for programs built with LOCKSTEP_SEPARATE_COMPILATION"
#endif

#include <lockstep/base/impl/assert.ipp>
#include <lockstep/base/impl/hmac.ipp>
#include <lockstep/base/impl/sha256.ipp>
#include <lockstep/cluster/codec/impl/configuration_at.ipp>
#include <lockstep/cluster/codec/impl/envelope.ipp>
#include <lockstep/cluster/codec/impl/member_messages.ipp>
#include <lockstep/cluster/codec/impl/node_messages.ipp>
#include <lockstep/cluster/codec/impl/state.ipp>
#include <lockstep/cluster/embed/impl/delivery.ipp>
#include <lockstep/cluster/embed/impl/node_host.ipp>
#include <lockstep/cluster/embed/impl/threaded_host.ipp>
#include <lockstep/cluster/machine/impl/machine_state.ipp>
#include <lockstep/cluster/member/changes/impl/grant.ipp>
#include <lockstep/cluster/member/changes/impl/next_move.ipp>
#include <lockstep/content/impl/hash_each.ipp>
#include <lockstep/content/impl/manifest.ipp>
#include <lockstep/folder/codec/impl/command.ipp>
#include <lockstep/folder/codec/impl/tree_snapshot.ipp>
#include <lockstep/folder/history/impl/archive.ipp>
#include <lockstep/folder/history/impl/record_format.ipp>
#include <lockstep/folder/history/impl/recorder.ipp>
#include <lockstep/folder/history/impl/retention.ipp>
#include <lockstep/folder/history/impl/service.ipp>
#include <lockstep/folder/history/impl/stored_record.ipp>
#include <lockstep/folder/history/impl/survey.ipp>
#include <lockstep/folder/mirror/edits/impl/decided_edits.ipp>
#include <lockstep/folder/mirror/edits/impl/directory_moves.ipp>
#include <lockstep/folder/mirror/edits/impl/edit_tracker.ipp>
#include <lockstep/folder/mirror/edits/impl/journal_notes.ipp>
#include <lockstep/folder/mirror/edits/impl/missing_entries.ipp>
#include <lockstep/folder/mirror/edits/impl/moved_entries.ipp>
#include <lockstep/folder/mirror/edits/impl/tracker_invariants.ipp>
#include <lockstep/folder/mirror/local/impl/journal_records.ipp>
#include <lockstep/folder/mirror/local/impl/journal_replay.ipp>
#include <lockstep/folder/mirror/recovery/impl/own_edits.ipp>
#include <lockstep/folder/spares/impl/service.ipp>
#include <lockstep/folder/tree/impl/apply.ipp>
#include <lockstep/folder/tree/impl/glob.ipp>
#include <lockstep/folder/tree/impl/ignore_rules.ipp>
#include <lockstep/folder/tree/impl/metadata.ipp>
#include <lockstep/folder/tree/impl/metadata_format.ipp>
#include <lockstep/folder/tree/impl/tree.ipp>
#include <lockstep/folder/tree/impl/tree_builder.ipp>
#include <lockstep/os/impl/asio_runtime.ipp>
#include <lockstep/os/impl/asio_streams.ipp>
#include <lockstep/os/impl/connect_to_any.ipp>
#include <lockstep/os/impl/name_lookups.ipp>
#include <lockstep/os/impl/portable_file_system.ipp>
#include <lockstep/os/impl/portable_file_system_files.ipp>
#include <lockstep/raft/impl/configuration.ipp>
#include <lockstep/raft/impl/core.ipp>
#include <lockstep/raft/impl/election.ipp>
#include <lockstep/raft/impl/log_view.ipp>
#include <lockstep/raft/impl/members.ipp>
#include <lockstep/raft/impl/output.ipp>
#include <lockstep/raft/impl/reads.ipp>
#include <lockstep/raft/impl/replication.ipp>
#include <lockstep/raft/impl/snapshots.ipp>
#include <lockstep/raft/impl/transfer.ipp>
#include <lockstep/storage/impl/journal_format.ipp>
#include <lockstep/storage/impl/pack_format.ipp>
#include <lockstep/storage/impl/wal_format.ipp>
#include <lockstep/transport/impl/admission.ipp>
#include <lockstep/transport/impl/frame.ipp>
#include <lockstep/transport/impl/handshake.ipp>

#include <lockstep/os/platform.hpp>
#ifndef LOCKSTEP_PORTABLE
#include <lockstep/os/impl/linux_kernel_events.ipp>
#include <lockstep/os/impl/mount_points.ipp>
#include <lockstep/os/impl/posix_accounts.ipp>
#include <lockstep/os/impl/posix_attributes.ipp>
#include <lockstep/os/impl/posix_file_system.ipp>
#include <lockstep/os/impl/posix_file_system_files.ipp>
#include <lockstep/os/impl/posix_many_files.ipp>
#include <lockstep/os/impl/posix_metadata.ipp>
#include <lockstep/os/impl/posix_open_files.ipp>
#include <lockstep/os/impl/posix_owners.ipp>
#include <lockstep/os/impl/trusted_path.ipp>
#endif  // LOCKSTEP_PORTABLE
