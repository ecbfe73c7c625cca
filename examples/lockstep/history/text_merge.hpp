// Merges two edits of a text with the program diff3.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace program {

/// A merge holds all versions in memory.
constexpr std::uint64_t merged_bytes_max = 64 << 20;

/// As for git and diff, a text has no NUL byte.
inline bool is_text(std::string_view bytes) { return !bytes.contains('\0'); }
/// Whether a merge might take the file, judging by its size and its first bytes.
bool looks_like_text(const std::string& file);

struct text_merge {
    std::string text{};
    std::string problem{};  ///< why there is no merged text; or empty
};

text_merge merge_texts(std::string_view ours, std::string_view base, std::string_view theirs);

}  // namespace program
