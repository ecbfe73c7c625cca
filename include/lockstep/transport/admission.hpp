// Decides which nodes may connect, and what a refused node is told (docs/internals/formats/frames.md, "Admission"). No I/O.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/transport/handshake.hpp>

#include <optional>
#include <string>

namespace lockstep::framing {

/// Returns nullptr if `node` is not listed.
LOCKSTEP_DECL const peer_address* find_peer(const peer_list& list, node_id node);

/// Whether `node` is listed and, in a list with keys, has `key`. `key` is empty on a clear connection.
LOCKSTEP_DECL bool is_listed(const peer_list& list, node_id node, const public_key& key);

/// Whether an established connection may stay open under this list.
inline bool still_admitted(const peer_list& list, const hello& peer, const public_key& key) {
    return is_listed(list, peer.node, key) && peer.log_format >= list.log_format_min;
}

/// Whether `peer` was a member of the cluster of `self`, and is none any more.
LOCKSTEP_DECL bool was_removed(const hello& peer, const hello& self, const peer_list& list);

/// Whether the cluster of `list` was founded anew from that of `peer`.
inline bool is_of_predecessor(const hello& peer, const peer_list& list) {
    return list.predecessors.contains(peer.cluster);
}

struct rejection {
    refusal_message answer;
    std::string problem;  ///< for the operator of the refusing node; empty if only the dialler reports this refusal
};

/// Judges the hello of a dialler that has proven `key`. Returns nothing if the node `self` admits it.
LOCKSTEP_DECL std::optional<rejection> judge_hello(const hello_message& m, const public_key& key, const hello& self,
                                                   const peer_list& list);

/// Whether the dialler `self` may believe that it was removed. With `keyed`, it has already checked the sender's key or
/// certificate. Otherwise any node of its cluster counts, since the node that it has dialled may have been replaced too.
inline bool proves_removal(const refusal_message& m, const hello& self, bool keyed) {
    if (m.reason != refusal_reason::removed || self.cluster.empty()) return false;
    return keyed || m.from.cluster == self.cluster;
}

/// Whether the dialler `self` may believe that its cluster has a successor. It has already checked the sender's key or
/// certificate, if its links have any.
inline bool proves_succession(const refusal_message& m, const hello& self) {
    return m.reason == refusal_reason::succeeded && !self.cluster.empty() && m.from.cluster == self.cluster;
}

// Lines for the operator of a dialler that gives up by itself.
LOCKSTEP_DECL std::string describe_other_key(const peer_address& peer);
LOCKSTEP_DECL std::string describe_no_tls(const peer_address& peer);
LOCKSTEP_DECL std::string describe_old_format(const hello& peer, const peer_list& list);

}  // namespace lockstep::framing

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/transport/impl/admission.ipp>
#endif
