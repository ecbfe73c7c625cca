// Supports files with holes: long runs of zeros that take no space on the disk. Files that a node builds have holes
// wherever their content allows.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/checksum.hpp>
#include <lockstep/concepts/file_system.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <utility>

namespace lockstep::sync {

/// File systems keep holes in blocks of this size, or of a multiple of it.
inline constexpr std::size_t hole_bytes_min = 4096;
/// A run of zeros between data becomes a hole only from this length on, since a fragmented file is slow to read.
inline constexpr std::size_t hole_between_data_min = 16384;

/// A checksum that shows whether two reads of a file were equal. Long runs of zeros cost nothing, because they are only
/// counted. Holes and written zeros give the same sum, however the file is divided into pieces.
class sparse_checksum {
public:
    void add(byte_view bytes) {
        while (!bytes.empty()) {
            if (block_.empty() && bytes.size() >= block_bytes) {
                add_block(bytes.first(block_bytes));
                bytes = bytes.subspan(block_bytes);
                continue;
            }
            const std::size_t taken = std::min(bytes.size(), block_bytes - block_.size());
            block_.insert(block_.end(), bytes.begin(), bytes.begin() + static_cast<std::ptrdiff_t>(taken));
            bytes = bytes.subspan(taken);
            if (block_.size() == block_bytes) end_block();
        }
    }
    void add_zeros(std::uint64_t count) {
        if (!block_.empty()) {
            const auto taken = std::min<std::uint64_t>(count, block_bytes - block_.size());
            block_.resize(block_.size() + static_cast<std::size_t>(taken));
            count -= taken;
            if (block_.size() == block_bytes) end_block();
        }
        zero_blocks_ += count / block_bytes;
        if (count % block_bytes != 0) block_.resize(block_.size() + static_cast<std::size_t>(count % block_bytes));
    }
    /// Returns the checksum and starts anew for another file.
    std::uint64_t finish() {
        const std::size_t last = block_.size();
        end_block();
        const std::uint64_t sum = mix(std::exchange(sum_, 0), std::exchange(zero_blocks_, 0));
        return mix(sum, last);
    }

private:
    static constexpr std::size_t block_bytes = 64 << 10;

    static std::uint64_t mix(std::uint64_t sum, std::uint64_t number) {
        std::array<std::byte, sizeof number> bytes;
        std::memcpy(bytes.data(), &number, sizeof number);
        return checksum(bytes, sum);
    }
    void add_block(byte_view block) {
        if (is_zero(block)) ++zero_blocks_;
        else sum_ = checksum(block, mix(sum_, std::exchange(zero_blocks_, 0)));
    }
    void end_block() {
        add_block(block_);
        block_.clear();
    }

    byte_buffer block_;  ///< the incomplete last block
    std::uint64_t zero_blocks_ = 0;
    std::uint64_t sum_ = 0;
};

/// Writes `bytes` to an unwritten part of a new file, and skips long runs of zeros, which become holes. Returns the
/// number of bytes actually written. If the file ends with a hole, the caller must set its size.
template <file_system FileSystem>
result<std::uint64_t> write_with_holes(FileSystem& fs, typename FileSystem::file& file, std::uint64_t offset,
                                       byte_view bytes) {
    std::uint64_t written = 0;
    std::size_t from = 0, data_end = 0;  // the range to write next
    const auto write = [&]() -> result<> {
        if (from == data_end) return {};
        written += data_end - from;
        return fs.write_at(file, offset + from, bytes.subspan(from, data_end - from));
    };
    for (std::size_t at = 0; at < bytes.size();) {
        const std::size_t block_end =
            std::min<std::size_t>(bytes.size(), at + hole_bytes_min - (offset + at) % hole_bytes_min);
        if (!is_zero(bytes.subspan(at, block_end - at))) {
            if (at - data_end >= hole_between_data_min) {
                LOCKSTEP_TRY(write());
                from = at;
            }
            data_end = block_end;
        }
        at = block_end;
    }
    if (bytes.size() - data_end < hole_bytes_min) data_end = bytes.size();
    LOCKSTEP_TRY(write());
    return written;
}

}  // namespace lockstep::sync
