// Turns appends to a segment into the whole, aligned blocks that a direct write needs. Pure: no file access.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/concepts/file_system.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace lockstep::storage::detail {

class wal_blocks {
public:
    static constexpr std::size_t block_bytes = direct_write_alignment;
    /// Bounds the memory for the copy.
    static constexpr std::size_t append_bytes_max = std::size_t{1} << 20;

    /// Returns the blocks that an append at `offset` touches: earlier bytes, `bytes`, and zeros. They are valid until
    /// the next call. Returns none if the earlier bytes are unknown, or the append is too large.
    /// Precondition: the append is the first, follows the previous one, or begins a block.
    byte_view append(std::uint64_t offset, byte_view bytes) {
        if (offset % block_bytes == 0) tail_.clear();
        const bool can_join = tail_.size() == offset % block_bytes && bytes.size() <= append_bytes_max;
        const byte_view blocks = can_join ? join(bytes) : byte_view();
        skip(offset, bytes);
        return blocks;
    }

    /// Like append(), for bytes that are written in another way. Copies only those of the last block.
    void skip(std::uint64_t offset, byte_view bytes) {
        const auto in_last_block = static_cast<std::size_t>((offset + bytes.size()) % block_bytes);
        if (in_last_block <= bytes.size()) {
            tail_.clear();
            bytes = bytes.last(in_last_block);
        }
        tail_.append_range(bytes);
    }

private:
    struct alignas(block_bytes) block {
        std::array<std::byte, block_bytes> bytes;
    };

    byte_view join(byte_view bytes) {
        const std::size_t count = (tail_.size() + bytes.size() + block_bytes - 1) / block_bytes;
        if (blocks_.size() < count) blocks_.resize(count);
        const auto all = std::as_writable_bytes(std::span(blocks_).first(count));
        const auto middle = std::copy(tail_.begin(), tail_.end(), all.begin());
        std::fill(std::copy(bytes.begin(), bytes.end(), middle), all.end(), std::byte{0});
        return all;
    }

    std::vector<block> blocks_;
    byte_buffer tail_;  ///< the appended bytes in the last block; those before the first append() are missing
};

}  // namespace lockstep::storage::detail
