// Builds committed large files from their chunks, piece by piece, in staging. The writer then moves each complete file
// to its place. If chunks are damaged on this node, the file is built once more with chunks from other nodes.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/content/cutter.hpp>
#include <lockstep/folder/mirror/large/file_builder.hpp>
#include <lockstep/folder/mirror/large/file_queue.hpp>
#include <lockstep/folder/mirror/large/twins.hpp>
#include <lockstep/folder/mirror/local/options.hpp>
#include <lockstep/folder/mirror/local/status.hpp>
#include <lockstep/folder/mirror/local/thin_files.hpp>

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// A committed version of a file.
struct wanted_large_file {
    entry_id entry;
    log_index version;
    content_hash manifest;
    content_hash hash;
    std::uint64_t size = 0;
    std::string path;
    std::string volume;  ///< the mounted file system in whose staging directory the file is built
};

/// `Context` is a mirror_context. Runs on the event loop.
template <class Context>
class large_file_builder {
    using exchange_type = typename Context::exchange_type;
    using builder_type = sync::file_builder<typename Context::file_system_type>;

public:
    /// `built` is called whenever a build ends. If there is no error, take() returns the finished file.
    large_file_builder(Context& context, unique_function<void(const wanted_large_file&, error_code)> built)
        : context_(context), built_(std::move(built)), nonce_(context.rt.random()) {}

    /// If the wanted version is built, returns its file name in staging; the caller then owns the file. Otherwise does
    /// what prepare() does and returns nullopt: call again once the build has ended.
    std::optional<std::string> take(const wanted_large_file& wanted) {
        if (!prepare(wanted)) return std::nullopt;
        const building done = std::move(buildings_.extract(wanted.entry).mapped());
        return done.taken.empty() ? done.builder->name() : done.taken;
    }
    /// Returns whether the wanted version is built, and starts its build if necessary. Discards a build of any other
    /// version of the file.
    bool prepare(const wanted_large_file& wanted) {
        const auto at = buildings_.find(wanted.entry);
        if (at != buildings_.end() && at->second.what.version == wanted.version &&
            at->second.what.volume == wanted.volume)
            return at->second.whole;
        if (at != buildings_.end()) drop(at);
        building& b = buildings_[wanted.entry];
        b.what = wanted;
        b.number = ++last_building_;
        b.builder = new_builder(b);
        queue_.add(wanted.entry, wanted.size);
        start_waiting();
        return false;
    }
    /// Cancels the build of an entry's file and deletes it from staging, because it is no longer needed.
    void forget(entry_id entry) {
        const auto at = buildings_.find(entry);
        if (at == buildings_.end()) return;
        drop(at);
        start_waiting();  // the cancelled build may have freed a slot
    }

    /// See twins.hpp.
    bool adopt_twin(const sync::retired_file& old) { return twins_.adopt(old); }
    void drop_twins() { twins_.drop_all(); }

    bool idle() const noexcept { return buildings_.empty(); }
    void fill(mirror_status& status) const {
        for (const auto& [entry, b] : buildings_) {
            if (b.mending) continue;  // the status lists its fetch
            const auto drafted = b.drafting ? context_.node.thin->drafted(*b.drafting) : std::nullopt;
            status.add_transfer(transfer_kind::writing, {.path = b.what.path,
                                                         .bytes = b.what.size,
                                                         .done = drafted.value_or(b.written),
                                                         .arrived = drafted.value_or(b.what.size)});
        }
    }

private:
    struct building {
        wanted_large_file what;
        std::uint64_t number = 0;
        std::shared_ptr<builder_type> builder;
        std::vector<content::chunk_ref> chunks;
        std::size_t next = 0;  ///< index of the first chunk of the next piece
        std::uint64_t written = 0;
        bool whole = false;
        unsigned mends = 0;                     ///< how often the build has started again
        std::optional<std::uint64_t> drafting;  ///< the ticket of a running thin_files::take_draft()
        std::string equal_file;                 ///< the path of a file to clone
        std::string taken;                      ///< if not empty, this file in staging stands in for that of `builder`
        std::optional<typename exchange_type::id> mending;  ///< the running fetch of damaged or missing chunks
    };
    using building_at = typename std::map<entry_id, building>::iterator;

    void start_waiting() {
        const auto any = [](entry_id) { return true; };
        while (const auto next = queue_.start_next(queue_.started() < options_.large_files_at_once, any)) {
            const entry_id entry = *next;
            const std::uint64_t number = buildings_.at(entry).number;
            context_.exchange.list_chunks(
                buildings_.at(entry).what.manifest,
                alive_.guard([this, entry, number](std::optional<std::vector<content::chunk_ref>> chunks) {
                    building* const b = still(entry, number);
                    if (!b) return;
                    if (!chunks) return lacks_chunks(*b);
                    b->chunks = std::move(*chunks);
                    if (context_.may_be_thin(b->what.size)) take_draft(*b);
                    else begin_writing(*b);
                }));
        }
    }

