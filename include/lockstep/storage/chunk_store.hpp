// Stores chunks in packs, by their SHA-256. This class runs on the event loop: it groups put() calls and schedules
// garbage collections. Its state is in chunk_catalog. The I/O runs on the chunks lane (pack_recovery, pack_writer,
// chunk_collector); chunk_reader reads on any lane. Format and recovery: docs/internals/formats/packs.md.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/storage/chunk_collector.hpp>
#include <lockstep/storage/chunk_reader.hpp>
#include <lockstep/storage/chunk_store_types.hpp>
#include <lockstep/storage/pack_recovery.hpp>
#include <lockstep/storage/put_jobs.hpp>

#include <deque>
#include <iterator>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

namespace lockstep::storage {

/// Keeps its files in <state_directory>/chunks/. Callbacks run on the event loop, never inside a call, and may close or
/// destroy the store. The runtime and the file system must outlive the store and its jobs.
///
/// After a failed write or fsync, except for a full disk, all later calls fail with the same error, and the caller
/// must stop.
///
/// Garbage collection: call begin_collection(), determine the live chunks, then call collect(). The collection also
/// keeps every chunk that was put, found by has() or located since begin_collection(). So a chunk is never lost if the
/// caller counts it as live from the moment that put() completes or has() returns true.
template <runtime Runtime, file_system FileSystem>
class chunk_store {
public:
    using located = located_chunks;
    using reader = chunk_reader<FileSystem>;  ///< reads the chunks that locate() returned; for use in jobs
    using opened_handler = unique_function<void(chunk_store_report, storage_error)>;
    using put_handler = unique_function<void(storage_error)>;
    using collected_handler = unique_function<void(collection_report, storage_error)>;

    chunk_store(Runtime& rt, FileSystem& fs, std::string state_directory, chunk_store_options options = {})
        : rt_(rt), fs_(fs), state_directory_(std::move(state_directory)), options_(options) {
        LOCKSTEP_ASSERT(options_.pack_bytes >= 4096 && options_.pack_bytes <= pack_format::pack_bytes_max / 2);
        if (options_.reserve_bytes != 0)
            reserve_ = std::make_shared<reserve_type>(fs_, state_directory_, options_.reserve_bytes);
    }
    chunk_store(const chunk_store&) = delete;
    chunk_store& operator=(const chunk_store&) = delete;

    /// Precondition: called once, before all other calls. Damage is reported but is not an error: damaged
    /// chunks count as missing.
    void open(opened_handler done) {
        LOCKSTEP_ASSERT(!asked_to_open_);
        asked_to_open_ = true;
        auto job = [&fs = fs_, state = state_directory_, bytes = options_.pack_bytes, salt = rt_.random()] {
            opened_files files;
            pack_recovery<FileSystem> recovery(fs, state, bytes, salt);
            files.error = recovery.run();
            files.found = std::move(recovery.found());
            files.writer = recovery.take_writer();
            return files;
        };
        offload(rt_, lane::chunks, std::move(job), alive_.guard([this, done = std::move(done)](opened_files files) {
            if (files.error.code) {
                failed_ = files.error;
                return done({}, std::move(files.error));
            }
            writer_ = std::move(files.writer);
            catalog_ = std::move(files.found.catalog);
            done(std::move(files.found.report), {});
        }));
    }

    /// Whether the chunk is durable in this store. If so, a running garbage collection will not remove it.
    bool has(const content_hash& hash) { return works() && catalog_.use(hash) != nullptr; }

    /// Whether the chunk is durable in this store. Unlike has(), does not protect the chunk from a running collection.
    bool holds(const content_hash& hash) const { return works() && catalog_.knows(hash); }

    /// The length of a chunk; 0 if the store lacks it. Does not protect the chunk from a running collection.
    std::uint64_t bytes_of(const content_hash& hash) const noexcept { return catalog_.length_of(hash); }

    /// Makes the chunks durable. Chunks that the store already has cost nothing. `done` without an error means that all
    /// are durable. If the disk is full, existing chunks stay and some of the new ones may have been stored. Fails with
    /// too_large or invalid_argument (an empty chunk) before anything is written.
    ///
    /// Precondition: open() has succeeded.
    void put(std::vector<named_chunk> chunks, put_handler done) {
        queue_put(std::move(chunks), std::move(done), /*draws=*/false);
    }

    /// Like put(), but draws on the reserve if the disk is full. For writes that lead to more free space.
    void put_drawing(std::vector<named_chunk> chunks, put_handler done) {
        queue_put(std::move(chunks), std::move(done), /*draws=*/true);
    }

