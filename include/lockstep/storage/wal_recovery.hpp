// Reads a write-ahead log after any kind of stop: replays complete batches, cuts off an unfinished write, and reports
// corruption. Runs once, before the first append. Rules: docs/internals/formats/wal.md.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/storage/inner_log.hpp>
#include <lockstep/storage/wal_format.hpp>
#include <lockstep/storage/write_again.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::storage {

/// The place of a record.
struct record_location {
    std::uint32_t segment = 0;  ///< sequence number of the segment
    wal_format::record_place place;
    friend bool operator==(const record_location&, const record_location&) = default;
};

/// A segment on the disk.
struct wal_segment {
    wal_format::segment_header header;
    std::uint64_t size = 0;  ///< size of the file
};

struct recovered_wal {
    recovered_log log;
    std::vector<record_location> index;  ///< locations of the records, starting at log.base.index + 1
    std::uint64_t batches = 0;           ///< number of the last batch
    std::vector<wal_segment> segments;   ///< all segments found; their sequence numbers are consecutive
    std::uint64_t first_needed = 1;      ///< earlier segments can be removed
    std::uint64_t current = 0;           ///< the segment to append to; later ones are empty. 0 if there are no segments
    std::uint64_t offset = 0;            ///< offset of the next append in segment `current`
    detail::log_damage damage;
    std::set<std::uint64_t> damaged;  ///< segments that wal_salvage has found damaged or missing
};

/// Name of a segment that is being created.
inline constexpr std::string_view wal_unfinished_name = "wal.new";
/// Begins the name of a dropped segment that waits to be used again.
inline constexpr std::string_view wal_spare_prefix = "wal.spare.";

namespace detail {

/// Precedes the name of a dropped segment that was damaged. Only the operator removes such a file.
inline constexpr std::string_view wal_damaged_prefix = "damaged-";

/// The offset after the last nonzero byte, or `from` if there is none.
inline std::uint64_t wal_data_end(byte_view bytes, std::uint64_t from) {
    static constexpr std::array<std::byte, 512> zeros{};  // the unused part of a segment is all zeros
    std::uint64_t end = std::max<std::uint64_t>(bytes.size(), from);
    while (end - from >= zeros.size() &&
           equal(bytes.subspan(static_cast<std::size_t>(end - zeros.size()), zeros.size()), zeros))
        end -= zeros.size();
    while (end > from && bytes[static_cast<std::size_t>(end - 1)] == std::byte{0}) --end;
    return end;
}

}  // namespace detail

template <file_system FileSystem>
class wal_recovery {
public:
    using directory = typename FileSystem::directory;

    /// `path` is the directory's name in error messages.
    wal_recovery(FileSystem& fs, directory& dir, std::string path, std::optional<detail::sharing_terms> shared = {})
        : fs_(fs), dir_(dir), path_(std::move(path)), shared_(shared) {}

    /// On success, everything recovered is durable. Errors: corrupt, newer_format, and errors of the file system.
    storage_error run() {
        if (auto error = find_segments(/*tidies=*/true); error.code) return error;
        if (auto error = scan_all(); error.code) return error;
        if (shared_ && wal_.log.last_index < shared_->durable) return ends_early();
        if (auto error = cut(); error.code) return error;
        wal_.current = stop_.segment;
        wal_.offset = stop_.offset;
        return make_durable();
    }

    /// Call instead of run() to find the same records, and change nothing on the disk.
    storage_error inspect() {
        if (auto error = find_segments(/*tidies=*/false); error.code) return error;
        return scan_all();
    }

    recovered_wal& recovered() noexcept { return wal_; }
    /// Whether run() has failed at an unreadable sector.
    bool has_failed_to_read() const noexcept { return has_failed_to_read_; }

private:
    /// The position where replay stopped: the first offset without a complete batch.
    struct stop {
        std::uint64_t segment = 0;
        std::uint64_t offset = 0;
        std::uint64_t bad = 0;  ///< offset of the invalid batch header or record
        bool clean = true;      ///< only zeros follow in this segment
    };
    struct extent {
        std::uint64_t segment;
        std::uint64_t from;
        std::uint64_t to;
    };

    storage_error failure(error_code code, std::uint64_t segment, const std::string& what) const {
        return {code, path_ + "/" + wal_format::segment_name(segment) + ": " + what};
    }
    storage_error corruption(std::uint64_t segment, std::uint64_t offset, const std::string& what) const {
        sometimes(probe::log_refused_as_corrupt);
        return failure(errc::corrupt, segment, "at offset " + std::to_string(offset) + ": " + what);
    }

