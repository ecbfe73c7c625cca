// The query of a request whose values are bytes, such as "path=a%20b&at=17". API: docs/http_api.md.
#pragma once

#include <lockstep/folder/tree/tree_path.hpp>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace lockstep::detail {

/// Accepts only decimal digits.
inline std::optional<std::uint64_t> parse_number(std::string_view text) {
    std::uint64_t number = 0;
    const char* const end = text.data() + text.size();
    const auto parsed = std::from_chars(text.data(), end, number);
    if (parsed.ec != std::errc{} || parsed.ptr != end) return std::nullopt;
    return number;
}

inline std::string percent_encoded(std::string_view bytes) {
    static constexpr char digits[] = "0123456789ABCDEF";
    std::string text;
    for (const char c : bytes) {
        const auto byte = static_cast<unsigned char>(c);
        const bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '-' && c <= ':') || c == '_';
        if (is_plain) text += c;
        else text += {'%', digits[byte >> 4], digits[byte & 15]};
    }
    return text;
}

/// "+" is a space, as browsers write it.
inline std::optional<std::string> percent_decoded(std::string_view text) {
    std::string bytes;
    for (std::size_t i = 0; i < text.size(); ++i) {
        if (text[i] != '%') {
            bytes += text[i] == '+' ? ' ' : text[i];
            continue;
        }
        if (text.size() - i < 3) return std::nullopt;
        const char* const digits = text.data() + i + 1;
        unsigned char byte = 0;
        if (std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) return std::nullopt;
        bytes += static_cast<char>(byte);
        i += 2;
    }
    return bytes;
}

/// A parameter with an empty value counts as left out.
class query {
public:
    /// Returns what is wrong with the text, or nothing. A parameter named "path" is checked as a path of the tree.
    std::string read(std::string_view text, std::span<const std::string_view> allowed) {
        while (!text.empty()) {
            const std::string_view parameter = text.substr(0, text.find('&'));
            text.remove_prefix(std::min(parameter.size() + 1, text.size()));
            if (parameter.empty()) continue;
            const std::string name(parameter.substr(0, parameter.find('=')));
            if (std::ranges::find(allowed, name) == allowed.end()) return "this request has no parameter " + name;
            auto value = percent_decoded(parameter.substr(std::min(name.size() + 1, parameter.size())));
            if (!value) return name + " has a % without two hexadecimal digits";
            if (!values_.emplace(name, std::move(*value)).second) return name + " is given twice";
        }
        if (folder::is_tree_path(path())) return {};
        return R"(path must be relative to the replicated directory, outside .lockstep, and without "." and "..")";
    }

    std::string text(std::string_view name) const {
        const auto found = values_.find(name);
        return found == values_.end() ? std::string() : found->second;
    }
    /// Empty for the whole directory.
    std::string path() const {
        std::string given = text("path");
        if (given.size() > 1 && given.ends_with('/')) given.pop_back();
        return given;
    }
    /// Returns nothing if the value is not a number.
    std::optional<std::uint64_t> number(std::string_view name, std::uint64_t if_left_out) const {
        const std::string given = text(name);
        return given.empty() ? if_left_out : parse_number(given);
    }

private:
    std::map<std::string, std::string, std::less<>> values_;
};

}  // namespace lockstep::detail
