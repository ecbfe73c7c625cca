// A mark is the log entry that ends a window of digests, and may tell the shapes of a member's commands. It belongs to
// no session, since a repeated one does no harm. Format: docs/internals/formats/machines.md.
#pragma once

#include <lockstep/base/byte_reader.hpp>
#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/machine/command_shape.hpp>
#include <lockstep/raft/entry.hpp>

#include <cstdint>
#include <optional>
#include <utility>

namespace lockstep {

inline constexpr std::uint8_t mark_version = 3;  ///< stands in the place of numbered_command::version

struct log_mark {
    node_id member{};  ///< whose shapes these are; no_node in a mark that only ends a window
    command_shapes shapes{};
};

/// At this mark, the members also compare the hashes of their states.
inline log_mark state_mark() { return {no_node, {{0, {}}}}; }

inline void append_shapes(byte_buffer& to, const command_shapes& shapes) {
    append_le(to, static_cast<std::uint32_t>(shapes.size()));
    for (const auto& [version, shape] : shapes) {
        append_le(to, version);
        append_le(to, static_cast<std::uint32_t>(shape.size()));
        for (const auto& [place, fields] : shape) append_bytes(to, bytes_le(place, fields));
    }
}
inline command_shapes read_shapes(byte_reader& from) {
    command_shapes shapes;
    for (auto versions = from.number<std::uint32_t>(); versions > 0 && !from.failed(); --versions) {
        command_shape& shape = shapes[from.number<std::uint32_t>()];
        for (auto parts = from.number<std::uint32_t>(); parts > 0 && !from.failed(); --parts) {
            const auto place = from.number<std::uint64_t>();
            shape[place] = from.number<std::uint64_t>();
        }
    }
    return shapes;
}

inline bool is_mark(byte_view entry) noexcept { return !entry.empty() && entry.front() == std::byte{mark_version}; }

inline shared_bytes encode_mark(const log_mark& mark) {
    byte_buffer bytes;
    append_le(bytes, mark_version);
    append_le(bytes, mark.member.value);
    append_shapes(bytes, mark.shapes);
    return shared_bytes(std::move(bytes));
}
/// Returns nothing for another entry, or a malformed one.
inline std::optional<log_mark> decode_mark(byte_view entry) {
    if (!is_mark(entry)) return std::nullopt;
    byte_reader from(entry.subspan(1));
    log_mark mark{node_id(from.number<std::uint64_t>()), read_shapes(from)};
    if (!from.finished()) return std::nullopt;
    return mark;
}

inline bool is_state_mark(const raft::entry& e) {
    if (e.kind != raft::entry_kind::command) return false;
    const std::optional<log_mark> mark = decode_mark(e.data.view());
    return mark && mark->member == no_node && !mark->shapes.empty();
}

}  // namespace lockstep
