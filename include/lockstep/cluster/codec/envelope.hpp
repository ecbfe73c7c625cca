// The envelope of all messages between nodes: the group, and a message of Raft or of the node. Format:
// docs/internals/formats/messages.md.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/cluster/codec/member_messages.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>
#include <lockstep/raft/message.hpp>

#include <variant>

namespace lockstep {

/// The position of a type in this list is its number on the wire. Only append to the list.
using envelope_body = std::variant<raft::message, founding_query, founding_state, synced_query, synced_report,
                                   barrier_query, barrier_answer, digest_report, problem_report, chunk_query,
                                   chunk_answer, prepare_query, prepare_answer, snapshot_query, snapshot_answer,
                                   barrier_verdict, member_message, machine_digest, holdings_query, holdings_answer>;

struct envelope {
    group_id group;
    envelope_body body;
    friend bool operator==(const envelope&, const envelope&) = default;
};

LOCKSTEP_DECL shared_bytes encode_envelope(group_id group, const envelope_body& body);
/// Entries and commands share ownership with `bytes`. Errors: corrupt, truncated, too_large, newer_format.
LOCKSTEP_DECL error_code decode_envelope_into(envelope& decoded, const shared_bytes& bytes);

/// It is a template so that only its callers compile the move of an envelope.
template <class Envelope = envelope>
result<Envelope> decode_envelope(const shared_bytes& bytes) {
    Envelope decoded;
    if (const error_code error = decode_envelope_into(decoded, bytes)) return error;
    return decoded;
}

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/cluster/codec/impl/envelope.ipp>
#endif
