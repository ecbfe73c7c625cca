// Opens a write-ahead log that wal_recovery has refused. It only erases a torn write. Damaged bytes stay as they are,
// and the log goes on behind their segment. So it needs no room, and may be interrupted at any point. Blocking.
#pragma once

#include <lockstep/base/random.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/storage/wal_remains.hpp>
#include <lockstep/storage/write_again.hpp>

#include <algorithm>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::storage::detail {

template <file_system FileSystem>
class wal_salvage {
    using directory = typename FileSystem::directory;
    using extent = wal_remains::extent;

public:
    /// Replaces `wal`. `refusal` is the error of wal_recovery, which is returned if the segments form no log.
    static storage_error run(FileSystem& fs, directory& dir, const sharing_terms& terms, const storage_error& refusal,
                             recovered_wal& wal) {
        wal = {};
        const result<> opened = wal_salvage(fs, dir, terms, wal).open();
        if (!opened) return {opened.error(), refusal.detail};
        if (refusal.code == errc::corrupt || !wal.damaged.empty() || !wal.damage.holes.empty() ||
            wal.damage.has_lost_end)
            wal.damage.text = refusal.detail;
        return {};
    }

private:
    static constexpr std::uint64_t missing_segments_max = 1 << 16;
    static constexpr std::size_t sector_bytes = 4096;

    struct contents {
        byte_buffer bytes;
        std::set<std::uint64_t> unreadable{};  ///< the offsets of sectors, which are noise in `bytes`
    };

    wal_salvage(FileSystem& fs, directory& dir, const sharing_terms& terms, recovered_wal& wal)
        : fs_(fs), dir_(dir), wal_(wal), remains_(terms, wal) {}

    result<> open() {
        LOCKSTEP_TRY(read_headers());
        if (!present_.empty()) {
            const std::uint64_t first = *present_.begin(), last = *present_.rbegin();
            if (first == 0 || last - first > present_.size() + missing_segments_max)
                return make_error_code(errc::corrupt);
            if (first > 1) remains_.skip();
            for (std::uint64_t s = first; s <= last; ++s) LOCKSTEP_TRY(scan(s));
        }
        if (!remains_.finish()) return make_error_code(errc::corrupt);
        if (present_.empty()) return {};
        choose_end();
        for (const extent& rest : remains_.leftovers()) LOCKSTEP_TRY(erase(rest));
        if (remains_.is_last_batch_whole()) LOCKSTEP_TRY(make_durable(remains_.last_batch()));
        return fs_.sync_directory(dir_);
    }

    result<> read_headers() {
        const auto items = fs_.list(dir_);
        if (!items) return items.error();
        for (const directory_item& item : *items)
            if (const auto sequence = wal_format::sequence_of(item.name)) present_.insert(*sequence);
        for (const std::uint64_t s : present_) {
            const result<contents> found = load(s, wal_format::header_size);
            if (!found) return found.error();
            const auto header = wal_format::decode_header(found->bytes);
            if (header) salts_.insert(header->salt);
            else if (header.error() == errc::newer_format) return header.error();
        }
        return {};
    }

    result<contents> load(std::uint64_t s, std::uint64_t bytes_max) {
        auto file = fs_.open_file(dir_, wal_format::segment_name(s), open_mode::read, 0);
        const auto status = file ? fs_.status(*file) : file.error();
        if (!status) return status.error();
        contents found{byte_buffer(static_cast<std::size_t>(std::min(status->size, bytes_max)))};
        if (fs_.read_at(*file, 0, found.bytes)) return found;
        for (std::size_t at = 0; at < found.bytes.size(); at += sector_bytes) {
            const auto sector = std::span(found.bytes).subspan(at, std::min(sector_bytes, found.bytes.size() - at));
            const auto read = fs_.read_at(*file, at, sector);
            if (read) continue;
            if (read.error() != errc::io_error) return read.error();
            // Zeros could complete a record, which later reads would then fail to get.
            random_generator noise(at);
            std::ranges::generate(sector, [&noise] { return static_cast<std::byte>(noise()); });
            found.unreadable.insert(at);
        }
        return found;
    }

    result<> scan(std::uint64_t s) {
        const result<contents> found = present_.contains(s) ? load(s, wal_format::segment_size_max) : contents{};
        if (!found) return found.error();
        const byte_view bytes = found->bytes;
        auto header = wal_format::decode_header(bytes);
        if (!header || header->sequence != s) {
            wal_.damaged.insert(s);
            header = rebuild_header(s, bytes);
        }
        wal_.segments.push_back({header ? *header : wal_format::segment_header{s}, bytes.size()});
        if (header) remains_.scan(*header, bytes);
        if (!found->unreadable.empty()) wal_.damaged.insert(s);
        const extent last = remains_.last_batch_in(s);
        const auto hidden = found->unreadable.upper_bound(last.from - sector_bytes);
        if (!header || (hidden != found->unreadable.end() && *hidden < last.to + wal_format::batch_header_size))
            remains_.skip();
        return {};
    }

    /// Only the salt is needed. All segments of one run have the same, and the first batch confirms the right one.
    result<wal_format::segment_header> rebuild_header(std::uint64_t s, byte_view bytes) const {
        constexpr std::size_t salt_offset = 32;
        if (bytes.size() <= wal_format::header_size) return make_error_code(errc::truncated);
        const bool is_unused = wal_data_end(bytes, wal_format::header_size) == wal_format::header_size;
        if (is_unused && wal_data_end(bytes, 0) != 0) return wal_format::segment_header{s};
        std::set<std::uint64_t> candidates = salts_;
        const auto stored = load_le<std::uint64_t>(bytes.data() + salt_offset);
        for (unsigned shift = 0; shift < 64; shift += 8)
            for (std::uint64_t change = 0; change < 256; ++change) candidates.insert(stored ^ (change << shift));
        for (const std::uint64_t salt : candidates)
            if (wal_format::read_batch_header(bytes, wal_format::header_size, wal_format::segment_seed({s, salt})))
                return wal_format::segment_header{s, salt};
        return make_error_code(errc::corrupt);
    }

    /// A damaged segment counts as full.
    void choose_end() {
        const std::uint64_t first = *present_.begin();
        wal_.current = std::max(remains_.last_batch().segment, first);
        wal_.offset = remains_.last_batch().to;
        if (wal_.damaged.empty() || *wal_.damaged.rbegin() < wal_.current) return;
        wal_.current = *wal_.damaged.rbegin();
        wal_.offset = wal_.segments[static_cast<std::size_t>(wal_.current - first)].size;
    }

    /// An unfinished write must not come back, once later batches seem to prove it.
    result<> erase(const extent& rest) {
        auto file = fs_.open_file(dir_, wal_format::segment_name(rest.segment), open_mode::read_write, 0);
        if (!file) return file.error();
        LOCKSTEP_TRY(fs_.write_at(*file, rest.from, byte_buffer(static_cast<std::size_t>(rest.to - rest.from))));
        return fs_.sync_data(*file);
    }

    result<> make_durable(const extent& batch) {
        auto file = fs_.open_file(dir_, wal_format::segment_name(batch.segment), open_mode::read_write, 0);
        if (!file) return file.error();
        LOCKSTEP_TRY(write_again(fs_, *file, batch.from, batch.to));
        return fs_.sync_data(*file);
    }

    FileSystem& fs_;
    directory& dir_;
    recovered_wal& wal_;
    wal_remains remains_;
    std::set<std::uint64_t> present_;  ///< the sequences of the files
    std::set<std::uint64_t> salts_;    ///< of the intact headers
};

}  // namespace lockstep::storage::detail
