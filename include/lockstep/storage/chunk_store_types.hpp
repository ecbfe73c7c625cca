// Options, status and reports of a chunk store.
#pragma once

#include <lockstep/content/chunk.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace lockstep::storage {

struct chunk_store_options {
    /// The maximum size of a pack file; at least 4 KiB. A larger chunk gets its own pack.
    std::uint64_t pack_bytes = std::uint64_t{64} << 20;
    /// The maximum number of bytes that are combined into one write and one fsync.
    std::size_t group_bytes_max = std::size_t{8} << 20;
    /// The maximum total size of the chunks in one put().
    std::size_t put_bytes_max = std::size_t{16} << 20;
    /// The size of the reserve (reserve.hpp) on a large disk, besides room for the log's small contents. It should
    /// exceed half a pack. With 0, the store keeps no reserve, and never asks for the free space of its disk.
    std::uint64_t reserve_bytes = 0;
};

using content::named_chunk;

struct chunk_store_status {
    std::uint64_t bytes = 0;        ///< total size of the packs on disk
    std::uint64_t chunk_bytes = 0;  ///< total size of the stored chunks, live or not
    std::size_t chunks = 0;
    std::size_t packs = 0;
    std::size_t queued_bytes = 0;               ///< total size of the chunks in pending put() calls
    std::uint64_t damaged = 0;                  ///< chunks found damaged since the start, while reading or copying them
    std::uint64_t open_pack_bytes = 0;          ///< size of the pack that is not sealed yet
    std::optional<std::uint64_t> free_bytes{};  ///< of the disk, as last measured; without the reserve
};

enum class collecting : std::uint8_t {
    what_pays,   ///< rewrites the packs that are mostly garbage
    everything,  ///< rewrites each pack that holds any garbage
};

struct collection_report {
    std::uint64_t dropped_bytes = 0;  ///< size of the packs that were removed, or will be once no reader needs them
    std::size_t packs_removed = 0;
    std::size_t chunks_copied = 0;
    /// Live chunks that could not be copied because they are damaged, and are now missing.
    std::size_t chunks_damaged = 0;
    /// Chunks that are not live stay on the disk, because they were used during the collection.
    bool left_garbage = false;
};

/// The result of recovery in open(), for reporting to the operator.
struct chunk_store_report {
    std::size_t packs = 0;
    std::size_t packs_scanned = 0;    ///< packs without a valid index, which were read completely
    std::size_t damaged = 0;          ///< places with damaged data; the chunks there are missing
    std::uint64_t torn_bytes = 0;     ///< unfinished writes that were cut off
    std::vector<std::string> damage;  ///< the first damage_max damaged places: file, offset and, if known, chunk
    static constexpr std::size_t damage_max = 16;
};

}  // namespace lockstep::storage
