// Stores the committed tree as chunks, and reads it back.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/lifetime.hpp>
#include <lockstep/cluster/transfer/snapshot_writer.hpp>
#include <lockstep/concepts/runtime.hpp>
#include <lockstep/folder/codec/tree_snapshot.hpp>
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
    folder::tree tree{};
    std::optional<raft::configuration_at> configuration{};  ///< in force at `at`; empty if that is the founding one
};

/// `Exchange` is a content_exchange. Runs on the event loop of `rt`; background jobs encode and decode piece by piece.
template <runtime Runtime, class Exchange>
class tree_store {
public:
    tree_store(Runtime& rt, Exchange& exchange, content::chunking cuts, std::size_t piece_bytes)
        : rt_(rt), exchange_(exchange), piece_bytes_(piece_bytes), writer_(rt, exchange, cuts, piece_bytes) {}
    tree_store(const tree_store&) = delete;
    tree_store& operator=(const tree_store&) = delete;

    /// Makes a tree durable as chunks. `done` gets its manifest, or nothing if the tree has too many chunks.
    /// Precondition: no tree is being written.
    void write(folder::tree tree, unique_function<void(std::optional<shared_bytes>)> done) {
        writer_.write(std::make_shared<tree_encoder>(std::move(tree)), std::move(done));
    }
    /// Adds the chunks of the snapshot that is being written, so that garbage collection keeps them.
    void add_roots(std::vector<content_hash>& chunks) const { writer_.add_roots(chunks); }

    /// Reads a tree from the local store. Errors: corrupt (unreadable chunks or invalid encoding), newer_format.
    /// The tree shares all entries that `similar` has too.
    void read(const shared_bytes& manifest, unique_function<void(result<folder::tree>)> done,
              folder::tree similar = {}) {
        auto r = std::make_shared<reading>(reading{{}, 0, tree_decoder(std::move(similar)), std::move(done)});
        exchange_.list_chunks(sha256(manifest.view()), alive_.guard([this, r](auto chunks) {
            if (!chunks) return r->done(make_error_code(errc::corrupt));
            r->chunks = std::move(*chunks);
            read_on(r);
        }));
    }

private:
    struct reading {
        std::vector<content::chunk_ref> chunks;
        std::size_t next = 0;
        tree_decoder decoder;  // while a background job runs, only that job may access the decoder
        unique_function<void(result<folder::tree>)> done;
    };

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
    std::size_t piece_bytes_;
    snapshot_writer<Runtime, Exchange, tree_encoder> writer_;
    lifetime alive_;
};

}  // namespace lockstep
