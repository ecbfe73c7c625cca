// Keeps the chunks that peers have sent ahead from garbage collection. No manifest lists them yet, and a large file makes
// the store grow so much that a collection is due while it arrives. Does no I/O; the caller passes in the time.
#pragma once

#include <lockstep/base/ids.hpp>
#include <lockstep/base/time.hpp>
#include <lockstep/content/chunk.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace lockstep {

/// A query names the path of its file only once the log format is raised. A content of that path counts as theirs if it
/// is large enough. After a wrong guess, chunks are fetched twice, or kept a little longer.
class chunks_ahead {
public:
    static constexpr std::size_t chunks_max = 1 << 18;  ///< for each peer; about 16 GiB
    static constexpr std::size_t files_max = 1024;
    static constexpr duration kept_for = std::chrono::seconds(60);

    /// Returns false if there are too many. The chunks should then not be fetched yet.
    bool add(node_id peer, std::span<const content::chunk_ref> chunks, time_point now, const std::string& path = {}) {
        forget_old(now);
        std::size_t count = chunks.size();
        for (const auto& [key, other] : files_) count += key.first == peer ? other.chunks.size() : 0;
        if (count > chunks_max || files_.size() >= files_max) return false;
        of_file& kept = files_[{peer, path}];
        kept.until = now + kept_for;
        for (const content::chunk_ref& chunk : chunks) {
            kept.chunks.push_back(chunk.hash);
            kept.bytes += chunk.bytes;
        }
        return true;
    }
    /// Call when the peer asks for a whole content of this size.
    void asked(node_id peer, std::uint64_t bytes, time_point now, const std::string& path = {}) {
        const auto at = files_.find({peer, path});
        if (at != files_.end() && at->second.bytes <= bytes) at->second.until = now + kept_for;
    }
    /// Call when that content is here. Its manifest keeps its chunks from then on.
    void arrived(node_id peer, std::uint64_t bytes, const std::string& path = {}) {
        const auto at = files_.find({peer, path});
        if (at != files_.end() && at->second.bytes <= bytes) files_.erase(at);
    }
    void clear() noexcept { files_.clear(); }

    void add_roots(std::vector<content_hash>& chunks, time_point now) {
        forget_old(now);
        for (const auto& [key, kept] : files_) chunks.append_range(kept.chunks);
    }

private:
    struct of_file {
        std::vector<content_hash> chunks;
        std::uint64_t bytes = 0;
        time_point until{};
    };

    void forget_old(time_point now) {
        std::erase_if(files_, [now](const auto& file) { return file.second.until <= now; });
    }

    std::map<std::pair<node_id, std::string>, of_file> files_;
};

}  // namespace lockstep