    /// Call regularly after open(). Refills the reserve and measures the free space, if that is due. `log_bytes` is the
    /// size of the log entries that the next snapshot may have to copy to this store.
    void tend_reserve(std::uint64_t log_bytes) {
        if (!reserve_ || !works() || tending_) return;
        const bool log_grew = log_bytes > log_bytes_ + reserve_type::piece_bytes_of(options_.reserve_bytes);
        if (!log_grew && rt_.now() < tend_at_) return;
        log_bytes_ = log_bytes;
        tending_ = true;
        auto job = [spare = reserve_, use = disk_use{bytes(), log_bytes_}] {
            return spare->refill(use, /*recount=*/true);
        };
        offload(rt_, lane::chunks, std::move(job), alive_.guard([this](std::optional<disk_room> room) {
            tending_ = false;
            tend_at_ = rt_.now() + tend_interval;
            if (room) free_bytes_ = room->free_bytes;
        }));
    }
    /// For a store that will stay nearly empty. Precondition: nothing has filled the reserve.
    void forgo_reserve() noexcept { reserve_.reset(); }
    bool has_reserve() const noexcept { return reserve_ != nullptr; }

    /// Seals the open pack, so that a collection that begins after `done` may remove it. An error is fatal.
    /// Precondition: open() has succeeded, and no other seal() is pending.
    void seal(put_handler done) {
        if (!works()) return answer(std::move(done), stopped());
        sealed_ = std::move(done);
        work();
    }

    /// Returns the places of the chunks for a chunk_reader. A running garbage collection will not remove them.
    located_chunks locate(std::span<const content_hash> hashes) {
        return {state_directory_, works() ? catalog_.locate(hashes) : chunk_catalog().locate(hashes)};
    }

    /// Like locate(), but does not protect the chunks from a running collection. The reader can read them all the same.
    located_chunks peek(std::span<const content_hash> hashes) const {
        return {state_directory_, works() ? catalog_.peek(hashes) : chunk_catalog().peek(hashes)};
    }

    /// Call when a reader found the i-th chunk of `where` damaged. The chunk then counts as missing, unless a new copy
    /// has been stored meanwhile.
    void forget(const located_chunks& where, std::size_t i) {
        const auto& item = where.items.at(i);
        if (!item.pack || !catalog_.erase({item.hash, item.place})) return;
        sometimes(probe::damaged_chunk_forgotten);
        ++damaged_;
    }

    /// Prepares a garbage collection, which will keep every chunk passed to put(), has() or locate() from now on. Has
    /// no effect if repeated before collect(). Returns false if a collection is running or the store has stopped.
    bool begin_collection() {
        if (!works() || collection_) return false;
        catalog_.begin_collection();
        const auto keep = [this](const auto& calls) {
            for (const put_call& call : calls)
                for (const named_chunk& chunk : call.chunks) catalog_.use(chunk.hash);
        };
        keep(waiting_);
        keep(writing_);
        return true;
    }

    /// Undoes begin_collection(), unless collect() is running. Otherwise the next collection would skip the newer packs.
    void abandon_collection() {
        if (!collection_) catalog_.end_collection();
    }

    /// Removes the packs without live chunks, and copies the live chunks out of packs that are mostly garbage. `live`
    /// must be sorted. Chunks used since begin_collection() are also live; collect() calls begin_collection() if the
    /// caller did not.
    ///
    /// Fails with busy if another collection is running. If the disk is full or a pack cannot be read, that pack is
    /// kept and the first such error is reported at the end. A pack that is still being read is removed by a later
    /// put or collection.
    void collect(std::vector<content_hash> live, collected_handler done, collecting how = collecting::what_pays) {
        LOCKSTEP_ASSERT(closed_ || failed_.code || writer_ != nullptr);
        storage_error refused;
        if (closed_ || failed_.code) refused = stopped();
        else if (collection_) refused = {errc::busy, "a collection is already running"};
        if (refused.code) {
            rt_.post(alive_.guard([done = std::move(done), refused] { done({}, refused); }));
            return;
        }
        begin_collection();
        collection_.emplace();
        collection_->live = std::make_shared<const std::vector<content_hash>>(std::move(live));
        collection_->done = std::move(done);
        collection_->how = how;
        work();
    }

    /// Calls `done` with the free bytes on the store's disk, or with nothing if they are unknown.
    void ask_for_room(unique_function<void(std::optional<std::uint64_t>)> done) {
        auto job = [&fs = fs_, state = state_directory_]() -> std::optional<std::uint64_t> {
            auto dir = fs.open_directory(state);
            if (!dir) return std::nullopt;
            const auto bytes = fs.available_bytes(*dir);
            return bytes ? std::optional(*bytes) : std::nullopt;
        };
        offload(rt_, lane::chunks, std::move(job), alive_.guard(std::move(done)));
    }

