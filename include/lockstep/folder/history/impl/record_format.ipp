#pragma once

#include <lockstep/folder/history/stored_record.hpp>

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <cstring>
#include <utility>

namespace lockstep::history {
namespace detail {

/// Version 2 adds metadata and sticky bits, and version 3 the base of a conflict copy. A record is written in the lowest
/// version that holds it.
inline std::uint8_t version_of(const stored_record& r) {
    if (std::ranges::any_of(r.edits, [](const edit& e) { return e.base.has_value(); })) return 3;
    const auto is_extended = [](const edit& e) {
        return (e.before && folder::is_extended(e.before->entry)) || (e.after && folder::is_extended(e.after->entry));
    };
    return std::ranges::any_of(r.edits, is_extended) ? 2 : 1;
}

enum edit_sides : std::uint8_t { has_before = 1, has_after = 2, has_base = 4 };

inline void append_entry_id(byte_buffer& to, entry_id id) {
    for (const std::uint64_t n : {id.session.node.value, id.session.number, id.sequence}) append_le(to, n);
}
inline entry_id read_entry_id(byte_reader& from) {
    entry_id id;
    for (std::uint64_t* n : {&id.session.node.value, &id.session.number, &id.sequence})
        *n = from.number<std::uint64_t>();
    return id;
}

inline void append_hash(byte_buffer& to, const content_hash& hash) {
    append_le(to, static_cast<std::uint8_t>(!hash.empty()));
    if (!hash.empty()) append_bytes(to, std::as_bytes(std::span(hash.bytes)));
}
inline content_hash read_hash(byte_reader& from) {
    content_hash hash;
    if (from.number<std::uint8_t>() == 0) return hash;
    if (const byte_view bytes = from.bytes(hash.bytes.size()); !bytes.empty())
        std::memcpy(hash.bytes.data(), bytes.data(), bytes.size());
    return hash;
}

/// The entry's name is the end of its path.
inline void append_placed(byte_buffer& to, const placed_entry& placed, std::uint8_t version) {
    const folder::entry& e = placed.entry;
    append_entry_id(to, e.id);
    append_entry_id(to, e.where.parent);
    append_text(to, placed.path);
    append_le(to, std::to_underlying(e.type));
    append_le(to, e.mode);
    for (const std::uint64_t n :
         {static_cast<std::uint64_t>(e.mtime_ns), e.size, e.content_version.value, e.placement_version.value})
        append_le(to, n);
    append_hash(to, e.hash);
    append_hash(to, e.manifest);
    if (version > 1) folder::append_metadata(to, *e.metadata);
}
inline placed_entry read_placed(byte_reader& from, std::uint8_t version) {
    placed_entry placed;
    folder::entry& e = placed.entry;
    e.id = read_entry_id(from);
    e.where.parent = read_entry_id(from);
    placed.path = from.text();
    e.where.name = folder::split_last(placed.path).second;
    e.type = static_cast<folder::entry_type>(from.number<std::uint8_t>());
    e.mode = from.number<std::uint32_t>();
    e.mtime_ns = from.signed_number();
    for (std::uint64_t* n : {&e.size, &e.content_version.value, &e.placement_version.value})
        *n = from.number<std::uint64_t>();
    e.hash = read_hash(from);
    e.manifest = read_hash(from);
    if (version > 1) e.metadata = folder::read_metadata(from);
    const bool has_type = e.type >= folder::entry_type::file && e.type <= folder::entry_type::symlink;
    if (!has_type || !folder::find_fault(e).empty()) from.fail();
    return placed;
}

inline edit read_edit(byte_reader& from, std::uint8_t version) {
    edit e;
    const unsigned sides = from.number<std::uint8_t>();
    if ((sides & (has_before | has_after)) == 0 || sides > (has_before | has_after | has_base)) from.fail();
    if ((sides & has_before) != 0) e.before = read_placed(from, version);
    if ((sides & has_after) != 0) e.after = read_placed(from, version);
    e.conflict_of = from.text();
    if ((sides & has_base) != 0) e.base = edit_base{read_entry_id(from), log_index(from.number<std::uint64_t>())};
    return e;
}

}  // namespace detail

LOCKSTEP_DECL std::uint64_t bytes_of(const stored_record& r) noexcept {
    constexpr std::uint64_t record_bytes = 120, side_bytes = 160;
    std::uint64_t bytes = record_bytes;
    for (const edit& e : r.edits) {
        bytes += e.conflict_of.size();
        for (const auto* side : {&e.before, &e.after}) {
            if (*side) bytes += side_bytes + (*side)->path.size();
            if (*side && (*side)->entry.metadata) bytes += folder::encode_metadata(*(*side)->entry.metadata).size();
        }
    }
    return bytes;
}

LOCKSTEP_DECL byte_buffer encode(const stored_record& r) {
    byte_buffer to;
    to.reserve(static_cast<std::size_t>(bytes_of(r)));
    const std::uint8_t version = detail::version_of(r);
    append_le(to, version);
    append_le(to, static_cast<std::uint8_t>(r.gap_from.has_value()));
    for (const std::uint64_t n : {r.at.index.value, static_cast<std::uint64_t>(r.at.time_ms),
                                  static_cast<std::uint64_t>(r.at.age_clock_ms), r.at.digest, r.previous.value,
                                  r.node.value, r.gap_from.value_or(log_index{}).value, r.tree_bytes, r.tree_entries})
        append_le(to, n);
    for (const edit& e : r.edits) {
        append_le(to, static_cast<std::uint8_t>((e.before ? detail::has_before : 0) |
                                                (e.after ? detail::has_after : 0) | (e.base ? detail::has_base : 0)));
        if (e.before) detail::append_placed(to, *e.before, version);
        if (e.after) detail::append_placed(to, *e.after, version);
        append_text(to, e.conflict_of);
        if (!e.base) continue;
        detail::append_entry_id(to, e.base->entry);
        append_le(to, e.base->version.value);
    }
    return to;
}

LOCKSTEP_DECL std::optional<stored_record> decode_record(byte_view bytes) {
    byte_reader from(bytes);
    const auto version = from.number<std::uint8_t>();
    const bool is_gap = from.number<std::uint8_t>() != 0;
    stored_record r;
    r.at.index.value = from.number<std::uint64_t>();
    r.at.time_ms = from.signed_number();
    r.at.age_clock_ms = from.signed_number();
    log_index gap_from;
    for (std::uint64_t* n :
         {&r.at.digest, &r.previous.value, &r.node.value, &gap_from.value, &r.tree_bytes, &r.tree_entries})
        *n = from.number<std::uint64_t>();
    if (is_gap) r.gap_from = gap_from;
    while (from.left() != 0) r.edits.push_back(detail::read_edit(from, version));
    return from.failed() || version != detail::version_of(r) ? std::nullopt : std::optional(std::move(r));
}

}  // namespace lockstep::history
