// Extracts the manifest (the chunk list of a large file) from a command in the log.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/tree/apply.hpp>
#include <lockstep/folder/tree/tree_part.hpp>

#include <optional>

namespace lockstep {

/// Returns the manifest of a command, or nullopt if it has none. Also returns nullopt for a malformed command, which
/// never changes a file and so needs no chunks, and for a path outside of `part`. If that file turns out to be inside,
/// or moves there, it is fetched when it is written.
inline std::optional<shared_bytes> manifest_named_by(const shared_bytes& command, const folder::tree_part& part = {}) {
    if (!is_chunked_command(command.view())) return std::nullopt;
    const auto decoded = decode_command(command);
    if (!decoded || !folder::well_formed(*decoded) || !part.contains(decoded->path)) return std::nullopt;
    return decoded->content;
}

}  // namespace lockstep
