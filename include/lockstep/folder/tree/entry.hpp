// The entries of the replicated tree. An entry has an id that survives renames, and two versions.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/sha256.hpp>
#include <lockstep/folder/tree/metadata.hpp>

#include <cstdint>
#include <string>

namespace lockstep::folder {

enum class entry_type : std::uint8_t { file = 1, directory = 2, symlink = 3 };

inline constexpr std::uint32_t sticky_bit = 01000;

/// The bits of a mode that are replicated.
constexpr std::uint32_t mode_bits_of(entry_type type) noexcept {
    return type == entry_type::directory ? sticky_bit | 0777 : type == entry_type::file ? 0777 : 0;
}

/// The bits by which the mode `a` allows more than `b`. The sticky bit takes a right away.
constexpr std::uint32_t wider_bits(std::uint32_t a, std::uint32_t b) noexcept {
    return (a ^ sticky_bit) & ~(b ^ sticky_bit);
}

/// Whether an entry of this type may have the metadata.
inline bool may_have(entry_type type, const file_metadata& value) noexcept {
    if (type == entry_type::symlink && (value.acls || value.xattrs)) return false;
    if (type == entry_type::file && value.acls && (value.acls->setgid || !value.acls->defaults.empty())) return false;
    return well_formed(value);
}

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
    std::uint32_t mode = 0;     ///< within mode_bits_of(type)
    std::int64_t mtime_ns = 0;  ///< since the Unix epoch; 0 for directories, whose mtime is not replicated
    content_hash hash;          ///< hash of the file's bytes or the symlink's target; empty for directories
    std::uint64_t size = 0;     ///< bytes
    content_hash manifest;      ///< hash of the manifest if the file is chunked, else empty
    version content_version;
    version placement_version;
    shared_metadata metadata{};
    friend bool operator==(const entry&, const entry&) = default;
};

/// Whether the entry has a sticky bit or metadata, which need log format 6.
inline bool is_extended(const entry& e) noexcept { return e.metadata || (e.mode & sticky_bit) != 0; }

}  // namespace lockstep::folder