    /// Returns false after a fatal error or close(): then all calls fail, and has() returns false.
    bool works() const noexcept { return !closed_ && !failed_.code; }
    chunk_store_status status() const {
        return {catalog_.bytes(), catalog_.chunk_bytes(),  catalog_.size(), catalog_.packs(), queued_bytes_,
                damaged_,         catalog_.active_bytes(), free_bytes_};
    }
    std::uint64_t bytes() const noexcept { return catalog_.bytes(); }

    /// Closes the files when the running job ends. Pending callbacks are dropped.
    void close() {
        closed_ = true;
        alive_.begin_anew();
        waiting_.clear();
        writing_.clear();
        collection_.reset();
        sealed_ = {};
        writer_.reset();
    }

    /// Visits all chunks.
    void check_invariants() const {
        if (!works()) return;
        catalog_.check_invariants();
        std::size_t queued = 0;
        for (const put_call& call : waiting_) queued += call.bytes;
        for (const put_call& call : writing_) queued += call.bytes;
        LOCKSTEP_ASSERT(queued == queued_bytes_);
    }

private:
    using pack_writer_type = pack_writer<FileSystem>;
    using reserve_type = reserve<FileSystem>;
    static constexpr duration tend_interval = std::chrono::seconds(5);

    struct opened_files {
        recovered_chunks found;
        std::shared_ptr<pack_writer_type> writer;
        storage_error error;
    };
    struct put_call {
        std::vector<named_chunk> chunks;  ///< all chunks of the call, in case it must be retried
        std::size_t bytes = 0;
        put_handler done;
        bool draws = false;
    };
    struct collection {
        live_chunks live;
        collected_handler done;
        collecting how = collecting::what_pays;
        std::size_t next = 0;                   ///< index of the current pack in catalog_.candidates()
        std::optional<examined_pack> examined;  ///< the chunks of the current pack, once they are listed
        collection_report report;
        storage_error error;
    };

    storage_error stopped() const { return failed_.code ? failed_ : storage_error{errc::halted, {}}; }
    void answer(put_handler done, storage_error error) {
        rt_.post(alive_.guard([done = std::move(done), error = std::move(error)] { done(error); }));
    }

    void queue_put(std::vector<named_chunk> chunks, put_handler done, bool draws) {
        LOCKSTEP_ASSERT(closed_ || failed_.code || writer_ != nullptr);
        if (closed_ || failed_.code) return answer(std::move(done), stopped());
        std::size_t bytes = 0;
        for (const named_chunk& chunk : chunks) {
            bytes += chunk.bytes.size();
            if (chunk.bytes.empty()) return answer(std::move(done), {errc::invalid_argument, "a chunk is empty"});
            if (chunk.bytes.size() > pack_format::chunk_bytes_max || bytes > options_.put_bytes_max) {
                return answer(std::move(done),
                              {errc::too_large, "cannot store chunks of " + std::to_string(bytes) + " bytes"});
            }
            catalog_.use(chunk.hash);
        }
        queued_bytes_ += bytes;
        waiting_.push_back({std::move(chunks), bytes, std::move(done), draws});
        work();
    }

    /// Updates the catalog after a job of the writer, whether it succeeded or not.
    void take(const chunks_written& written) {
        for (const pack_size& pack : written.packs) {
            catalog_.grow(pack);
            catalog_.set_active(pack.pack);
        }
        if (written.room) free_bytes_ = written.room->free_bytes;
        if (written.final) failed_ = written.error;
    }

    /// Runs one job at a time. Puts and the collection take turns.
    void work() {
        if (busy_ || !works()) return;
        if (sealed_) return seal_open_pack();
        const bool puts = !waiting_.empty();
        const bool background = collection_.has_value() || catalog_.removable() != 0;
        if (puts && !(background && collects_next_)) write_group();
        else if (background) collect_step();
        collects_next_ = puts && !collects_next_;
    }

    void seal_open_pack() {
        busy_ = true;
        auto job = [store = writer_] { return store->seal_open_pack(); };
        offload(rt_, lane::chunks, std::move(job), alive_.guard([this](chunks_written result) {
            busy_ = false;
            take(result);
            catalog_.seal_active();
            std::vector<std::pair<put_handler, storage_error>> answers;
            answers.push_back({std::exchange(sealed_, {}), result.error});
            finish(std::move(answers));
        }));
    }

