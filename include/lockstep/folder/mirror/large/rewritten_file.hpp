// Tells whether a user has written other bytes into a large file since it was cut. A few samples decide, because the
// answer only says whether an upload is worth finishing. Blocking.
#pragma once

#include <lockstep/content/chunk.hpp>
#include <lockstep/folder/mirror/local/root.hpp>
#include <lockstep/folder/mirror/local/scan_types.hpp>
#include <lockstep/folder/mirror/local/staging.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace lockstep::sync::detail {

struct chunk_sample {
    std::uint64_t offset = 0;
    content::chunk_ref chunk;
};

/// A few of a file's chunks, at even distances.
inline std::vector<chunk_sample> samples_of(std::span<const content::chunk_ref> chunks) {
    constexpr std::size_t samples_max = 5;
    const std::size_t step = chunks.size() / samples_max + 1;
    std::vector<chunk_sample> samples;
    std::uint64_t offset = 0;
    for (std::size_t i = 0; i < chunks.size(); offset += chunks[i++].bytes)
        if (i % step == 0) samples.push_back({offset, chunks[i]});
    return samples;
}

/// Whether most samples have changed since the file had the stat result `cut`. That is not so after `touch`, an append
/// or a small edit, whose next version needs the same chunks. False if the file cannot be read.
template <file_system FileSystem>
bool is_rewritten(FileSystem& fs, const root_location& where, const std::string& path, const file_status& cut,
                  std::span<const chunk_sample> samples) {
    if (samples.empty()) return false;
    auto root = open_root(fs, where);
    if (!root) return false;
    const split_path at(path);
    auto parent = fs.open_directory_at(root->root, at.parent);
    if (!parent) return false;
    if (const auto now = fs.status_at(*parent, at.name); !now || same_state(*now, cut)) return false;
    auto file = fs.open_file(*parent, at.name, open_mode::read, 0);
    if (!file) return false;
    const auto changed = std::ranges::count_if(samples, [&](const chunk_sample& sample) {
        byte_buffer bytes(sample.chunk.bytes);
        return fs.read_at(*file, sample.offset, std::span<std::byte>(bytes)) &&
               sha256(byte_view(bytes)) != sample.chunk.hash;
    });
    return 2 * static_cast<std::size_t>(changed) > samples.size();
}

}  // namespace lockstep::sync::detail
