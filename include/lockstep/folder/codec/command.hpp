// The encoding of folder commands in the log. Format: docs/internals/formats/commands.md.
#pragma once

#include <lockstep/base/config.hpp>
#include <lockstep/base/result.hpp>
#include <lockstep/folder/tree/command.hpp>

namespace lockstep {

/// The newest command version that this program can read and write.
inline constexpr std::uint8_t newest_command_version = 6;

/// Encodes a command in the lowest format version that can represent it.
LOCKSTEP_DECL shared_bytes encode_command(const folder::command& command);
/// The command's content shares ownership with `bytes`. Errors: corrupt, truncated, too_large, newer_format.
LOCKSTEP_DECL result<folder::command> decode_command(const shared_bytes& bytes);
/// Returns the version of a command, even if this program cannot read it. 0 if `bytes` is empty.
LOCKSTEP_DECL std::uint8_t version_of_command(byte_view bytes) noexcept;
/// Whether the content of the command is stored as chunks. Looks only at the first two bytes. Precondition: this
/// program can read the version, see version_of_command().
LOCKSTEP_DECL bool is_chunked_command(byte_view bytes) noexcept;

}  // namespace lockstep

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/codec/impl/command.ipp>
#endif