    void write_group() {
        busy_ = true;
        std::size_t bytes = 0;
        const bool draws = waiting_.front().draws;
        while (!waiting_.empty() && waiting_.front().draws == draws &&
               (writing_.empty() || bytes + waiting_.front().bytes <= options_.group_bytes_max)) {
            bytes += waiting_.front().bytes;
            writing_.push_back(std::move(waiting_.front()));
            waiting_.pop_front();
        }
        std::vector<named_chunk> wanted;
        std::set<content_hash> names;
        for (const put_call& call : writing_)
            for (const named_chunk& chunk : call.chunks)
                if (catalog_.use(chunk.hash) == nullptr && names.insert(chunk.hash).second) wanted.push_back(chunk);
        if (wanted.empty()) return rt_.post(alive_.guard([this] { written({}); }));
        const disk_use use{catalog_.bytes(), log_bytes_};
        auto job = [store = writer_, spare = reserve_, use, draws, wanted = std::move(wanted)] {
            if (spare && !draws) return write_beside_reserve(*store, *spare, use, wanted);
            if (spare) store->draw_on(*spare);
            return write_chunks(*store, wanted);
        };
        offload(rt_, lane::chunks, std::move(job),
                alive_.guard([this](chunks_written result) { written(std::move(result)); }));
    }

    void written(chunks_written result) {
        busy_ = false;
        for (const placed_chunk& chunk : result.durable) catalog_.set(chunk);
        take(result);
        std::vector<std::pair<put_handler, storage_error>> answers;
        std::deque<put_call> again;
        auto group = std::exchange(writing_, {});
        for (put_call& call : group) {
            bool all = true;
            for (const named_chunk& chunk : call.chunks) all = all && catalog_.knows(chunk.hash);
            if (!all && !result.error.code) {
                // A chunk was skipped as already stored, but has since been found damaged. Retry the put.
                again.push_back(std::move(call));
                continue;
            }
            queued_bytes_ -= call.bytes;
            answers.push_back({std::move(call.done), all ? storage_error{} : result.error});
        }
        waiting_.insert(waiting_.begin(), std::move_iterator(again.begin()), std::move_iterator(again.end()));
        finish(std::move(answers));
    }

    /// Starts the next job or, after a fatal error, fails all pending calls. Then runs the callbacks, which may
    /// destroy this object.
    void finish(std::vector<std::pair<put_handler, storage_error>> answers) {
        collected_handler collected;
        if (failed_.code) {
            for (put_call& call : waiting_) answers.push_back({std::move(call.done), failed_});
            waiting_.clear();
            if (sealed_) answers.push_back({std::exchange(sealed_, {}), failed_});
            if (collection_) collected = std::move(collection_->done);
            collection_.reset();
        } else {
            work();
        }
        const auto alive = alive_.watch();
        for (auto& [done, error] : answers) {
            done(error);
            if (alive.expired()) return;
        }
        if (collected) collected({}, failed_);
    }

    // --- collection ---

    void collect_step() {
        if (const std::uint32_t unread = catalog_.removable()) return remove(unread);
        collection& c = *collection_;
        if (c.next == catalog_.candidates().size()) return end_collection();
        const std::uint32_t pack = catalog_.candidates()[c.next];
        if (!c.examined) return examine(pack);
        std::vector<pack_entry> kept = survivors(pack);
        std::uint64_t bytes = 0;
        for (const pack_entry& entry : kept) bytes += pack_format::record_size(entry.length);
        const auto& all = c.examined->chunks;
        const auto is_spared = [this](const examined_chunk& e) { return !e.live && catalog_.was_used(e.entry.hash); };
        if (std::ranges::any_of(all, is_spared)) c.report.left_garbage = true;
        const bool is_clean = !kept.empty() && kept.size() == all.size() && !c.examined->has_gaps;
        const bool stays = c.how == collecting::everything ? is_clean : bytes * 2 >= catalog_.bytes_of(pack);
        if (stays) return next_pack();
        if (!kept.empty()) return copy(pack, std::move(kept), bytes);
        drop(pack);
        next_pack();
    }

    /// The chunks to copy before the pack can be removed: those that are live or were used during this collection, and
    /// have no newer copy elsewhere.
    std::vector<pack_entry> survivors(std::uint32_t pack) const {
        std::vector<pack_entry> kept;
        for (const auto& [entry, live] : collection_->examined->chunks) {
            const bool wanted = live || catalog_.was_used(entry.hash);
            if (wanted && catalog_.is_at(entry.hash, pack, entry.offset)) kept.push_back(entry);
        }
        return kept;
    }

