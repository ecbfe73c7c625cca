// Writes batches to the segments of a write-ahead log, preallocates segments, and removes old ones. Blocking: runs on
// the log lane, one call at a time. Must not be used again after an error.
#pragma once

#include <lockstep/base/probe.hpp>
#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/storage/wal_blocks.hpp>
#include <lockstep/storage/wal_format.hpp>
#include <lockstep/storage/wal_recovery.hpp>

#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::storage {

/// One write to the log. If `anew` is set, the log is emptied and restarts after that position; `batch` then
/// has no records.
struct wal_append {
    log_batch batch;
    std::optional<log_position> anew;

    std::uint64_t size() const noexcept { return anew ? wal_format::base_batch_size : wal_format::batch_size(batch); }
};

/// Tries to get this many free bytes on the disk of the log. Blocking.
using room_maker = std::function<void(std::uint64_t bytes)>;

/// The result of writing a group of appends.
struct wal_written {
    std::vector<record_location> places;  ///< places of the records in the durable appends, in order
    std::size_t durable = 0;              ///< number of durable appends; they are the first ones of the group
    storage_error error;                  ///< why the remaining appends failed
};

template <file_system FileSystem>
class wal_writer {
public:
    using directory = typename FileSystem::directory;
    using file = typename FileSystem::file;

    /// `path` is the directory's name in error messages. `salt` must be unpredictable. `log` was recovered from `dir`.
    wal_writer(FileSystem& fs, directory dir, std::string path, std::uint64_t segment_size, std::uint64_t salt,
               const recovered_wal& log)
        : fs_(fs), dir_(std::move(dir)), path_(std::move(path)), segment_size_(segment_size), salt_(salt),
          batches_(log.batches), durable_(log.batches), current_(log.current), offset_(log.offset), term_(log.log.term),
          voted_for_(log.log.voted_for), first_needed_(log.first_needed), segments_(log.segments),
          damaged_(log.damaged) {}

    /// Opens the segment to append to, or creates the first one. Removes segments that are no longer needed.
    storage_error start() {
        while (wants_removal()) {
            if (auto error = remove_first(); error.code) return error;
        }
        if (current_ == 0) return advance(0);
        return damaged_.contains(current_) ? storage_error{} : open_current();
    }

    /// Keeps `bytes` of room in prepared and spare segments, including the spares of an earlier run. Other programs
    /// cannot take that room, since it never becomes free space. Call before start().
    void keep_room(std::uint64_t bytes) {
        room_kept_ = bytes;
        const auto items = fs_.list(dir_);
        if (!items) return;
        for (const directory_item& item : *items) {
            if (!item.name.starts_with(wal_spare_prefix)) continue;
            const auto found = fs_.status_at(dir_, item.name);
            if (found && found->size == segment_size_) spares_.push_back(item.name);
            else (void)fs_.remove_file(dir_, item.name);
        }
    }

    detail::log_room room() const noexcept {
        detail::log_room found{.in_current = room_in(current().size, offset_), .segment_bytes = segment_size_};
        found.ahead = spares_.size() * room_in(segment_size_);
        found.in_next = spares_.empty() ? 0 : room_in(segment_size_);
        for (std::size_t i = segments_.size() - 1; i > place_of_current(); --i) {
            found.in_next = room_in(segments_[i].size);
            found.ahead += found.in_next;
        }
        return found;
    }

    /// Adds and switches segments until the demand fits room(). If the disk is too full for that, returns no error.
    storage_error provide(const detail::room_demand& demand) {
        for (detail::log_room now = room(); !now.fits(demand); now = room()) {
            const std::uint64_t usable = now.ahead + (demand.bytes <= now.in_current ? now.in_current : 0);
            const std::uint64_t first =
                demand.bytes <= now.in_current ? demand.bytes : std::min(demand.bytes, room_in(segment_size_));
            if (usable < first + demand.kept_bytes) {
                const std::uint64_t lacking = std::max(first + demand.kept_bytes - usable, first);
                storage_error error = create(segment_size_);
                if (error.code == errc::no_space && demand.is_urgent) error = create(short_segment_for(lacking));
                if (error.code) return ignore_full_disk(std::move(error));
            } else if (demand.bytes > now.in_next && !has_free(demand.bytes - now.in_next + wal_format::header_size)) {
                return {};
            } else if (auto error = advance(demand.bytes + batch_overhead); error.code) {
                return error;
            }
        }
        return {};
    }

