// The entries of the replicated tree. An entry has an id that survives renames, and two versions.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/sha256.hpp>

#include <cstdint>
#include <string>

namespace lockstep::folder {

enum class entry_type : std::uint8_t { file = 1, directory = 2, symlink = 3 };

/// Longest target of a symlink.
inline constexpr std::uint64_t link_bytes_max = 4095;

/// The log index of the command that last changed an entry's content or placement (name and parent); 0 if there is
/// none. Each edit carries the version that it is based on.
using version = log_index;

/// A name in a directory. Names are bytes.
struct placement {
    entry_id parent;  ///< root_entry for the top level
    std::string name;
    friend auto operator<=>(const placement&, const placement&) = default;
};

/// A file, directory or symlink. The bytes of a file or the target of a symlink are in the command at log index
/// `content_version`. For a chunked file, that command holds the manifest; the manifest and the file's bytes are stored
/// as chunks.
struct entry {
    entry_id id;
    placement where;
    entry_type type = entry_type::file;
    std::uint32_t mode = 0;     ///< at most 0777; 0 for symlinks
    std::int64_t mtime_ns = 0;  ///< since the Unix epoch; 0 for directories, whose mtime is not replicated
    content_hash hash;          ///< hash of the file's bytes or the symlink's target; empty for directories
    std::uint64_t size = 0;     ///< bytes
    content_hash manifest;      ///< hash of the manifest if the file is chunked, else empty
    version content_version;
    version placement_version;
    friend bool operator==(const entry&, const entry&) = default;
};

}  // namespace lockstep::folder
