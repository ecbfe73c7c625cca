// The handshake messages (docs/internals/formats/frames.md). admission.hpp decides which peers may connect. No I/O.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/concepts/transport.hpp>

#include <cstdint>
#include <string>

namespace lockstep::framing {

inline constexpr std::uint64_t handshake_magic = 0x504554534b434f4cu;  ///< "LOCKSTEP"
inline constexpr std::uint16_t protocol_version = 2;
/// Upper limit for all handshake messages. Later versions may append fields up to this size.
inline constexpr std::size_t handshake_bytes_max = 1024;
inline constexpr std::size_t join_request_bytes_max = handshake_bytes_max;
inline constexpr std::size_t join_answer_bytes_max = 64 * 1024;

/// Sent first, by the dialling node.
struct hello_message {
    std::uint16_t version = protocol_version;
    hello from;
    node_id expected;               ///< the node that the dialler expects at this address
    channel on = channel::control;  ///< may be a value that this version does not know
};

/// Sent by the accepting node if it accepts the connection.
struct welcome_message {
    std::uint16_t version = protocol_version;
    hello from;
};

enum class refusal_reason : std::uint8_t {
    wrong_node = 1,  ///< the dialler expected another node
    own_id = 2,      ///< the dialler has the same id as the acceptor
    wrong_cluster = 3,
    protocol = 4,      ///< the acceptor does not support the protocol version
    unknown_node = 5,  ///< the dialler is not in the acceptor's peer list
    unknown_channel = 6,
    unknown_key = 7,            ///< the acceptor does not list the dialler's key together with its id
    removed = 8,                ///< the dialler was a member of the acceptor's cluster
    keys_required = 9,          ///< the connection is not encrypted
    already_running = 10,       ///< another process answers the acceptor under the dialler's id
    another_service = 11,       ///< the dialler remembers another host in the acceptor's place
    certificate_required = 12,  ///< the dialler has shown no certificate
    wrong_host = 13,            ///< the dialler's certificate does not name the host of the node that it claims to be
    unknown_address = 14,       ///< the acceptor knows no address of the dialler, and so cannot check its certificate
    succeeded = 15,             ///< the acceptor's cluster was founded anew from the dialler's, which `from` repeats
};

/// Sent by the accepting node if it refuses the connection, which it then closes.
struct refusal_message {
    std::uint16_t version = protocol_version;
    refusal_reason reason = refusal_reason::wrong_node;
    hello from;  ///< zeros for a stranger to a cluster with keys or certificates
};

LOCKSTEP_DECL shared_bytes encode(const hello_message& m);
LOCKSTEP_DECL shared_bytes encode(const welcome_message& m);
LOCKSTEP_DECL shared_bytes encode(const refusal_message& m);

// Errors: corrupt (not a Lockstep handshake), truncated. Bytes after the known fields are ignored. The log format
// and the fields after it are 0 if they are missing.
LOCKSTEP_DECL result<hello_message> decode_hello(byte_view bytes);
LOCKSTEP_DECL result<welcome_message> decode_welcome(byte_view bytes);
LOCKSTEP_DECL result<refusal_message> decode_refusal(byte_view bytes);

/// Nodes may connect unless they belong to different clusters. A node that has no cluster id yet may connect to
/// any node.
inline bool same_cluster(cluster_id a, cluster_id b) noexcept { return a.empty() || b.empty() || a == b; }

/// Explains a refusal to the operator in one line. `peer` is the node that the dialler `self` tried to reach.
LOCKSTEP_DECL std::string describe(const refusal_message& m, const hello& self, const peer_address& peer);

}  // namespace lockstep::framing

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/transport/impl/handshake.ipp>
#endif