    /// A file that is stored once arrives as a complete draft, unless this node has most of its chunks.
    void take_draft(building& b) {
        auto taken = [this, entry = b.what.entry](const result<sync::taken_draft>& found) {
            building& same = buildings_.at(entry);  // drop() cancels this call
            same.drafting.reset();
            if (!found) return not_built(entry, found.error());
            if (found->lacks_chunks) return lacks_chunks(same);
            same.equal_file = found->equal_file;
            if (found->name.empty()) return begin_writing(same);
            same.taken = found->name;
            complete(same, found->checksum);
        };
        b.drafting = context_.node.thin->take_draft(b.what.entry, b.what.manifest, b.what.volume, b.chunks,
                                                    alive_.guard(std::move(taken)));
    }

    void begin_writing(building& b) {
        if (b.next == 0 && begin_with_twin(b)) return;
        b.builder->expect_data(data_bytes(std::span(b.chunks).subspan(b.next)));
        if (!b.equal_file.empty()) b.builder->start_from(b.equal_file);
        else if (b.what.size > options_.piece_bytes) b.builder->start_from(b.what.path);
        write_piece(b);
    }

    /// Returns false if the file has no twin.
    bool begin_with_twin(building& b) {
        auto twin = twins_.take(b.what.entry, b.what.volume, b.chunks);
        if (!twin) return false;
        remove(b.builder);
        b.builder = std::make_shared<builder_type>(context_.fs, context_.root, twin->name, b.what.size, twin->volume);
        check_twin(b, std::make_shared<sync::twin_check>(std::move(*twin)));
        return true;
    }

    void check_twin(building& b, const std::shared_ptr<sync::twin_check>& check) {
        offload(
            context_.rt, lane::large,
            [check, builder = b.builder, bytes = options_.piece_bytes] { return check->next(*builder, bytes); },
            alive_.guard([this, check, entry = b.what.entry, number = b.number](std::optional<std::size_t> kept) {
                building* const at = still(entry, number);
                if (!at) return;
                at->written = at->builder->bytes();
                if (!kept) return check_twin(*at, check);
                sometimes(probe::twin_extended, *kept != 0);
                at->next = *kept;
                begin_writing(*at);
            }));
    }

    /// If the file has grown, the version that it replaces may serve the next append.
    void expect_twin(const building& b) {
        const sync::known_record old = context_.tracker.local().find(b.what.entry);
        const bool has_grown = old && old->size >= context_.root.thin_bytes_min && old->size < b.what.size;
        if (has_grown && !b.builder->began_as_clone()) twins_.expect(b.what.entry, old->hash, b.what.manifest);
    }

    /// The disk space that the file needs. Chunks of zeros become holes and do not count.
    std::uint64_t data_bytes(std::span<const content::chunk_ref> chunks) {
        if (!zeros_) zeros_ = content::chunk_of_zeros(options_.cuts);
        std::uint64_t bytes = 0;
        for (const auto& chunk : chunks) bytes += chunk == *zeros_ ? 0 : chunk.bytes;
        return bytes;
    }

    /// The entry's build, or nullptr if build `number` has ended or was replaced by a newer one.
    building* still(entry_id entry, std::uint64_t number) {
        const auto at = buildings_.find(entry);
        return at != buildings_.end() && at->second.number == number ? &at->second : nullptr;
    }

    struct piece {
        std::vector<content_hash> chunks;
        /// How many times in a row each chunk occurs. A hole is a long run of equal chunks, which is read only once.
        std::vector<std::size_t> times;
        std::uint64_t bytes = 0;
        bool last = false;
    };

    piece take_piece(building& b) const {
        piece next;
        for (std::size_t cost = 0; b.next < b.chunks.size(); ++b.next) {
            const content::chunk_ref& chunk = b.chunks[b.next];
            if (!next.chunks.empty() && cost + chunk.bytes > options_.piece_bytes) break;
            // Zeros become a hole and cost almost no I/O. Count them at 1/64 of their size, so that a piece covers more
            // of a hole but is still bounded.
            cost += chunk == *zeros_ ? chunk.bytes / 64 : chunk.bytes;
            next.bytes += chunk.bytes;
            if (next.chunks.empty() || next.chunks.back() != chunk.hash) {
                next.chunks.push_back(chunk.hash);
                next.times.push_back(0);
            }
            ++next.times.back();
        }
        next.last = b.next == b.chunks.size();
        return next;
    }

