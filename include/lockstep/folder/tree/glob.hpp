// A pattern for paths, in the syntax of gitignore: `*`, `?`, `[…]`, `**` and `\`. It matches bytes, whatever the locale.
#pragma once

#include <lockstep/base/config.hpp>

#include <bitset>
#include <cstddef>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace lockstep::folder {

class glob {
public:
    /// Returns nothing for a pattern that can match no path: one with an open bracket, an unknown class, or a
    /// backslash at its end.
    LOCKSTEP_DECL static std::optional<glob> parse(std::string_view pattern);

    /// Whether the pattern matches the whole path, given as its names.
    /// Complexity: at most the product of the lengths of pattern and path.
    LOCKSTEP_DECL bool matches(std::span<const std::string_view> names) const;

private:
    /// Matches one byte of a set, or any number of bytes.
    struct token {
        bool is_star = false;
        std::bitset<256> bytes{};
    };
    /// Matches one name, or any number of names.
    struct segment {
        bool is_star = false;
        std::vector<token> tokens{};
    };

    LOCKSTEP_DECL void add(std::vector<token> tokens, bool may_match_no_name);

    std::vector<segment> segments_;
};

}  // namespace lockstep::folder

#ifndef LOCKSTEP_SEPARATE_COMPILATION
#include <lockstep/folder/tree/impl/glob.ipp>
#endif
