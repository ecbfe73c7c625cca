// An append-only file of records. It is rewritten as a whole at a start, and when most of its records are obsolete.
// Blocking: used in offloaded jobs, by one thread at a time. Format: docs/internals/formats/journal.md.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/checksum.hpp>
#include <lockstep/base/endian.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/base/record_list.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/with_defaults.hpp>
#include <lockstep/storage/journal_format.hpp>
#include <lockstep/storage/journal_reader.hpp>
#include <lockstep/storage/reserve.hpp>
#include <lockstep/storage/write_again.hpp>

#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::storage {

/// The result of opening a journal.
struct opened_journal {
    std::vector<byte_buffer> records;
    std::uint64_t torn_bytes = 0;  ///< cut from the end: records that never became durable
    storage_error error;           ///< if set, `records` and `torn_bytes` are empty
    bool damaged = false;          ///< the error is due to damaged or unreadable data; see salvage()
};

/// How to keep a journal short while it is in use.
struct journal_compaction {
    std::uint64_t bytes_min = 4 << 20;  ///< smaller files are not compacted
    /// Returns for each record whether it is needed. The needed records alone must have the same meaning.
    unique_function<result<std::vector<bool>>(const record_list&)> needed;
};

/// The file system must outlive the journal.
template <file_system FileSystem>
class journal {
public:
    using directory = typename FileSystem::directory;
    using file = typename FileSystem::file;

    struct new_file {
        file handle;
        std::uint64_t salt;
        std::uint64_t size;
        std::uint64_t records;
    };
    /// A compaction in progress.
    struct shortening {
        std::uint64_t salt = 0;
        std::uint64_t end = 0;  ///< the size of the journal when it began
        std::uint64_t measure_at = 0;
        std::optional<new_file> shorter{};
        bool is_forced = false;
    };

    /// Uses the file `name` in `dir`, and `name`.new while rewriting it. `path` is its name in error messages.
    journal(FileSystem& fs, directory dir, std::string name, std::string path)
        : fs_(fs), dir_(std::move(dir)), name_(std::move(name)), path_(std::move(path)) {}

    /// Reads the journal, or creates it. On success, all returned records are durable. Errors: corrupt (the
    /// detail names the file and offset), newer_format, and errors of the file system. Precondition: called once,
    /// before all other calls.
    opened_journal open() {
        std::vector<byte_buffer> records;
        opened_journal result = open([&](byte_view record) { records.emplace_back(record.begin(), record.end()); });
        if (!result.error.code) result.records = std::move(records);
        return result;
    }
    /// Like open(), but passes each record to `found_record` instead of returning it. After an error, discard them.
    opened_journal open(const std::function<void(byte_view)>& found_record) {
        opened_journal result;
        if (auto removed = fs_.remove_file(dir_, unfinished()); !removed && removed.error() != errc::not_found) {
            result.error = failure(removed.error(), "cannot remove an unfinished rewrite");
            return result;
        }
        auto found = fs_.open_file(dir_, name_, open_mode::read_write, 0);
        if (!found && found.error() == errc::not_found) {
            if (auto made = rewrite({}); !made) result.error = failure(made.error(), "cannot create");
            return result;
        }
        if (!found) result.error = failure(found.error(), "cannot open");
        else result = recover(*found, found_record);
        if (result.error.code) return opened_journal{{}, 0, std::move(result.error), result.damaged};
        file_.emplace(std::move(*found));
        return result;
    }

    /// Returns all intact records of a journal that open() found damaged, in their order. Records between them may be
    /// missing. Does not change the file; call rewrite() to replace it. Precondition: open() has failed.
    std::vector<byte_buffer> salvage() {
        std::vector<byte_buffer> records;
        auto found = fs_.open_file(dir_, name_, open_mode::read, 0);
        const auto status = found ? fs_.status(*found) : result<file_status>(found.error());
        if (!status) return records;
        byte_buffer bytes(static_cast<std::size_t>(status->size));
        for (std::size_t at = 0; at < bytes.size(); at += salvaged_piece) {
            // Sectors that the device cannot read stay zero.
            const auto piece = std::span(bytes).subspan(at, std::min(salvaged_piece, bytes.size() - at));
            (void)fs_.read_at(*found, at, piece);
        }
        const auto salt = journal_format::decode_header(bytes);
        for (std::uint64_t at = journal_format::header_size; salt && at < bytes.size();) {
            const auto record = journal_format::read_record(bytes, at, *salt);
            if (record) records.emplace_back(record->data.begin(), record->data.end());
            at += record ? record->size : journal_format::alignment;
        }
        return records;
    }

