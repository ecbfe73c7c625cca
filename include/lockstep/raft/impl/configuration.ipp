#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/errc.hpp>
#include <lockstep/raft/configuration.hpp>

#include <algorithm>
#include <span>
#include <utility>

namespace lockstep::raft {

namespace detail {

inline constexpr std::uint8_t configuration_version = 1;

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
    append_le(to, static_cast<std::uint8_t>(m.goal));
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

/// Reads a count, and that many ids with a value each. The ids must ascend, so that a map has only one encoding.
template <class Value>
std::map<node_id, Value> read_by_node(byte_reader& from, Value (&read_value)(byte_reader&)) {
    std::map<node_id, Value> all;
    for (auto left = from.number<std::uint8_t>(); left != 0 && !from.failed(); --left) {
        const node_id id(from.number<std::uint64_t>());
        if (!all.empty() && id <= all.rbegin()->first) from.fail();
        all.emplace(id, read_value(from));
    }
    return all;
}

}  // namespace detail

LOCKSTEP_DECL bool is_valid(const configuration& c) {
    if (c.voters.empty() || c.voters.size() > voters_max || c.outgoing.size() > voters_max) return false;
    if (c.members.size() > members_max) return false;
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
    append_le(bytes, detail::configuration_version);
    append_le(bytes, static_cast<std::uint8_t>(c.keyed));
    append_le(bytes, c.highest.value);
    detail::append_voters(bytes, c.voters);
    detail::append_voters(bytes, c.outgoing);
    append_le(bytes, static_cast<std::uint8_t>(c.members.size()));
    for (const auto& [id, member] : c.members) {
        append_le(bytes, id.value);
        detail::append_member(bytes, member);
    }
    return shared_bytes(std::move(bytes));
}

LOCKSTEP_DECL result<configuration> decode_configuration(byte_view bytes) {
    byte_reader from(bytes);
    const auto version = from.number<std::uint8_t>();
    if (version > detail::configuration_version) return make_error_code(errc::newer_format);
    configuration c;
    c.keyed = detail::read_flag(from);
    c.highest = node_id(from.number<std::uint64_t>());
    c.voters = detail::read_by_node(from, detail::read_disk);
    c.outgoing = detail::read_by_node(from, detail::read_disk);
    c.members = detail::read_by_node(from, detail::read_member);
    if (version == 0 || !from.finished() || !is_valid(c)) return make_error_code(errc::corrupt);
    const auto has_unknown_goal = [](const auto& member) { return member.second.goal > member_goal::gone; };
    if (std::any_of(c.members.begin(), c.members.end(), has_unknown_goal)) return make_error_code(errc::newer_format);
    return c;
}

}  // namespace lockstep::raft
