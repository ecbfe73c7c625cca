#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/errc.hpp>
#include <lockstep/raft/configuration.hpp>

#include <algorithm>
#include <span>
#include <utility>

namespace lockstep::raft {

namespace detail {

inline constexpr std::uint8_t configuration_version = 2;

inline std::uint8_t version_of(const configuration& c) { return c.log_format > unraised_log_format ? 2 : 1; }

inline void append_voters(byte_buffer& to, const voter_set& voters) {
    append_le(to, static_cast<std::uint8_t>(voters.size()));
    for (const auto& [id, disk] : voters) {
        append_le(to, id.value);
        append_bytes(to, std::as_bytes(std::span(disk.bytes)));
    }
}

inline void append_member(byte_buffer& to, const member_record& m) {
    append_text(to, m.address);
    append_bytes(to, std::as_bytes(std::span(m.key.bytes)));
    append_le(to, static_cast<std::uint8_t>(m.joining));
    append_le(to, m.replaces.value);
    append_le(to, std::to_underlying(m.goal));
}

inline bool read_flag(byte_reader& from) {
    const auto byte = from.number<std::uint8_t>();
    if (byte > 1) from.fail();
    return byte == 1;
}

inline disk_id read_disk(byte_reader& from) {
    disk_id disk;
    for (std::uint8_t& byte : disk.bytes) byte = from.number<std::uint8_t>();
    return disk;
}

inline member_record read_member(byte_reader& from) {
    member_record m;
    m.address = from.text();
    for (std::uint8_t& byte : m.key.bytes) byte = from.number<std::uint8_t>();
    m.joining = read_flag(from);
    m.replaces = node_id(from.number<std::uint64_t>());
    m.goal = static_cast<member_goal>(from.number<std::uint8_t>());
    return m;
}

inline member_record read_member_with_kind(byte_reader& from) {
    member_record m = read_member(from);
    m.kind = static_cast<member_kind>(from.number<std::uint8_t>());
    return m;
}

/// Reads a count, and that many ids with a value each. The ids must ascend, so that a map has only one encoding.
template <class Count, class Value>
std::map<node_id, Value> read_by_node(byte_reader& from, Value (&read_value)(byte_reader&)) {
    std::map<node_id, Value> all;
    for (auto left = from.number<Count>(); left != 0 && !from.failed(); --left) {
        const node_id id(from.number<std::uint64_t>());
        if (!all.empty() && id <= all.rbegin()->first) from.fail();
        all.emplace(id, read_value(from));
    }
    return all;
}

inline bool has_valid_kinds(const configuration& c) {
    const std::size_t readers = c.count(member_kind::reader, c.members);
    if (readers > readers_max || c.members.size() - readers > members_max) return false;
    if (version_of(c) == 1) return c.count(member_kind::data, c.members) == c.members.size();
    const auto is_sound = [&](const voter_set& set) {
        const std::size_t witnesses_max = set.size() > 1 ? 1 : 0;
        return c.count(member_kind::reader, set) == 0 && c.count(member_kind::witness, set) <= witnesses_max;
    };
    return is_sound(c.voters) && is_sound(c.outgoing);
}

}  // namespace detail

LOCKSTEP_DECL bool is_valid(const configuration& c) {
    if (c.voters.empty() || c.voters.size() > voters_max || c.outgoing.size() > voters_max) return false;
    if (c.log_format < unraised_log_format || !detail::has_valid_kinds(c)) return false;
    for (const auto& [id, member] : c.members)
        if (id == no_node || id > c.highest || member.address.size() > address_bytes_max) return false;
    for (const voter_set* set : {&c.voters, &c.outgoing})
        for (const auto& [id, disk] : *set) {
            if (disk.empty() || !c.members.contains(id)) return false;
            if (c.voters.contains(id) && c.voters.at(id) != disk) return false;
        }
    return true;
}

LOCKSTEP_DECL shared_bytes encode_configuration(const configuration& c) {
    byte_buffer bytes;
    const std::uint8_t version = detail::version_of(c);
    append_le(bytes, version);
    if (version > 1) append_le(bytes, c.log_format);
    append_le(bytes, static_cast<std::uint8_t>(c.keyed));
    append_le(bytes, c.highest.value);
    detail::append_voters(bytes, c.voters);
    detail::append_voters(bytes, c.outgoing);
    if (version > 1) append_le(bytes, static_cast<std::uint16_t>(c.members.size()));
    else append_le(bytes, static_cast<std::uint8_t>(c.members.size()));
    for (const auto& [id, member] : c.members) {
        append_le(bytes, id.value);
        detail::append_member(bytes, member);
        if (version > 1) append_le(bytes, std::to_underlying(member.kind));
    }
    return shared_bytes(std::move(bytes));
}

LOCKSTEP_DECL bool is_raised_configuration(byte_view bytes) noexcept {
    return !bytes.empty() && bytes.front() > std::byte{1};
}

LOCKSTEP_DECL result<configuration> decode_configuration(byte_view bytes) {
    byte_reader from(bytes);
    const auto version = from.number<std::uint8_t>();
    if (version > detail::configuration_version) return make_error_code(errc::newer_format);
    configuration c;
    if (version > 1) c.log_format = from.number<std::uint8_t>();
    c.keyed = detail::read_flag(from);
    c.highest = node_id(from.number<std::uint64_t>());
    c.voters = detail::read_by_node<std::uint8_t>(from, detail::read_disk);
    c.outgoing = detail::read_by_node<std::uint8_t>(from, detail::read_disk);
    c.members = version > 1 ? detail::read_by_node<std::uint16_t>(from, detail::read_member_with_kind)
                            : detail::read_by_node<std::uint8_t>(from, detail::read_member);
    if (version != detail::version_of(c) || !from.finished() || !is_valid(c)) return make_error_code(errc::corrupt);
    const auto is_unknown = [](const auto& member) {
        return member.second.goal > member_goal::gone || member.second.kind > member_kind::witness;
    };
    if (std::any_of(c.members.begin(), c.members.end(), is_unknown)) return make_error_code(errc::newer_format);
    return c;
}

}  // namespace lockstep::raft