    /// These segments are renamed when they are dropped, and are neither removed nor reused.
    void keep_damaged(const std::set<std::uint64_t>& sequences) { damaged_.insert(sequences.begin(), sequences.end()); }

    std::uint64_t bytes() const noexcept {
        std::uint64_t sum = spares_.size() * segment_size_;
        for (const auto& segment : segments_) sum += segment.size;
        return sum;
    }

    /// While later appends are small, they are synchronous, direct writes, as far as the file system allows it.
    /// Precondition: start() has succeeded.
    void bypass_page_cache() {
        if (bypasses_cache_) return;
        bypasses_cache_ = true;
        open_synchronous();
    }

    /// Makes the appends durable, in order. Uses one write and at most one fsync per segment.
    wal_written write(const std::vector<wal_append>& appends, const room_maker& make_room = {}) {
        wal_written result;
        for (const auto& append : appends) {
            const std::uint64_t size = append.size() + (append.anew ? 0 : wal_format::base_batch_size);
            if (size > wal_format::segment_size_max - wal_format::header_size) {
                result.error = {errc::too_large,
                                path_ + ": cannot append a batch of " + std::to_string(append.size()) + " bytes"};
                break;
            }
            while (size > current().size - offset_ - buffer_.size() || (append.anew && !supports_base())) {
                if (result.error = flush(result); result.error.code) return result;
                if (result.error = prepare_with(make_room); result.error.code) return result;
                if (result.error = advance(size); result.error.code) return result;
            }
            term_ = append.batch.term;
            voted_for_ = append.batch.voted_for;
            if (append.anew) {
                append_base({*append.anew, current_, true});
            } else {
                wal_format::append_batch(buffer_, offset_ + buffer_.size(), seed(), ++batches_, durable_, append.batch,
                                         unsynced_);
            }
            ++unsynced_appends_;
        }
        if (!result.error.code) result.error = flush(result);
        return result;
    }

    /// Durably notes that the log starts after `base`, and that segments before number `needed` may be removed. If
    /// `needed` is 0, the current segment is meant. If no segment can be removed or the disk is full, sets `dropped` to
    /// false and returns no error.
    storage_error drop(log_position base, std::uint64_t needed, bool& dropped) {
        dropped = false;
        if (needed == 0) needed = current_;
        if (needed <= segments_.front().header.sequence) return {};
        while (!supports_base() || wal_format::base_batch_size > current().size - offset_) {
            if (auto error = advance(wal_format::base_batch_size); error.code)
                return ignore_full_disk(std::move(error));
        }
        append_base({base, needed, false});
        wal_written none;
        if (auto error = flush(none); error.code) return error;
        dropped = true;
        return {};
    }

    /// Lets dropped segments of about this size wait to be used again. That saves the zeros of new ones.
    void keep_for_reuse(std::uint64_t bytes) noexcept { spares_max_ = bytes == 0 ? 0 : bytes / segment_size_ + 1; }

    bool wants_removal() const noexcept {
        return has_surplus_spare() || (!segments_.empty() && first_segment() < first_needed_);
    }
    /// Removes one segment durably, or makes it a spare. Removing them one by one ensures that a crash leaves no gap in
    /// the sequence.
    storage_error remove_first() {
        if (has_surplus_spare()) {
            (void)fs_.remove_file(dir_, take_spare());  // or else the next start removes it
            return {};
        }
        const std::string name = wal_format::segment_name(first_segment());
        if (auto removed = retire_first(name); !removed) return failure(removed.error(), name, "cannot remove");
        segments_.front().size = 0;  // bytes() must not count the removed file, even if the sync fails
        if (auto synced = fs_.sync_directory(dir_); !synced) return {synced.error(), "cannot sync " + path_};
        segments_.erase(segments_.begin());
        return {};
    }
    /// The first existing segment.
    std::uint64_t first_segment() const noexcept { return segments_.front().header.sequence; }

