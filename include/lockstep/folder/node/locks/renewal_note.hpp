// The leader's word that a renewal is committed. It overtakes the entries and the contents that the holder's node has
// yet to receive. Format: docs/internals/formats/messages.md.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/cluster/codec/node_messages.hpp>

#include <cstdint>
#include <limits>
#include <string>

namespace lockstep {

/// The note travels as a synced_report with this id.
inline constexpr std::uint64_t renewal_note_id = std::numeric_limits<std::uint64_t>::max() - 19;

/// Says that `request` still holds its lock after the commands of its session up to the number `decided`.
inline synced_report renewal_note(entry_id request, std::uint64_t decided) {
    return {renewal_note_id, log_index(decided),
            std::to_string(request.session.number) + " " + std::to_string(request.sequence)};
}

}  // namespace lockstep
