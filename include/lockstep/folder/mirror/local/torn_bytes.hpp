// What a file looks like if its name or its size has survived a power failure, and its bytes have not. File systems
// write whole pages, so such a file is empty, is cut at the end of a page, or has zeros in place of pages. Pure.
#pragma once

#include <lockstep/base/bytes.hpp>

#include <algorithm>
#include <cstdint>

namespace lockstep::sync::detail {

inline constexpr std::uint64_t page_bytes = 4096;

/// Takes the bytes of a file in order.
class torn_bytes {
public:
    /// Fewer zeros are common at the end of whole files, such as programs and gzip archives.
    static constexpr std::uint64_t tail_bytes = 16;

    void add(byte_view bytes) {
        while (!bytes.empty()) {
            const byte_view part = bytes.first(std::min<std::size_t>(bytes.size(), page_bytes - size_ % page_bytes));
            const auto last = std::find_if(part.rbegin(), part.rend(), [](std::byte b) { return b != std::byte{0}; });
            if (last != part.rend()) data_ends_ = size_ + static_cast<std::uint64_t>(part.rend() - last);
            add_zeros(part.size());
            bytes = bytes.subspan(part.size());
        }
    }
    void add_zeros(std::uint64_t count) {
        size_ += count;
        has_empty_page_ = has_empty_page_ || size_ - size_ % page_bytes >= data_ends_ + page_bytes;
    }

    /// If the file has grown from `size_before`, even a few new bytes count if they are all zeros.
    bool looks_torn(std::uint64_t size_before) const {
        const std::uint64_t written = size_ > size_before ? size_ - size_before : size_;
        return size_ % page_bytes == 0 || has_empty_page_ || size_ - data_ends_ >= std::min(written, tail_bytes);
    }

private:
    std::uint64_t size_ = 0;
    std::uint64_t data_ends_ = 0;  ///< only zeros follow
    bool has_empty_page_ = false;
};

}  // namespace lockstep::sync::detail
