#pragma once

#include <lockstep/transport/admission.hpp>

#include <lockstep/transport/badges.hpp>

#include <algorithm>
#include <utility>

namespace lockstep::framing {
namespace detail {

/// No refusal_reason names an old log format. A dialler that is told of a higher version asks for an upgrade.
inline constexpr std::uint16_t version_for_old_formats = protocol_version + 1;

inline std::string name_of(node_id node) { return "node " + std::to_string(node.value); }

/// The answer reveals nothing about this node. The problem names only listed nodes, so strangers cannot fill the log.
inline rejection reject_stranger(const hello& peer, const public_key& key, const hello& self, const peer_list& list) {
    const bool known = find_peer(list, peer.node) != nullptr;
    const std::string claim = known ? " that claims to be " + name_of(peer.node) : "";
    if (key.empty())
        return {{protocol_version, refusal_reason::keys_required, {}},
                "refused a connection without encryption" + claim + ": this cluster has keys"};
    if (was_removed(peer, self, list)) return {{protocol_version, refusal_reason::removed, {}}, ""};
    return {{protocol_version, refusal_reason::unknown_key, {}},
            "refused a connection" + claim + (known ? ": that member has another key" : ": its key is no member's")};
}

}  // namespace detail

LOCKSTEP_DECL const peer_address* find_peer(const peer_list& list, node_id node) {
    const auto found = std::ranges::find(list.peers, node, &peer_address::node);
    return found == list.peers.end() ? nullptr : &*found;
}

LOCKSTEP_DECL bool is_listed(const peer_list& list, node_id node, const public_key& key) {
    const peer_address* peer = find_peer(list, node);
    return peer != nullptr && (!list.keyed || (!key.empty() && key == peer->key));
}

LOCKSTEP_DECL bool was_removed(const hello& peer, const hello& self, const peer_list& list) {
    const bool ours = !self.cluster.empty() && peer.cluster == self.cluster;
    const bool once_given = peer.node != no_node && peer.node <= list.highest;
    return ours && once_given && peer.node != self.node && find_peer(list, peer.node) == nullptr;
}

LOCKSTEP_DECL std::optional<rejection> judge_hello(const hello_message& m, const public_key& key, const hello& self,
                                                   const peer_list& list) {
    // The answer only repeats what the dialler has said, so strangers learn nothing from it.
    if (is_of_predecessor(m.from, list))
        return rejection{{protocol_version, refusal_reason::succeeded, {m.expected, {}, m.from.cluster}},
                         "refused a member of the former cluster, from which this one was founded anew. That node "
                         "can only return as a new member"};
    const bool listed = is_listed(list, m.from.node, key);
    if (list.keyed && !listed) return detail::reject_stranger(m.from, key, self, list);

    const auto reject = [&self](refusal_reason why, std::string problem = {}) {
        return rejection{{protocol_version, why, self}, std::move(problem)};
    };
    if (m.version != protocol_version) return reject(refusal_reason::protocol);
    if (m.from.node == self.node) {
        if (m.from.disk == self.disk) return reject(refusal_reason::own_id);
        return reject(refusal_reason::own_id, "another node uses this node's id " + std::to_string(self.node.value) +
                                                  ": give each node its own id");
    }
    if (was_removed(m.from, self, list)) return reject(refusal_reason::removed);
    if (m.expected != self.node) return reject(refusal_reason::wrong_node);
    const std::string refused = "refused a connection from " + detail::name_of(m.from.node);
    const bool is_guest = list.admits_guests && m.from.node != no_node && !m.from.cluster.empty() &&
                          same_cluster(m.from.cluster, self.cluster);
    if (!listed && !is_guest)
        return reject(refusal_reason::unknown_node,
                      refused + ": it is not a peer of this node. Check the peer lists of both nodes");
    if (!same_cluster(m.from.cluster, self.cluster))
        return reject(
            refusal_reason::wrong_cluster,
            refused +
                ": it belongs to another cluster. Check its peer addresses and the state directories of both nodes");
    if (is_of_another_service(m.from, list.badges))
        return reject(refusal_reason::another_service,
                      refused + ": it knew another host in this place. Unless this host was just emptied, that "
                                "process belongs to another service: stop it");
    if (m.from.log_format < list.log_format_min)
        return rejection{{detail::version_for_old_formats, refusal_reason::protocol, self},
                         describe_old_format(m.from, list)};
    if (m.on > channel::urgent) return reject(refusal_reason::unknown_channel);
    return std::nullopt;
}

LOCKSTEP_DECL std::string describe_other_key(const peer_address& peer) {
    return "the node at " + peer.address + " does not have the key of " + detail::name_of(peer.node) +
           ": check that address, or replace the member if it has lost its state";
}

LOCKSTEP_DECL std::string describe_no_tls(const peer_address& peer) {
    return detail::name_of(peer.node) + " at " + peer.address +
           " does not answer encrypted connections: check that it runs at that address, and that the node has its key";
}

LOCKSTEP_DECL std::string describe_old_format(const hello& peer, const peer_list& list) {
    return detail::name_of(peer.node) + " reads log format " + std::to_string(peer.log_format) +
           ", and this node needs format " + std::to_string(list.log_format_min) +
           ": upgrade that node. From a release before 0.6, upgrade all nodes at once, or to 0.6 first";
}

}  // namespace lockstep::framing
