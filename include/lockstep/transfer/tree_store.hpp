// Stores the committed tree as chunks, like any content, and reads it back. Similar trees share most of their chunks,
// so a later snapshot costs only its difference, on the disk and on the network.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/codec/tree_snapshot.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/content/cutter.hpp>
#include <lockstep/content/manifest.hpp>
#include <lockstep/raft/configuration.hpp>

#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace lockstep {

/// The committed tree as of log position `at`.
struct tree_snapshot {
    log_position at;
    shared_bytes manifest;  ///< lists the chunks of the encoded tree
    folder::tree tree;
    std::optional<raft::configuration_at> configuration{};  ///< in force at `at`; empty if that is the founding one
};

/// `Exchange` is a content_exchange. Runs on the event loop of `rt`; background jobs encode and decode piece by piece.
template <runtime Runtime, class Exchange>
class tree_store {
public:
    tree_store(Runtime& rt, Exchange& exchange, content::chunking cuts, std::size_t piece_bytes)
        : rt_(rt), exchange_(exchange), cuts_(cuts), piece_bytes_(piece_bytes) {}
    tree_store(const tree_store&) = delete;
    tree_store& operator=(const tree_store&) = delete;

    /// Makes a tree durable as chunks. `done` gets its manifest, or nothing if the tree has too many chunks.
    /// Precondition: no tree is being written.
    void write(folder::tree tree, unique_function<void(std::optional<shared_bytes>)> done) {
        LOCKSTEP_ASSERT(!writing_);
        writing_ = std::make_shared<writing>(std::move(tree), cuts_);
        written_ = std::move(done);
        write_on();
    }
    /// Adds the chunks of the snapshot that is being written, so that garbage collection keeps them.
    void add_roots(std::vector<content_hash>& chunks) const {
        for (const auto& ref : refs_) chunks.push_back(ref.hash);
    }

    /// Reads a tree from the local store. Errors: corrupt (unreadable chunks or invalid encoding), newer_format.
    void read(const shared_bytes& manifest, unique_function<void(result<folder::tree>)> done) {
        exchange_.list_chunks(sha256(manifest.view()),
                              alive_.guard([this, done = std::move(done)](auto chunks) mutable {
                                  if (!chunks) return done(make_error_code(errc::corrupt));
                                  auto r = std::make_shared<reading>();
                                  r->chunks = std::move(*chunks);
                                  r->done = std::move(done);
                                  read_on(std::move(r));
                              }));
    }

private:
    struct writing {  // while a background job runs, only that job may access this state
        writing(folder::tree tree, content::chunking cuts) : encoder(std::move(tree)), cut(cuts) {}
        tree_encoder encoder;
        content::cutter cut;
    };
    struct piece {
        std::vector<content::named_chunk> chunks;
        bool last = false;
    };
    struct reading {
        std::vector<content::chunk_ref> chunks;
        std::size_t next = 0;
        tree_decoder decoder;  // while a background job runs, only that job may access the decoder
        unique_function<void(result<folder::tree>)> done;
    };

    // --- writing ---

    void write_on() {
        auto job = [w = writing_, most = piece_bytes_] {
            piece out;
            std::size_t bytes = 0;
            const auto keep = [&](const content::chunk_ref& ref, byte_view chunk) {
                out.chunks.push_back({ref.hash, shared_bytes::copy_of(chunk)});
            };
            while (bytes < most && !w->encoder.done()) {
                const byte_buffer more = w->encoder.next(most);
                bytes += more.size();
                w->cut.feed(more, keep);
            }
            out.last = w->encoder.done();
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

    // --- reading ---

    void read_on(std::shared_ptr<reading> r) {
        if (r->next == r->chunks.size()) {
            offload(
                rt_, lane::reads, [r] { return r->decoder.finish(); },
                alive_.guard([r](result<folder::tree> tree) { r->done(std::move(tree)); }));
            return;
        }
        std::vector<content_hash> some;
        for (std::size_t bytes = 0; r->next < r->chunks.size() && (some.empty() || bytes < piece_bytes_); ++r->next) {
            some.push_back(r->chunks[r->next].hash);
            bytes += r->chunks[r->next].bytes;
        }
        exchange_.read_chunks(std::move(some), alive_.guard([this, r](std::vector<std::optional<shared_bytes>> read) {
            for (const auto& chunk : read)
                if (!chunk) return r->done(make_error_code(errc::corrupt));
            auto job = [r, read = std::move(read)]() -> result<> {
                for (const auto& chunk : read) LOCKSTEP_TRY(r->decoder.feed(chunk->view()));
                return {};
            };
            offload(rt_, lane::reads, std::move(job), alive_.guard([this, r](result<> fed) {
                if (!fed) return r->done(fed.error());
                read_on(r);
            }));
        }));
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
