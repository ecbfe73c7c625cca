// The encoding of the small files in a state directory: the node's identity, its newest snapshot and the members.
// Formats: docs/internals/formats/commands.md, docs/internals/formats/snapshots.md, docs/internals/formats/members.md.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/config.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/raft/configuration.hpp>

#include <optional>

namespace lockstep {

LOCKSTEP_DECL shared_bytes encode_identity(const node_identity& identity);
/// Errors: corrupt, truncated, newer_format.
LOCKSTEP_DECL result<node_identity> decode_identity(const shared_bytes& bytes);

/// A snapshot that this node has completely on its disk.
struct snapshot_record {
    log_position at;        ///< position of the last entry in the snapshot
    log_position log_base;  ///< log entries up to here must not be used: their chunks may have been deleted
    shared_bytes manifest;  ///< the encoded manifest (content/manifest.hpp) of the bytes that tree_encoder returned
    std::optional<raft::configuration_at> configuration{};  ///< in force at `at`; empty if that is the founding one
    friend bool operator==(const snapshot_record&, const snapshot_record&) = default;
};

LOCKSTEP_DECL shared_bytes encode_snapshot_record(const snapshot_record& record);
/// The manifest shares ownership with `bytes` and is not decoded. Errors: corrupt, truncated, too_large, newer_format.
LOCKSTEP_DECL result<snapshot_record> decode_snapshot_record(const shared_bytes& bytes);

/// The file `members`: the newest committed configuration that the node knows.
LOCKSTEP_DECL shared_bytes encode_members(const raft::configuration_at& members);
/// Errors: corrupt, truncated, too_large, newer_format.
LOCKSTEP_DECL result<raft::configuration_at> decode_members(const shared_bytes& bytes);

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/cluster/codec/impl/state.ipp>
#endif