    /// Enables compaction. Appends then keep the file below `bytes_min`, or below twice the size of its useful
    /// records, by rewriting it. A crash during the rewrite leaves the old or the new file, and the two are equivalent.
    void compact_with(journal_compaction how) {
        compaction_ = std::move(how);
        measure_at_ = compaction_.bytes_min;
    }

    /// Appends records. With `sync`, these and all earlier records are durable on success. Without it, a power failure
    /// may lose the last records that were not fsynced.
    ///
    /// Errors: too_large; no_space (nothing was appended, and a later call may succeed). After any other error, all
    /// later calls fail with the same error.
    result<> append(const std::vector<byte_buffer>& records, bool sync) {
        if (failed_) return failed_;
        LOCKSTEP_ASSERT(file_.has_value());
        byte_buffer bytes;
        std::uint64_t number = records_;
        for (const auto& record : records) {
            if (record.size() > journal_format::record_max) return make_error_code(errc::too_large);
            journal_format::append_record(bytes, size_ + bytes.size(), salt_, ++number, durable_, record);
        }
        if (!bytes.empty()) {
            if (auto written = fs_.write_at(*file_, size_, bytes); !written) return undo_partial_write(written.error());
            size_ += bytes.size();
            records_ = number;
        }
        if (sync && durable_ != records_) {
            if (auto synced = fs_.sync_data(*file_); !synced) return fail(synced.error());
            durable_ = records_;
        }
        if (auto due = begin_above(is_compacted_aside_ ? 2 * measure_at_ : measure_at_)) {
            copy_needed(*file_, *due);
            return finish_compaction(std::move(*due));
        }
        return {};
    }

    /// Drops the obsolete records, however few they are. While a compaction runs, the first append after it does so.
    result<> compact_now() {
        must_compact_ = true;
        return append({}, /*sync=*/false);
    }

    /// The first of three steps of a compaction that holds up no append. Returns nothing if none is due. From the first
    /// call on, append() compacts only at twice the usual size. Do not call rewrite() before the last step.
    std::optional<shortening> begin_compaction() {
        is_compacted_aside_ = true;
        return begin_above(measure_at_);
    }
    /// The long step. Thread safety: may run beside append().
    void prepare_compaction(shortening& begun) {
        if (auto own = fs_.open_file(dir_, name_, open_mode::read, 0)) copy_needed(*own, begun);
    }
    /// Adds the records that were appended meanwhile, and installs the shorter file. The records stay, whether that
    /// succeeds or not. Only a failure during or after the rename is an error, and all later calls fail too.
    result<> finish_compaction(shortening prepared) {
        is_compacting_ = false;
        measure_at_ = prepared.measure_at;
        if (!prepared.shorter) return {};
        const record_list later = stored(*file_, salt_, prepared.end, size_);
        if (!failed_ && (prepared.end == size_ || extend(*prepared.shorter, later)))
            return install(std::move(*prepared.shorter));
        (void)fs_.remove_file(dir_, unfinished());
        measure_at_ = 2 * size_;
        return {};
    }

    /// Calls `write`, which calls append() or rewrite(). While the disk is full, draws on the reserve in the journal's
    /// directory and calls `write` again.
    template <class Write>
    result<> drawing(Write write) {
        return write_drawing(write, [this] {
            const bool drew = !failed_ && draw_on_reserve(fs_, dir_);
            sometimes(probe::journal_drew_on_reserve, drew);
            return drew;
        });
    }

    /// Replaces all records atomically and durably. Errors: as for append(). If the error occurs before the rename,
    /// nothing has changed and a later call may succeed.
    result<> rewrite(const record_list& records) {
        if (failed_) return failed_;
        LOCKSTEP_ASSERT(!is_compacting_);
        auto made = make_file(records);
        if (!made) {
            (void)fs_.remove_file(dir_, unfinished());
            return made.error();
        }
        return install(std::move(*made));
    }

    /// Whether another program has removed, replaced or shortened the file.
    bool was_taken_away() {
        if (!file_ || failed_) return false;
        const auto held = fs_.status(*file_);
        return with_defaults(fs_).has_lost_name(dir_, name_, *file_) || (held && held->size < size_);
    }
    /// The error that all later calls return, if any.
    const error_code& failed() const noexcept { return failed_; }
    /// Size of the file.
    std::uint64_t bytes() const noexcept { return size_; }
    /// Number of records in the file.
    std::uint64_t records() const noexcept { return records_; }
    /// How many of them are known to be fsynced.
    std::uint64_t durable_records() const noexcept { return durable_; }
    /// Tells the present file from those that were before a rewrite.
    std::uint64_t salt() const noexcept { return salt_; }

private:
    static constexpr std::size_t salvaged_piece = 512;  ///< size of a sector

