// Builds the beginning of a new large file in staging while its chunks arrive, before the file is committed. Such a
// "draft" is a guess: a build continues it only if the committed file begins with the same chunks.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/content/chunk.hpp>
#include <lockstep/mirror/large/file_builder.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// `Exchange` is a content_exchange. Runs on the event loop of `rt`.
template <runtime Runtime, file_system FileSystem, class Exchange>
class draft_files {
public:
    static constexpr std::size_t drafts_max = 4;
    /// A draft is deleted if it has neither grown nor been taken for this long.
    static constexpr duration kept_for = std::chrono::seconds(60);

    struct begun_file {
        std::shared_ptr<sync::file_builder<FileSystem>> builder;  ///< null if there is no draft
        std::size_t chunks = 0;                                   ///< how many the builder has got
    };

    /// `prefix` begins the names in staging.
    draft_files(Runtime& rt, FileSystem& fs, Exchange& exchange, sync::root_location root, std::string prefix,
                std::size_t piece_bytes)
        : rt_(rt), fs_(fs), exchange_(exchange), root_(std::move(root)), prefix_(std::move(prefix)),
          piece_bytes_(piece_bytes) {}
    draft_files(const draft_files&) = delete;
    draft_files& operator=(const draft_files&) = delete;

    /// Call when `peer` has announced the chunks of a new file from number `first` on.
    void announced(node_id peer, std::uint64_t first, std::span<const content::chunk_ref> chunks) {
        if (first == 0 && drafts_.size() < drafts_max && !exchange_.is_full()) begin(peer);
        const auto newest =
            std::find_if(drafts_.rbegin(), drafts_.rend(), [peer](const auto& d) { return d.second.peer == peer; });
        if (newest == drafts_.rend() || newest->second.chunks.size() != first) return;
        newest->second.chunks.insert(newest->second.chunks.end(), chunks.begin(), chunks.end());
        fetch_piece(newest->first);
    }

    /// Passes `done` the draft whose chunks are a prefix of `chunks`. The caller then owns its file in staging.
    /// `done` may run inside the call.
    void take(std::span<const content::chunk_ref> chunks, unique_function<void(begun_file)> done) {
        const auto at = std::ranges::find_if(drafts_, [&](const auto& numbered) {
            const draft& d = numbered.second;
            return !d.taker && !d.chunks.empty() && d.chunks.size() <= chunks.size() &&
                   std::ranges::equal(d.chunks, chunks.first(d.chunks.size()));
        });
        if (at == drafts_.end()) return done({});
        at->second.taker = std::move(done);
        if (at->second.now != stage::writing) end(at->first, /*is_intact=*/true);
    }

    /// Deletes the drafts that no build waits for, to make room.
    void discard_all() {
        for (auto at = drafts_.begin(); at != drafts_.end();) {
            auto& [number, d] = *at++;
            if (d.now != stage::writing) end(number, /*is_intact=*/false);
            else if (!d.taker) d.taker = [this](const begun_file& file) { remove(file); };
        }
    }

private:
    static constexpr duration check_every = std::chrono::seconds(1);

    enum class stage : std::uint8_t { idle, fetching, writing };
    struct draft {
        node_id peer;
        begun_file file;
        time_point grown_at;
        std::vector<content::chunk_ref> chunks{};  ///< all that were announced
        stage now = stage::idle;
        typename Exchange::id fetch{};
        unique_function<void(begun_file)> taker{};  ///< waits for the end of a write
    };

    void begin(node_id peer) {
        const std::uint64_t number = ++last_;
        auto builder =
            std::make_shared<sync::file_builder<FileSystem>>(fs_, root_, prefix_ + std::to_string(number), 0);
        drafts_.emplace(number, draft{peer, {std::move(builder)}, rt_.now()});
        check_later(number);
    }

    void check_later(std::uint64_t number) {
        rt_.schedule(rt_.now() + check_every, alive_.guard([this, number] {
            const auto at = drafts_.find(number);
            if (at == drafts_.end()) return;
            const bool is_useless = exchange_.is_full() || rt_.now() - at->second.grown_at >= kept_for;
            if (is_useless && at->second.now != stage::writing) end(number, /*is_intact=*/false);
            else check_later(number);
        }));
    }

    void fetch_piece(std::uint64_t number) {
        draft& d = drafts_.at(number);
        if (d.now != stage::idle || d.file.chunks == d.chunks.size()) return;
        std::vector<content::chunk_ref> piece;
        for (std::size_t at = d.file.chunks, bytes = 0; at < d.chunks.size() && bytes < piece_bytes_; ++at) {
            piece.push_back(d.chunks[at]);
            bytes += d.chunks[at].bytes;
        }
        std::vector<content_hash> hashes;
        for (const content::chunk_ref& chunk : piece) hashes.push_back(chunk.hash);
        d.now = stage::fetching;
        d.fetch = exchange_.ensure(std::move(piece), d.peer, alive_.guard([this, number, all = std::move(hashes)] {
            if (drafts_.contains(number)) write_piece(number, all);
        }));
    }

    void write_piece(std::uint64_t number, const std::vector<content_hash>& hashes) {
        draft& d = drafts_.at(number);
        d.now = stage::writing;
        d.file.chunks += hashes.size();
        auto job = [builder = d.file.builder, count = hashes.size(), margin = piece_bytes_](auto read) -> result<> {
            builder->expect_data(builder->bytes() + margin);  // a guess takes at most half of the free space
            for (std::size_t i = 0; i < count; ++i) {
                const auto chunk = read();
                if (!chunk) return chunk.error();
                LOCKSTEP_TRY(builder->add(*chunk));
            }
            return builder->end_piece(/*last=*/false);
        };
        exchange_.stream_chunks(lane::large, hashes, std::move(job), alive_.guard([this, number](result<> written) {
            draft& grown = drafts_.at(number);
            grown.now = stage::idle;
            grown.grown_at = rt_.now();
            if (!written || grown.taker) end(number, written.has_value());
            else fetch_piece(number);
        }));
    }

    /// Hands the file to its taker, or deletes it. Precondition: no piece is being written.
    void end(std::uint64_t number, bool is_intact) {
        draft d = std::move(drafts_.extract(number).mapped());
        if (d.now == stage::fetching) exchange_.cancel(d.fetch);
        if (!is_intact) remove(std::exchange(d.file, {}));
        if (d.taker) d.taker(std::move(d.file));
    }

    void remove(const begun_file& file) {
        if (file.builder)
            rt_.offload(
                lane::large, [builder = file.builder] { builder->remove(); }, [] {});
    }

    Runtime& rt_;
    FileSystem& fs_;
    Exchange& exchange_;
    sync::root_location root_;
    std::string prefix_;
    std::size_t piece_bytes_;
    std::map<std::uint64_t, draft> drafts_;  ///< by number, so the oldest is first
    std::uint64_t last_ = 0;
    lifetime alive_;
};

}  // namespace lockstep
