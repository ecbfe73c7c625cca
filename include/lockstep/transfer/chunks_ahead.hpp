// Keeps the chunks that peers have sent ahead from garbage collection. No manifest lists them yet, and a large file makes
// the store grow so much that a collection is due while it arrives. Does no I/O; the caller passes in the time.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/thin_map.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/content/chunk.hpp>

#include <chrono>
#include <cstdint>
#include <span>
#include <vector>

namespace lockstep {

/// A query does not say which content its chunks belong to. So a content counts as theirs if it is large enough. After
/// a wrong guess, chunks are fetched twice, or kept a little longer.
class chunks_ahead {
public:
    static constexpr std::size_t chunks_max = 1 << 18;  ///< for each peer; about 16 GiB
    static constexpr duration kept_for = std::chrono::seconds(60);

    /// Returns false if there are too many. The chunks should then not be fetched yet.
    bool add(node_id peer, std::span<const content::chunk_ref> chunks, time_point now) {
        forget_old(now);
        of_peer& kept = peers_[peer];
        if (kept.chunks.size() + chunks.size() > chunks_max) return false;
        kept.until = now + kept_for;
        for (const content::chunk_ref& chunk : chunks) {
            kept.chunks.push_back(chunk.hash);
            kept.bytes += chunk.bytes;
        }
        return true;
    }
    /// Call when the peer asks for a whole content of this size.
    void asked(node_id peer, std::uint64_t bytes, time_point now) {
        const auto at = peers_.find(peer);
        if (at != peers_.end() && at->second.bytes <= bytes) at->second.until = now + kept_for;
    }
    /// Call when that content is here. Its manifest keeps its chunks from then on.
    void arrived(node_id peer, std::uint64_t bytes) {
        const auto at = peers_.find(peer);
        if (at != peers_.end() && at->second.bytes <= bytes) peers_.erase(at);
    }
    void clear() noexcept { peers_.clear(); }

    void add_roots(std::vector<content_hash>& chunks, time_point now) {
        forget_old(now);
        for (const auto& [peer, kept] : peers_) chunks.insert(chunks.end(), kept.chunks.begin(), kept.chunks.end());
    }

private:
    struct of_peer {
        std::vector<content_hash> chunks;
        std::uint64_t bytes = 0;
        time_point until{};
    };

    void forget_old(time_point now) {
        thin::erase_if(peers_, [now](const auto& peer) { return peer.second.until <= now; });
    }

    thin::map<node_id, of_peer> peers_;
};

}  // namespace lockstep
