// Finds the addresses of a running member and of its peers among the listed names. The keys alone decide, so members
// find each other whatever their secrets are.
#pragma once

#include <lockstep/cluster/member/member_concepts.hpp>
#include <lockstep/cluster/member/roster.hpp>
#include <lockstep/folder/rendezvous/prober.hpp>

#include <algorithm>
#include <string>

namespace lockstep::rendezvous {

/// `Member` is a lockstep::member that has started, in a cluster with keys. Runs on the event loop. All objects passed
/// by reference must outlive it.
template <class Member, class Runtime, class Streams>
class address_finder {
public:
    address_finder(Member& member, Runtime& rt, Streams& streams, const settings& own)
        : member_(member), rt_(rt), own_(own), prober_(rt, streams, own), timer_(rt) {
        static_assert(lockstep::detail::offers_membership<Member> && lockstep::detail::offers_changes<Member>);
    }

    /// From this call on, probes whenever a peer or the member's own name is missing.
    void watch() {
        if (!lacks_peer() && !(finds_own_name() && known().own().address.empty())) return watch_later();
        prober_.look(known().own().key, [this](const sightings& round) {
            watch_later();
            learn(round);
        });
    }

private:
    const roster& known() const { return member_.members().known(); }
    bool finds_own_name() const { return own_.advertise.empty() && member_.kind() != member_kind::reader; }

    bool lacks_peer() const {
        const auto is_missing = [this](node_id peer) { return !member_.links().is_connected(peer); };
        return std::ranges::any_of(known().peers_of(member_kind::data), is_missing) ||
               std::ranges::any_of(known().peers_of(member_kind::witness), is_missing);
    }

    void watch_later() {
        timer_.set(rt_.now() + probe_interval, [this] { watch(); });
    }

    void learn(const sightings& round) {
        if (finds_own_name()) {
            const std::string name = name_of(known().own().key, round, known().address_of(member_.id()));
            if (!name.empty() && name != known().own().address) member_.set_address(member_.id(), name);
        }
        for (const peer_address& peer : known().peers()) {
            if (known().kind_of(peer.node) == member_kind::reader) continue;
            // A connected peer's own word counts, since it may advertise an address that is not listed.
            if (member_.links().is_connected(peer.node) && !known().address_told_by(peer.node).empty()) continue;
            const std::string name = name_of(peer.key, round, peer.address);
            if (!name.empty() && name != peer.address) member_.set_address(peer.node, name);
        }
    }

    Member& member_;
    Runtime& rt_;
    const settings& own_;
    prober<Runtime, Streams> prober_;
    framing::timer<Runtime> timer_;
};

}  // namespace lockstep::rendezvous
