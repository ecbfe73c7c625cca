#pragma once

#include <lockstep/transport/handshake.hpp>

#include <lockstep/base/endian.hpp>

#include <utility>

namespace lockstep::framing {
namespace detail {

inline void append_hello(byte_buffer& to, const hello& h) {
    append_le(to, h.node.value);
    for (const auto b : h.disk.bytes) to.push_back(static_cast<std::byte>(b));
    for (const auto b : h.cluster.bytes) to.push_back(static_cast<std::byte>(b));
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

inline byte_buffer begin_message(std::uint16_t version) {
    byte_buffer to;
    append_le(to, handshake_magic);
    append_le(to, version);
    return to;
}

/// Reads fields one after the other. The caller must have checked the length.
class field_reader {
public:
    explicit field_reader(byte_view bytes) : rest_(bytes) {}
    template <class T>
    T number() {
        const T value = load_le<T>(rest_.data());
        rest_ = rest_.subspan(sizeof(T));
        return value;
    }
    hello who() {
        hello h;
        h.node = node_id(number<std::uint64_t>());
        for (auto& b : h.disk.bytes) b = number<std::uint8_t>();
        for (auto& b : h.cluster.bytes) b = number<std::uint8_t>();
        return h;
    }
    void read_optional_fields(hello& h) {
        h.log_format = number_or_zero<std::uint8_t>();
        h.run = number_or_zero<std::uint64_t>();
        h.badge = host_badge(number_or_zero<std::uint64_t>());
        h.remembered = host_badge(number_or_zero<std::uint64_t>());
    }

private:
    template <class T>
    T number_or_zero() {
        return rest_.size() < sizeof(T) ? T{} : number<T>();
    }

    byte_view rest_;
};

inline constexpr std::size_t prefix_bytes = 8 + 2;
inline constexpr std::size_t hello_bytes = 8 + 16 + 16;

inline result<> check_message(byte_view bytes, std::size_t fields) {
    if (bytes.size() < prefix_bytes) return error_code(errc::truncated);
    if (load_le<std::uint64_t>(bytes.data()) != handshake_magic) return error_code(errc::corrupt);
    if (bytes.size() < prefix_bytes + fields) return error_code(errc::truncated);
    return {};
}

}  // namespace detail

LOCKSTEP_DECL shared_bytes encode(const hello_message& m) {
    byte_buffer to = detail::begin_message(m.version);
    detail::append_hello(to, m.from);
    append_le(to, m.expected.value);
    append_le(to, std::to_underlying(m.on));
    detail::append_optional_fields(to, m.from);
    return shared_bytes(std::move(to));
}

LOCKSTEP_DECL shared_bytes encode(const welcome_message& m) {
    byte_buffer to = detail::begin_message(m.version);
    detail::append_hello(to, m.from);
    detail::append_optional_fields(to, m.from);
    return shared_bytes(std::move(to));
}

LOCKSTEP_DECL shared_bytes encode(const refusal_message& m) {
    byte_buffer to = detail::begin_message(m.version);
    detail::append_hello(to, m.from);
    append_le(to, std::to_underlying(m.reason));
    return shared_bytes(std::move(to));
}

LOCKSTEP_DECL result<hello_message> decode_hello(byte_view bytes) {
    LOCKSTEP_TRY(detail::check_message(bytes, detail::hello_bytes + 8 + 1));
    detail::field_reader in(bytes.subspan(8));
    hello_message m;
    m.version = in.number<std::uint16_t>();
    m.from = in.who();
    m.expected = node_id(in.number<std::uint64_t>());
    m.on = static_cast<channel>(in.number<std::uint8_t>());
    in.read_optional_fields(m.from);
    return m;
}

LOCKSTEP_DECL result<welcome_message> decode_welcome(byte_view bytes) {
    LOCKSTEP_TRY(detail::check_message(bytes, detail::hello_bytes));
    detail::field_reader in(bytes.subspan(8));
    welcome_message m;
    m.version = in.number<std::uint16_t>();
    m.from = in.who();
    in.read_optional_fields(m.from);
    return m;
}

LOCKSTEP_DECL result<refusal_message> decode_refusal(byte_view bytes) {
    LOCKSTEP_TRY(detail::check_message(bytes, detail::hello_bytes + 1));
    detail::field_reader in(bytes.subspan(8));
    refusal_message m;
    m.version = in.number<std::uint16_t>();
    m.from = in.who();
    m.reason = static_cast<refusal_reason>(in.number<std::uint8_t>());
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
