// The file `applied` of a state directory, which holds the member's log_note. Blocking.
// Format: docs/internals/formats/members.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/cluster/member/start/log_note.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/storage/durable_file.hpp>

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>

namespace lockstep {

inline constexpr std::string_view applied_file_name = "applied";

/// The size is fixed, since the file is overwritten in place. The newest term comes first, so that all that changes
/// between two elections is in one sector, which no power failure tears.
inline byte_buffer encode_log_note(const log_note& note) {
    byte_buffer bytes;
    append_bytes(bytes, bytes_le(note.applied.index.value, note.applied.term.value));
    append_bytes(bytes, std::as_bytes(std::span(note.cluster.bytes)));
    append_bytes(bytes, std::as_bytes(std::span(note.disk.bytes)));
    append_bytes(bytes, bytes_le(note.promise.term.value, note.promise.voted_for.value, note.promise.last.value));
    append_bytes(bytes, bytes_le(note.journal.salt, note.journal.records));
    for (std::size_t age = 0; age < term_spans_max; ++age) {
        const term_span span = age < note.terms.size() ? note.terms[note.terms.size() - 1 - age] : term_span{};
        append_bytes(bytes, bytes_le(span.term.value, span.first.value, span.last.value, span.nonce));
    }
    return bytes;
}

/// Missing fields are zero: up to version 0.6, the note ends after the cluster id.
inline log_note decode_log_note(byte_view bytes) {
    byte_reader in(bytes);
    const auto number = [&in] { return in.number<std::uint64_t>(); };
    const auto read_id = [&in](auto& id) {
        for (std::uint8_t& b : id.bytes) b = in.number<std::uint8_t>();
    };
    log_note note;
    note.applied = {log_index(number()), term(number())};
    read_id(note.cluster);
    read_id(note.disk);
    note.promise = {term(number()), node_id(number()), log_index(number())};
    note.journal = {number(), number()};
    while (note.terms.size() < term_spans_max) {
        const term_span span{term(number()), log_index(number()), log_index(number()), number()};
        if (span.term == term{}) break;
        note.terms.push_back(span);
    }
    std::ranges::reverse(note.terms);
    return note;
}

/// The note is empty unless the file is intact and belongs to `cluster`. Fails only for a shortage.
template <file_system FileSystem>
result<log_note> read_log_note(FileSystem& fs, typename FileSystem::directory& state, const cluster_id& cluster,
                               std::string_view name = applied_file_name) {
    const auto bytes = storage::detail::read_file_retrying(fs, state, name);
    if (lockstep::detail::is_shortage(bytes.error())) return bytes.error();
    log_note note = bytes ? decode_log_note(*bytes) : log_note{};
    if (note.cluster != cluster) return log_note{};
    return note;
}

}  // namespace lockstep