    /// Whether to preallocate the next segment, which is due once the last segment is half full, or for keep_room().
    bool wants_preparation() const noexcept {
        if (room_kept_ != 0) return !preparation_failed_ && room_bytes() < room_kept_;
        return current_ == last_segment() && spares_.empty() && !preparation_failed_ && offset_ > current().size / 2;
    }

    /// Performs one small step of preallocating the next segment. A full disk is an error only once the segment
    /// is needed.
    storage_error prepare() { return ignore_full_disk(step(segment_size_)); }

    /// Performs one step of preallocating the next segment. Once that exists, switches to it and sets `begun` to its
    /// number. The writer stays usable after a full disk.
    storage_error step_to_next_segment(std::uint64_t& begun) {
        const bool is_prepared = current_ != last_segment();
        const storage_error error = is_prepared ? advance(0) : step(segment_size_);
        if (is_prepared && !error.code) begun = current_;
        (void)ignore_full_disk(error);
        return error;
    }

private:
    /// Bytes of zeros written per preallocation step. The size is small, so that a step barely delays appends.
    static constexpr std::size_t step_size = std::size_t{1} << 18;
    /// Zeros save each later sync a write of metadata. For syncs of this size, they cost more than they save.
    static constexpr std::uint64_t large_write_bytes = 16 << 10;
    /// The write buffer is freed after use if it has grown beyond this size.
    static constexpr std::size_t buffer_kept_max = std::size_t{4} << 20;
    /// Besides its records, a batch needs room for its header, and for a drop before and after it.
    static constexpr std::uint64_t batch_overhead = wal_format::batch_header_size + 2 * wal_format::base_batch_size;

    struct unfinished {
        file handle;
        std::uint64_t size = 0;
    };

    std::uint64_t last_segment() const noexcept { return segments_.empty() ? 0 : segments_.back().header.sequence; }
    std::size_t place_of_current() const noexcept { return static_cast<std::size_t>(current_ - first_segment()); }
    wal_segment& current() noexcept { return segments_[place_of_current()]; }
    const wal_segment& current() const noexcept { return segments_[place_of_current()]; }
    std::uint64_t seed() const noexcept { return wal_format::segment_seed(current().header); }
    bool supports_base() const noexcept { return current().header.format >= wal_format::version_with_base; }

    static std::uint64_t room_in(std::uint64_t size, std::uint64_t used = wal_format::header_size) noexcept {
        return size - std::min(size, used + batch_overhead);
    }
    std::uint64_t room_bytes() const noexcept {
        const detail::log_room now = room();
        return now.in_current + now.ahead;
    }
    bool has_surplus_spare() const noexcept {
        return spares_.size() > spares_max_ && current_ != 0 && room_bytes() >= room_kept_ + room_in(segment_size_);
    }
    bool has_free(std::uint64_t bytes) {
        const auto available = fs_.available_bytes(dir_);
        return !available || *available >= bytes;
    }
    std::uint64_t short_segment_for(std::uint64_t bytes) const noexcept {
        constexpr std::uint64_t block = direct_write_alignment;
        return std::min(segment_size_, wal_format::header_size + (bytes + batch_overhead + block - 1) / block * block);
    }

    result<> retire_first(const std::string& name) {
        if (damaged_.erase(first_segment()) != 0) {
            const std::string kept = std::string(detail::wal_damaged_prefix) + name;
            const result<> renamed = fs_.rename(dir_, name, dir_, kept, rename_mode::replace);
            return renamed.error() == errc::not_found ? result<>() : renamed;
        }
        const std::string spare = std::string(wal_spare_prefix) + std::to_string(first_segment());
        const bool is_wanted =
            (spares_.size() < spares_max_ || room_bytes() < room_kept_) && segments_.front().size == segment_size_;
        if (!is_wanted || !fs_.rename(dir_, name, dir_, spare, rename_mode::replace))
            return fs_.remove_file(dir_, name);
        spares_.push_back(spare);
        return {};
    }