    storage_error missing(std::uint64_t segment) const {
        return failure(errc::corrupt, segment, "the segment is missing, but later ones exist");
    }

    storage_error ends_early() const {
        if (stop_.segment == 0) return {errc::corrupt, path_ + ": all segments are missing"};
        return corruption(stop_.segment, stop_.bad, "the log ends here, but it was longer");
    }

    storage_error find_segments(bool tidies) {
        const auto items = fs_.list(dir_);
        if (!items) return {items.error(), "cannot list " + path_};
        std::vector<std::uint64_t> sequences;
        for (const auto& item : *items) {
            const bool is_spare = !shared_ && item.name.starts_with(wal_spare_prefix);
            if (tidies && (item.name == wal_unfinished_name || is_spare)) {
                if (auto removed = fs_.remove_file(dir_, item.name); !removed) {
                    return {removed.error(), "cannot remove " + path_ + "/" + item.name};
                }
            }
            if (const auto sequence = wal_format::sequence_of(item.name)) sequences.push_back(*sequence);
        }
        std::sort(sequences.begin(), sequences.end());
        segment_count_ = sequences.size();
        if (sequences.empty()) return {};
        first_segment_ = sequences.front();
        if (first_segment_ == 0) return failure(errc::corrupt, 0, "invalid segment number");
        for (std::size_t i = 0; i < sequences.size(); ++i) {
            if (sequences[i] != first_segment_ + i) return missing(first_segment_ + i);
        }
        // Compaction removed the oldest segments, so the log does not start at index 1. The replay finds its start.
        if (first_segment_ > 1) first_ = log_index();
        return {};
    }

    storage_error load(std::uint64_t s, byte_buffer& bytes, wal_format::segment_header& header) {
        const std::string name = wal_format::segment_name(s);
        auto file = fs_.open_file(dir_, name, open_mode::read, 0);
        if (!file) return failure(file.error(), s, "cannot open");
        const auto status = fs_.status(*file);
        if (!status) return failure(status.error(), s, "cannot read its size");
        if (status->size > wal_format::segment_size_max) return failure(errc::corrupt, s, "the file is too large");
        bytes.resize(static_cast<std::size_t>(status->size));
        const auto read = fs_.read_at(*file, 0, bytes);
        has_failed_to_read_ = read.error() == errc::io_error;
        if (!read) return failure(read.error(), s, "cannot read");
        bytes.resize(*read);
        const auto decoded = wal_format::decode_header(bytes);
        if (!decoded && decoded.error() == errc::newer_format) {
            return failure(decoded.error(), s, "its format is newer than this program supports");
        }
        if (!decoded) return corruption(s, 0, "the header is damaged");
        if (decoded->sequence != s) return corruption(s, 0, "the header belongs to another segment");
        header = *decoded;
        wal_.segments.push_back({header, bytes.size()});
        return {};
    }

    storage_error scan_all() {
        for (std::uint64_t s = first_segment_; s < first_segment_ + segment_count_; ++s) {
            if (auto error = scan(s); error.code) return error;
        }
        return find_beginning();
    }

    storage_error scan(std::uint64_t s) {
        byte_buffer bytes;
        wal_format::segment_header header;
        if (auto error = load(s, bytes, header); error.code) return error;
        const std::uint64_t seed = wal_format::segment_seed(header);
        std::uint64_t unread = wal_format::header_size;
        if (stop_.clean) {
            // The log continues in this segment, unless the segment is empty. Skip an empty one: either it is
            // preallocated and still unused, or the writer skipped it because its format is too old for a base record.
            const bool empty = detail::wal_data_end(bytes, unread) == unread;
            if (empty && stop_.segment != 0) return {};
            stop_ = {s, unread, unread, true};
            unsynced_.clear();  // all of the previous segment was fsynced before this one was written
            if (auto error = replay(bytes, header); error.code) return error;
            unread = stop_.offset;
            stop_.clean = detail::wal_data_end(bytes, unread) == unread;
            if (stop_.clean) return {};
        } else if (const auto found = find_batch(bytes, seed, unread, 0)) {
            // An earlier segment ends in invalid bytes, yet this segment has a batch. The writer fsyncs a segment
            // before it starts the next, so those bytes are damage and not an unfinished write.
            return corruption(stop_.segment, stop_.bad, damage(s, *found));
        }
        if (const auto found = find_batch(bytes, seed, unread, wal_.batches + 1)) {
            return corruption(stop_.segment, stop_.bad, damage(s, *found));
        }
        const std::uint64_t end = detail::wal_data_end(bytes, unread);
        if (end > unread) torn_.push_back({s, unread, end});
        // In a reused segment, only the header of a batch tells an unfinished write from old bytes.
        if (!header.is_reused) wal_.log.torn_bytes += end - unread;
        else if (const auto begun = wal_format::read_batch_header(bytes, unread, seed))
            wal_.log.torn_bytes += wal_format::batch_header_size + begun->body;
        return {};
    }

