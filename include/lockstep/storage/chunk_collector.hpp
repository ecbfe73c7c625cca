// The background jobs of garbage collection: find the live chunks of a pack, and copy them if most of the pack is
// garbage. The chunk_store schedules these jobs. Blocking: runs on the chunks lane.
#pragma once

#include <lockstep/storage/chunk_store_types.hpp>
#include <lockstep/storage/pack_writer.hpp>

#include <algorithm>
#include <memory>

namespace lockstep::storage {

/// The sorted hashes of the live chunks, shared with the background jobs.
using live_chunks = std::shared_ptr<const std::vector<content_hash>>;

struct examined_chunk {
    pack_entry entry;
    bool live = false;
};

struct examined_pack {
    std::vector<examined_chunk> chunks;
    storage_error error;
    bool has_gaps = true;  ///< bytes that belong to none of `chunks`
};

struct copied_chunks {
    chunks_written written;
    std::vector<pack_entry> damaged;  ///< not copied, because the content is unreadable or does not match the hash
};

/// Whether the readable records fill the pack without a gap. In a pack without an index, a gap is ambiguous: it may be
/// an unfinished write, or a damaged record of a live chunk.
inline bool is_whole(const pack_format::pack_index& pack, std::uint64_t file_bytes) {
    std::uint64_t at = pack_format::header_size;
    for (const pack_entry& entry : pack.entries) {
        if (entry.offset != at) return false;
        at += pack_format::record_size(entry.length);
    }
    return at == file_bytes;
}

namespace detail {
inline examined_pack examined(const std::vector<pack_entry>& entries, const live_chunks& live) {
    examined_pack pack;
    pack.chunks.reserve(entries.size());
    for (const pack_entry& entry : entries)
        pack.chunks.push_back({entry, std::ranges::binary_search(*live, entry.hash)});
    return pack;
}
}  // namespace detail

template <file_system FileSystem>
examined_pack examine_pack(FileSystem& fs, pack_writer<FileSystem>& writer, std::uint32_t pack,
                           const live_chunks& live) {
    examined_pack result;
    auto contents = pack_reader<FileSystem>(fs, writer.dir()).read(pack);
    if (!contents) {
        result.error = {contents.error(), pack_format::pack_name(pack) + ": cannot read"};
        return result;
    }
    // Part of the pack is unreadable, and no index says which chunks were there. They may be live, so keep the pack.
    if (contents->index.pack_bytes < contents->file_bytes ||
        (!contents->indexed && !is_whole(contents->index, contents->file_bytes))) {
        const std::string name = pack_format::pack_name(pack);
        result.error = {make_error_code(errc::corrupt), name + ": damaged, and its index is missing"};
        return result;
    }
    result = detail::examined(contents->index.entries, live);
    result.has_gaps = !is_whole(contents->index, contents->file_bytes);
    return result;
}

/// Appends copies of these chunks to the newest pack and makes them durable.
template <file_system FileSystem>
copied_chunks copy_chunks(FileSystem& fs, pack_writer<FileSystem>& writer, std::uint32_t pack,
                          const std::vector<pack_entry>& chunks, collecting how = collecting::what_pays) {
    copied_chunks result;
    const std::string name = pack_format::pack_name(pack);
    auto from = fs.open_file(writer.dir(), name, open_mode::read, 0);
    if (!from) {
        result.written.error = {from.error(), name + ": cannot open"};
        return result;
    }
    storage_error unread;
    for (const pack_entry& chunk : chunks) {
        byte_buffer bytes(chunk.length);
        const auto read = [&] { return fs.read_at(*from, chunk.offset + pack_format::record_header_size, bytes); };
        auto got = read();
        if (got.error() == errc::io_error) got = read();
        // A bad sector must not hold up a purge for ever.
        const bool is_lost = got.error() == errc::io_error && how == collecting::everything;
        if (!got && !is_lost) {
            // The error may be temporary, so keep the pack.
            unread = {got.error(), name + ": cannot read"};
            break;
        }
        if (is_lost || *got != bytes.size() || sha256(byte_view(bytes)) != chunk.hash) {
            result.damaged.push_back(chunk);
            continue;
        }
        if (!writer.add(chunk.hash, bytes)) break;
    }
    result.written = writer.take();
    if (!result.written.error.code) result.written.error = std::move(unread);
    return result;
}

}  // namespace lockstep::storage
