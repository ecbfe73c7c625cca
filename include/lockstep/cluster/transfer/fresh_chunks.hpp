// The last pieces that this node has cut from large files. Peers request their chunks a moment later, and get them
// without a read of the packs.
#pragma once

#include <lockstep/content/chunk.hpp>

#include <cstddef>
#include <deque>
#include <utility>
#include <vector>

namespace lockstep::detail {

class fresh_chunks {
public:
    /// The chunks of a piece share its buffer, so the limit counts pieces.
    static constexpr std::size_t pieces_max = 4;

    void add(std::vector<content::named_chunk> piece) {
        if (pieces_.size() == pieces_max) pieces_.pop_front();
        pieces_.push_back(std::move(piece));
    }
    void clear() noexcept { pieces_.clear(); }

    /// Empty if the chunk is not here.
    shared_bytes find(const content_hash& hash) const {
        for (const auto& piece : pieces_)
            for (const content::named_chunk& chunk : piece)
                if (chunk.hash == hash) return chunk.bytes;
        return {};
    }

private:
    std::deque<std::vector<content::named_chunk>> pieces_;
};

}  // namespace lockstep::detail
