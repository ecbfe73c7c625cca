// Makes many short-lived shared_bytes with few allocations.
#pragma once

#include <lockstep/base/bytes.hpp>

#include <cstddef>
#include <span>

namespace lockstep {

/// Small values share a block, which lives as long as any of them. So do not use it for values that are kept.
class byte_arena {
public:
    explicit byte_arena(std::size_t block_bytes) noexcept : block_bytes_(block_bytes) {}
    byte_arena(byte_arena&& other) noexcept : block_bytes_(other.block_bytes_) {}
    /// Like the constructor, it leaves the other arena's block where it is.
    byte_arena& operator=(byte_arena&&) noexcept { return *this; }

    /// `head`, followed by `rest`.
    shared_bytes copy_of(byte_view head, byte_view rest = {}) {
        const std::size_t size = head.size() + rest.size();
        if (size > block_bytes_ / 4) return shared_bytes::joined(head, rest);
        if (size > room_.size()) room_ = block_.allocate(block_bytes_);
        const std::size_t offset = block_.size() - room_.size();
        room_ = shared_bytes::fill(shared_bytes::fill(room_, head), rest);
        return block_.slice(offset, size);
    }

private:
    std::size_t block_bytes_;
    shared_bytes block_;
    std::span<std::byte> room_;  ///< the end of the block, which no value covers yet
};

}  // namespace lockstep