    /// Copies the next piece in one job. Each chunk is written while it is still in the processor's cache.
    void write_piece(building& b) {
        const piece next = take_piece(b);
        auto job = [builder = b.builder, times = next.times, last = next.last](auto read) -> result<> {
            bool is_intact = true;
            for (const std::size_t count : times) {
                const auto chunk = read();  // also after a damaged one, so that all are fetched together
                is_intact = is_intact && chunk;
                for (std::size_t i = 0; is_intact && i < count; ++i) LOCKSTEP_TRY(builder->add(*chunk));
            }
            return is_intact ? builder->end_piece(last) : make_error_code(errc::corrupt);
        };
        auto done = [this, entry = b.what.entry, number = b.number, bytes = next.bytes](result<> written) {
            building* const at = still(entry, number);
            if (!at) return;
            if (at->builder->sync_failed()) return context_.reports.write_failed(at->what.path, written.error());
            if (!written) return not_built(entry, written.error());
            at->written += bytes;
            if (at->next < at->chunks.size()) write_piece(*at);
            else was_built(*at);
            context_.node.progress();
        };
        context_.exchange.stream_chunks(lane::large, next.chunks, std::move(job), alive_.guard(std::move(done)));
    }

    void was_built(building& b) {
        expect_twin(b);
        const auto checksum = b.builder->finish();
        if (!checksum) return not_built(b.what.entry, make_error_code(errc::corrupt));
        complete(b, checksum);
    }

    /// With the checksum, a later read need not hash the file.
    void complete(building& b, std::optional<std::uint64_t> checksum) {
        if (checksum) context_.recent_contents.add_checksum(b.what.hash, b.what.size, *checksum);
        queue_.remove(b.what.entry);
        b.whole = true;
        built_(wanted_large_file(b.what), {});  // the callback may end the build
        start_waiting();
    }

    /// Users may change one thin file after the other that the chunks come from.
    bool may_mend(const building& b) const { return b.mends < (context_.may_be_thin(b.what.size) ? 3 : 1); }

    /// no_content lets a user's edit replace the version. So an error of this disk must never turn into it.
    void lacks_chunks(const building& b) {
        const bool is_nowhere = context_.may_be_thin(b.what.size) && !may_mend(b);
        not_built(b.what.entry, is_nowhere ? errc::no_content : errc::not_found);
    }

    void not_built(entry_id entry, error_code why) {
        const auto at = buildings_.find(entry);
        if ((why == errc::corrupt || why == errc::not_found) && may_mend(at->second)) {
            mend(at->second);
        } else {
            const wanted_large_file failed = at->second.what;
            drop(at);
            if (why == errc::no_space) twins_.drop_all();
            if (why != errc::halted) built_(failed, why);
        }
        start_waiting();
    }

    /// A chunk of the file is damaged or missing on this node. Fetches it from other nodes and starts again.
    void mend(building& b) {
        queue_.remove(b.what.entry);
        remove(b.builder);
        building anew;
        anew.what = std::move(b.what);
        anew.number = ++last_building_;
        anew.builder = new_builder(anew);
        anew.mends = b.mends + 1;
        b = std::move(anew);
        const entry_id entry = b.what.entry;
        b.mending = context_.exchange.ensure(b.what.manifest, no_node, alive_.guard([this, entry, number = b.number] {
            // ensure() may call this before it returns the id for `mending`.
            context_.rt.post(alive_.guard([this, entry, number] {
                building* const at = still(entry, number);
                if (!at) return;
                at->mending.reset();
                queue_.add(entry, at->what.size);
                start_waiting();
            }));
        }));
        context_.exchange.excuse(*b.mending);
    }

    std::string name_prefix(const std::string& kind) const {
        return std::string(sync::staged_prefix) + kind + "-" + std::to_string(nonce_) + "-";
    }
    std::shared_ptr<builder_type> new_builder(const building& b) {
        return std::make_shared<builder_type>(
            context_.fs, context_.root, name_prefix("large") + std::to_string(b.number), b.what.size, b.what.volume);
    }
    /// Deletes the build's file from staging. Jobs of a lane run in order, so pending writes to the file end first.
    void remove(std::shared_ptr<builder_type> file) {
        auto done = [this, volume = file->volume(), name = file->name()](const result<>& removed) {
            context_.sweeper.add_unless_deleted(volume, name, removed);
        };
        offload(
            context_.rt, lane::large, [builder = std::move(file)] { return builder->remove(); },
            alive_.guard(std::move(done)));
    }
    void drop(building_at at) {
        if (at->second.drafting) context_.node.thin->cancel(*at->second.drafting);
        if (at->second.mending) context_.exchange.cancel(*at->second.mending);
        queue_.remove(at->first);
        remove(at->second.builder);
        buildings_.erase(at);
    }

    Context& context_;
    const mirror_options& options_ = context_.options;
    unique_function<void(const wanted_large_file&, error_code)> built_;
    std::uint64_t nonce_;  ///< part of the file names in staging; unique for each run
    twins<Context> twins_{context_, name_prefix("twin")};
    std::map<entry_id, building> buildings_;
    sync::detail::file_queue<entry_id> queue_;
    std::uint64_t last_building_ = 0;
    std::optional<content::chunk_ref> zeros_;  ///< the all-zero chunk; a hole in a sparse file is a run of these
    lifetime alive_;
};

}  // namespace lockstep
