#pragma once

#include <lockstep/folder/tree/glob.hpp>

#include <algorithm>
#include <utility>

namespace lockstep::folder {
namespace detail {

using byte_set = std::bitset<256>;

inline void add_range(byte_set& bytes, char first, char last) {
    for (std::size_t byte = static_cast<unsigned char>(first); byte <= static_cast<unsigned char>(last); ++byte)
        bytes.set(byte);
}

/// Adds the bytes of a class such as `[:digit:]`. Returns false if the name is unknown.
inline bool add_class(byte_set& bytes, std::string_view name) {
    // Each class is a list of ranges, of two characters each. No name contains NUL.
    static constexpr std::pair<std::string_view, std::string_view> classes[] = {
        {"alnum", "09AZaz"},   {"alpha", "AZaz"},       {"blank", "\t\t  "}, {"cntrl", "\x01\x1f\x7f\x7f"},
        {"digit", "09"},       {"graph", "!~"},         {"lower", "az"},     {"print", " ~"},
        {"punct", "!/:@[`{~"}, {"space", "\t\n\r\r  "}, {"upper", "AZ"},     {"xdigit", "09AFaf"}};
    for (const auto& [known, ranges] : classes) {
        if (known != name) continue;
        for (std::size_t i = 0; i < ranges.size(); i += 2) add_range(bytes, ranges[i], ranges[i + 1]);
        return true;
    }
    return false;
}

inline bool take_prefix(std::string_view& rest, std::string_view prefix) {
    if (!rest.starts_with(prefix)) return false;
    rest.remove_prefix(prefix.size());
    return true;
}

/// Takes one character, which a backslash may precede. Returns nothing at the end of the pattern.
inline std::optional<char> take_character(std::string_view& rest) {
    take_prefix(rest, "\\");
    if (rest.empty()) return std::nullopt;
    const char c = rest.front();
    rest.remove_prefix(1);
    return c;
}

/// Takes `[:NAME:]` and returns NAME. Takes nothing if `rest` begins otherwise.
inline std::optional<std::string_view> take_class_name(std::string_view& rest) {
    const auto end = rest.starts_with("[:") ? rest.find(']') : rest.npos;
    if (end == rest.npos || end < 3 || rest[end - 1] != ':') return std::nullopt;
    const std::string_view name = rest.substr(2, end - 3);
    rest.remove_prefix(end + 1);
    return name;
}

/// Takes what follows a `[`, up to its `]`. A `]` in the first place is an ordinary character.
inline std::optional<byte_set> take_brackets(std::string_view& rest) {
    const bool is_negated = take_prefix(rest, "!") || take_prefix(rest, "^");
    byte_set bytes;
    do {
        if (const auto name = take_class_name(rest)) {
            if (!add_class(bytes, *name)) return std::nullopt;
            continue;
        }
        const auto first = take_character(rest);
        const bool is_range = !rest.starts_with("-]") && take_prefix(rest, "-");
        const auto last = is_range ? take_character(rest) : first;
        if (!first || !last) return std::nullopt;
        add_range(bytes, *first, *first);  // also if the range is backwards
        add_range(bytes, *first, *last);
    } while (!take_prefix(rest, "]"));
    return is_negated ? ~bytes : bytes;
}

/// Takes the part of a pattern that matches one byte.
inline std::optional<byte_set> take_byte_set(std::string_view& rest) {
    if (take_prefix(rest, "?")) return ~byte_set();
    if (take_prefix(rest, "[")) return take_brackets(rest);
    const auto c = take_character(rest);
    if (!c) return std::nullopt;
    return byte_set().set(static_cast<unsigned char>(*c));
}

/// Whether `parts` match all of `items`. A part with `is_star` matches any number of items, and any other part one item
/// for which `fits(part, item)`. After a mismatch, only the latest star takes one more item. Earlier stars need no
/// retry: the latest one can take whatever they could.
template <class Parts, class Items, class Fits>
bool matches_with_stars(const Parts& parts, const Items& items, Fits fits) {
    std::size_t part = 0, item = 0;
    std::size_t part_after_star = 0, item_after_star = 0;
    while (item < items.size()) {
        if (part < parts.size() && parts[part].is_star) {
            part_after_star = ++part;
            item_after_star = item;
        } else if (part < parts.size() && fits(parts[part], items[item])) {
            ++part;
            ++item;
        } else if (part_after_star != 0) {
            part = part_after_star;
            item = ++item_after_star;
        } else {
            return false;
        }
    }
    while (part < parts.size() && parts[part].is_star) ++part;
    return part == parts.size();
}

}  // namespace detail

LOCKSTEP_DECL std::optional<glob> glob::parse(std::string_view pattern) {
    glob out;
    std::vector<token> tokens;
    while (!pattern.empty()) {
        if (detail::take_prefix(pattern, "/")) {
            out.add(std::exchange(tokens, {}), /*may_match_no_name=*/true);
        } else if (detail::take_prefix(pattern, "\\/")) {
            out.add(std::exchange(tokens, {}), /*may_match_no_name=*/false);
        } else if (detail::take_prefix(pattern, "*")) {
            tokens.push_back({.is_star = true});
        } else if (const auto bytes = detail::take_byte_set(pattern)) {
            tokens.push_back({.bytes = *bytes});
        } else {
            return std::nullopt;
        }
    }
    out.add(std::move(tokens), /*may_match_no_name=*/false);
    return out;
}

/// Adds what stands between two slashes. `a/**/b` matches `a/b`, but `a/**` does not match `a`.
LOCKSTEP_DECL void glob::add(std::vector<token> tokens, bool may_match_no_name) {
    const bool spans_names = tokens.size() >= 2 && std::ranges::all_of(tokens, &token::is_star);
    const auto are_stars = [](const token& a, const token& b) { return a.is_star && b.is_star; };
    tokens.erase(std::unique(tokens.begin(), tokens.end(), are_stars), tokens.end());
    if (!spans_names || !may_match_no_name) segments_.push_back({.tokens = std::move(tokens)});
    if (spans_names) segments_.push_back({.is_star = true});
}

LOCKSTEP_DECL bool glob::matches(std::span<const std::string_view> names) const {
    const auto fits_byte = [](const token& t, char c) { return t.bytes[static_cast<unsigned char>(c)]; };
    return detail::matches_with_stars(segments_, names, [&](const segment& s, std::string_view name) {
        return detail::matches_with_stars(s.tokens, name, fits_byte);
    });
}

}  // namespace lockstep::folder
