// The list of names and the secrets with which nodes find their cluster, and the limits of both. No I/O.
#pragma once

#include <lockstep/raft/configuration.hpp>

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

namespace lockstep::rendezvous {

inline constexpr std::size_t names_max = raft::voters_max;
inline constexpr std::size_t secret_bytes_min = 32;
inline constexpr std::size_t secret_bytes_max = 4096;

struct settings {
    std::vector<std::string> names{};  ///< from full_names()
    std::string secret{};
    std::string reader_secret{};  ///< admits only readers
    std::string advertise{};      ///< from full_name(); empty if the node has to find its own name
    bool is_reader = false;
    bool may_found = true;
};

/// The spelling that all nodes compare: "host:port" in lower case. The default port is that of `listen`.
inline std::string full_name(std::string name, const std::string& listen) {
    // The zone of an IPv6 address is the name of an interface, whose case matters.
    for (auto c = name.begin(); c != name.end() && *c != '%'; ++c)
        if (*c >= 'A' && *c <= 'Z') *c = static_cast<char>(*c - 'A' + 'a');
    const bool lacks_port = name.ends_with(']') || !name.contains(':');
    const std::size_t port = listen.rfind(':');
    return lacks_port && !name.empty() && port != std::string::npos ? name + listen.substr(port) : name;
}

/// In ascending order.
inline std::vector<std::string> full_names(std::vector<std::string> names, const std::string& listen) {
    for (std::string& name : names) name = full_name(name, listen);
    std::ranges::sort(names);
    return names;
}

/// Why the result of full_names() is no valid list, or an empty string. `is_address` judges one name.
template <class Predicate>
std::string check_names(const std::vector<std::string>& names, Predicate is_address) {
    if (names.size() > names_max) return "at most " + std::to_string(names_max) + " names can be listed";
    for (const std::string& name : names) {
        if (name.empty()) return "a name is empty";
        if (!is_address(name)) return name + " is not a HOST:PORT that other nodes can reach";
    }
    const auto twice = std::ranges::adjacent_find(names);
    return twice == names.end() ? "" : *twice + " is listed twice";
}

/// Why this is no valid secret, or an empty string.
inline std::string check_secret(const std::string& secret) {
    if (secret.size() < secret_bytes_min) return "a secret has at least " + std::to_string(secret_bytes_min) + " bytes";
    if (secret.size() > secret_bytes_max) return "a secret has at most " + std::to_string(secret_bytes_max) + " bytes";
    return {};
}

}  // namespace lockstep::rendezvous