    std::string unfinished() const { return name_ + ".new"; }

    storage_error failure(const error_code& code, const std::string& what) const { return {code, path_ + ": " + what}; }

    /// Callers that see "no space" wait for free space, which would not end this failure.
    error_code fail(const error_code& error) {
        failed_ = error == errc::no_space ? make_error_code(errc::io_error) : error;
        return failed_;
    }

    /// A failed write may have succeeded in part. Cut that part off, since it would look like damage.
    error_code undo_partial_write(const error_code& error) {
        const bool is_undone = fs_.resize(*file_, size_).has_value();
        return is_undone && error == errc::no_space ? error : fail(error);
    }

    std::optional<shortening> begin_above(std::uint64_t bytes) {
        if (!compaction_.needed || failed_ || is_compacting_ || (size_ <= bytes && !must_compact_)) return std::nullopt;
        is_compacting_ = true;
        // Retry later if the file cannot be shortened now.
        return shortening{salt_, size_, 2 * size_, {}, std::exchange(must_compact_, false)};
    }

    void copy_needed(file& from, shortening& job) {
        const record_list all = stored(from, job.salt, journal_format::header_size, job.end);
        const auto needed = compaction_.needed(all);
        if (!needed) return;  // if the file is damaged, the next open() will report it
        const record_list shorter = all.only(*needed);
        std::uint64_t live = journal_format::header_size;
        const auto measured = shorter.for_each([&live](byte_view record) {
            live += journal_format::record_size(record.size());
            return result<>();
        });
        if (!measured) return;
        const std::uint64_t limit = std::max(compaction_.bytes_min, 2 * live);
        // A file just below the limit is rewritten too. Otherwise the next few appends would measure it again.
        if (4 * job.end <= 3 * limit && !job.is_forced) job.measure_at = limit;
        else if (auto made = make_file(shorter)) job.shorter.emplace(std::move(*made));
        else (void)fs_.remove_file(dir_, unfinished());
    }

    result<> install(new_file made) {
        if (auto renamed = fs_.rename(dir_, unfinished(), dir_, name_, rename_mode::replace); !renamed) {
            return fail(renamed.error());
        }
        if (auto synced = fs_.sync_directory(dir_); !synced) return fail(synced.error());
        file_.emplace(std::move(made.handle));
        salt_ = made.salt;
        size_ = made.size;
        records_ = durable_ = made.records;
        measure_at_ = std::max(compaction_.bytes_min, 2 * size_);
        return {};
    }

    /// The records between two offsets.
    record_list stored(file& from, std::uint64_t salt, std::uint64_t begin, std::uint64_t end) {
        return record_list([this, &from, salt, begin, end](const record_sink& sink) -> result<> {
            journal_reader<FileSystem> reader(fs_, from, end);
            for (std::uint64_t at = begin; at < end;) {
                const auto record = reader.record_at(at, salt);
                if (!record) return record.error();
                if (!*record) return make_error_code(errc::corrupt);
                LOCKSTEP_TRY(sink((*record)->data));
                at += (*record)->size;
            }
            return {};
        });
    }

    result<new_file> make_file(const record_list& records) {
        if (auto removed = fs_.remove_file(dir_, unfinished()); !removed && removed.error() != errc::not_found) {
            return removed.error();
        }
        auto made = fs_.open_file(dir_, unfinished(), open_mode::create_new, 0600);
        if (!made) return made.error();
        const auto status = fs_.status(*made);
        if (!status) return status.error();
        // The salt makes records of other journal files fail their checksums here. It must be unique, but need not
        // be random.
        byte_buffer seed;
        append_le(seed, static_cast<std::uint64_t>(fs_.clock_ns()));
        append_le(seed, status->inode);
        new_file fresh{std::move(*made), checksum(seed), 0, 0};
        LOCKSTEP_TRY(extend(fresh, records));
        return fresh;
    }

    /// Writes records, and fsyncs them. An empty file gets its header first.
    result<> extend(new_file& to, const record_list& records) {
        byte_buffer bytes = to.size == 0 ? journal_format::encode_header(to.salt) : byte_buffer();
        const auto write = [&]() -> result<> {
            LOCKSTEP_TRY(fs_.write_at(to.handle, to.size, bytes));
            to.size += bytes.size();
            bytes.clear();
            return {};
        };
        const auto add = [&](byte_view record) -> result<> {
            if (record.size() > journal_format::record_max) return make_error_code(errc::too_large);
            if (bytes.size() >= journal_piece_bytes) LOCKSTEP_TRY(write());
            ++to.records;
            journal_format::append_record(bytes, to.size + bytes.size(), to.salt, to.records, to.records - 1, record);
            return {};
        };
        LOCKSTEP_TRY(records.for_each(add));
        LOCKSTEP_TRY(write());
        return fs_.sync_file(to.handle);
    }