    /// Adds a segment. Leaves nothing behind on a full disk.
    storage_error create(std::uint64_t size) {
        storage_error error;
        for (const std::uint64_t before = last_segment(); last_segment() == before && !error.code;) error = step(size);
        (void)ignore_full_disk(error);
        return error;
    }

    void append_base(const wal_format::base_record& base) {
        const std::uint64_t at = offset_ + buffer_.size();
        wal_format::append_base(buffer_, at, seed(), ++batches_, durable_, term_, voted_for_, base);
        unsynced_needed_ = base.first_segment;
    }

    storage_error ignore_full_disk(storage_error error) {
        if (error.code != errc::no_space) return error;
        preparation_failed_ = true;
        if (unfinished_) (void)fs_.remove_file(dir_, wal_unfinished_name);
        unfinished_.reset();
        return {};
    }

    storage_error failure(const error_code& code, std::string_view name, const char* what) const {
        return {code, path_ + "/" + std::string(name) + ": " + what};
    }

    storage_error open_current() {
        const std::string name = wal_format::segment_name(current_);
        auto opened = fs_.open_file(dir_, name, open_mode::read_write, 0);
        if (!opened) return failure(opened.error(), name, "cannot open");
        file_.emplace(std::move(*opened));
        is_synced_ = false;  // an earlier process may have ended between a write and its sync
        if (bypasses_cache_) open_synchronous();
        return {};
    }

    /// After a failure, the current segment is written through the page cache.
    void open_synchronous() {
        synchronous_.reset();
        if (auto opened = with_defaults(fs_).open_synchronous(dir_, wal_format::segment_name(current_)))
            synchronous_.emplace(std::move(*opened));
    }

    /// Extends the buffer with the zeros that follow it on the disk, to the end of a block. Preallocated blocks are not
    /// in the page cache, so the kernel would have to read a block that is written only in part.
    void pad_buffer() {
        constexpr std::uint64_t block = direct_write_alignment;
        const std::uint64_t end = (offset_ + buffer_.size() + block - 1) / block * block;
        buffer_.resize(static_cast<std::size_t>(std::min(end, current().size) - offset_));
    }

    /// Both make the buffer durable in the current segment, which has this name.
    storage_error write_and_sync(const std::string& name) {
        pad_buffer();
        if (auto written = fs_.write_at(*file_, offset_, buffer_); !written) {
            return failure(written.error(), name, "cannot write");
        }
        if (auto synced = fs_.sync_data(*file_); !synced) {
            sometimes(probe::failed_sync_ended_log, synced.error() == errc::io_error);
            return failure(synced.error(), name, "cannot sync");
        }
        is_synced_ = true;
        return {};
    }
    storage_error write_synchronously(const std::string& name) {
        // Direct writes save a busy log nothing, and lengthen its slowest commits.
        if (usual_write_bytes_ >= large_write_bytes) {
            blocks_.skip(offset_, buffer_);
            return write_and_sync(name);
        }
        const byte_view blocks = blocks_.append(offset_, buffer_);
        const std::uint64_t at = offset_ - offset_ % direct_write_alignment;
        if (!is_synced_ || blocks.empty() || at + blocks.size() > current().size) return write_and_sync(name);
        const result<> written = fs_.write_at(*synchronous_, at, blocks);
        if (written) return {};
        if (written.error() != errc::invalid_argument) return failure(written.error(), name, "cannot write");
        synchronous_.reset();
        return write_and_sync(name);
    }