    std::string damage(std::uint64_t s, std::uint64_t offset) const {
        return "damaged, but later entries are intact in " + wal_format::segment_name(s) + " at offset " +
               std::to_string(offset);
    }

    /// Replays batches from stop_.offset on, and advances stop_.offset to the end of the last complete batch.
    storage_error replay(byte_view bytes, const wal_format::segment_header& header) {
        const std::uint64_t seed = wal_format::segment_seed(header);
        for (;;) {
            const std::uint64_t at = stop_.offset;
            stop_.bad = at;
            const auto batch = wal_format::read_batch_header(bytes, at, seed);
            if (!batch) return {};
            if (wal_.batches == 0 && first_segment_ > 1 && batch->number != 0) wal_.batches = batch->number - 1;
            if (batch->number != wal_.batches + 1) {
                return corruption(stop_.segment, at,
                                  "expected batch " + std::to_string(wal_.batches + 1) + ", found batch " +
                                      std::to_string(batch->number));
            }
            std::uint64_t end = at + wal_format::batch_header_size;
            std::vector<std::pair<lockstep::term, wal_format::record_place>> records;
            std::optional<wal_format::base_record> base;
            for (std::uint32_t i = 0; i < batch->count; ++i) {
                const auto record = wal_format::read_record(bytes.subspan(static_cast<std::size_t>(end)), end, seed);
                const bool own = record && record->kind >= wal_format::kind_base;
                if (own && header.format >= wal_format::version_with_base && batch->count == 1)
                    base = wal_format::read_base(*record);
                if (!record || record->index != batch->first + i || (own && !base)) {
                    stop_.bad = end;
                    return {};
                }
                const auto length = static_cast<std::uint32_t>(record->data.size());
                records.push_back({record->term, {static_cast<std::uint32_t>(end), length}});
                end += wal_format::record_size(length);
            }
            if (end - at != wal_format::batch_header_size + batch->body) {
                return corruption(stop_.segment, at, "the length of the batch does not match its records");
            }
            ++wal_.batches;
            unsynced_.push_back({wal_.batches, at});
            while (!unsynced_.empty() && unsynced_.front().number <= batch->durable) unsynced_.pop_front();
            wal_.log.term = batch->term;
            wal_.log.voted_for = batch->voted_for;
            if (base && !take(*base))
                return corruption(stop_.segment, at, "the log does not contain its base position");
            if (!base && batch->count != 0 && !take(*batch, records)) {
                return corruption(stop_.segment, at, "log entries are missing before this batch");
            }
            stop_.offset = end;
        }
    }

    /// Adds the records of a batch to the index. Returns false if there is a gap before them.
    bool take(const wal_format::batch_header& batch,
              const std::vector<std::pair<lockstep::term, wal_format::record_place>>& records) {
        auto& runs = wal_.log.runs;
        if (batch.first <= wal_.log.base.index) return false;
        if (first_.value == 0 || batch.first < first_) first_ = batch.first;  // earlier records are in removed segments
        else if (batch.first - first_ > wal_.index.size()) return false;
        wal_.index.resize(static_cast<std::size_t>(std::min<std::uint64_t>(batch.first - first_, wal_.index.size())));
        while (!runs.empty() && runs.back().first >= batch.first) runs.pop_back();
        log_index index = batch.first;
        for (const auto& [record_term, place] : records) {
            if (runs.empty() || runs.back().term != record_term) runs.push_back({index, record_term});
            wal_.index.push_back({static_cast<std::uint32_t>(stop_.segment), place});
            ++index;
        }
        return true;
    }

