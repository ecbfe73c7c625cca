// The rules by which hosts without keys recognise a host of another service (docs/internals/formats/hosts.md,
// "Badges"). No I/O.
//
// Hosts have no log in which they could agree on an id of their service. So each one remembers whom it has met.
#pragma once

#include <lockstep/concepts/transport.hpp>

#include <algorithm>
#include <cstddef>

namespace lockstep::framing {

inline constexpr std::size_t own_badges_max = 16;

/// The hello of `self` for one peer.
inline hello with_badges(hello self, node_id peer, const known_badges& known) {
    if (known.own.empty()) return self;
    self.badge = known.own.front();
    self.remembered = known.of(peer);
    return self;
}

inline bool remembers_another_host(const hello& peer, const known_badges& known) {
    return peer.remembered != host_badge{} && !std::ranges::contains(known.own, peer.remembered);
}

/// An emptied host also refuses its real peers, until it has dialled one. It never dials a host of another service.
inline bool is_of_another_service(const hello& dialler, const known_badges& known) {
    return !known.own.empty() && remembers_another_host(dialler, known) && dialler.badge != known.of(dialler.node);
}

/// Takes the hello of a peer that has connected. Returns whether the badges have changed.
inline bool learn_badges(peer_list& list, const hello& peer) {
    known_badges& known = list.badges;
    if (known.own.empty() || peer.badge == host_badge{} || peer.badge == known.of(peer.node)) return false;
    // This host was emptied. With the badge of its predecessor, it also admits the peers that it cannot dial.
    if (!known.peers.contains(peer.node) && remembers_another_host(peer, known) && known.own.size() < own_badges_max)
        known.own.push_back(peer.remembered);
    known.peers[peer.node] = peer.badge;
    std::erase_if(known.peers,
                  [&](const auto& met) { return !std::ranges::contains(list.peers, met.first, &peer_address::node); });
    return true;
}

}  // namespace lockstep::framing
