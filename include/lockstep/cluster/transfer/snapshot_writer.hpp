// Stores the bytes of a snapshot as chunks, like any content. Similar snapshots share chunks, so a later one costs only
// its difference, on the disk and on the network.
#pragma once

#include <lockstep/base/lifetime.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/content/cutter.hpp>
#include <lockstep/content/manifest.hpp>

#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep {

/// `Exchange` is a content_exchange. `Source` has `byte_buffer next(std::size_t about)` and `bool done()`, which
/// background jobs call. Runs on the event loop of `rt`.
template <runtime Runtime, class Exchange, class Source>
class snapshot_writer {
public:
    snapshot_writer(Runtime& rt, Exchange& exchange, content::chunking cuts, std::size_t piece_bytes)
        : rt_(rt), exchange_(exchange), cuts_(cuts), piece_bytes_(piece_bytes) {}
    snapshot_writer(const snapshot_writer&) = delete;
    snapshot_writer& operator=(const snapshot_writer&) = delete;

    /// Makes the bytes durable. `done` gets their manifest, or nothing if they have too many chunks. Precondition: no
    /// other write is running.
    void write(std::shared_ptr<Source> source, unique_function<void(std::optional<shared_bytes>)> done) {
        LOCKSTEP_ASSERT(!writing_);
        writing_ = std::make_shared<writing>(std::move(source), cuts_);
        written_ = std::move(done);
        write_on();
    }
    /// Adds the chunks of the snapshot that is being written, so that garbage collection keeps them.
    void add_roots(std::vector<content_hash>& chunks) const {
        for (const auto& ref : refs_) chunks.push_back(ref.hash);
    }

private:
    struct writing {  // while a background job runs, only that job may access this state
        writing(std::shared_ptr<Source> from, content::chunking cuts) : source(std::move(from)), cut(cuts) {}
        std::shared_ptr<Source> source;
        content::cutter cut;
    };
    struct piece {
        std::vector<content::named_chunk> chunks;
        bool last = false;
    };

    void write_on() {
        auto job = [w = writing_, most = piece_bytes_] {
            piece out;
            std::size_t bytes = 0;
            const auto keep = [&](const content::chunk_ref& ref, byte_view chunk) {
                out.chunks.push_back({ref.hash, shared_bytes::copy_of(chunk)});
            };
            while (bytes < most && !w->source->done()) {
                const byte_buffer more = w->source->next(most);
                bytes += more.size();
                w->cut.feed_unhashed(more, keep);
            }
            out.last = w->source->done();
            if (out.last) (void)w->cut.finish(keep);
            return out;
        };
        offload(rt_, lane::reads, std::move(job), alive_.guard([this](piece p) {
            for (const auto& chunk : p.chunks)
                refs_.push_back({chunk.hash, static_cast<std::uint32_t>(chunk.bytes.size())});
            exchange_.store_for_snapshot(std::move(p.chunks), alive_.guard([this, last = p.last] {
                if (!last) return write_on();
                write_manifest();
            }));
        }));
    }

    void write_manifest() {
        auto built = content::build_manifest(refs_, cuts_.listed_max);
        if (!built) return end_writing(std::nullopt);
        std::vector<content::named_chunk> lists;
        for (auto& list : built->pieces) {
            refs_.push_back(list.ref);
            lists.push_back({list.ref.hash, shared_bytes(std::move(list.bytes))});
        }
        const shared_bytes manifest(content::encode(built->what));
        const content_hash name = sha256(manifest.view());
        refs_.push_back({name, static_cast<std::uint32_t>(manifest.size())});
        lists.push_back({name, manifest});
        exchange_.store_for_snapshot(std::move(lists), alive_.guard([this, manifest] { end_writing(manifest); }));
    }

    void end_writing(std::optional<shared_bytes> manifest) {
        writing_.reset();
        refs_.clear();
        std::exchange(written_, {})(std::move(manifest));
    }

    Runtime& rt_;
    Exchange& exchange_;
    content::chunking cuts_;
    std::size_t piece_bytes_;
    std::shared_ptr<writing> writing_;
    std::vector<content::chunk_ref> refs_;  ///< the chunks that the running write() has produced so far
    unique_function<void(std::optional<shared_bytes>)> written_;
    lifetime alive_;
};

}  // namespace lockstep
