// Reads chunks in background jobs while the store is in use. A chunk that chunk_store::locate() found stays readable,
// because garbage collection does not delete a pack that has readers.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/storage/chunk_table.hpp>
#include <lockstep/storage/pack_format.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::storage {

/// Chunks and their places in packs. Those packs are not removed while this object exists. A background job may own it.
struct located_chunks {
    using pin = std::shared_ptr<const std::uint32_t>;  ///< prevents the removal of a pack; points to its number
    struct item {
        content_hash hash;
        chunk_place place;
        pin pack;  ///< nullptr if the store does not have the chunk
    };

    std::size_t size() const noexcept { return items.size(); }
    bool found(std::size_t i) const noexcept { return items[i].pack != nullptr; }
    bool all_found() const noexcept {
        return std::ranges::all_of(items, [](const item& i) { return i.pack != nullptr; });
    }

    std::string state_directory;
    std::vector<item> items;
};

/// Reads located chunks with blocking calls, within one job. Keeps a pack open while consecutive chunks come from it.
template <file_system FileSystem>
class chunk_reader {
public:
    chunk_reader(FileSystem& fs, located_chunks where) : fs_(fs), where_(std::move(where)) {}

    /// Returns the bytes of the i-th chunk. Verifies them with the record's checksum. If that fails, the SHA-256
    /// decides, since only a header may be damaged.
    ///
    /// Errors: not_found if the store did not have the chunk; corrupt if it is damaged (then call chunk_store::forget()
    /// and fetch it from a peer); and errors of the file system.
    result<shared_bytes> read(std::size_t i) {
        LOCKSTEP_ASSERT(i < where_.size());
        if (!where_.found(i)) return make_error_code(errc::not_found);
        const auto& item = where_.items[i];
        LOCKSTEP_TRY(open(item.place.pack));
        const auto [owner, record] = shared_bytes::for_overwrite(pack_format::record_header_size + item.place.length);
        const auto got = fs_.read_at(*pack_, item.place.offset, record);
        if (!got) return got.error();
        if (*got != record.size()) return make_error_code(errc::corrupt);
        const byte_view data = byte_view(record).subspan(pack_format::record_header_size);
        if (!matches_record(record, data, item) && sha256(data) != item.hash) return make_error_code(errc::corrupt);
        return owner.slice(pack_format::record_header_size, item.place.length);
    }

    const located_chunks& where() const noexcept { return where_; }

private:
    /// Verifies the data against the record's checksum, which is about ten times faster than computing its SHA-256.
    bool matches_record(byte_view record, byte_view data, const located_chunks::item& item) const {
        if (!seed_) return false;
        const auto head = pack_format::read_record_header(record, item.place.offset, *seed_);
        return head && head->hash == item.hash && pack_format::is_data_of(*head, data, item.place.offset, *seed_);
    }

    result<> open(std::uint32_t pack) {
        if (pack_ && open_ == pack) return {};
        pack_.reset();
        if (!dir_) {
            auto base = fs_.open_directory(where_.state_directory);
            if (!base) return base.error();
            auto dir = fs_.open_directory_at(*base, "chunks");
            if (!dir) return dir.error();
            dir_.emplace(std::move(*dir));
        }
        auto opened = fs_.open_file(*dir_, pack_format::pack_name(pack), open_mode::read, 0);
        // not_found means that another program removed the pack. Its chunks are lost, so report them as corrupt.
        if (!opened) return opened.error() == errc::not_found ? make_error_code(errc::corrupt) : opened.error();
        pack_.emplace(std::move(*opened));
        open_ = pack;
        byte_buffer head(pack_format::header_size);
        const auto got = fs_.read_at(*pack_, 0, head);
        const auto header = pack_format::decode_header(byte_view(head).first(got ? *got : 0));
        seed_.reset();
        if (header && header->number == pack) seed_ = pack_format::pack_seed(*header);
        return {};
    }

    FileSystem& fs_;
    located_chunks where_;
    std::optional<typename FileSystem::directory> dir_;
    std::optional<typename FileSystem::file> pack_;
    std::uint32_t open_ = 0;
    std::optional<std::uint64_t> seed_;  ///< checksum seed of the open pack; empty if its header is damaged
};

}  // namespace lockstep::storage
