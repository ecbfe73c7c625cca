// Keeps links of plain TCP on loopback, unless the option `insecure` is set. The checks return what those of
// option_checks.hpp do.
//
// Only the name in `listen` is resolved. That of a peer may not resolve yet, and the peer checks its own `listen`.
#pragma once

#include <lockstep/cluster/embed/option_checks.hpp>
#include <lockstep/cluster/node/state/copied_state.hpp>
#include <lockstep/cluster/node/state/member_files.hpp>
#include <lockstep/cluster/node/state/rescued_state.hpp>
#include <lockstep/os/loopback.hpp>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include <string>
#include <vector>

namespace lockstep::embed {

inline std::string beyond_loopback_text(const std::string& address) {
    return address + " is not a loopback address, and the links would be neither encrypted nor authenticated. Use "
                     "tls_policies with certificates or keys, or set the option insecure";
}

/// Why no plain link may lead to `address`, or an empty string.
inline std::string refusal_of_plain_peer(const std::string& address) {
    const auto where = split_address(address);
    if (!where) return {};
    error_code is_name;
    const auto ip = boost::asio::ip::make_address(where->host, is_name);
    return is_name || lockstep::detail::is_loopback(ip) ? std::string() : beyond_loopback_text(address);
}

inline std::string check_plain_peers(const std::string& name, const std::vector<peer_address>& peers) {
    for (const peer_address& peer : peers)
        if (auto why = refusal_of_plain_peer(peer.address); !why.empty()) return name + ": " + why;
    return {};
}

/// A name that does not resolve passes, since the node cannot listen there. Blocking.
inline std::string check_plain_listen(boost::asio::io_context& context, const std::string& address) {
    using resolver = boost::asio::ip::tcp::resolver;
    const auto where = split_address(address);
    if (!where) return {};
    error_code ignored;
    for (const auto& found : resolver(context).resolve(where->host, "0", resolver::passive, ignored))
        if (!lockstep::detail::is_loopback(found.endpoint().address()))
            return "listen: " + beyond_loopback_text(address);
    return {};
}

/// Whether a node's cluster has keys. Its state decides, if it has one: an open cluster may have got keys, and its
/// member may be started without an `id`. Blocking.
template <file_system FileSystem>
bool runs_with_keys(node_id id, const std::string& state) {
    FileSystem fs;
    for (const std::string& path : {state, state + "/" + std::string(rescued_directory_name)}) {
        auto place = fs.open_directory(path);
        if (!place || !fs.status_at(*place, identity_file_name)) continue;
        member_files files;
        if (read_member_files(fs, *place, path, files).code) break;
        return files.is_keyed() || (files.members && files.members->value.keyed);
    }
    return id == no_node;
}

/// For a node without certificates and without `insecure`. `Options` are cluster_options or node_options. Blocking.
template <file_system FileSystem, class Options>
std::string check_plain_links(boost::asio::io_context& context, const Options& o, const std::string& state) {
    std::string wrong =
        first_of({check_plain_listen(context, o.listen), check_plain_peers("advertise", {{o.id, o.advertise}}),
                  check_plain_peers("founders", o.founders), check_plain_peers("addresses", o.addresses)});
    if constexpr (requires { o.peers; })
        if (wrong.empty()) wrong = check_plain_peers("peers", o.peers);
    return wrong.empty() || runs_with_keys<FileSystem>(o.id, state) ? std::string() : wrong;
}

}  // namespace lockstep::embed
