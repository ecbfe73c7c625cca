// The payloads of numbered commands of version 2. Format: docs/internals/formats/machines.md.
#pragma once

#include <lockstep/base/byte_arena.hpp>
#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/cluster/machine/calls.hpp>

#include <cstdint>
#include <utility>

namespace lockstep {

inline constexpr std::uint8_t machine_commands_version = 2;

/// The result is never empty, since an empty payload withdraws a command.
inline shared_bytes encode_machine_command(const machine_command& c, byte_arena& in) {
    const auto with = [&](auto... fields) {
        return in.copy_of(bytes_le(std::to_underlying(c.kind), c.version, fields...), c.bytes.view());
    };
    if (c.kind == machine_command::what::open_session) return with(c.sessions_max);
    if (c.kind == machine_command::what::request) return with(c.request.client.value, c.request.number);
    if (c.kind == machine_command::what::in_term) return with(c.term.value);
    return with();
}
inline shared_bytes encode_machine_command(const machine_command& c) {
    byte_arena unshared(0);
    return encode_machine_command(c, unshared);
}

/// The command's bytes share ownership with `payload`. Errors: newer_format, corrupt.
inline result<machine_command> decode_machine_command(const shared_bytes& payload) {
    byte_reader reader(payload.view());
    machine_command c;
    c.kind = static_cast<machine_command::what>(reader.number<std::uint8_t>());
    if (c.kind > machine_command::what::in_term) return make_error_code(errc::newer_format);
    c.version = reader.number<std::uint32_t>();
    if (c.kind == machine_command::what::open_session) c.sessions_max = reader.number<std::uint64_t>();
    if (c.kind == machine_command::what::in_term) c.term = term(reader.number<std::uint64_t>());
    if (c.kind == machine_command::what::request) {
        c.request.client = client_id(reader.number<std::uint64_t>());
        c.request.number = reader.number<std::uint64_t>();
    }
    if (reader.failed()) return make_error_code(errc::corrupt);
    c.bytes = payload.slice(payload.size() - reader.left(), reader.left());
    return c;
}

/// The payload with which a node opens its session: the version of its machine.
inline shared_bytes encode_opening(std::uint32_t version) { return shared_bytes::copy_of(bytes_le(version)); }
/// 0 if the payload has none.
inline std::uint32_t decode_opening(const shared_bytes& payload) {
    return byte_reader(payload.view()).number<std::uint32_t>();
}

}  // namespace lockstep
