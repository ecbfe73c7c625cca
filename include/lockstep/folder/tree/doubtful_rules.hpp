// Finds the lines of a `.lockstepignore` that probably do not match what their author meant. They keep the meaning that
// git gives them. Pure.
#pragma once

#include <lockstep/folder/tree/ignore_rules.hpp>

#include <algorithm>
#include <bit>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::folder {
namespace detail {

inline std::string_view doubt_of_encoding(std::string_view line) {
    const auto leading_ones = [](char c) {
        return static_cast<std::size_t>(std::countl_one(static_cast<unsigned char>(c)));
    };
    while (!line.empty()) {
        const std::size_t length = leading_ones(line.front());
        const std::string_view letter = line.substr(0, std::max<std::size_t>(length, 1));
        const bool is_whole = std::ranges::all_of(letter.substr(1), [&](char c) { return leading_ones(c) == 1; });
        if (length == 1 || length > letter.size() || !is_whole) return "it is not UTF-8";
        if (letter == "\xEF\xBB\xBF") return "it has a byte order mark, which counts as a part of the name";
        if (letter >= "\xCC\x80" && letter <= "\xCD\xAF")
            return "its accents are separate characters (NFD), unlike in most names";
        line.remove_prefix(letter.size());
    }
    return {};
}

/// Whether a backslash within the pattern stands before a character that needs none.
inline bool has_needless_backslash(std::string_view pattern) {
    constexpr std::string_view special = "\\*?[]#!^- ";
    for (auto at = pattern.find('\\'); at != pattern.npos; at = pattern.find('\\', at + 2))
        if (at + 1 == pattern.size() || !special.contains(pattern[at + 1])) return true;
    return false;
}

/// The lines of a `.stignore` that mean something else to git.
inline std::string_view doubt_of_syncthing_syntax(std::string_view line) {
    if (line.starts_with("(?d)")) return "(?d) is Syncthing's syntax, and counts as a part of the name. Leave it out";
    if (line.starts_with("(?i)"))
        return "(?i) is Syncthing's syntax, and counts as a part of the name. Write *.[Jj][Pp][Gg] for (?i)*.jpg";
    if (line.starts_with("//")) return "a comment begins with #, and not with // as in Syncthing";
    if (line.find('}', line.find(',', line.find('{'))) != line.npos)
        return "{a,b} is Syncthing's syntax, and counts as a part of the name. Give each choice a line of its own";
    return {};
}

inline std::string_view doubt_of_pattern(std::string_view line) {
    if (line.starts_with('!')) line.remove_prefix(1);
    if (const std::string_view doubt = doubt_of_syncthing_syntax(line); !doubt.empty()) return doubt;
    const std::string_view pattern = line.substr(0, line.find_last_not_of(' ') + 1);
    for (const std::string_view blank : {" ", "\t", "\xC2\xA0"})
        if (pattern.starts_with(blank) || pattern.ends_with(blank))
            return "a blank at its beginning or end counts as a part of the name";
    if (pattern.contains(" #") || pattern.contains("\t#")) return "a comment needs a line of its own";
    if (pattern.starts_with("./") || pattern.starts_with("../") || pattern.starts_with("~/"))
        return "a path from the top of the directory begins with / alone";
    if (pattern.find_first_of("\"'") == 0) return "quotes count as a part of the name";
    if (has_needless_backslash(line)) return "directories are separated by /, and not by a backslash";
    if (ignore_rules(std::string(line)).empty()) return "it is no valid pattern, such as one with an unclosed [";
    return doubt_of_encoding(pattern);
}

inline std::string_view doubt_of_line(std::string_view line) {
    if (line.starts_with("#include "))
        return "#include is Syncthing's syntax, and counts as a comment. Copy the rules of that file into this one";
    const auto first = line.find_first_not_of(" \t");
    return first == line.npos || line[first] == '#' ? std::string_view() : doubt_of_pattern(line);
}

}  // namespace detail

inline constexpr std::size_t doubtful_rules_max = 20;

/// A warning for each doubtful line of the text, up to `doubtful_rules_max`.
inline std::vector<std::string> doubtful_rules(std::string_view text) {
    std::vector<std::string> warnings;
    for (std::size_t number = 1; !text.empty() && warnings.size() < doubtful_rules_max; ++number) {
        std::string_view line = text.substr(0, text.find('\n'));
        text.remove_prefix(std::min(text.size(), line.size() + 1));
        if (line.ends_with('\r')) line.remove_suffix(1);
        if (const std::string_view doubt = detail::doubt_of_line(line); !doubt.empty())
            warnings.push_back(std::string(ignore_file_name) + ": line " + std::to_string(number) + ", `" +
                               std::string(line.substr(0, 100)) + "`, may match nothing: " + std::string(doubt));
    }
    return warnings;
}

}  // namespace lockstep::folder
