#pragma once

#include <lockstep/codec/command.hpp>

#include <lockstep/codec/archive.hpp>

namespace lockstep {

namespace folder {
template <class Archive>
void serialize(Archive& ar, placement& p) {
    ar(p.parent, codec::text_field{p.name});
}

template <class Archive>
void serialize(Archive& ar, command& c) {
    ar(c.session, c.sequence, codec::bounded_enum<operation>{c.what, operation::replace}, c.entry, c.where,
       codec::text_field{c.path}, c.content_base, c.placement_base,
       codec::bounded_enum<entry_type>{c.type, entry_type::symlink}, c.mode, c.mtime_ns, c.hash, c.size, c.content);
}
}  // namespace folder

namespace codec {
inline constexpr std::uint8_t inline_command_version = 1;
inline constexpr std::uint8_t chunked_command_version = 2;
inline constexpr std::uint8_t flagged_command_version = 3;

/// Version 3 has these flags before the fields of version 1.
enum command_flags : std::uint8_t { is_chunked = 1, sets_mode = 2, sets_mtime = 4 };
inline constexpr unsigned sets_all = sets_mode | sets_mtime;

struct flagged_command {
    std::uint8_t flags = 0;
    folder::command command;
};
template <class Archive>
void serialize(Archive& ar, flagged_command& c) {
    ar(c.flags, c.command);
}

inline std::uint8_t flags_of(const folder::command& c) {
    return static_cast<std::uint8_t>((c.chunked ? is_chunked : 0) | (c.sets_mode ? sets_mode : 0) |
                                     (c.sets_mtime ? sets_mtime : 0));
}

inline result<folder::command> decode_flagged_command(const shared_bytes& bytes) {
    auto decoded = decode_all<flagged_command>(bytes, flagged_command_version);
    if (!decoded) return decoded.error();
    const unsigned flags = decoded->flags;
    // A command that sets both mode and mtime must be encoded in version 1 or 2.
    if (flags > (is_chunked | sets_all) || (flags & sets_all) == sets_all) return make_error_code(errc::corrupt);
    decoded->command.chunked = (flags & is_chunked) != 0;
    decoded->command.sets_mode = (flags & sets_mode) != 0;
    decoded->command.sets_mtime = (flags & sets_mtime) != 0;
    return std::move(decoded->command);
}
}  // namespace codec

LOCKSTEP_DECL shared_bytes encode_command(const folder::command& command) {
    return encode_command_for(newest_command_version, command);
}

LOCKSTEP_DECL shared_bytes encode_command_for(std::uint8_t newest, const folder::command& command) {
    byte_buffer bytes;
    bytes.reserve(256 + command.path.size() + command.where.name.size() + command.content.size());
    if (newest >= codec::flagged_command_version && !(command.sets_mode && command.sets_mtime)) {
        append_le(bytes, codec::flagged_command_version);
        append_le(bytes, codec::flags_of(command));
    } else {
        append_le(bytes, command.chunked ? codec::chunked_command_version : codec::inline_command_version);
    }
    codec::encode_to(bytes, command);
    return shared_bytes(std::move(bytes));
}

LOCKSTEP_DECL result<folder::command> decode_command(const shared_bytes& bytes) {
    const bool flagged = version_of_command(bytes.view()) == codec::flagged_command_version;
    auto command = flagged ? codec::decode_flagged_command(bytes)
                           : codec::decode_all<folder::command>(bytes, codec::chunked_command_version);
    if (!command) return command;
    if (!flagged) command->chunked = is_chunked_command(bytes.view());
    if (static_cast<int>(command->type) == 0) return make_error_code(errc::corrupt);
    return command;
}

LOCKSTEP_DECL std::uint8_t version_of_command(byte_view bytes) noexcept {
    return bytes.empty() ? std::uint8_t{0} : std::to_integer<std::uint8_t>(bytes.front());
}

LOCKSTEP_DECL bool is_chunked_command(byte_view bytes) noexcept {
    const std::uint8_t version = version_of_command(bytes);
    if (version != codec::flagged_command_version) return version == codec::chunked_command_version;
    return bytes.size() > 1 && (std::to_integer<unsigned>(bytes[1]) & codec::is_chunked) != 0;
}

}  // namespace lockstep