    storage_error flush(wal_written& result) {
        if (buffer_.empty()) return {};
        const std::uint64_t end = offset_ + buffer_.size();
        const std::string name = wal_format::segment_name(current_);
        if (auto error = synchronous_ ? write_synchronously(name) : write_and_sync(name); error.code) return error;
        // The next start would not find these appends, so they must not count as durable.
        if (with_defaults(fs_).has_lost_name(dir_, name, *file_))
            return failure(errc::not_found, name, "another program removed or replaced it");
        usual_write_bytes_ = (15 * usual_write_bytes_ + std::min(end - offset_, 2 * large_write_bytes)) / 16;
        offset_ = end;
        durable_ = batches_;
        for (const auto& place : unsynced_) result.places.push_back({static_cast<std::uint32_t>(current_), place});
        result.durable += std::exchange(unsynced_appends_, 0);
        first_needed_ = unsynced_needed_;
        unsynced_.clear();
        buffer_.clear();
        if (buffer_.capacity() > buffer_kept_max) buffer_.shrink_to_fit();
        return {};
    }

    /// Creates the next segment, if `make_room` is set. Other writers may take the new room first, so it tries again.
    storage_error prepare_with(const room_maker& make_room) {
        constexpr int attempts_max = 8;
        for (int attempt = 1; make_room && current_ == last_segment() && spares_.empty();) {
            storage_error error = step(segment_size_);
            if (!error.code) continue;
            if (error.code != errc::no_space || attempt == attempts_max) return error;
            (void)ignore_full_disk(std::move(error));
            make_room(segment_size_);
            ++attempt;
        }
        return {};
    }

    /// Switches to the next segment, and makes room for a batch of `size` bytes.
    storage_error advance(std::uint64_t size) {
        if (auto error = erase_old_bytes(); error.code) return error;
        while (current_ == last_segment()) {
            if (auto error = spares_.empty() ? step(segment_size_) : reuse_spare(); error.code) return error;
        }
        ++current_;
        offset_ = wal_format::header_size;
        preparation_failed_ = false;
        if (auto error = open_current(); error.code) return error;
        wal_segment& segment = current();
        if (size <= segment.size - offset_) return {};
        // A batch that is larger than a segment gets a segment of its own size.
        const std::string name = wal_format::segment_name(current_);
        while (segment.size < offset_ + size) {
            if (auto error = extend(*file_, segment.size, offset_ + size, name); error.code) return error;
        }
        return {};
    }

    /// Recovery takes bytes behind the last batch for damage, if the log goes on in a later segment.
    storage_error erase_old_bytes() {
        if (current_ == 0 || !current().header.is_reused) return {};
        is_synced_ = false;
        const std::string name = wal_format::segment_name(current_);
        for (std::uint64_t at = offset_; at < current().size;) {
            if (auto error = extend(*file_, at, current().size, name); error.code) return error;
        }
        return {};
    }

    std::string take_spare() {
        std::string name = std::move(spares_.back());
        spares_.pop_back();
        return name;
    }
    /// Precondition: the current segment is complete and durable. Recovery concludes that from the bytes in the next.
    /// Skips a spare that another program has removed or cut.
    storage_error reuse_spare() {
        const std::string name = take_spare();
        auto opened = fs_.open_file(dir_, name, open_mode::read_write, 0);
        if (!opened) return {};
        if (const auto found = fs_.status(*opened); !found || found->size != segment_size_) return {};
        sometimes(probe::log_segment_reused);
        return add_segment(*opened, name, segment_size_, /*is_reused=*/true);
    }

    /// Extends the file by step_size zero bytes, but not beyond `end`. Fsyncs the file once it reaches `end`.
    storage_error extend(file& handle, std::uint64_t& size, std::uint64_t end, std::string_view name) {
        // Never written. Not const, so that it takes no room in the program.
        alignas(direct_write_alignment) static std::array<std::byte, step_size> blank;
        const byte_view zeros(blank.data(), static_cast<std::size_t>(std::min<std::uint64_t>(step_size, end - size)));
        if (auto written = write_through(fs_, handle, size, zeros); !written) {
            return failure(written.error(), name, "cannot preallocate");
        }
        if (size + zeros.size() == end) {
            if (auto synced = fs_.sync_file(handle); !synced) return failure(synced.error(), name, "cannot sync");
        }
        size += zeros.size();
        return {};
    }

