// Bytes as the query of a URL writes them.
#pragma once

#include <lockstep/base/parse_number.hpp>

#include <optional>
#include <string>
#include <string_view>

namespace lockstep::detail {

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
        const auto byte = parse_number<unsigned char>(text.substr(i + 1, 2), 16);
        if (!byte) return std::nullopt;
        bytes += static_cast<char>(*byte);
        i += 2;
    }
    return bytes;
}

}  // namespace lockstep::detail
