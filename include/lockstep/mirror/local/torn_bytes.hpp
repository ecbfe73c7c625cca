// What a file looks like if its name or its size has survived a power failure, and its bytes have not. Blocking.
#pragma once

#include <lockstep/concepts/file_system.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>

namespace lockstep::sync::detail {

/// Fewer zeros are common at the end of whole files, such as programs and gzip archives.
inline constexpr std::size_t torn_tail_bytes = 16;

/// Whether a file of `size` bytes is empty, or ends in zeros. If it has grown from `size_before`, only new bytes count.
template <file_system FileSystem>
bool looks_torn(FileSystem& fs, typename FileSystem::file& file, std::uint64_t size, std::uint64_t size_before) {
    std::array<std::byte, torn_tail_bytes> buffer{};
    const std::uint64_t written = size > size_before ? size - size_before : size;
    const auto tail =
        std::span(buffer).first(static_cast<std::size_t>(std::min<std::uint64_t>(written, buffer.size())));
    (void)fs.read_at(file, size - tail.size(), tail);  // an unreadable end stays zero
    return std::ranges::all_of(tail, [](std::byte b) { return b == std::byte{0}; });
}

}  // namespace lockstep::sync::detail
