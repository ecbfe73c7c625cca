// The background jobs that store new chunks. The chunk_store schedules them. Blocking: runs on the chunks lane.
#pragma once

#include <lockstep/storage/chunk_store_types.hpp>
#include <lockstep/storage/pack_writer.hpp>
#include <lockstep/storage/reserve.hpp>

#include <vector>

namespace lockstep::storage {

template <file_system FileSystem>
chunks_written write_chunks(pack_writer<FileSystem>& writer, const std::vector<named_chunk>& chunks) {
    for (const named_chunk& chunk : chunks)
        if (!writer.add(chunk.hash, chunk.bytes.view())) break;
    return writer.take();
}

/// Refills the reserve first, and fails with no_space if there is no room for that. Otherwise new chunks would take
/// the space that another write has drawn from the reserve.
template <file_system FileSystem>
chunks_written write_beside_reserve(pack_writer<FileSystem>& writer, reserve<FileSystem>& spare, const disk_use& use,
                                    const std::vector<named_chunk>& chunks) {
    const auto room = spare.refill(use, /*recount=*/false);
    // A collection copies up to half a pack, and that must fit into the reserve.
    if (room) writer.limit_packs(room->share_bytes);
    chunks_written written;
    if (room && room->is_short) written.error = {make_error_code(errc::no_space), "cannot refill the reserve"};
    else written = write_chunks(writer, chunks);
    written.room = room;
    return written;
}

}  // namespace lockstep::storage