    /// Removes the pack's chunks from the catalog. Must run in the same event-loop task in which survivors() found no
    /// chunk to keep, so that no caller can start to use a chunk in between.
    void drop(std::uint32_t pack) {
        for (const auto& [entry, live] : collection_->examined->chunks) {
            catalog_.erase({entry.hash, {pack, entry.offset, entry.length}});
        }
        collection_->report.dropped_bytes += catalog_.mark_for_removal(pack);
        ++collection_->report.packs_removed;
    }

    void next_pack() {
        ++collection_->next;
        collection_->examined.reset();
        work();
    }

    /// Leaves the current pack in place after an error, and continues with the next. Only the first error is reported.
    void skip_pack(storage_error error) {
        if (!collection_->error.code) collection_->error = std::move(error);
        next_pack();
    }

    void examine(std::uint32_t pack) {
        busy_ = true;
        auto job = [&fs = fs_, store = writer_, pack, live = collection_->live] {
            return examine_pack(fs, *store, pack, live);
        };
        offload(rt_, lane::chunks, std::move(job), alive_.guard([this, pack](examined_pack result) {
            busy_ = false;
            if (result.error.code == errc::corrupt && collection_->how == collecting::everything)
                result = detail::examined(catalog_.chunks_in(pack), collection_->live);
            if (result.error.code) return skip_pack(std::move(result.error));
            collection_->examined = std::move(result);
            work();
        }));
    }

    /// Copies chunks out of `pack`. collect_step() then checks the pack again, because callers may have started to use
    /// more of its chunks during the copy. The copies take `bytes`, and draw on the reserve only if it is large enough.
    void copy(std::uint32_t pack, std::vector<pack_entry> chunks, std::uint64_t bytes) {
        busy_ = true;
        auto job = [&fs = fs_, store = writer_, spare = reserve_, pack, bytes, how = collection_->how,
                    chunks = std::move(chunks)] {
            if (spare && spare->covers(bytes)) store->draw_on(*spare);
            return copy_chunks(fs, *store, pack, chunks, how);
        };
        offload(rt_, lane::chunks, std::move(job), alive_.guard([this, pack](copied_chunks result) {
            busy_ = false;
            take(result.written);
            for (const placed_chunk& chunk : result.written.durable)
                if (catalog_.move(chunk, pack)) ++collection_->report.chunks_copied;
            for (const pack_entry& chunk : result.damaged) {
                if (!catalog_.erase({chunk.hash, {pack, chunk.offset, chunk.length}})) continue;
                sometimes(probe::damaged_chunk_forgotten);
                ++damaged_;
                if (collection_) ++collection_->report.chunks_damaged;
            }
            if (failed_.code) return finish({});
            if (result.written.error.code) return skip_pack(std::move(result.written.error));
            work();
        }));
    }

    void remove(std::uint32_t pack) {
        busy_ = true;
        auto job = [store = writer_, pack] { return store->remove(pack); };
        offload(rt_, lane::chunks, std::move(job), alive_.guard([this, pack](chunks_written result) {
            busy_ = false;
            take(result);
            catalog_.removed(pack, !result.error.code);
            finish({});
        }));
    }

    void end_collection() {
        catalog_.end_collection();
        tend_at_ = {};
        collection c = std::move(*collection_);
        collection_.reset();
        if (catalog_.has_marked_packs()) c.report.left_garbage = true;
        rt_.post(alive_.guard([c = std::make_shared<collection>(std::move(c))] { c->done(c->report, c->error); }));
        work();
    }

    Runtime& rt_;
    FileSystem& fs_;
    std::string state_directory_;
    chunk_store_options options_;
    std::shared_ptr<pack_writer_type> writer_;  ///< used only by jobs on the chunks lane
    std::shared_ptr<reserve_type> reserve_;     ///< likewise; null without options_.reserve_bytes
    std::optional<std::uint64_t> free_bytes_;
    std::uint64_t log_bytes_ = 0;  ///< as given to the last tend_reserve() that was due
    time_point tend_at_{};
    bool tending_ = false;
    put_handler sealed_;  ///< the callback of a pending seal()
    chunk_catalog catalog_;
    std::uint64_t damaged_ = 0;
    std::size_t queued_bytes_ = 0;
    std::deque<put_call> waiting_;
    std::vector<put_call> writing_;
    std::optional<collection> collection_;
    storage_error failed_;
    bool asked_to_open_ = false;
    bool busy_ = false;
    bool collects_next_ = false;
    bool closed_ = false;
    lifetime alive_;
};

}  // namespace lockstep::storage