    opened_journal recover(file& f, const std::function<void(byte_view)>& found_record) {
        const auto status = fs_.status(f);
        if (!status) return {{}, 0, failure(status.error(), "cannot read its size")};
        journal_reader<FileSystem> reader(fs_, f, status->size);
        const auto header = reader.bytes_at(0, journal_format::header_size);
        if (!header) return unreadable(header.error());
        const auto salt = journal_format::decode_header(*header);
        if (!salt && salt.error() == errc::newer_format) {
            return {{}, 0, failure(salt.error(), "its format is newer than this program supports")};
        }
        if (!salt) return damaged("the header is damaged");
        salt_ = *salt;
        size_ = journal_format::header_size;
        std::deque<std::pair<std::uint64_t, std::uint64_t>> unsynced;  // number and offset of possibly unsynced records
        for (;;) {
            const auto next = reader.record_at(size_, salt_);
            if (!next) return unreadable(next.error());
            if (!*next) break;
            const journal_format::record_view& record = **next;
            if (record.number != records_ + 1)
                return damaged("expected record " + std::to_string(records_ + 1) + ", found record " +
                               std::to_string(record.number));
            found_record(record.data);
            unsynced.emplace_back(record.number, size_);
            while (!unsynced.empty() && unsynced.front().first <= record.durable) unsynced.pop_front();
            size_ += record.size;
            ++records_;
        }
        // A later record may say that the invalid one had been fsynced. Then that was once complete, so it is damaged.
        const auto synced = durable_according_to_rest(reader);
        if (!synced) return unreadable(synced.error());
        if (*synced > records_) return damaged("a record is damaged, but later records are intact");
        const std::uint64_t torn_bytes = reader.size() - size_;
        sometimes(probe::journal_tail_torn, torn_bytes != 0);
        durable_ = records_;
        return {{}, torn_bytes, make_durable(f, unsynced.empty() ? size_ : unsynced.front().second, torn_bytes != 0)};
    }

    opened_journal unreadable(const error_code& why) const {
        return {{}, 0, failure(why, "cannot read"), why == errc::io_error};
    }
    opened_journal damaged(const std::string& what) const {
        return {{}, 0, failure(errc::corrupt, "at offset " + std::to_string(size_) + ": " + what), true};
    }

    /// The highest number of fsynced records that any intact record after the first `size_` bytes reports.
    result<std::uint64_t> durable_according_to_rest(journal_reader<FileSystem>& reader) const {
        std::uint64_t durable = 0;
        for (std::uint64_t at = size_; at < reader.size() && durable <= records_; at += journal_format::alignment) {
            const auto record = reader.record_at(at, salt_);
            if (!record) return record.error();
            if (*record) durable = std::max(durable, (*record)->durable);
        }
        return durable;
    }

    storage_error make_durable(file& f, std::uint64_t unsynced, bool cut) {
        if (cut) {
            if (auto resized = fs_.resize(f, size_); !resized)
                return failure(resized.error(), "cannot truncate its incomplete last record");
        }
        // An earlier process may have ended before its fsync, or its fsync failed. The last records may then exist only
        // in the page cache, so write and fsync them again.
        if (auto written = write_again(fs_, f, unsynced, size_); !written)
            return failure(written.error(), "cannot rewrite its last records");
        if (auto synced = fs_.sync_file(f); !synced) return failure(synced.error(), "cannot sync");
        if (auto synced = fs_.sync_directory(dir_); !synced)
            return failure(synced.error(), "cannot sync its directory");
        return {};
    }

    FileSystem& fs_;
    directory dir_;
    std::string name_;
    std::string path_;
    std::optional<file> file_;
    std::uint64_t salt_ = 0;
    std::uint64_t size_ = 0;
    std::uint64_t records_ = 0;  ///< number of records in the file
    std::uint64_t durable_ = 0;  ///< number of records known to be fsynced
    journal_compaction compaction_;
    std::uint64_t measure_at_ = 0;  ///< compaction is tried when the file is larger than this
    bool is_compacting_ = false;
    bool must_compact_ = false;
    bool is_compacted_aside_ = false;
    error_code failed_;
};

}  // namespace lockstep::storage
