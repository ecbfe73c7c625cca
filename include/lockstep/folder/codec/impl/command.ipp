#pragma once

#include <lockstep/folder/codec/command.hpp>

#include <lockstep/cluster/codec/archive.hpp>
#include <lockstep/folder/tree/path.hpp>

namespace lockstep {

namespace folder {
template <class Archive>
void serialize(Archive& ar, placement& p) {
    ar(p.parent, codec::text_field{p.name});
}

template <class Archive>
void serialize(Archive& ar, command& c) {
    ar(c.session, c.sequence, codec::bounded_enum<operation>{c.what, operation::purge}, c.entry, c.where,
       codec::text_field{c.path}, c.content_base, c.placement_base,
       codec::bounded_enum<entry_type>{c.type, entry_type::symlink}, c.mode, c.mtime_ns, c.hash, c.size, c.content);
}
}  // namespace folder

namespace codec {
inline constexpr std::uint8_t inline_command_version = 1;
inline constexpr std::uint8_t chunked_command_version = 2;
inline constexpr std::uint8_t flagged_command_version = 3;
inline constexpr std::uint8_t stamped_command_version = 4;
inline constexpr std::uint8_t lock_command_version = 5;
inline constexpr std::uint8_t reviving_command_version = 6;

/// Version 3 has these flags before the fields of version 1. Version 4 also has the stamp after them.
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

struct stamped_command {
    std::uint8_t flags = 0;
    folder::command command;
};
template <class Archive>
void serialize(Archive& ar, stamped_command& c) {
    ar(c.flags, c.command, c.command.stamp_ms);
}

/// Version 6 appends to version 4 the rights of the entry and of the directories above it.
struct reviving_command {
    std::uint8_t flags = 0;
    folder::command command;
};

enum revival_flags : std::uint8_t { follows_revival = 1, hides_conflicts = 2, has_metadata = 4 };

inline std::uint8_t revival_flags_of(const folder::command& c) {
    const auto is_known = [](const folder::detail::parent_mode& parent) { return static_cast<bool>(parent.metadata); };
    const bool has_any = c.metadata || !c.changes.empty() || std::ranges::any_of(c.parent_modes, is_known);
    return static_cast<std::uint8_t>((c.follows_revival ? follows_revival : 0) |
                                     (c.hides_conflicts ? hides_conflicts : 0) | (has_any ? has_metadata : 0));
}

inline void read_all_metadata(byte_view bytes, folder::command& c) {
    constexpr std::size_t bytes_max = 8 * folder::metadata_bytes_max;
    if (bytes.size() > bytes_max) throw malformed{errc::too_large};
    byte_reader from(bytes);
    for (auto& parent : c.parent_modes) parent.metadata = folder::read_metadata(from);
    c.metadata = folder::read_metadata(from);
    c.changes.sets = from.number<std::uint8_t>();
    c.changes.offers = from.number<std::uint8_t>();
    for (auto left = from.number<std::uint32_t>(); left != 0 && !from.failed(); --left)
        c.changes.xattrs.push_back(from.text());
    if (!from.finished()) throw malformed{};
}

inline void load(input_archive& ar, reviving_command& c) {
    std::uint8_t flags = 0;
    ar(c.flags, c.command, c.command.stamp_ms, flags);
    c.command.follows_revival = (flags & follows_revival) != 0;
    c.command.hides_conflicts = (flags & hides_conflicts) != 0;
    c.command.parent_modes.resize(ar.count(folder::depth_max, sizeof(std::uint16_t)));
    for (auto& parent : c.command.parent_modes) ar(parent.mode);
    if ((flags & has_metadata) != 0) read_all_metadata(ar.take(ar.left()), c.command);
    if (flags != revival_flags_of(c.command)) throw malformed{};
}

inline void append_revival(byte_buffer& bytes, const folder::command& c) {
    const std::uint8_t flags = revival_flags_of(c);
    append_le(bytes, flags);
    append_le(bytes, static_cast<std::uint32_t>(c.parent_modes.size()));
    for (const auto& parent : c.parent_modes) append_le(bytes, parent.mode);
    if ((flags & has_metadata) == 0) return;
    for (const auto& parent : c.parent_modes) folder::append_metadata(bytes, *parent.metadata);
    folder::append_metadata(bytes, *c.metadata);
    append_le(bytes, static_cast<std::uint8_t>(c.changes.sets));
    append_le(bytes, static_cast<std::uint8_t>(c.changes.offers));
    append_le(bytes, static_cast<std::uint32_t>(c.changes.xattrs.size()));
    for (const std::string& name : c.changes.xattrs) append_text(bytes, name);
}

/// Version 5 is only for commands about locks, and has only their fields.
struct command_about_lock {
    folder::command command;
};
template <class Archive>
void serialize(Archive& ar, command_about_lock& about) {
    using folder::operation;
    folder::command& c = about.command;
    ar(c.session, c.sequence, bounded_enum<operation>{c.what, operation::unlock}, c.entry, text_field{c.path});
    if (c.what == operation::lock) ar(c.ttl_ms, c.queues);
    if (c.what == operation::unlock) ar(c.content_base);
}

/// The lowest version that holds the command.
inline std::uint8_t version_for(const folder::command& c) noexcept {
    if (folder::is_about_lock(c.what)) return lock_command_version;
    if (folder::detail::uses_format_6(c)) return reviving_command_version;
    if (c.what == folder::operation::purge || c.stamp_ms != 0) return stamped_command_version;
    if (!c.sets_mode || !c.sets_mtime) return flagged_command_version;
    return c.chunked ? chunked_command_version : inline_command_version;
}

template <class Flagged>
result<folder::command> decode_flagged_command(const shared_bytes& bytes) {
    auto decoded = decode_all<Flagged>(bytes, reviving_command_version);
    if (!decoded) return decoded.error();
    const unsigned flags = decoded->flags;
    if (flags > (is_chunked | sets_all)) return make_error_code(errc::corrupt);
    decoded->command.chunked = (flags & is_chunked) != 0;
    decoded->command.sets_mode = (flags & sets_mode) != 0;
    decoded->command.sets_mtime = (flags & sets_mtime) != 0;
    return std::move(decoded->command);
}

inline result<folder::command> decode_fields(const shared_bytes& bytes, std::uint8_t version) {
    if (version == lock_command_version) {
        auto about = decode_all<command_about_lock>(bytes, lock_command_version);
        if (!about) return about.error();
        return std::move(about->command);
    }
    if (version == reviving_command_version) return decode_flagged_command<reviving_command>(bytes);
    if (version == stamped_command_version) return decode_flagged_command<stamped_command>(bytes);
    if (version == flagged_command_version) return decode_flagged_command<flagged_command>(bytes);
    auto command = decode_all<folder::command>(bytes, chunked_command_version);
    if (command) command->chunked = version == chunked_command_version;
    return command;
}
}  // namespace codec

LOCKSTEP_DECL shared_bytes encode_command(const folder::command& command) {
    byte_buffer bytes;
    bytes.reserve(256 + command.path.size() + command.where.name.size() + command.content.size());
    const std::uint8_t version = codec::version_for(command);
    append_le(bytes, version);
    if (version == codec::lock_command_version) {
        codec::encode_to(bytes, codec::command_about_lock{command});
        return shared_bytes(std::move(bytes));
    }
    if (version >= codec::flagged_command_version) append_le(bytes, codec::flags_of(command));
    codec::encode_to(bytes, command);
    if (version >= codec::stamped_command_version) append_le(bytes, static_cast<std::uint64_t>(command.stamp_ms));
    if (version == codec::reviving_command_version) codec::append_revival(bytes, command);
    return shared_bytes(std::move(bytes));
}

LOCKSTEP_DECL result<folder::command> decode_command(const shared_bytes& bytes) {
    const std::uint8_t version = version_of_command(bytes.view());
    auto command = codec::decode_fields(bytes, version);
    if (!command) return command;
    // A command has one encoding: that of the lowest version that holds it.
    if (static_cast<int>(command->type) == 0 || codec::version_for(*command) != version)
        return make_error_code(errc::corrupt);
    return command;
}

LOCKSTEP_DECL std::uint8_t version_of_command(byte_view bytes) noexcept {
    return bytes.empty() ? std::uint8_t{0} : std::to_integer<std::uint8_t>(bytes.front());
}

LOCKSTEP_DECL bool is_chunked_command(byte_view bytes) noexcept {
    const std::uint8_t version = version_of_command(bytes);
    if (version < codec::flagged_command_version) return version == codec::chunked_command_version;
    if (version == codec::lock_command_version) return false;
    return bytes.size() > 1 && (std::to_integer<unsigned>(bytes[1]) & codec::is_chunked) != 0;
}

}  // namespace lockstep
