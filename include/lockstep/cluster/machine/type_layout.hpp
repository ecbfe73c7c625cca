// The layout of a serialized type: a short text that says how its bytes are read. Snapshots and outcomes store it, so that
// a later program notices that it would read them as something else. Format: docs/internals/formats/machines.md.
#pragma once

#include <string>
#include <string_view>

namespace lockstep {

/// Empty if the layout is unknown.
using type_layout = std::string;

/// Says where a program with the layout `own` would misread bytes of the layout `stored`. Empty if it reads them
/// right, or if either is unknown.
inline std::string layout_difference(std::string_view stored, std::string_view own) {
    if (stored.empty() || own.empty() || stored == own) return {};
    return "it was `" + std::string(stored) + "`, and is now `" + std::string(own) + "`";
}

}  // namespace lockstep
