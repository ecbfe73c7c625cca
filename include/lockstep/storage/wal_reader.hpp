// Reads records of a write-ahead log from known places. Blocking: runs on the reads lane, one call at a time.
#pragma once

#include <lockstep/concepts/file_system.hpp>
#include <lockstep/storage/wal_format.hpp>
#include <lockstep/storage/wal_recovery.hpp>

#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::storage {

struct wal_read {
    std::vector<log_record> records;
    storage_error error;
};

template <file_system FileSystem>
class wal_reader {
public:
    using directory = typename FileSystem::directory;
    using file = typename FileSystem::file;

    wal_reader(FileSystem& fs, directory dir, std::string path)
        : fs_(fs), dir_(std::move(dir)), path_(std::move(path)) {}

    /// Later reads need no header of a segment, and try a damaged record twice. `salt` is that of new segments.
    void tolerate_damage(const std::vector<wal_segment>& segments, std::uint64_t salt) {
        for (const wal_segment& found : segments) salts_[found.header.sequence] = found.header.salt;
        new_salt_ = salt;
    }

    /// Reads the records at these places; the first has index `first`. After an error, returns the records before it.
    wal_read read(log_index first, const std::vector<record_location>& places) {
        wal_read result;
        for (std::size_t i = 0; i < places.size() && !result.error.code;) {
            std::size_t end = i + 1;
            while (end < places.size() && adjoins(places[end - 1], places[end])) ++end;
            result.error = read_extent(first + i, places, i, end, result.records);
            if (const std::size_t next = result.records.size(); result.error.code && new_salt_)
                result.error = read_extent(first + next, places, next, end, result.records);
            i = end;
        }
        return result;
    }

    /// Closes removed segments, so that the disk space is freed.
    void forget_before(std::uint64_t sequence) {
        std::erase_if(open_, [&](const auto& kept) { return kept->sequence < sequence; });
    }

private:
    /// Records that are at most this many bytes apart are read with one call. Batch headers and truncated records may
    /// be between them.
    static constexpr std::uint64_t gap_max = 4096;
    static constexpr std::size_t open_max = 4;

    struct segment {
        std::uint32_t sequence;
        std::uint64_t seed;
        file handle;
    };

    static std::uint64_t end_of(const record_location& at) noexcept {
        return at.place.offset + wal_format::record_size(at.place.length);
    }
    static bool adjoins(const record_location& a, const record_location& b) noexcept {
        return a.segment == b.segment && b.place.offset >= end_of(a) && b.place.offset - end_of(a) <= gap_max;
    }

    std::string name_of(std::uint32_t sequence) const { return path_ + "/" + wal_format::segment_name(sequence); }

    /// Reads the records at places[from] to places[to - 1] with one read_at(). The records share one buffer.
    storage_error read_extent(log_index index, const std::vector<record_location>& places, std::size_t from,
                              std::size_t to, std::vector<log_record>& records) {
        const std::uint32_t sequence = places[from].segment;
        segment* source = nullptr;
        if (auto error = open(sequence, source); error.code) return error;
        const std::uint64_t start = places[from].place.offset;
        byte_buffer buffer(static_cast<std::size_t>(end_of(places[to - 1]) - start));
        const auto read = fs_.read_at(source->handle, start, buffer);
        if (!read) return {read.error(), name_of(sequence) + ": cannot read"};
        buffer.resize(*read);
        const shared_bytes bytes(std::move(buffer));
        for (std::size_t i = from; i < to; ++i, ++index) {
            const std::uint64_t offset = places[i].place.offset;
            const auto at = static_cast<std::size_t>(offset - start);
            const byte_view rest = bytes.view().subspan(std::min(at, bytes.size()));
            const auto record = wal_format::read_record(rest, offset, source->seed);
            const bool own = record && record->kind < wal_format::kind_base;
            if (!own || record->index != index || record->data.size() != places[i].place.length) {
                return {errc::corrupt, name_of(sequence) + ": at offset " + std::to_string(offset) + ": damaged"};
            }
            const std::size_t data = at + wal_format::record_header_size;
            const auto kind = static_cast<std::uint8_t>(record->kind);
            records.push_back({record->index, record->term, kind, bytes.slice(data, record->data.size())});
        }
        return {};
    }

    storage_error open(std::uint32_t sequence, segment*& found) {
        for (auto& candidate : open_) {
            if (candidate->sequence != sequence) continue;
            found = candidate.get();
            return {};
        }
        auto opened = fs_.open_file(dir_, wal_format::segment_name(sequence), open_mode::read, 0);
        if (!opened) return {opened.error(), name_of(sequence) + ": cannot open"};
        wal_format::segment_header header{sequence};
        if (new_salt_) header.salt = salts_.contains(sequence) ? salts_.at(sequence) : *new_salt_;
        else if (auto error = read_header(*opened, sequence, header); error.code) return error;
        if (open_.size() == open_max) open_.pop_front();
        const std::uint64_t seed = wal_format::segment_seed(header);
        open_.push_back(std::make_unique<segment>(segment{sequence, seed, std::move(*opened)}));
        found = open_.back().get();
        return {};
    }

    storage_error read_header(file& handle, std::uint32_t sequence, wal_format::segment_header& header) {
        byte_buffer head(wal_format::header_size);
        const auto read = fs_.read_at(handle, 0, head);
        if (!read) return {read.error(), name_of(sequence) + ": cannot read"};
        head.resize(*read);
        const auto decoded = wal_format::decode_header(head);
        if (!decoded) return {decoded.error(), name_of(sequence) + ": at offset 0: the header is damaged"};
        header = *decoded;
        return {};
    }

    FileSystem& fs_;
    directory dir_;
    std::string path_;
    std::deque<std::unique_ptr<segment>> open_;
    std::map<std::uint64_t, std::uint64_t> salts_;  ///< by sequence
    std::optional<std::uint64_t> new_salt_;
};

}  // namespace lockstep::storage
