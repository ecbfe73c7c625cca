// Rewords the reports of a transport for the operator of a host. A transport speaks of the nodes of a cluster, and its
// remedies change members. Between hosts, "node" would name a member of a group, and the remedy is the list of hosts.
#pragma once

#include <string>
#include <string_view>
#include <utility>

namespace lockstep::detail {

inline std::string worded_for_hosts(const std::string& report) {
    // The spaces keep addresses such as "node:7101" as they are.
    static constexpr std::pair<std::string_view, std::string_view> phrases[] = {
        {"replace the member if it has lost its state", "give its new key to async_set_hosts()"},
        {"that member has another key", "its key is not listed. If it has a new one, give that to async_set_hosts()"},
        {"its key is no member's", "its key is not in the list of hosts"},
        {"it has not heard of this member yet, or has left the cluster", "give the key to async_set_hosts() there"},
        {"knows of no keys in its cluster", "has no key"},
        {"join with an invitation", "use tls_policies on all hosts"},
        {"the node has its key", "the host uses tls_policies"},
        {"this cluster has keys", "this host has a key"},
        {"belongs to another cluster", "is no host of groups"},
        {" node ", " host "},
        {" node's ", " host's "},
        {" nodes ", " hosts "},
        {" node: ", " host: "},
        {" node. ", " host. "},
    };
    std::string text = " " + report + " ";
    for (const auto& [from, to] : phrases)
        for (auto at = text.find(from); at != std::string::npos; at = text.find(from, at + 1))
            text.replace(at, from.size(), to);
    return text.substr(1, text.size() - 2);
}

}  // namespace lockstep::detail
