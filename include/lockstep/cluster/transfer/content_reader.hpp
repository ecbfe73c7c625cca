// Reads chunks from the store or from files, and the lists that name the chunks of a content. Reads outside the event loop.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/base/unique_function.hpp>
#include <lockstep/concepts/file_system.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/content/plain_files.hpp>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep {

/// `Store` is an open storage::chunk_store. Call all functions on the event loop.
template <runtime Runtime, file_system FileSystem, class Store>
class content_reader {
public:
    /// Calls `damaged` after a chunk was found damaged and removed from the store.
    content_reader(Runtime& rt, FileSystem& fs, Store& store, unique_function<void()> damaged)
        : rt_(rt), fs_(fs), store_(store), damaged_(std::move(damaged)) {}

    void use_files(content::plain_files& plain) noexcept { files_ = &plain; }
    /// Null if all chunks are in the store.
    content::plain_files* files() const noexcept { return files_; }
    bool may_read(const content_hash& chunk) { return store_.has(chunk) || (files_ && files_->may_hold(chunk)); }

    /// The last error of a read that lacked descriptors or memory. Its chunk may be intact.
    error_code shortage() const noexcept { return shortage_; }

    /// `done` gets nullopt for each chunk that cannot be read.
    template <class Lane = lane>
    void read(const std::vector<content_hash>& hashes,
              unique_function<void(std::vector<std::optional<shared_bytes>>)> done, Lane on = lane::reads) {
        auto job = [count = hashes.size()](auto next) {
            std::vector<std::optional<shared_bytes>> all(count);
            for (auto& chunk : all)
                if (auto bytes = next()) chunk = std::move(*bytes);
            return all;
        };
        stream(on, hashes, std::move(job), std::move(done));
    }

    /// Runs `job(next)` on a lane, and passes its result to `done`. Each `next()` reads one more of the chunks, and
    /// returns a result<shared_bytes>.
    template <class Lane, class Job, class Done>
    void stream(Lane on, const std::vector<content_hash>& hashes, Job job, Done done) {
        auto where = store_.locate(hashes);
        const auto plain = locate_in_files(hashes);
        auto read_all = [&fs = fs_, where, plain, run = std::move(job)]() mutable {
            typename Store::reader from(fs, where);
            std::size_t count = 0;
            failed_reads failed;
            auto made = run([&] {
                auto bytes = from.read(count++);
                if (bytes.error() == errc::corrupt || bytes.error() == errc::io_error)
                    failed.damaged.push_back(count - 1);
                if (detail::is_shortage(bytes.error())) failed.shortage = bytes.error();
                if (auto found = !bytes && plain ? plain->read(count - 1) : std::nullopt) bytes = std::move(*found);
                return bytes;
            });
            if (plain) plain->close();
            return std::pair(std::move(made), std::move(failed));
        };
        offload(rt_, on, std::move(read_all),
                alive_.guard([this, where, plain, then = std::move(done)](auto out) mutable {
                    for (const std::size_t i : out.second.damaged) store_.forget(where, i);
                    if (out.second.shortage) shortage_ = out.second.shortage;
                    if (!out.second.damaged.empty()) damaged_();
                    if (plain) plain->report();
                    then(std::move(out.first));
                }));
    }

    /// Lists the chunks of a manifest in file order. `done` gets nullopt if the list cannot be read now.
    void list(const content_hash& manifest,
              unique_function<void(std::optional<std::vector<content::chunk_ref>>)> done) {
        read({manifest}, [this, done = std::move(done)](std::vector<std::optional<shared_bytes>> read) mutable {
            const auto list = read.front() ? content::decode_manifest(read.front()->view())
                                           : result<content::manifest>(make_error_code(errc::not_found));
            if (!list) return done(std::nullopt);
            if (list->level == 1) return done(list->refs);  // the manifest lists the chunks directly
            read_pieces(list->refs, [done = std::move(done)](result<std::vector<content::chunk_ref>> chunks) mutable {
                done(chunks ? std::optional(std::move(*chunks)) : std::nullopt);
            });
        });
    }

    /// Reads a small content into memory. `done` gets nullopt if a part of it cannot be read now.
    void read_whole(const content_hash& manifest, unique_function<void(std::optional<shared_bytes>)> done) {
        list(manifest, [this, done = std::move(done)](std::optional<std::vector<content::chunk_ref>> chunks) mutable {
            if (!chunks) return done(std::nullopt);
            read(content::hashes_of(*chunks), [done = std::move(done)](const auto& parts) {
                byte_buffer whole;
                for (const auto& part : parts) {
                    if (!part) return done(std::nullopt);
                    whole.append_range(part->view());
                }
                done(shared_bytes(std::move(whole)));
            });
        });
    }

    /// Reads and joins a chunk list that was too long for its manifest, and is itself stored as chunks ("pieces").
    /// Errors: not_found if a piece cannot be read now, corrupt if a piece cannot be decoded.
    void read_pieces(const std::vector<content::chunk_ref>& pieces,
                     unique_function<void(result<std::vector<content::chunk_ref>>)> done) {
        read(content::hashes_of(pieces), [done = std::move(done)](std::vector<std::optional<shared_bytes>> read) {
            std::vector<content::chunk_ref> all;
            for (const auto& bytes : read) {
                const auto refs = bytes ? content::decode_piece(bytes->view())
                                        : result<std::vector<content::chunk_ref>>(make_error_code(errc::not_found));
                if (!refs) return done(make_error_code(bytes ? errc::corrupt : errc::not_found));
                all.append_range(*refs);
            }
            done(std::move(all));
        });
    }

private:
    struct failed_reads {
        std::vector<std::size_t> damaged;
        error_code shortage;
    };

    std::shared_ptr<content::file_reads> locate_in_files(std::vector<content_hash> hashes) {
        const auto is_packed = [this](const content_hash& chunk) { return store_.holds(chunk); };
        if (!files_ || std::ranges::all_of(hashes, is_packed)) return nullptr;
        std::ranges::replace_if(hashes, is_packed, content_hash{});
        return files_->locate(hashes);
    }

    Runtime& rt_;
    FileSystem& fs_;
    Store& store_;
    unique_function<void()> damaged_;
    content::plain_files* files_ = nullptr;
    error_code shortage_;
    lifetime alive_;
};

}  // namespace lockstep
