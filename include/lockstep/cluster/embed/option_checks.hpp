// Checks of the options that both kinds of node have. Each returns one line that begins with the name of the wrong
// option, or an empty string.
#pragma once

#include <lockstep/base/certificate_files.hpp>
#include <lockstep/cluster/member/node_names.hpp>
#include <lockstep/concepts/transport.hpp>
#include <lockstep/os/asio_streams.hpp>
#include <lockstep/raft/configuration.hpp>
#include <lockstep/raft/options.hpp>

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::embed {

/// What the policies of a node can do.
struct policy_traits {
    bool has_keys = false;       ///< it can found and join clusters with keys
    bool has_host_ports = true;  ///< its addresses have the form "host:port"
    bool uses_tcp = false;       ///< its links are the library's own connections over a real network
};

inline std::string first_of(std::initializer_list<std::string> complaints) {
    for (const std::string& text : complaints)
        if (!text.empty()) return text;
    return {};
}

inline std::string check_above_zero(std::initializer_list<std::pair<const char*, bool>> are_above_zero) {
    for (const auto& [name, is] : are_above_zero)
        if (!is) return std::string(name) + ": must be more than 0";
    return {};
}

inline std::string check_raft(const raft::options& o) {
    if (o.election_timeout_min <= o.heartbeat_interval)
        return "raft.election_timeout_min: must be longer than raft.heartbeat_interval";
    if (o.election_timeout_max < o.election_timeout_min)
        return "raft.election_timeout_max: must not be shorter than raft.election_timeout_min";
    if (o.lease_drift_ppm >= 1'000'000) return "raft.lease_drift_ppm: must be below 1000000";
    return check_above_zero({{"raft.heartbeat_interval", o.heartbeat_interval > duration::zero()},
                             {"raft.append_bytes_max", o.append_bytes_max > 0},
                             {"raft.append_entries_max", o.append_entries_max > 0},
                             {"raft.inflight_messages_max", o.inflight_messages_max > 0},
                             {"raft.inflight_bytes_max", o.inflight_bytes_max > 0},
                             {"raft.uncommitted_bytes_max", o.uncommitted_bytes_max > 0},
                             {"raft.reader_bytes_max", o.reader_bytes_max > 0},
                             {"raft.apply_bytes_max", o.apply_bytes_max > 0},
                             {"raft.persist_bytes_max", o.persist_bytes_max > 0}});
}

/// An empty address passes.
inline std::string check_address(const std::string& name, const std::string& address, policy_traits traits) {
    if (address.empty() || !traits.has_host_ports || split_address(address)) return {};
    return name + ": \"" + address + "\" is not an address of the form HOST:PORT";
}

inline std::string check_members(const std::string& name, const std::vector<peer_address>& list, std::size_t most,
                                 policy_traits traits) {
    if (list.size() > most) return name + ": at most " + std::to_string(most) + " nodes can be listed";
    std::set<node_id> ids;
    std::set<std::string> addresses;
    for (const peer_address& listed : list) {
        if (listed.node == no_node) return name + ": 0 is not the id of a node";
        if (!ids.insert(listed.node).second) return name + ": " + node_text(listed.node) + " is listed twice";
        if (listed.address.empty() && list.size() > 1) return name + ": " + node_text(listed.node) + " has no address";
        if (!addresses.insert(listed.address).second) return name + ": " + listed.address + " is listed twice";
        if (auto wrong = check_address(name, listed.address, traits); !wrong.empty()) return wrong;
    }
    return {};
}

inline std::string check_certificates(const certificate_files& files) {
    if (files.empty() || (!files.authority.empty() && !files.certificate.empty() && !files.key.empty())) return {};
    return "certificates: authority, certificate and key must all be set";
}

/// The options that say who a node is, and how it finds its cluster.
template <class Options>
std::string check_identity(const Options& o, policy_traits traits) {
    if (o.directory.empty()) return "directory: must not be empty";
    if (!o.join.empty() && !traits.has_keys) return "join: an invitation needs tls_policies";
    if (!o.join.empty() && o.id != no_node) return "join: a node that joins gets its id from the cluster; leave id 0";
    if (o.id == no_node && (!traits.has_keys || !o.founders.empty()))
        return "id: must not be 0, except in a cluster with keys, which has tls_policies and no founders";
    if (o.founding_wait < duration::zero()) return "founding_wait: must not be negative";
    const auto is_another = [&](const peer_address& founder) { return founder.node != o.id; };
    if (o.listen.empty() && std::ranges::any_of(o.founders, is_another))
        return "listen: must not be empty, unless the node runs alone";
    return first_of({check_members("founders", o.founders, raft::voters_max, traits),
                     check_members("addresses", o.addresses, raft::members_max, traits),
                     check_address("listen", o.listen, traits), check_address("advertise", o.advertise, traits)});
}

}  // namespace lockstep::embed
