// The disk work for thin files, drafts and content files. Blocking: jobs call it, on any lane.
// Names: docs/internals/formats/spares.md.
#pragma once

#include <lockstep/folder/mirror/local/thin_files.hpp>

namespace lockstep::spares {

/// The error of a call whose fsync failed. The node must stop.
inline constexpr errc failed_sync = errc::outcome_unknown;

inline constexpr std::string_view clone_suffix = ".clone";

enum class area : std::uint8_t {
    directory,  ///< the user's files
    staging,
    contents,  ///< `.lockstep/contents` of a volume
    state,     ///< `contents` in a state directory that is not the root's `.lockstep`
};

struct place {
    area in = area::directory;
    std::string volume{};
    std::string name{};  ///< in the directory: the whole path

    friend auto operator<=>(const place&, const place&) = default;
};

class source_file {
public:
    virtual ~source_file() = default;
    virtual result<std::size_t> read_at(std::uint64_t offset, std::span<std::byte> into) = 0;
    virtual result<file_status> status() = 0;
    /// False also if the kernel cannot tell.
    virtual bool has_writers() = 0;
    /// Asks the kernel to read the first `bytes` from the disk again.
    virtual void release_cache(std::uint64_t bytes) = 0;
};

/// Calls for one file must not overlap.
class draft_file {
public:
    virtual ~draft_file() = default;
    /// Returns how many of the next chunks an earlier run has left in the file.
    virtual std::size_t resume(std::span<const content::chunk_ref> chunks) = 0;
    /// With `room`, fails unless that many bytes are free.
    virtual result<> append(const std::vector<shared_bytes>& chunks, std::optional<std::uint64_t> room) = 0;
    /// Makes the file durable under its final name. Returns its sparse_checksum.
    virtual result<std::uint64_t> finish(const std::string& name, std::uint64_t size) = 0;
    virtual void remove() = 0;
};

class files {
public:
    virtual ~files() = default;

    virtual result<std::unique_ptr<source_file>> open(const place& file) = 0;
    /// The names of the regular files in an area of the node. Fails with not_found only if its disk is absent.
    /// With `syncs`, the names are durable.
    virtual result<std::vector<std::string>> list(const place& folder, bool syncs) = 0;
    virtual result<std::uint64_t> free_bytes(const place& folder) = 0;
    /// Does no I/O.
    virtual std::shared_ptr<draft_file> new_draft(const place& file) = 0;
    /// Moves a file from staging to the content files, durably.
    virtual result<place> shelve(const place& file, const std::string& name) = 0;
    virtual result<> remove(const place& file, bool is_durable) = 0;

    virtual result<> try_clone(const std::string& volume) = 0;
    /// Clones a user's file to the content files, durably. Fails with busy if its stat result is not `expected`.
    virtual result<place> clone(const place& file, const file_status& expected, const std::string& name) = 0;
    /// Makes a user's file and its path durable. Fails with not_found if its inode is not that of `expected`.
    virtual result<> sync(const std::string& path, const file_status& expected) = 0;

    // Small files in the state directory. A write may draw on the reserve: without it, no spare could go.
    virtual result<byte_buffer> read_note(std::string_view name) = 0;
    virtual result<> write_note(std::string_view name, byte_view bytes) = 0;
};

}  // namespace lockstep::spares
