// Decides for which node a certificate may speak, and what the operator is told of a refused one
// (docs/internals/formats/frames.md, "Certificates"). The streams have verified chain and dates. No I/O.
#pragma once

#include <lockstep/base/time.hpp>
#include <lockstep/transport/admission.hpp>

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::framing {

/// All come from this node's log or options. So nothing that a dialler says can add one.
inline std::vector<std::string> addresses_of(const peer_list& list, node_id node) {
    std::vector<std::string> all;
    for (const auto* further : {&list.given_addresses, &list.other_addresses})
        if (const auto found = further->find(node); found != further->end()) all.push_back(found->second);
    if (const peer_address* const peer = find_peer(list, node)) all.push_back(peer->address);
    std::erase(all, std::string());
    return all;
}

/// Whether the certificate at the other end of `stream` names a host of `node`.
template <class Stream>
bool speaks_for(const Stream& stream, node_id node, const peer_list& list) {
    for (const std::string& address : addresses_of(list, node))
        if (stream.is_certified_for(address)) return true;
    return false;
}

/// Returns nothing if the dialler `peer` has proven its host. judge_hello() then decides.
template <class Stream>
std::optional<refusal_reason> judge_certificate(const Stream& stream, const hello& peer, const hello& self,
                                                const peer_list& list) {
    if (!stream.is_certified()) return refusal_reason::certificate_required;
    if (speaks_for(stream, peer.node, list)) return std::nullopt;
    if (was_removed(peer, self, list)) return refusal_reason::removed;
    if (!addresses_of(list, peer.node).empty()) return refusal_reason::wrong_host;
    const bool may_be_newer_member = list.admits_guests && same_cluster(peer.cluster, self.cluster);
    return may_be_newer_member ? refusal_reason::unknown_address : refusal_reason::unknown_node;
}

// The causes of a refusal. Both directions use the same words, by which told_causes knows them for one.

inline constexpr const char* no_certificate_cause = "it shows no certificate. Give all nodes the option certificates";

inline std::string host_text(const std::string& address) { return address.substr(0, address.rfind(':')); }
/// OpenSSL ignores a wildcard with only one label behind it, and charts for Kubernetes issue such names.
inline std::string wildcard_hint(const std::string& address) {
    std::string host = host_text(address);
    if (host.ends_with('.')) host.pop_back();
    if (std::ranges::count(host, '.') != 1 || host.starts_with('[')) return {};
    return ". The wildcard *" + host.substr(host.find('.')) + " does not count: it needs two labels behind the star";
}
inline std::string other_host_cause(const std::string& address) {
    return "its certificate does not name the host " + host_text(address) + " in its subjectAltName" +
           wildcard_hint(address);
}

/// Both nodes dial again and again, and meet the same cause each time. The operator is told of it once.
class told_causes {
public:
    /// Returns whether to report the cause now. Precondition: `node` is this node, or has a known address.
    bool is_news(node_id node, const std::string& cause) { return told_.emplace(node, cause).second; }
    /// Call when the node has passed a handshake.
    void forget(node_id node) {
        std::erase_if(told_, [node](const auto& told) { return told.first == node; });
    }

    /// Call for each dialler without a known address. That is normal until a member has passed on its configuration.
    bool is_unknown_address_news(time_point now) {
        if (!unknown_since_) unknown_since_ = now;
        return now >= *unknown_since_ + news_time_max && is_news(no_node, {});
    }
    void peers_changed(const peer_list& list, node_id self) {
        unknown_since_.reset();
        std::erase_if(told_, [&](const auto& told) { return told.first != self && !find_peer(list, told.first); });
    }

private:
    static constexpr duration news_time_max = std::chrono::seconds(5);

    std::set<std::pair<node_id, std::string>> told_;
    std::optional<time_point> unknown_since_;
};

}  // namespace lockstep::framing
