#pragma once

#include <lockstep/transport/handshake.hpp>

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/endian.hpp>

#include <utility>

namespace lockstep::framing {
namespace detail {

/// The fields that all messages begin with.
inline byte_buffer begin_message(std::uint16_t version, const hello& from) {
    byte_buffer to;
    append_bytes(to, bytes_le(handshake_magic, version, from.node.value));
    append_bytes(to, std::as_bytes(std::span(from.disk.bytes)));
    append_bytes(to, std::as_bytes(std::span(from.cluster.bytes)));
    return to;
}

/// The last fields of a hello or welcome.
inline void append_optional_fields(byte_buffer& to, const hello& h) {
    append_le(to, h.log_format);
    if (h.run == 0) return;
    append_le(to, h.run);
    if (h.badge == host_badge{}) return;
    append_le(to, h.badge.value);
    append_le(to, h.remembered.value);
}

inline result<> read_beginning(byte_reader& in, std::uint16_t& version, hello& from) {
    const auto magic = in.number<std::uint64_t>();
    version = in.number<std::uint16_t>();
    if (!in.failed() && magic != handshake_magic) return error_code(errc::corrupt);
    from.node = node_id(in.number<std::uint64_t>());
    for (std::uint8_t& byte : from.disk.bytes) byte = in.number<std::uint8_t>();
    for (std::uint8_t& byte : from.cluster.bytes) byte = in.number<std::uint8_t>();
    if (in.failed()) return error_code(errc::truncated);
    return {};
}

/// The reader gives 0 for a missing field.
inline void read_optional_fields(byte_reader& in, hello& h) {
    h.log_format = in.number<std::uint8_t>();
    h.run = in.number<std::uint64_t>();
    h.badge = host_badge(in.number<std::uint64_t>());
    h.remembered = host_badge(in.number<std::uint64_t>());
}

}  // namespace detail

LOCKSTEP_DECL shared_bytes encode(const hello_message& m) {
    byte_buffer to = detail::begin_message(m.version, m.from);
    append_le(to, m.expected.value);
    append_le(to, std::to_underlying(m.on));
    detail::append_optional_fields(to, m.from);
    return shared_bytes(std::move(to));
}

LOCKSTEP_DECL shared_bytes encode(const welcome_message& m) {
    byte_buffer to = detail::begin_message(m.version, m.from);
    detail::append_optional_fields(to, m.from);
    return shared_bytes(std::move(to));
}

LOCKSTEP_DECL shared_bytes encode(const refusal_message& m) {
    byte_buffer to = detail::begin_message(m.version, m.from);
    append_le(to, std::to_underlying(m.reason));
    return shared_bytes(std::move(to));
}

LOCKSTEP_DECL result<hello_message> decode_hello(byte_view bytes) {
    byte_reader in(bytes);
    hello_message m;
    LOCKSTEP_TRY(detail::read_beginning(in, m.version, m.from));
    m.expected = node_id(in.number<std::uint64_t>());
    m.on = static_cast<channel>(in.number<std::uint8_t>());
    if (in.failed()) return error_code(errc::truncated);
    detail::read_optional_fields(in, m.from);
    return m;
}

LOCKSTEP_DECL result<welcome_message> decode_welcome(byte_view bytes) {
    byte_reader in(bytes);
    welcome_message m;
    LOCKSTEP_TRY(detail::read_beginning(in, m.version, m.from));
    detail::read_optional_fields(in, m.from);
    return m;
}

LOCKSTEP_DECL result<refusal_message> decode_refusal(byte_view bytes) {
    byte_reader in(bytes);
    refusal_message m;
    LOCKSTEP_TRY(detail::read_beginning(in, m.version, m.from));
    m.reason = static_cast<refusal_reason>(in.number<std::uint8_t>());
    if (in.failed()) return error_code(errc::truncated);
    return m;
}

LOCKSTEP_DECL std::string describe(const refusal_message& m, const hello& self, const peer_address& peer) {
    const std::string who = "node " + std::to_string(peer.node.value) + " at " + peer.address;
    const std::string me = "node " + std::to_string(self.node.value);
    switch (m.reason) {
        case refusal_reason::own_id:
            if (m.from.disk == self.disk) return who + " is this node itself: check that peer's address";
            return who + " has the same id as this node: " + std::to_string(self.node.value);
        case refusal_reason::wrong_cluster:
            return who + " belongs to another cluster: check that address and the state directories of both nodes";
        case refusal_reason::protocol:
            return who + " uses protocol version " + std::to_string(m.version) + ", this node uses version " +
                   std::to_string(protocol_version) + ": upgrade the older node";
        case refusal_reason::unknown_node:
            return who + " does not list " + me + " as a peer: check the peer lists of both nodes";
        case refusal_reason::unknown_channel:
            return who + " does not support a type of connection that " + me + " opened: upgrade node " +
                   std::to_string(peer.node.value);
        case refusal_reason::unknown_key:
            return who + " does not know this node's key: it has not heard of this member yet, or has left the cluster";
        case refusal_reason::keys_required:
            return who + " accepts only encrypted connections, and this node knows of no keys in its cluster: "
                         "check that address, or join with an invitation";
        case refusal_reason::already_running:
            return who + " is connected to another process that runs as " + me + ": stop the one that is a copy";
        case refusal_reason::another_service:
            return who + " belongs to another service, or was emptied and has dialled no host yet. If it belongs to "
                         "this service and the refusal lasts, restart this host without its file `badges`";
        case refusal_reason::certificate_required:
            return who + " accepts only nodes with a certificate: give this node the option certificates";
        case refusal_reason::wrong_host: return who + " refuses this node's certificate, which does not name its host";
        case refusal_reason::unknown_address:
            return who + " has not heard of " + me + " yet. If it knows no running member, add one to its `addresses`";
        case refusal_reason::succeeded: return who + " belongs to a cluster that was founded anew";
        case refusal_reason::removed:
            if (m.from.node != no_node && m.from.node != peer.node) break;
            return who + " says that " + me + " was removed from the cluster";
        case refusal_reason::wrong_node: break;
    }
    if (m.from.node == peer.node) return who + " refused a connection from " + me;
    return who + " identifies itself as node " + std::to_string(m.from.node.value) +
           ": check that peer's id and address";
}

}  // namespace lockstep::framing
