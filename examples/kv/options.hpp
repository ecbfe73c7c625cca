// Turns the server's command line into the options of the library. README.md lists the options.
#pragma once

#include <lockstep/cluster.hpp>
#include <lockstep/cluster_port.hpp>

#include <algorithm>
#include <charconv>
#include <map>
#include <span>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

namespace kv {

struct options {
    lockstep::cluster_options node;
    lockstep::cluster_port admin;  ///< for operators
    std::string host;              ///< for clients
    std::uint16_t port = 0;
};

template <class Number = std::uint64_t>
Number number(const std::string& name, std::string_view text) {
    Number n = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), n);
    if (error != std::errc() || end != text.data() + text.size()) throw std::invalid_argument(name + ": bad number");
    return n;
}

inline bool is_yes(const std::string& name, const std::string& text) {
    if (text != "yes" && text != "no") throw std::invalid_argument(name + ": must be yes or no");
    return text == "yes";
}

/// Reads "ID=HOST:PORT,...". An address without an id gets its position in the list.
inline std::vector<lockstep::peer_address> addresses(const std::string& name, const std::string& list) {
    std::vector<lockstep::peer_address> all;
    std::istringstream items(list);
    for (std::string item; std::getline(items, item, ',');) {
        const std::size_t equals = item.find('=');
        if (equals == std::string::npos) all.push_back({lockstep::node_id(all.size() + 1), item});
        else all.push_back({lockstep::node_id(number(name, item.substr(0, equals))), item.substr(equals + 1)});
    }
    return all;
}

inline options parse_options(std::span<const std::string> words) {
    std::map<std::string, std::string> given{
        {"--dir", ""},          {"--id", "1"},        {"--nodes", ""},          {"--listen", ""},
        {"--addresses", ""},    {"--admin", ""},      {"--host", "127.0.0.1"},  {"--port", "8080"},
        {"--authority", ""},    {"--key", ""},        {"--certificate", ""},    {"--log-bytes", "67108864"},
        {"--may-found", "yes"}, {"--found-anew", ""}, {"--found-anew-at", "0"}, {"--insecure", "no"}};
    for (std::size_t i = 0; i < words.size(); i += 2) {
        if (i + 1 == words.size() || !given.contains(words[i]))
            throw std::invalid_argument(
                "usage: --dir DIR [--id N --nodes HOST:PORT,...] [OPTION VALUE]..., or log DIR");
        given[words[i]] = words[i + 1];
    }

    lockstep::cluster_options node;
    node.id = lockstep::node_id(number("--id", given["--id"]));
    node.directory = given["--dir"];
    node.listen = given["--listen"];
    node.founders = addresses("--nodes", given["--nodes"]);
    node.addresses = addresses("--addresses", given["--addresses"]);
    node.certificates = {given["--authority"], given["--certificate"], given["--key"]};
    node.log_bytes_max = number("--log-bytes", given["--log-bytes"]);
    node.may_found = is_yes("--may-found", given["--may-found"]);
    node.insecure = is_yes("--insecure", given["--insecure"]);
    node.found_anew = given["--found-anew"];
    node.found_anew_at = lockstep::log_index(number("--found-anew-at", given["--found-anew-at"]));
    if (node.listen.empty()) {
        const auto self = std::ranges::find(node.founders, node.id, &lockstep::peer_address::node);
        if (self != node.founders.end()) node.listen = self->address;
        else if (node.id.value != 1)
            throw std::invalid_argument("--id: must be a position in --nodes, from 1. A newcomer needs --listen");
    }

    // `insecure` allows other addresses than loopback. That port only reads, and the clients have no password either.
    const lockstep::cluster_port admin{.address = given["--admin"], .insecure = true};
    return {node, admin, given["--host"], number<std::uint16_t>("--port", given["--port"])};
}

}  // namespace kv
