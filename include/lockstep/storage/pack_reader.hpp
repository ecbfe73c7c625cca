// Lists the contents of a pack, from its index or by reading all of it. Changes nothing. Blocking.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/storage/pack_format.hpp>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::storage {

/// A part of a pack that was fsynced but is invalid, so it cannot be just an unfinished write.
struct pack_damage {
    std::uint64_t offset = 0;
    content_hash hash;  ///< the chunk that was there, if its record header is readable
};

struct pack_contents {
    pack_format::pack_index index;    ///< without an index file: all complete records found in the pack
    bool indexed = false;             ///< read from the index file; false: the whole pack was read and verified
    std::uint64_t durable_bytes = 0;  ///< without an index file: the pack is known to be fsynced up to here
    std::uint64_t file_bytes = 0;     ///< may be larger than index.pack_bytes, after an unfinished write
    std::vector<pack_damage> damage;
    bool has_gap = false;  ///< there is an unfinished write before the last complete record
};

template <file_system FileSystem>
class pack_reader {
public:
    using directory = typename FileSystem::directory;
    using file = typename FileSystem::file;

    pack_reader(FileSystem& fs, directory& dir) : fs_(fs), dir_(dir) {}

    /// Errors: corrupt or truncated if neither the header nor the index is readable (truncated: the pack was
    /// never completely created); newer_format; and errors of the file system. Sectors that the device cannot
    /// read count as damage.
    result<pack_contents> read(std::uint64_t number) {
        auto opened = fs_.open_file(dir_, pack_format::pack_name(number), open_mode::read, 0);
        if (!opened) return opened.error();
        const auto status = fs_.status(*opened);
        if (!status) return status.error();
        pack_contents contents;
        contents.file_bytes = status->size;

        auto index = read_index(number);
        if (index) {
            if (index->pack.number == number && index->pack_bytes <= status->size) {
                auto header = read_header(*opened);
                // Use the index unless the pack's header has a different number or salt: then the index belongs to
                // another file. An unreadable header is no reason to distrust the index.
                if (!header && !is_damage(header.error())) return header.error();
                if (!header || *header == index->pack) {
                    contents.index = std::move(*index);
                    contents.indexed = true;
                    return contents;
                }
            }
        } else if (!is_damage(index.error()) && index.error() != errc::not_found) {
            return index.error();
        }

        auto header = read_header(*opened);
        if (!header) return header.error();
        if (header->number != number) return make_error_code(errc::corrupt);
        contents.index.pack = *header;
        LOCKSTEP_TRY(scan(*opened, contents));
        return contents;
    }

private:
    static constexpr std::size_t window_bytes = std::size_t{1} << 20;
    /// The page cache reads, and fails to read, in units of this size.
    static constexpr std::size_t page_bytes = 4096;

    static bool is_damage(const error_code& code) noexcept {
        return code == errc::corrupt || code == errc::truncated || code == errc::io_error || code == errc::too_large;
    }

    /// Like read_at(), but after an I/O error reads again page by page. Pages that still fail are returned as zeros.
    result<std::size_t> read_around_errors(file& from, std::uint64_t at, std::span<std::byte> out) {
        const auto whole = fs_.read_at(from, at, out);
        if (whole || whole.error() != errc::io_error) return whole;
        for (std::size_t done = 0; done < out.size();) {
            const auto to_page_end = page_bytes - static_cast<std::size_t>((at + done) % page_bytes);
            const auto page = out.subspan(done, std::min(to_page_end, out.size() - done));
            const auto got = fs_.read_at(from, at + done, page);
            if (!got && got.error() != errc::io_error) return got;
            if (got && *got < page.size()) return done + *got;
            if (!got) std::ranges::fill(page, std::byte{0});
            done += page.size();
        }
        return out.size();
    }

    result<pack_format::pack_header> read_header(file& from) {
        byte_buffer bytes(pack_format::header_size);
        const auto got = read_around_errors(from, 0, bytes);
        if (!got) return got.error();
        return pack_format::decode_header(byte_view(bytes).first(*got));
    }

    result<pack_format::pack_index> read_index(std::uint64_t number) {
        auto opened = fs_.open_file(dir_, pack_format::index_name(number), open_mode::read, 0);
        if (!opened) return opened.error();
        const auto status = fs_.status(*opened);
        if (!status) return status.error();
        if (status->size > pack_format::index_bytes_max) return make_error_code(errc::too_large);
        byte_buffer bytes(static_cast<std::size_t>(status->size));
        const auto got = fs_.read_at(*opened, 0, bytes);
        if (!got) return got.error();
        bytes.resize(*got);
        return pack_format::decode_index(bytes);
    }

    /// Returns up to `count` bytes from `at` on. Unreadable pages are zero.
    result<byte_view> view(file& from, std::uint64_t at, std::size_t count, std::uint64_t file_bytes) {
        count = static_cast<std::size_t>(std::min<std::uint64_t>(count, file_bytes - at));
        if (at < window_at_ || at + count > window_at_ + window_.size()) {
            const auto most = std::min<std::uint64_t>(std::max(count, window_bytes), file_bytes - at);
            window_.assign(static_cast<std::size_t>(most), std::byte{0});
            window_at_ = at;
            LOCKSTEP_TRY(read_around_errors(from, at, window_));
        }
        return byte_view(window_).subspan(static_cast<std::size_t>(at - window_at_), count);
    }

    /// Reads all records. After a damaged one, searches for the next valid record header.
    result<> scan(file& from, pack_contents& contents) {
        const std::uint64_t seed = pack_format::pack_seed(contents.index.pack);
        const std::uint64_t end = contents.file_bytes;
        std::uint64_t at = pack_format::header_size;
        std::uint64_t whole = at;  // end of the last complete record
        std::uint64_t durable = 0;
        bool searching = false;  // true while skipping damaged bytes in search of a valid record header
        while (at < end) {
            const auto head = view(from, at, pack_format::record_header_size, end);
            if (!head) return head.error();
            const auto record = pack_format::read_record_header(*head, at, seed);
            if (!record) {
                if (!std::exchange(searching, true)) contents.damage.push_back({at, {}});
                at += pack_format::alignment;
                continue;
            }
            searching = false;
            durable = std::max(durable, record->durable);
            const auto all = view(from, at, pack_format::record_header_size + record->length, end);
            if (!all) return all.error();
            const std::uint64_t next = at + pack_format::record_size(record->length);
            const byte_view data = all->subspan(pack_format::record_header_size);
            if (next <= end && pack_format::is_data_of(*record, data, at, seed)) {
                contents.index.entries.push_back({record->hash, static_cast<std::uint32_t>(at), record->length});
                whole = next;
            } else {
                contents.damage.push_back({at, record->hash});
            }
            at = next;
        }
        contents.index.pack_bytes = whole;
        // Only records tell how far the pack was fsynced. Without any, this is 0: even the header may not be durable.
        contents.durable_bytes = std::min(whole, durable);
        // Invalid bytes beyond the fsynced part count as an unfinished write, not as damage.
        const auto is_gap = [&](const pack_damage& d) { return d.offset >= durable && d.offset < whole; };
        contents.has_gap = std::any_of(contents.damage.begin(), contents.damage.end(), is_gap);
        std::erase_if(contents.damage, [&](const pack_damage& d) { return d.offset >= durable; });
        return {};
    }

    FileSystem& fs_;
    directory& dir_;
    byte_buffer window_;
    std::uint64_t window_at_ = 0;
};

}  // namespace lockstep::storage
