// Reads large files that users wrote. Cuts each file into chunks piece by piece, stores them, and asks other nodes to
// fetch them meanwhile. The edit is reported and proposed only once they have all chunks.
#pragma once

#include <lockstep/base/assert.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/probe.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/folder/mirror/large/file_queue.hpp>
#include <lockstep/folder/mirror/large/large_file.hpp>
#include <lockstep/folder/mirror/large/large_file_syncs.hpp>
#include <lockstep/folder/mirror/large/rewritten_file.hpp>
#include <lockstep/folder/mirror/local/ignore_view.hpp>
#include <lockstep/folder/mirror/local/options.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/mirror/local/thin_files.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// The end of a large_file_reader::read().
struct large_read {
    /// If the content is new, this holds its manifest, and its chunks are stored. It also tells if the read failed.
    sync::finding found;
    std::uint64_t generation = 0;
    std::string staged;         ///< the name in staging of a displaced file, otherwise empty
    sync::known_record before;  ///< the local record of the path from when reading began
    bool is_overtaken = false;  ///< see large_file_reader::overtake()
};

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class large_file_reader {
    using cutter_type = sync::file_cutter<typename Context::file_system_type>;

public:
    /// `done` is called whenever a read ends.
    large_file_reader(Context& context, unique_function<void(large_read)> done)
        : context_(context), done_(std::move(done)) {}

    /// Reads a file that a scan found. If the file is already being read, its path is scanned again at the end,
    /// since the part that was read before this call may have changed.
    void read(sync::finding found, std::uint64_t generation, std::optional<sync::local_record> known,
              std::string staged = {}) {
        const key k{staged, found.path};
        if (const auto at = readings_.find(k); at != readings_.end()) {
            const bool is_first_repeat = at->second.again_disk.inode == 0;
            if (is_first_repeat && staged.empty() && context_.node.has_leader)
                give_way_without_leader(k, at->second.number);
            // A barrier from before the running read waits only for that read.
            at->second.generation = std::min(at->second.generation, generation);
            generation = std::max(generation, at->second.scanned_in);
            at->second.again = std::min(at->second.again.value_or(generation), generation);
            at->second.again_grace_over |= found.grace_over;
            at->second.again_disk = found.disk;
            return;
        }
        reading& r = readings_[k];
        r.entry = staged.empty() ? found.entry : root_entry;
        r.disk = found.disk;
        r.volume = found.volume;
        r.generation = generation;
        r.scanned_in = found.scanned_in;
        r.is_open = found.has_writer;
        r.may_be_torn = !context_.scanned_once && known && known->doubted;
        r.number = ++last_reading_;
        std::optional<content_hash> expected;
        if (staged.empty() && known && is_worth_comparing(*known, found)) expected = known->hash;
        r.known = std::move(known);
        r.cutter = std::make_shared<cutter_type>(context_.fs, context_.root, std::move(found), staged, expected,
                                                 options_.cuts, options_.piece_bytes);
        if (const auto sum = expected ? context_.recent_contents.checksum_of(*expected) : std::nullopt)
            r.cutter->expect_checksum(*sum);
        if (r.known && r.known->doubted) r.cutter->judge_form(r.known->size);
        else if (r.known && r.known->size < r.disk.size) expect_append(r);
        ++read_entries_[r.entry];
        queue_.add(k, r.disk.size);
        start_waiting();
    }
    /// Call when a scan has proposed or recognised `path` itself. A running read of that path is then out of date, even
    /// if the path has no local record again at its end.
    void overtake(const std::string& path) {
        if (const auto at = readings_.find({{}, path}); at != readings_.end()) at->second.is_overtaken = true;
    }
    /// Call when a directory has new rights. A file in it is then proposed only if it is still as it was read: it may be
    /// a secret that its user has removed before opening the directory.
    void demand_current(const std::string& directory) {
        auto at = readings_.lower_bound({{}, directory + "/"});
        for (; at != readings_.end() && at->first.first.empty() && sync::lies_in(at->first.second, directory); ++at)
            at->second.must_be_current = true;
    }
    /// Call when a name was removed. A new file has no record during its read, so only a later scan finds the removal.
    void scan_after_read(const std::string& path, std::uint64_t generation) {
        const auto at = readings_.find({{}, path});
        if (at != readings_.end() && !at->second.again) at->second.again = generation;
    }
    /// Call when the ignore rules have changed. The new files that they match are not sent on, but scanned again.
    void withhold(const sync::ignore_view& rules) {
        for (auto& [k, r] : readings_)
            r.is_ignored = k.first.empty() && !r.known && rules.matches(k.second, /*is_directory=*/false);
    }
    /// Call when there may be room for proposals again.
    void resume() { start_waiting(); }

    /// Call when stored chunks are damaged. Files whose chunks were lost are read again, since no other node may have a
    /// copy yet. Otherwise the nodes that were asked to fetch these chunks would request them forever.
    void damaged() {
        std::vector<key> lost;
        for (const auto& [k, r] : readings_)
            if (r.transfer_id != 0 && has_lost(r)) lost.push_back(k);
        for (const key& k : lost) read_once_more(k);
    }

    /// Whether an edit of this entry is being read. No other node has the edit yet, so its file must not be replaced.
    bool is_read(entry_id entry) const { return entry != root_entry && read_entries_.contains(entry); }
    bool is_read(const std::string& path) const { return readings_.contains({{}, path}); }

    /// Whether `f` returns true for the stat result of any file that is being read or waits to be read.
    template <class F>
    bool any_read(F f) const {
        return std::ranges::any_of(
            readings_, [&](const auto& r) { return f(r.second.disk) || (r.second.again && f(r.second.again_disk)); });
    }
    bool may_read_torn_file() const {
        return std::ranges::any_of(readings_, [](const auto& r) { return r.second.may_be_torn; });
    }
    /// Whether a file at or below a directory is being read.
    bool any_read_in(const std::string& directory) const {
        return std::ranges::any_of(readings_, [&](const auto& r) {
            return r.first.first.empty() && sync::lies_in(r.first.second, directory);
        });
    }
    /// Of the files at or below `path`, and of those in staging, whose place may have moved.
    std::optional<std::uint64_t> oldest_generation(const std::string& path = {}) const {
        std::optional<std::uint64_t> oldest;
        for (const auto& [k, r] : readings_)
            if (!k.first.empty() || folder::overlaps(k.second, path))
                oldest = std::min(oldest.value_or(r.generation), r.generation);
        return oldest;
    }
    /// Appends the chunks of files that are not proposed yet. No log entry refers to these chunks, so garbage
    /// collection would otherwise delete them.
    void add_roots(std::vector<content_hash>& chunks) const {
        for (const auto& [k, r] : readings_)
            for (const auto& chunk : r.chunks) chunks.push_back(chunk.hash);
    }
    bool idle() const noexcept { return readings_.empty(); }
    void fill(mirror_status& status) const {
        for (const auto& [k, r] : readings_) {
            status.add_transfer(r.transfer_id == 0 ? transfer_kind::reading : transfer_kind::sending,
                                {.path = k.second, .bytes = r.disk.size, .done = r.done_bytes});
            if (r.transfer_id != 0) status.transfers.back().content = transfer_status::content_of(r.lists.back());
            if (!r.known || !sync::same_state(r.known->disk, r.disk)) ++status.large_edits;
        }
    }

    void check_invariants() const {
        std::size_t sending = 0;
        std::uint64_t sending_bytes = 0;
        for (const auto& [k, r] : readings_) {
            sending += r.sending;
            sending_bytes += r.sending ? weight_of(r) : 0;
        }
        LOCKSTEP_ASSERT(sending == sending_ && sending_bytes == sending_bytes_);
        LOCKSTEP_ASSERT(!idle() || (uncut_bytes_ == 0 && read_entries_.empty()));
    }

private:
    using key = std::pair<std::string, std::string>;  ///< (name in staging or "", path)
    using chunk_samples = std::vector<sync::detail::chunk_sample>;

    struct reading {
        entry_id entry;  ///< id of the edited file; root_entry if the file is new or in staging
        file_status disk;
        std::string volume;            ///< for a file in staging: the mounted file system that it is on
        std::uint64_t generation = 0;  ///< the oldest barrier generation among the calls of read()
        std::uint64_t scanned_in = 0;  ///< as in the first finding
        /// Set if read() was called again meanwhile: the barrier generation of the next scan.
        std::optional<std::uint64_t> again;
        bool again_grace_over = false;
        bool is_overtaken = false;
        bool is_ignored = false;       ///< by rules that came during the read
        bool must_be_current = false;  ///< see demand_current()
        /// Stat result from the latest repeated read(); it may be of a new file at the same path.
        file_status again_disk;
        std::optional<sync::local_record> known;
        std::shared_ptr<cutter_type> cutter;
        std::vector<content::chunk_ref> chunks;
        std::vector<content::chunk_ref> earlier_chunks;  ///< become the first of `chunks` if the file was appended to
        content_hash last_stored;
        std::vector<content_hash> lists;  ///< hashes of the pieces of the chunk list, and last of the manifest
        std::uint64_t number = 0;
        bool is_open = false;         ///< a program has the file open for writing
        bool may_be_torn = false;     ///< the first scan after a boot has found the file
        bool in_order = false;        ///< all chunks so far were new, and peers were told their numbers
        bool cutting = false;         ///< a job is using the cutter
        bool cut = false;             ///< the whole file is split into chunks
        std::size_t storing = 0;      ///< number of pieces being stored
        std::size_t hashing = 0;      ///< number of pieces being hashed
        bool has_head_start = false;  ///< see large_file_syncs
        bool has_sent_ahead = false;
        std::uint64_t done_bytes = 0;
        bool is_lent = false;  ///< the file counts as this node's copy of the chunks that the packs lack
        bool sending = false;  ///< the file is read, and counts in sending_
        /// Id from context_.exchange.prepare(); 0 until other nodes are asked to fetch the chunks.
        std::uint64_t transfer_id = 0;
    };

    /// If the stat result is unchanged, the file is read only because its timestamps were too recent to rule out an
    /// edit. If the size is unchanged, `touch` or `chmod` may be the cause, and a checksum costs little beside a cut.
    bool is_worth_comparing(const sync::local_record& known, const sync::finding& found) const {
        if (known.size != found.disk.size || !sync::same_inode(known.disk, found.disk)) return false;
        if (sync::same_state(known.disk, found.disk)) return true;
        const bool is_being_written = found.has_writer && known.disk.mtime_ns != found.disk.mtime_ns;
        return !is_being_written && context_.recent_contents.checksum_of(known.hash).has_value();
    }

    /// The file has grown. If this node has cut its known version, the cutter may continue from there.
    void expect_append(reading& r) {
        auto earlier = context_.recent_contents.take_cut(r.known->hash);
        if (!earlier) return;
        r.cutter->resume_from(std::move(earlier->ending));
        r.earlier_chunks = std::move(earlier->chunks);
    }

    /// Files that were read, and wait for the chunk store or for peers, do not count for `large_files_at_once`. Their
    /// number and their bytes have limits of their own.
    bool has_slot() const noexcept {
        const std::size_t started = queue_.started();
        if (started < options_.large_files_at_once) return true;
        return started - sending_ < options_.large_files_at_once && sending_ < options_.proposals_max / 2 &&
               sending_bytes_ < sending_bytes_max;
    }
    std::uint64_t weight_of(const reading& r) const noexcept { return std::min(r.done_bytes, sending_bytes_max / 8); }

    /// Whether the state's disk has room for the file beside those being read. Otherwise half-read files could fill it,
    /// and block each other. A file on its own always starts, since it may have few new chunks.
    bool fits(const reading& next) const {
        if (next.disk.size < context_.root.thin_bytes_min || uncut_bytes_ == 0) return true;
        const auto free_bytes = context_.exchange.free_bytes();
        return !free_bytes || uncut_bytes_ + next.disk.size <= *free_bytes;
    }

    void start_waiting() {
        const std::size_t started_max = options_.large_files_at_once + options_.proposals_max / 2;
        while (queue_.started() < started_max && context_.room_for_proposals() != 0) {
            const auto next = queue_.start_next(has_slot(), [this](const key& k) { return fits(readings_.at(k)); });
            if (!next) return;
            uncut_bytes_ += readings_.at(*next).disk.size;
            start(*next);
        }
    }

    /// A file that was written a moment ago must be read three times, since its timestamps could hide another write.
    /// For a very large file, it is quicker to wait until they cannot. After `chown -R`, the wait spares many reads.
    void start(const key& k) {
        const reading& r = readings_.at(k);
        const duration wait(sync::until_stamps_reveal_writes(r.disk, context_.fs.clock_ns(), sync::cut_racy_ns));
        const bool is_very_large = r.disk.size / options_.piece_bytes >= pieces_worth_a_wait;
        const bool seems_unwritten = r.known && r.known->disk.size == r.disk.size &&
                                     r.known->disk.mtime_ns == r.disk.mtime_ns &&
                                     r.disk.size >= options_.piece_bytes / 4;
        if (r.is_open || !(is_very_large || seems_unwritten) || wait == duration::zero() || wait > stamps_wait_max)
            return cut_next(k);
        context_.rt.schedule(context_.now() + wait + clock_tick_max, alive_.guard([this, k, number = r.number] {
            if (still(k, number)) cut_next(k);
        }));
    }

    /// The state of the read of `k`, or nullptr if read `number` has ended or was replaced by a newer one.
    reading* still(const key& k, std::uint64_t number) {
        const auto at = readings_.find(k);
        return at != readings_.end() && at->second.number == number ? &at->second : nullptr;
    }

    void cut_next(const key& k) {
        reading& r = readings_.at(k);
        r.cutting = true;
        offload(
            context_.rt, lane::reads, [cutter = r.cutter] { return cutter->next(); },
            alive_.guard([this, k, number = r.number](sync::cut_progress cut) {
                if (still(k, number)) was_cut(k, std::move(cut));
            }));
    }

    /// Hashes one piece of the file, and stores its chunks. Meanwhile, the next piece is read and cut into chunks.
    void was_cut(const key& k, sync::cut_progress cut) {
        reading& r = readings_.at(k);
        r.cutting = false;
        r.cut = cut.done;
        if (cut.changed || r.is_ignored) return give_up(k, sync::finding::kind::changing);
        if (cut.error) return cut.error == errc::halted ? void() : give_up(k, sync::finding::kind::unreadable);
        r.done_bytes = r.cutter->bytes_read();
        if (r.cut) {
            r.sending = true;
            ++sending_;
            uncut_bytes_ -= r.disk.size;
            sending_bytes_ += weight_of(r);
        }
        if (options_.is_reader) cut.chunks.clear();  // only the hash is needed
        if (cut.unhashed) hash(k, std::move(*cut.unhashed));
        if (!cut.chunks.empty() && !r.cut && !r.has_head_start && !r.is_open) {
            r.has_head_start = true;
            syncs_.give_head_start(k.second, r.cutter->sync());
        }
        if (cut.resumed) r.chunks = std::exchange(r.earlier_chunks, {});
        const std::size_t first = r.chunks.size();
        if (first == 0) r.in_order = is_worth_a_draft(r);
        for (const auto& chunk : cut.chunks)
            r.chunks.push_back({chunk.hash, static_cast<std::uint32_t>(chunk.bytes.size())});
        // Consecutive equal chunks, such as those of a hole, are stored once.
        std::erase_if(cut.chunks, [&](const content::named_chunk& chunk) {
            return std::exchange(r.last_stored, chunk.hash) == chunk.hash;
        });
        if (may_lend(k))
            std::erase_if(cut.chunks, [&, brought = brought_content(k)](const content::named_chunk& chunk) {
                return context_.node.thin->is_spread(chunk.hash, brought);
            });
        // The last piece is announced by prepare(). An open file may well change before it is read to its end.
        auto ahead = r.cut || r.is_open ? std::vector<content::chunk_ref>() : new_among(cut.chunks);
        r.in_order = r.in_order && !r.cut && first + ahead.size() == r.chunks.size();
        r.has_sent_ahead = r.has_sent_ahead || !ahead.empty();
        if (!ahead.empty()) context_.exchange.fresh().add(cut.chunks);
        if (!cut.chunks.empty()) {
            ++r.storing;
            store(k, std::move(cut.chunks), [this, k, ahead = std::move(ahead), first, in_order = r.in_order] {
                context_.exchange.send_ahead(ahead, in_order ? std::optional<std::uint64_t>(first) : std::nullopt,
                                             {k.second, readings_.at(k).disk.size});
                was_stored(k);
            });
        }
        resume_reading(k);
        start_waiting();
        context_.node.progress();
    }

    void hash(const key& k, sync::file_piece piece) {
        reading& r = readings_.at(k);
        ++r.hashing;
        auto job = [cutter = r.cutter, unhashed = std::move(piece)] { cutter->hash(unhashed); };
        auto hashed = [this, k, number = r.number] {
            if (!still(k, number)) return;
            --readings_.at(k).hashing;
            resume_reading(k);
        };
        offload_tasks(context_.rt, side_lane::hashes, std::move(job), alive_.guard(std::move(hashed)), job_length::any);
    }

    /// Whether the file may stand in for chunks that its user has not written. A copy or an append then stores little.
    bool may_lend(const key& k) const { return k.first.empty() && context_.may_be_thin(readings_.at(k).disk.size); }

    /// The manifest of the committed file at this path, if the node has not written that file yet.
    content_hash brought_content(const key& k) const {
        const auto id = readings_.at(k).known ? std::nullopt : context_.committed.resolve(k.second);
        const folder::entry* const e = id ? context_.committed.find(*id) : nullptr;
        return e && e->size == readings_.at(k).disk.size ? e->manifest : content_hash{};
    }

    /// Whether peers may build the file while it arrives (folder/spares/drafts.hpp). They can follow one file at a time. A
    /// new version of a known file is better built from the old one.
    bool is_worth_a_draft(const reading& r) const {
        return !r.known && r.disk.size / options_.piece_bytes >= pieces_worth_a_draft &&
               std::ranges::none_of(readings_,
                                    [&r](const auto& other) { return other.second.in_order && &other.second != &r; });
    }

    std::vector<content::chunk_ref> new_among(const std::vector<content::named_chunk>& chunks) {
        std::vector<content::chunk_ref> refs;
        for (const auto& chunk : chunks)
            if (!context_.exchange.has(chunk.hash))
                refs.push_back({chunk.hash, static_cast<std::uint32_t>(chunk.bytes.size())});
        return refs;
    }

    void was_stored(const key& k) {
        --readings_.at(k).storing;
        resume_reading(k);
    }

    void resume_reading(const key& k) {
        const reading& r = readings_.at(k);
        const std::size_t pieces = std::max(r.storing, r.hashing);
        if (r.cut && pieces == 0) make_durable(k);
        else if (!r.cut && !r.cutting && pieces < pieces_in_flight_max) cut_next(k);
    }

    /// Whether the content that was read differs from the local record of its path.
    bool is_change(const sync::finding& found) const {
        const auto known = context_.tracker.local().find_path(found.path);
        return !known || sync::is_new_content(found, *known, context_.tracker.local());
    }

    /// A file of one piece is fsynced with its proposal instead, and so shares that work with others.
    void make_durable(const key& k) {
        reading& r = readings_.at(k);
        sync::finding found = r.cutter->take_found();
        sync::inode_sync sync = r.cutter->sync();
        r.cutter->close();
        if (found.size <= options_.piece_bytes) {
            if (sending_ <= descriptors_max) found.sync = std::move(sync);
            return was_read(k, std::move(found));
        }
        if (r.known && r.known->hash == found.hash && sync::same_state(r.known->disk, found.disk))
            return was_read(k, std::move(found));
        found.is_synced = true;
        syncs_.run(k.second, std::move(sync), [this, k, number = r.number, read = std::move(found)]() mutable {
            if (still(k, number)) was_read(k, std::move(read));
        });
    }

    void was_read(const key& k, sync::finding found) {
        reading& r = readings_.at(k);
        context_.recent_contents.add_checksum(found.hash, found.size, r.cutter->checksum());
        if (options_.is_reader || (k.first.empty() && context_.sets_back(found.path)))
            return finish(k, std::move(found));
        context_.recent_contents.add_cut(found.hash, r.cutter->take_ending(), r.chunks);
        const bool seen_before = r.cutter->as_expected() || (k.first.empty() && !is_change(found));
        if (seen_before) return finish(k, std::move(found));
        if (k.first.empty()) {  // without a leader, the file may wait here for long
            context_.tracker.note_read(found, context_.committed.resolve(found.path));
            context_.proposals.add(context_.tracker.take_notes());
        }
        auto built = content::build_manifest(r.chunks, options_.cuts.listed_max);
        if (!built) return give_up(k, sync::finding::kind::unreadable);
        found.chunked = true;
        found.content = shared_bytes(content::encode(built->what));
        std::vector<content::named_chunk> lists;
        for (auto& piece : built->pieces) lists.push_back({piece.ref.hash, shared_bytes(std::move(piece.bytes))});
        lists.push_back({sha256(found.content.view()), found.content});
        for (const auto& list : lists) r.lists.push_back(list.hash);
        store(k, std::move(lists), [this, k, found = std::move(found)]() mutable {
            if (has_lost(readings_.at(k))) lend(k, std::move(found));
            else prepare(k, std::move(found));
        });
        context_.node.progress();
    }

    /// Call if the packs lack chunks of a file that was read.
    void lend(const key& k, sync::finding found) {
        reading& r = readings_.at(k);
        const auto is_safe = [this, brought = brought_content(k)](const content::chunk_ref& chunk) {
            return context_.exchange.has(chunk.hash) || context_.node.thin->is_spread(chunk.hash, brought);
        };
        if (!may_lend(k) || !std::ranges::all_of(r.chunks, is_safe)) return read_once_more(k);
        r.is_lent = true;
        context_.node.thin->lend(k.second, found.disk, found.hash, r.lists.back(), r.chunks,
                                 alive_.guard([this, k, number = r.number, found](bool is_synced) {
                                     if (!still(k, number)) return;
                                     if (is_synced && !has_lost(readings_.at(k))) prepare(k, found);
                                     else read_once_more(k);
                                 }));
    }

    void prepare(const key& k, sync::finding found) {
        const shared_bytes manifest = found.content;
        const content::file_label file{k.second, found.size};
        auto prepared = [this, k, read = std::move(found)]() mutable {
            abandoned_.erase(k);
            if (readings_.at(k).is_ignored) give_up(k, sync::finding::kind::changing);
            else if (readings_.at(k).must_be_current) finish_if_current(k, std::move(read));
            else finish(k, std::move(read));
        };
        readings_.at(k).transfer_id = context_.exchange.prepare(manifest, alive_.guard(std::move(prepared)), file);
        check_prepared(k, readings_.at(k).number);
    }

    void finish_if_current(const key& k, sync::finding found) {
        check_exists(k, {}, [this, k, read = std::move(found)](const reading& r, bool is_current) mutable {
            if (is_current && !r.is_ignored) finish(k, std::move(read));
            else give_up(k, sync::finding::kind::changing);
        });
    }

    /// Stores chunks, and calls `then` if the file is still being read. On a full disk, waits for space, but gives up
    /// if the file is removed. The user may have removed it to free space, which works only once this reader closes it.
    void store(const key& k, std::vector<content::named_chunk> chunks, unique_function<void()> then) {
        const std::uint64_t number = readings_.at(k).number;
        context_.exchange.store(std::move(chunks), alive_.guard([this, k, number, then = std::move(then)]() mutable {
            if (still(k, number)) then();
        }),
                                [this, k, number, alive = alive_.watch()] {
                                    if (alive.expired() || !still(k, number)) return false;
                                    give_up_if_removed(k);
                                    return true;
                                });
    }

    void give_up_if_removed(const key& k) {
        check_exists(k, {}, [this, k](const reading& r, bool there) {
            if (!there && !r.cutting && r.transfer_id == 0) give_up(k, sync::finding::kind::changing);
        });
    }

    /// Checks periodically that the file still exists while other nodes fetch its chunks, and cancels the transfer if
    /// not. That spares a slow link. And if the file is too large for their disks, removing it ends the wait.
    void check_prepared(const key& k, std::uint64_t number) {
        const bool is_close = is_watched_closely(k);
        const duration pause = is_close ? close_checks : prepared_checks;
        context_.rt.schedule(context_.now() + pause, alive_.guard([this, k, number, is_close] {
            const reading* const r = still(k, number);
            if (!r) return;
            if (r->is_overtaken || r->is_ignored) return give_up(k, sync::finding::kind::changing);
            auto samples = is_close ? sync::detail::samples_of(r->chunks) : chunk_samples();
            check_exists(k, std::move(samples), [this, k, number](const reading&, bool there) {
                if (there) return check_prepared(k, number);
                if (abandoned_.size() == abandoned_paths_max) abandoned_.clear();
                ++abandoned_[k];
                give_up(k, sync::finding::kind::changing);
            });
        }));
    }

    /// Whether the transfer is checked often, and also ends if the file is rewritten in place. That must not happen again
    /// and again: a file that is rewritten faster than it travels would never arrive.
    bool is_watched_closely(const key& k) const {
        const bool has_leader = !context_.node.has_leader || context_.node.has_leader();
        const bool is_overdue = abandoned_.contains(k) && abandoned_.at(k) >= abandoned_in_a_row_max;
        return k.first.empty() && has_leader && !is_overdue && sending_ <= closely_watched_max;
    }

    /// Without a leader, a read may wait for other nodes for hours. It then gives way to a later save of its file. A power
    /// failure would turn a save that was never read into a conflict copy.
    void give_way_without_leader(const key& k, std::uint64_t number) {
        context_.rt.schedule(context_.now() + leader_checks, alive_.guard([this, k, number] {
            const reading* const r = still(k, number);
            if (!r) return;
            const bool is_outdated = r->transfer_id != 0 && !sync::same_state(r->again_disk, r->disk);
            if (!is_outdated || context_.node.has_leader()) return give_way_without_leader(k, number);
            give_up(k, sync::finding::kind::changing);
        }));
    }

    /// Checks whether the file still exists with most of the `samples`, and passes the answer to `then`. Skips the call if
    /// the read has ended.
    void check_exists(const key& k, chunk_samples samples, unique_function<void(const reading&, bool there)> then) {
        const reading& waits = readings_.at(k);
        offload(
            context_.rt, lane::reads,
            [&fs = context_.fs, root = context_.root, k, disk = waits.disk, volume = waits.volume,
             unwritten = waits.must_be_current, samples = std::move(samples)] {
                return sync::still_there(fs, root, k.second, k.first, disk, volume, unwritten) &&
                       !sync::detail::is_rewritten(fs, root, k.second, disk, samples);
            },
            alive_.guard([this, k, number = waits.number, then = std::move(then)](bool there) mutable {
                if (const reading* const r = still(k, number)) then(*r, there);
            }));
    }

    void finish(const key& k, sync::finding found) {
        const reading r = std::move(readings_.at(k));
        readings_.erase(k);
        queue_.remove(k);
        if (readings_.empty()) context_.exchange.fresh().clear();
        if (r.sending) {
            --sending_;
            sending_bytes_ -= weight_of(r);
        }
        if (!r.sending) uncut_bytes_ -= r.disk.size;
        if (--read_entries_.at(r.entry) == 0) read_entries_.erase(r.entry);
        if (r.again && k.first.empty())
            context_.scans.add({.path = k.second, .grace_over = r.again_grace_over}, *r.again);
        if (r.is_lent) context_.node.thin->end_lending(k.second);
        done_({std::move(found), r.generation, k.first, r.known, r.is_overtaken});
        start_waiting();
    }

    bool has_lost(const reading& r) const {
        const auto gone = [this](const content_hash& hash) { return !context_.exchange.has(hash); };
        const auto is_nowhere = [&](const content::chunk_ref& chunk) {
            return gone(chunk.hash) && !(r.is_lent && context_.node.thin->holds(chunk.hash));
        };
        return std::ranges::any_of(r.lists, gone) || std::ranges::any_of(r.chunks, is_nowhere);
    }
    void read_once_more(const key& k) {
        sometimes(probe::large_file_lost_its_chunks);
        give_up(k, sync::finding::kind::changing);
    }

    void give_up(const key& k, sync::finding::kind why) {
        const reading& r = readings_.at(k);
        if (r.has_sent_ahead) context_.exchange.withdraw_ahead({k.second, r.disk.size});
        if (r.transfer_id != 0) context_.exchange.stop_preparing(r.transfer_id);
        sync::finding found = r.cutter->take_unfinished();
        found.path = k.second;  // take_found() may have been called before, and has left an empty finding
        found.what = why;
        if (r.transfer_id != 0) found.changing = 0;  // the read has succeeded
        found.size = r.cutter->bytes_read();
        finish(k, std::move(found));
    }

    Context& context_;
    const mirror_options& options_ = context_.options;
    detail::large_file_syncs<Context> syncs_{context_};
    unique_function<void(large_read)> done_;
    std::map<key, reading> readings_;
    sync::detail::file_queue<key> queue_;
    std::map<entry_id, std::size_t> read_entries_;  ///< number of files being read, by entry
    std::map<key, unsigned> abandoned_;             ///< transfers of each file that have ended early in a row
    std::uint64_t last_reading_ = 0;
    std::size_t sending_ = 0;  ///< files that are read, and wait for the chunk store or for peers
    std::uint64_t sending_bytes_ = 0;
    std::uint64_t uncut_bytes_ = 0;  ///< the sizes of the started files that do not count in sending_
    /// Enough for the windows of the peers, and for the round trips before and after them. A file counts for an eighth
    /// of this at most, so that one huge file does not stop the others.
    static constexpr std::uint64_t sending_bytes_max = 32 << 20;
    static constexpr std::size_t pieces_in_flight_max = 2;  ///< of one file, being stored or hashed
    static constexpr std::size_t descriptors_max = 16;      ///< of files that are read, and wait for peers
    static constexpr duration prepared_checks = std::chrono::seconds(5);
    static constexpr duration close_checks = std::chrono::seconds(1);
    static constexpr std::size_t closely_watched_max = 16;
    static constexpr unsigned abandoned_in_a_row_max = 3;
    static constexpr std::size_t abandoned_paths_max = 1024;
    static constexpr duration leader_checks = std::chrono::milliseconds(500);
    static constexpr std::uint64_t pieces_worth_a_draft = 4;
    static constexpr std::uint64_t pieces_worth_a_wait = 32;  ///< reading as many takes about as long as the wait
    static constexpr duration stamps_wait_max = std::chrono::milliseconds(100);  ///< excludes coarse timestamps
    static constexpr duration clock_tick_max = std::chrono::milliseconds(10);    ///< of the clock of file timestamps
    lifetime alive_;
};

}  // namespace lockstep
