// The message about the rest of a link. It travels as a synced_report. Format: docs/internals/formats/messages.md.
#pragma once

#include <lockstep/cluster/codec/envelope.hpp>

#include <cstdint>
#include <optional>
#include <variant>

namespace lockstep {

enum class rest_note : std::uint8_t {
    wake = 0,   ///< goes ahead of the message that ends a rest, which may be long and delay heartbeats
    offer = 1,  ///< the sender does with few heartbeats for link_rests::offer_life
};

inline synced_report to_wire(rest_note note) {
    return {static_cast<std::uint64_t>(-31), log_index(static_cast<std::uint64_t>(note)), {}};
}

inline std::optional<rest_note> rest_note_in(const envelope_body& message) {
    const synced_report offer = to_wire(rest_note::offer);
    const auto* const report = std::get_if<synced_report>(&message);
    if (!report || report->id != offer.id) return std::nullopt;
    return *report == offer ? rest_note::offer : rest_note::wake;
}

}  // namespace lockstep
