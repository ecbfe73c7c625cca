#pragma once

#include <lockstep/folder/tree/ignore_rules.hpp>
#include <lockstep/folder/tree/path.hpp>

#include <algorithm>
#include <cstdint>
#include <utility>

namespace lockstep::folder {
namespace detail {

inline void append_utf8(std::string& text, std::uint32_t code) {
    static constexpr std::uint32_t leads[] = {0x00, 0xC0, 0xE0, 0xF0};
    const unsigned following = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    text += static_cast<char>(leads[following] | (code >> (6 * following)));
    for (unsigned left = following; left > 0; --left)
        text += static_cast<char>(0x80 | ((code >> (6 * (left - 1))) & 0x3F));
}

/// Appends `bytes` as UTF-8. Returns false at the first unit that is not UTF-16.
inline bool append_utf16(std::string& text, std::string_view bytes, bool is_little_endian) {
    const auto unit = [&](std::size_t at) {
        const std::uint32_t first = static_cast<unsigned char>(bytes[at]);
        const std::uint32_t second = static_cast<unsigned char>(bytes[at + 1]);
        return is_little_endian ? second << 8 | first : first << 8 | second;
    };
    for (std::size_t at = 0; at + 1 < bytes.size(); at += 2) {
        std::uint32_t code = unit(at);
        if (code >= 0xD800 && code < 0xE000) {
            at += 2;
            if (code >= 0xDC00 || at + 1 >= bytes.size() || (unit(at) & 0xFC00) != 0xDC00) return false;
            code = 0x10000 + ((code - 0xD800) << 10) + (unit(at) - 0xDC00);
        }
        append_utf8(text, code);
    }
    // A line that a shell has appended in UTF-8 reads as Chinese. Its line break, which has no zero byte, reveals it.
    const bool ends_as_utf8 = bytes.size() >= 2 && bytes.back() == '\n' && bytes[bytes.size() - 2] != '\0';
    return bytes.size() % 2 == 0 && !ends_as_utf8;
}

/// Removes the spaces at the end of a line, except one behind a backslash.
inline std::string_view without_trailing_spaces(std::string_view line) {
    std::size_t end = 0;
    for (std::size_t at = 0; at < line.size(); ++at) {
        if (line[at] == ' ') continue;
        if (line[at] == '\\') ++at;
        end = at + 1;
    }
    return line.substr(0, end);
}

}  // namespace detail

LOCKSTEP_DECL decoded_rules decode_ignore_file(std::string_view bytes) {
    std::string text;
    const auto refuse = [&](std::size_t at, const char* what) {
        const auto line = 1 + std::ranges::count(std::string_view(text).substr(0, at), '\n');
        return decoded_rules{.error = "line " + std::to_string(line) + " " + what + ". Save the file as UTF-8"};
    };
    const bool is_little_endian = bytes.starts_with("\xFF\xFE");
    if (is_little_endian || bytes.starts_with("\xFE\xFF")) {
        if (!detail::append_utf16(text, bytes.substr(2), is_little_endian))
            return refuse(text.size(), "is not UTF-16, although the file begins as UTF-16");
    } else {
        text = bytes.substr(bytes.starts_with("\xEF\xBB\xBF") ? 3 : 0);
    }
    if (const auto nul = text.find('\0'); nul != text.npos) return refuse(nul, "has a NUL byte");
    // git would read all rules of such a file as one.
    const bool has_inner_cr = text.find('\r') < text.find_last_not_of('\r');
    if (has_inner_cr && !text.contains('\n')) return {.error = "its lines end with CR. Save it with LF or CRLF"};
    return {.text = std::move(text)};
}

LOCKSTEP_DECL ignore_rules::ignore_rules(std::string text) : text_(std::move(text)) {
    std::string_view rest = text_;
    for (std::size_t number = 1; !rest.empty(); ++number) {
        std::string_view line = rest.substr(0, rest.find('\n'));
        rest.remove_prefix(std::min(rest.size(), line.size() + 1));
        if (line.ends_with('\r')) line.remove_suffix(1);
        if (!line.starts_with('#')) add(detail::without_trailing_spaces(line), number);
    }
}

LOCKSTEP_DECL void ignore_rules::add(std::string_view line, std::size_t number) {
    std::string_view pattern = line;
    const bool is_negated = pattern.starts_with('!');
    if (is_negated) pattern.remove_prefix(1);
    const bool is_for_directories = pattern.ends_with('/');
    if (is_for_directories) pattern.remove_suffix(1);
    const bool is_anchored = pattern.contains('/');
    if (pattern.starts_with('/')) pattern.remove_prefix(1);
    if (pattern.empty()) return;
    if (auto parsed = glob::parse(pattern))
        rules_.push_back(
            {{number, std::string(line)}, std::move(*parsed), is_negated, is_for_directories, is_anchored});
}

LOCKSTEP_DECL const ignore_rule* ignore_rules::find(std::string_view path, bool is_directory) const {
    if (path == ignore_file_name) return nullptr;
    std::vector<std::string_view> names;
    while (!path.empty()) {
        const auto [name, rest] = split_first(path);
        names.push_back(name);
        path = rest;
        const rule* const match = last_match(names, is_directory || !path.empty());
        if (match && !match->is_negated) return &match->source;
    }
    return nullptr;
}

LOCKSTEP_DECL const ignore_rules::rule* ignore_rules::last_match(std::span<const std::string_view> names,
                                                                 bool is_directory) const {
    const auto at = std::find_if(rules_.rbegin(), rules_.rend(), [&](const rule& r) {
        return (is_directory || !r.is_for_directories) && r.pattern.matches(r.is_anchored ? names : names.last(1));
    });
    return at == rules_.rend() ? nullptr : &*at;
}

}  // namespace lockstep::folder