    /// Moves the start of the log to `base`. Returns false if that contradicts the records replayed so far. If
    /// `base.first_segment` has been removed since, records are missing and cannot be checked. A later base record must
    /// then supersede this one, which find_beginning() verifies.
    bool take(const wal_format::base_record& base) {
        if (base.at.index.value == 0 || base.first_segment > stop_.segment) return false;
        if (base.anew) {
            wal_.index.clear();
            wal_.log.runs.clear();
            first_ = base.at.index + 1;
        } else if (base.at.index < wal_.log.base.index) {
            return false;
        } else if (base.first_segment >= first_segment_) {
            if (first_.value == 0) first_ = base.at.index + 1;
            if (first_ > base.at.index + 1 || first_ + wal_.index.size() <= base.at.index) return false;
        }
        wal_.log.base = base.at;
        wal_.first_needed = base.first_segment;
        return true;
    }

    /// Checks that the oldest needed segment exists, and removes the records before the log's start from wal_.index.
    storage_error find_beginning() {
        if (first_segment_ > wal_.first_needed) return missing(wal_.first_needed);
        const log_index base = wal_.log.base.index;
        auto& runs = wal_.log.runs;
        wal_.index.erase(wal_.index.begin(), wal_.index.begin() + static_cast<std::ptrdiff_t>(base + 1 - first_));
        wal_.log.last_index = base + wal_.index.size();
        while (runs.size() > 1 && runs[1].first <= base + 1) runs.erase(runs.begin());
        if (wal_.index.empty()) runs.clear();
        else runs.front().first = std::max(runs.front().first, base + 1);
        return {};
    }

    /// Returns the offset of a batch at or after `from` that was written after batch `durable` had been fsynced.
    static std::optional<std::uint64_t> find_batch(byte_view bytes, std::uint64_t seed, std::uint64_t from,
                                                   std::uint64_t durable) {
        for (std::uint64_t at = from; at + wal_format::batch_header_size <= bytes.size(); at += wal_format::alignment) {
            const auto batch = wal_format::read_batch_header(bytes, at, seed);
            if (batch && batch->durable >= durable) return at;
        }
        return std::nullopt;
    }

    /// Overwrites unfinished writes with zeros, so that they cannot be mistaken for later batches.
    storage_error cut() {
        sometimes(probe::log_tail_torn, wal_.log.torn_bytes != 0);
        for (const extent& torn : torn_) {
            auto file = fs_.open_file(dir_, wal_format::segment_name(torn.segment), open_mode::read_write, 0);
            if (!file) return failure(file.error(), torn.segment, "cannot open to erase an unfinished write");
            constexpr std::uint64_t piece = std::uint64_t{1} << 18;
            const byte_buffer zeros(static_cast<std::size_t>(std::min(piece, torn.to - torn.from)));
            for (std::uint64_t at = torn.from; at < torn.to; at += piece) {
                const auto length = static_cast<std::size_t>(std::min(piece, torn.to - at));
                if (auto written = fs_.write_at(*file, at, byte_view(zeros).first(length)); !written) {
                    return failure(written.error(), torn.segment, "cannot erase an unfinished write");
                }
            }
            if (auto synced = fs_.sync_data(*file); !synced) {
                return failure(synced.error(), torn.segment, "cannot sync after erasing an unfinished write");
            }
        }
        return {};
    }

    /// Rewrites and fsyncs the last batches. They may exist only in the page cache, if an earlier process ended before
    /// its fsync or the fsync failed.
    storage_error make_durable() {
        if (stop_.segment != 0) {
            auto file = fs_.open_file(dir_, wal_format::segment_name(stop_.segment), open_mode::read_write, 0);
            if (!file) return failure(file.error(), stop_.segment, "cannot open");
            const std::uint64_t from = unsynced_.empty() ? stop_.offset : unsynced_.front().offset;
            if (auto written = write_again(fs_, *file, from, stop_.offset); !written)
                return failure(written.error(), stop_.segment, "cannot rewrite its last batches");
            if (auto synced = fs_.sync_data(*file); !synced)
                return failure(synced.error(), stop_.segment, "cannot sync");
        }
        if (auto synced = fs_.sync_directory(dir_); !synced) return {synced.error(), "cannot sync " + path_};
        return {};
    }

    FileSystem& fs_;
    directory& dir_;
    std::string path_;
    std::optional<detail::sharing_terms> shared_;
    std::uint64_t first_segment_ = 1;  ///< the first segment found
    std::uint64_t segment_count_ = 0;
    log_index first_ = log_index(1);  ///< log index of the first record in wal_.index; 0 if unknown
    recovered_wal wal_;
    stop stop_;
    struct batch_start {
        std::uint64_t number;
        std::uint64_t offset;
    };
    std::deque<batch_start> unsynced_;  ///< batches of the last segment that may not be fsynced
    std::vector<extent> torn_;
    bool has_failed_to_read_ = false;
};

}  // namespace lockstep::storage
