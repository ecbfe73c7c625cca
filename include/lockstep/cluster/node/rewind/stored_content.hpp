// Reads one content, such as a snapshot, from the chunk store of a stopped node. Changes nothing. Blocking.
#pragma once

#include <lockstep/cluster/machine/byte_pipes.hpp>
#include <lockstep/cluster/node/state/state_files.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/storage/chunk_catalog.hpp>
#include <lockstep/storage/chunk_reader.hpp>
#include <lockstep/storage/pack_reader.hpp>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::detail {

template <file_system FileSystem>
class stored_content {
public:
    /// `state` is the path of the state directory.
    stored_content(FileSystem& fs, std::string state) : fs_(fs), state_(std::move(state)) {}

    /// Finds the chunks that the encoded `manifest` lists.
    storage_error open(byte_view manifest) {
        const result<> found = find(manifest);
        if (found) return {};
        const error_code why = found.error() == errc::not_found ? make_error_code(errc::corrupt) : found.error();
        return {why, "the snapshot cannot be read from the chunk store in " + state_};
    }

    /// The source throws broken_pipe at a damaged chunk. This object must outlive it.
    byte_source bytes() {
        return {bytes_, [reader = std::make_unique<reader_type>(fs_, chunks_), next = std::size_t{0}]() mutable {
                    auto chunk = next < reader->where().size() ? reader->read(next++) : make_error_code(errc::corrupt);
                    if (!chunk) throw broken_pipe{chunk.error()};
                    return std::move(*chunk);
                }};
    }

private:
    using reader_type = storage::chunk_reader<FileSystem>;

    result<> find(byte_view encoded) {
        auto manifest = content::decode_manifest(encoded);
        if (!manifest) return manifest.error();
        LOCKSTEP_TRY(list_chunks());
        bytes_ = manifest->bytes;
        chunks_ = locate(manifest->refs);
        if (manifest->level != 1) LOCKSTEP_TRY(follow_list());
        return chunks_.all_found() ? result<>() : make_error_code(errc::corrupt);
    }

    /// As in pack_recovery, the later of two copies counts, and a pack without a header has no chunks.
    result<> list_chunks() {
        auto state = fs_.open_directory(state_);
        if (!state) return state.error();
        const auto packs = list_packs(fs_, *state);
        if (!packs) return packs.error();
        auto place = fs_.open_directory_at(*state, chunks_directory_name);
        if (!place) return place.error();
        for (const auto& [name, status] : *packs) {
            const auto number = static_cast<std::uint32_t>(storage::pack_format::number_of_pack(name).value_or(0));
            const auto pack = storage::pack_reader<FileSystem>(fs_, *place).read(number);
            if (pack.error() == errc::truncated || pack.error() == errc::corrupt) continue;
            if (!pack) return pack.error();
            catalog_.grow({number, pack->index.pack_bytes});
            for (const storage::pack_entry& e : pack->index.entries)
                catalog_.set({e.hash, {number, e.offset, e.length}});
        }
        return {};
    }

    /// The chunks of a long content's manifest hold the list of its own chunks.
    result<> follow_list() {
        reader_type pieces(fs_, chunks_);
        std::vector<content::chunk_ref> all;
        for (std::size_t i = 0; i < chunks_.size(); ++i) {
            const auto piece = pieces.read(i);
            if (!piece) return piece.error();
            const auto refs = content::decode_piece(piece->view());
            if (!refs) return refs.error();
            all.append_range(*refs);
        }
        chunks_ = locate(all);
        return {};
    }

    storage::located_chunks locate(const std::vector<content::chunk_ref>& refs) const {
        return {state_, catalog_.peek(content::hashes_of(refs))};
    }

    FileSystem& fs_;
    std::string state_;
    storage::chunk_catalog catalog_;
    storage::located_chunks chunks_;
    std::uint64_t bytes_ = 0;
};

}  // namespace lockstep::detail
