// A `log_storage` on a file system: the write-ahead log. This class runs on the event loop: it groups appends and keeps
// the place of each record. The I/O runs on the log lane (wal_writer, wal_recovery) and the reads lane (wal_reader).
// Format and recovery: docs/internals/formats/wal.md.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/log_storage.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/storage/wal_reader.hpp>
#include <lockstep/storage/wal_recovery.hpp>
#include <lockstep/storage/wal_salvage.hpp>
#include <lockstep/storage/wal_writer.hpp>

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace lockstep::storage {

struct wal_options {
    /// Size of a segment; at least 8 KiB. A larger batch gets a segment of its own size.
    std::uint64_t segment_size = std::uint64_t{16} << 20;
    /// The maximum number of bytes that are combined into one write and one fsync.
    std::size_t group_bytes_max = std::size_t{8} << 20;
};

/// Keeps its files in <state_directory>/wal/. Callbacks may close or destroy the log. The runtime and the file system
/// must outlive the log and its jobs.
template <runtime Runtime, file_system FileSystem>
class wal {
public:
    using opened_handler = unique_function<void(recovered_log, storage_error)>;
    using appended_handler = unique_function<void(storage_error)>;
    using records_handler = unique_function<void(std::vector<log_record>, storage_error)>;

    wal(Runtime& rt, FileSystem& fs, std::string state_directory, wal_options options = {})
        : rt_(rt), fs_(fs), state_directory_(std::move(state_directory)), options_(options) {
        LOCKSTEP_ASSERT(options_.segment_size >= 8192 && options_.segment_size <= wal_format::segment_size_max);
    }
    wal(const wal&) = delete;
    wal& operator=(const wal&) = delete;

    /// Whether a state directory has a log. Returns true if this cannot be determined. open() would silently create a
    /// new log, so call this first to detect a lost log. Blocking; only valid while no log is open there.
    static bool exists(FileSystem& fs, const std::string& state_directory) {
        const auto gone = [](error_code why) { return why == errc::not_found; };
        auto state = fs.open_directory(state_directory);
        if (!state) return !gone(state.error());
        auto dir = fs.open_directory_at(*state, "wal");
        if (!dir) return !gone(dir.error());
        const auto items = fs.list(*dir);
        if (!items) return true;
        return std::ranges::any_of(*items,
                                   [](const auto& item) { return wal_format::sequence_of(item.name).has_value(); });
    }

    /// Precondition: called once, before all other calls.
    void open(opened_handler done) {
        LOCKSTEP_ASSERT(!asked_to_open_);
        asked_to_open_ = true;
        auto job = [&fs = fs_, state = state_directory_, size = options_.segment_size, salt = rt_.random(),
                    shared = shared_] { return open_files(fs, state, size, salt, shared); };
        offload(rt_, lane::log, std::move(job), alive_.guard([this, done = std::move(done)](opened_files files) {
            if (files.error.code) {
                failed_ = files.error;
                return done({}, std::move(files.error));
            }
            writer_ = std::move(files.writer);
            reader_ = std::move(files.reader);
            index_ = std::move(files.index);
            base_ = files.log.base.index;
            bytes_ = files.bytes;
            damage_ = std::move(files.damage);
            room_ = writer_->room();
            first_segment_ = writer_->first_segment();
            done(std::move(files.log), {});
        }));
    }

    /// Preconditions: open() has succeeded; the records are contiguous and leave no gap after the last one appended.
    void append(log_batch batch, appended_handler done) {
        LOCKSTEP_ASSERT(closed_ || failed_.code || writer_ != nullptr);
        if (closed_ || failed_.code) return answer(std::move(done));
        if (!batch.records.empty()) {
            const log_index last = appended_.value_or(last_index());
            LOCKSTEP_ASSERT(batch.records.front().index.value != 0 && batch.records.front().index <= last + 1);
            for (std::size_t i = 1; i < batch.records.size(); ++i) {
                LOCKSTEP_ASSERT(batch.records[i].index == batch.records[i - 1].index + 1);
            }
            appended_ = batch.records.back().index;
        }
        waiting_.push_back({{std::move(batch), {}}, std::move(done)});
        work();
    }

    /// Preconditions: as for append(); `at` is not position 0.
    void reset(log_position at, lockstep::term term, node_id voted_for, appended_handler done) {
        LOCKSTEP_ASSERT(closed_ || failed_.code || writer_ != nullptr);
        LOCKSTEP_ASSERT(at.index.value != 0);
        if (closed_ || failed_.code) return answer(std::move(done));
        appended_ = at.index;
        drop_.reset();
        released_.reset();
        waiting_.push_back({{{term, voted_for, {}}, at}, std::move(done)});
        work();
    }

    /// Removes segments that contain no record after `to`. Preconditions: open() has succeeded, and the append
    /// of `to` is complete.
    void drop_prefix(log_position to) {
        if (closed_ || failed_.code || to.index <= base_ || to.index > last_index()) return;
        if (drop_ && drop_->index >= to.index) return;
        drop_ = released_ = to;
        work();
    }

    /// Dropped segments of about `bytes` in all stay on the disk, and later records are written over them.
    /// Precondition: begin_segment() is never called, since it would not erase them.
    void keep_for_reuse(std::uint64_t bytes) {
        has_lower_limit_ |= std::exchange(reused_bytes_, bytes) > bytes;
        if (writer_ != nullptr) work();
    }

    /// Later appends bypass the page cache, if the file system allows it. That saves processor time, but read() then
    /// waits for the disk.
    void bypass_page_cache() noexcept { bypasses_cache_ = true; }

    /// Begins a new segment, so that drop_prefix() can remove every record that is in the log now from the disk. Fails
    /// if the disk is full. Preconditions: open() has succeeded, and no other call of it is pending.
    void begin_segment(appended_handler done) {
        LOCKSTEP_ASSERT(reused_bytes_ == 0);
        if (closed_ || failed_.code) return answer(std::move(done));
        segment_begun_ = std::move(done);
        work();
    }
    /// Whether a segment from before the last begin_segment() is still on the disk.
    bool has_older_segments() const noexcept { return first_segment_ < begun_segment_; }

    /// The error of all later writes, if there is one.
    const storage_error& failure() const noexcept { return failed_; }

    /// Fails with not_found if the log has no record at `from`.
    void read(log_index from, log_index to, std::size_t bytes_max, records_handler done) {
        if (closed_ || reader_ == nullptr || from <= base_ || from > to || from > last_index()) {
            const error_code why = closed_ || reader_ == nullptr ? errc::halted : errc::not_found;
            rt_.post(alive_.guard([done = std::move(done), why] { done({}, {why, {}}); }));
            return;
        }
        std::vector<record_location> places;
        std::size_t bytes = 0;
        for (log_index at = from; at <= to && at <= last_index(); ++at) {
            const record_location& place = index_[place_of(at)];
            bytes += place.place.length;
            if (!places.empty() && bytes > bytes_max) break;
            places.push_back(place);
        }
        auto job = [reader = reader_, from, places] { return reader->read(from, places); };
        offload(rt_, lane::reads, std::move(job),
                alive_.guard([this, from, to, bytes_max, places, done = std::move(done)](wal_read result) mutable {
                    finish_read(from, to, bytes_max, places, std::move(result), std::move(done));
                }));
    }

    std::uint64_t bytes() const noexcept { return bytes_; }

    /// An append calls `make_room` on the log's lane, before it fails for lack of a new segment. `written` runs on the
    /// event loop after each write, and never at the same time as `make_room`.
    void on_full_disk(room_maker make_room, task written) {
        make_room_ = std::move(make_room);
        written_ = std::move(written);
    }

    // --- internal, for the shared log of a host: see inner_log.hpp ---

    /// Call before open(), which then accepts a damaged log.
    void share(const detail::sharing_terms& terms) { shared_ = {terms, &detail::wal_salvage<FileSystem>::run}; }
    detail::log_damage damage() const { return damage_; }
    detail::log_room room() const {
        detail::log_room now = room_;
        if (index_.empty()) return now;
        const auto end = std::ranges::upper_bound(index_, index_.front().segment, {}, &record_location::segment);
        now.oldest_end = base_ + static_cast<std::uint64_t>(end - index_.begin());
        return now;
    }
    /// Completes earlier drops, and then tries to make the demand fit room(). A full disk is no error.
    /// Precondition: no append and no other call of it is pending.
    void make_room(const detail::room_demand& demand, appended_handler done) {
        if (closed_ || failed_.code) return answer(std::move(done));
        room_made_ = std::move(done);
        demand_ = demand;
        work();
    }

    /// Closes the files when the running jobs end. Drops the callbacks of pending appends, whose records may or may not
    /// be durable. Later calls fail with `halted`.
    void close() {
        closed_ = true;
        alive_.begin_anew();
        waiting_.clear();
        writing_.clear();
        segment_begun_ = {};
        room_made_ = {};
        writer_.reset();
        reader_.reset();
    }

private:
    using log_writer = wal_writer<FileSystem>;
    using log_reader = wal_reader<FileSystem>;
    static constexpr std::uint64_t brief_bytes_max = 4096;

    /// The pointer keeps the code of wal_salvage out of programs without groups.
    struct sharing {
        std::optional<detail::sharing_terms> terms;
        decltype(&detail::wal_salvage<FileSystem>::run) salvage = nullptr;
    };
    struct opened_files {
        std::shared_ptr<log_writer> writer;
        std::shared_ptr<log_reader> reader;
        recovered_log log;
        std::vector<record_location> index;
        detail::log_damage damage;
        std::uint64_t bytes = 0;
        storage_error error;
    };
    struct append_call {
        wal_append what;
        appended_handler done;
        bool is_reset() const noexcept { return what.anew.has_value(); }
    };
    struct append_wait {
        log_index first;  ///< 0 if there are no records
        std::size_t count = 0;
        std::optional<log_position> anew;
        appended_handler done;
    };
    /// State of the writer after a job.
    struct writer_state {
        std::uint64_t bytes = 0;
        std::uint64_t first_segment = 0;
        bool prepare = false;
        bool remove = false;
        detail::log_room room;

        explicit writer_state(const log_writer& writer)
            : bytes(writer.bytes()), first_segment(writer.first_segment()), prepare(writer.wants_preparation()),
              remove(writer.wants_removal()), room(writer.room()) {}
    };
    struct drop_result {
        storage_error error;
        bool dropped;
        writer_state writer;
    };

    static opened_files open_files(FileSystem& fs, const std::string& state, std::uint64_t segment_size,
                                   std::uint64_t salt, const sharing& shared) {
        const std::string path = state + "/wal";
        opened_files files;
        const auto fail = [&](const error_code& code, const std::string& what) {
            files.error = {code, what};
            return std::move(files);
        };
        auto base = open_state_directory(fs, state);
        if (!base) return fail(base.error(), "cannot open " + state);
        const auto made = fs.make_directory(*base, "wal", 0700);
        if (!made && made.error() != errc::already_exists) return fail(made.error(), "cannot create " + path);
        if (auto synced = fs.sync_directory(*base); !synced) return fail(synced.error(), "cannot sync " + state);
        auto dir = fs.open_directory_at(*base, "wal");
        if (!dir) return fail(dir.error(), "cannot open " + path);
        auto read_dir = fs.open_directory_at(*base, "wal");
        if (!read_dir) return fail(read_dir.error(), "cannot open " + path);

        wal_recovery<FileSystem> recovery(fs, *dir, path, shared.terms);
        files.error = recovery.run();
        auto& log = recovery.recovered();
        if (shared.terms && (files.error.code == errc::corrupt || recovery.has_failed_to_read()))
            files.error = shared.salvage(fs, *dir, *shared.terms, files.error, log);
        if (files.error.code) return files;
        files.writer = std::make_shared<log_writer>(fs, std::move(*dir), path, segment_size, salt, log);
        if (shared.terms) files.writer->keep_room(segment_size + segment_size / 2 + shared.terms->cleaning_bytes);
        if (files.error = files.writer->start(); files.error.code) return files;
        files.reader = std::make_shared<log_reader>(fs, std::move(*read_dir), path);
        if (shared.terms) files.reader->tolerate_damage(log.segments, salt);
        files.damage = std::move(log.damage);
        files.bytes = files.writer->bytes();
        files.log = std::move(log.log);
        files.index = std::move(log.index);
        return files;
    }

    void answer(appended_handler done) {
        const storage_error error = failed_.code ? failed_ : storage_error{errc::halted, {}};
        rt_.post(alive_.guard([done = std::move(done), error] { done(error); }));
    }

    log_index last_index() const noexcept { return base_ + index_.size(); }
    /// The position of record `at` in index_. Precondition: at > base_.
    std::size_t place_of(log_index at) const noexcept { return static_cast<std::size_t>(at - base_ - 1); }

    /// Runs one job at a time. Appends that arrive meanwhile are written by the next job. Old segments are removed one
    /// at a time, between two writes, so that appends wait for one removal at most.
    void work() {
        if (busy_ || failed_.code) return;
        const bool may_drop = waiting_.empty() || wrote_last_;
        wrote_last_ = false;
        if (drop_ && may_drop) drop();
        else if ((remove_ || has_lower_limit_) && may_drop) remove_one();
        else if (segment_begun_ && may_drop) step_to_next_segment();
        else if (demand_) provide();
        else if (!waiting_.empty()) write();
        else if (prepare_) run_maintenance([](log_writer& writer) { return writer.prepare(); });
    }

    void provide() {
        const detail::room_demand demand = *std::exchange(demand_, std::nullopt);
        run_maintenance([demand](log_writer& writer) { return writer.provide(demand); });
    }

    void remove_one() {
        has_lower_limit_ = false;
        run_maintenance([kept = reused_bytes_, damaged = std::exchange(damaged_, {})](log_writer& writer) {
            writer.keep_damaged(damaged);
            writer.keep_for_reuse(kept);
            return writer.wants_removal() ? writer.remove_first() : storage_error{};
        });
    }

    void write() {
        busy_ = wrote_last_ = true;
        std::vector<wal_append> group;
        std::uint64_t bytes = 0;
        while (!waiting_.empty()) {
            auto& next = waiting_.front();
            bytes += next.what.size();
            if (!group.empty() && bytes > options_.group_bytes_max) break;
            const auto& records = next.what.batch.records;
            const log_index first = records.empty() ? log_index() : records.front().index;
            writing_.push_back({first, records.size(), next.what.anew, std::move(next.done)});
            group.push_back(std::move(next.what));
            waiting_.pop_front();
        }
        auto job = [writer = writer_, group = std::move(group), make_room = make_room_, direct = bypasses_cache_] {
            if (direct) writer->bypass_page_cache();
            auto written = writer->write(group, make_room);
            return std::pair(std::move(written), writer_state(*writer));
        };
        offload(rt_, lane::log, std::move(job), alive_.guard([this](std::pair<wal_written, writer_state> result) {
            if (written_) written_();
            update_state(result.second);
            finish(std::move(result.first));
        }),
                bytes <= brief_bytes_max ? job_length::brief : job_length::any);
    }

    void update_state(const writer_state& writer) {
        busy_ = false;
        bytes_ = writer.bytes;
        prepare_ = writer.prepare;
        remove_ = writer.remove;
        room_ = writer.room;
        if (std::exchange(first_segment_, writer.first_segment) == writer.first_segment) return;
        auto job = [reader = reader_, first = writer.first_segment] {
            reader->forget_before(first);
            return 0;
        };
        offload(rt_, lane::reads, std::move(job), alive_.guard([](int) {}));
    }

    void finish(wal_written written) {
        auto group = std::exchange(writing_, {});
        std::size_t next = 0;
        for (std::size_t i = 0; i < written.durable; ++i) {
            if (group[i].anew) {
                index_.clear();
                base_ = group[i].anew->index;
                released_ = group[i].anew;
            }
            if (group[i].count == 0) continue;
            LOCKSTEP_ASSERT(group[i].first > base_);
            index_.resize(place_of(group[i].first));
            const auto from = written.places.begin() + static_cast<std::ptrdiff_t>(next);
            index_.insert(index_.end(), from, from + static_cast<std::ptrdiff_t>(group[i].count));
            next += group[i].count;
        }
        if (written.error.code) fail(written.error, group);
        work();
        const auto alive = alive_.watch();
        for (std::size_t i = 0; i < group.size(); ++i) {
            group[i].done(i < written.durable ? storage_error{} : written.error);
            if (alive.expired()) return;
        }
    }

    /// Stops the log after a failed write. Moves all waiting appends into `group`, whose callbacks the caller runs.
    void fail(const storage_error& error, std::vector<append_wait>& group) {
        failed_ = error;
        for (auto& call : waiting_) group.push_back({log_index(), 0, {}, std::move(call.done)});
        waiting_.clear();
    }

    /// Runs `f`, which removes an old segment or preallocates the next one. Nobody waits for its result, so failure() and
    /// the next append report an error.
    template <class F>
    void run_maintenance(F f) {
        busy_ = true;
        auto job = [writer = writer_, f] {
            auto error = f(*writer);
            return std::pair(std::move(error), writer_state(*writer));
        };
        offload(rt_, lane::log, std::move(job), alive_.guard([this](std::pair<storage_error, writer_state> result) {
            update_state(result.second);
            finish_maintenance(std::move(result.first));
        }));
    }

    void finish_maintenance(storage_error error) {
        if (room_made_ && (error.code || !demand_))
            rt_.post(alive_.guard([done = std::exchange(room_made_, {}), error] { done(error); }));
        if (!error.code) return work();
        failed_ = std::move(error);
        for (auto& call : waiting_) answer(std::move(call.done));
        waiting_.clear();
    }

    void step_to_next_segment() {
        busy_ = true;
        auto job = [writer = writer_] {
            std::uint64_t begun = 0;
            auto error = writer->step_to_next_segment(begun);
            return std::tuple(std::move(error), begun, writer_state(*writer));
        };
        offload(rt_, lane::log, std::move(job),
                alive_.guard([this](std::tuple<storage_error, std::uint64_t, writer_state> result) {
                    const auto& [error, begun, writer] = result;
                    update_state(writer);
                    if (begun != 0) begun_segment_ = begun;
                    // Records that were released earlier may have shared their segment with later ones.
                    if (begun != 0 && !drop_ && !std::ranges::any_of(waiting_, &append_call::is_reset))
                        drop_ = released_;
                    if (begun != 0 || error.code)
                        rt_.post(alive_.guard([done = std::exchange(segment_begun_, {}), why = error] { done(why); }));
                    finish_maintenance(error.code == errc::no_space ? storage_error{} : error);
                }));
    }

    /// Removes the log up to `drop_`. Segments with later records are kept.
    void drop() {
        const log_position to = *std::exchange(drop_, std::nullopt);
        if (to.index < base_ || to.index > last_index()) return work();
        busy_ = true;
        const std::uint64_t needed = to.index == last_index() ? 0 : index_[place_of(to.index + 1)].segment;
        auto job = [writer = writer_, to, needed] {
            bool dropped = false;
            auto error = writer->drop(to, needed, dropped);
            return drop_result{std::move(error), dropped, writer_state(*writer)};
        };
        offload(rt_, lane::log, std::move(job), alive_.guard([this, to](drop_result result) {
            update_state(result.writer);
            if (result.dropped) {
                const auto count = static_cast<std::ptrdiff_t>(to.index - base_);
                index_.erase(index_.begin(), index_.begin() + count);
                base_ = to.index;
            }
            finish_maintenance(std::move(result.error));
        }));
    }

    /// Completes a read. An append may have replaced records while the read was running, so `done` gets only those that
    /// are still in the log.
    void finish_read(log_index from, log_index to, std::size_t bytes_max, const std::vector<record_location>& places,
                     wal_read result, records_handler done) {
        std::size_t valid = 0;
        // drop_prefix() or reset() removed record `from` during the read. Retry, so that read() reports not_found.
        if (from <= base_) return read(from, to, bytes_max, std::move(done));
        const std::size_t first = place_of(from);
        while (valid < places.size() && first + valid < index_.size() && index_[first + valid] == places[valid])
            ++valid;
        if (valid == 0) return read(from, to, bytes_max, std::move(done));
        const bool is_damage = result.error.code == errc::corrupt || result.error.code == errc::not_found;
        if (shared_.terms && is_damage) damaged_.insert(places[result.records.size()].segment);
        if (result.records.size() > valid) result.records.resize(valid);
        if (!result.records.empty()) result.error = {};
        done(std::move(result.records), std::move(result.error));
    }

    Runtime& rt_;
    FileSystem& fs_;
    std::string state_directory_;
    wal_options options_;
    room_maker make_room_;
    task written_;
    sharing shared_;
    detail::log_damage damage_;
    std::set<std::uint64_t> damaged_;  ///< segments in which a read has found damage, until the writer is told
    detail::log_room room_;
    std::optional<detail::room_demand> demand_;  ///< of a make_room() whose job has not begun
    appended_handler room_made_;
    std::shared_ptr<log_writer> writer_;  ///< used only by jobs on the log lane
    std::shared_ptr<log_reader> reader_;  ///< used only by jobs on the reads lane
    log_index base_;
    std::vector<record_location> index_;    ///< locations of the records, starting at log index base_ + 1
    std::optional<log_position> drop_;      ///< a pending drop_prefix(): remove the log up to this position
    std::optional<log_position> released_;  ///< the newest position of drop_prefix() or of a durable reset()
    appended_handler segment_begun_;        ///< the callback of a pending begin_segment()
    std::uint64_t begun_segment_ = 0;       ///< the segment that the last begin_segment() began
    std::optional<log_index> appended_;     ///< the last index, counting pending appends; empty before any append
    std::deque<append_call> waiting_;
    std::vector<append_wait> writing_;
    std::uint64_t bytes_ = 0;
    storage_error failed_;
    bool asked_to_open_ = false;
    bool busy_ = false;
    bool wrote_last_ = false;  ///< the last job wrote appends
    bool prepare_ = false;     ///< the next segment should be preallocated
    bool remove_ = false;
    std::uint64_t reused_bytes_ = 0;
    bool has_lower_limit_ = false;     ///< the writer may have more spare segments than `reused_bytes_` allows
    std::uint64_t first_segment_ = 0;  ///< the oldest existing segment; the reader is told to close earlier ones
    bool bypasses_cache_ = false;
    bool closed_ = false;
    lifetime alive_;
};

}  // namespace lockstep::storage