    /// For a file that ignore_full_disk() could not remove.
    storage_error remove_unfinished() {
        const result<> removed = fs_.remove_file(dir_, wal_unfinished_name);
        return removed ? storage_error{} : failure(removed.error(), wal_unfinished_name, "cannot remove");
    }

    /// Performs one step of creating the next segment. The file gets its final name only when it is completely durable,
    /// so recovery never finds half a segment.
    storage_error step(std::uint64_t size) {
        if (!unfinished_) {
            auto made = fs_.open_file(dir_, wal_unfinished_name, open_mode::create_new, 0600);
            if (made.error() == errc::already_exists) return remove_unfinished();
            if (!made) return failure(made.error(), wal_unfinished_name, "cannot create");
            unfinished_.emplace(unfinished{std::move(*made), 0});
            if (usual_write_bytes_ >= large_write_bytes && with_defaults(fs_).allocate(unfinished_->handle, size))
                unfinished_->size = size;
        }
        if (unfinished_->size < size) {
            return extend(unfinished_->handle, unfinished_->size, size, wal_unfinished_name);
        }
        const storage_error error = add_segment(unfinished_->handle, wal_unfinished_name, size, /*is_reused=*/false);
        if (!error.code) unfinished_.reset();
        return error;
    }

    /// Makes a file of `size` bytes the last segment. Its new seed makes all old batches in it invalid.
    storage_error add_segment(file& handle, std::string_view old_name, std::uint64_t size, bool is_reused) {
        const wal_format::segment_header header{.sequence = last_segment() + 1, .salt = salt_, .is_reused = is_reused};
        if (auto written = fs_.write_at(handle, 0, wal_format::encode_header(header)); !written) {
            return failure(written.error(), old_name, "cannot write");
        }
        if (auto synced = fs_.sync_file(handle); !synced) return failure(synced.error(), old_name, "cannot sync");
        const std::string name = wal_format::segment_name(header.sequence);
        if (auto renamed = fs_.rename(dir_, old_name, dir_, name, rename_mode::replace); !renamed) {
            return failure(renamed.error(), name, "cannot rename the new segment");
        }
        if (auto synced = fs_.sync_directory(dir_); !synced) return {synced.error(), "cannot sync " + path_};
        segments_.push_back({header, size});
        return {};
    }

    FileSystem& fs_;
    directory dir_;
    std::string path_;
    std::uint64_t segment_size_;
    std::uint64_t salt_;
    std::uint64_t batches_;  ///< number of the last batch
    std::uint64_t durable_;  ///< number of the last fsynced batch
    std::uint64_t current_;  ///< number of the segment to append to; 0 if there is none yet
    std::uint64_t offset_;
    lockstep::term term_;  ///< term of the last append
    node_id voted_for_;
    std::uint64_t first_needed_;                     ///< segments before this one may be removed
    std::uint64_t unsynced_needed_ = first_needed_;  ///< the value of first_needed_ once the buffer is fsynced
    std::vector<wal_segment> segments_;              ///< existing segments, with consecutive sequence numbers
    std::set<std::uint64_t> damaged_;
    std::optional<file> file_;
    std::optional<file> synchronous_;  ///< a second handle of file_, whose writes need no sync
    bool is_synced_ = false;           ///< all of file_ is durable; a synchronous write covers only its own bytes
    std::optional<unfinished> unfinished_;
    std::vector<std::string> spares_;  ///< the names of their files
    std::uint64_t spares_max_ = 0;
    std::uint64_t room_kept_ = 0;
    std::uint64_t usual_write_bytes_ = 0;  ///< a moving average, which a few large writes do not raise much
    bool preparation_failed_ = false;      ///< the disk was full; create the next segment only when it is needed
    byte_buffer buffer_;
    bool bypasses_cache_ = false;
    detail::wal_blocks blocks_;
    std::vector<wal_format::record_place> unsynced_;  ///< places of the records in the buffer
    std::size_t unsynced_appends_ = 0;
};

}  // namespace lockstep::storage
