#include "printable.hpp"

#include <cstddef>

namespace program {
namespace {

bool is_continuation(char c) { return (static_cast<unsigned char>(c) & 0xc0) == 0x80; }

/// Size in bytes of the first character in `text`. 0 for control characters and invalid UTF-8.
std::size_t shown_bytes(std::string_view text) {
    const auto lead = static_cast<unsigned char>(text.front());
    if (lead < 0x80) return lead >= 0x20 && lead != 0x7f ? 1 : 0;
    const std::size_t length = lead >= 0xc2 && lead < 0xe0   ? 2
                               : lead >= 0xe0 && lead < 0xf0 ? 3
                               : lead >= 0xf0 && lead < 0xf5 ? 4
                                                             : 0;
    if (length == 0 || length > text.size()) return 0;
    for (std::size_t i = 1; i < length; ++i)
        if (!is_continuation(text[i])) return 0;
    const auto next = static_cast<unsigned char>(text[1]);
    const bool is_c1_control = lead == 0xc2 && next < 0xa0;
    const bool is_overlong = (lead == 0xe0 && next < 0xa0) || (lead == 0xf0 && next < 0x90);
    const bool is_no_character = (lead == 0xed && next >= 0xa0) || (lead == 0xf4 && next >= 0x90);
    return is_c1_control || is_overlong || is_no_character ? 0 : length;
}

int digit_of(char c) {
    if (c >= '0' && c <= '9') return c - '0';
    if (c >= 'a' && c <= 'f') return c - 'a' + 10;
    return -1;
}

}  // namespace

std::string printable(std::string_view text) {
    static constexpr char digits[] = "0123456789abcdef";
    std::string out;
    while (!text.empty()) {
        const std::size_t shown = shown_bytes(text);
        if (shown != 0) {
            out += text.substr(0, shown);
            text.remove_prefix(shown);
            continue;
        }
        const auto byte = static_cast<unsigned char>(text.front());
        out += {'\\', 'x', digits[byte >> 4], digits[byte & 15]};
        text.remove_prefix(1);
    }
    return out;
}

std::string from_printable(std::string_view text) {
    std::string out;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const bool is_escape = text.size() - i >= 4 && text[i] == '\\' && text[i + 1] == 'x' &&
                               digit_of(text[i + 2]) >= 0 && digit_of(text[i + 3]) >= 0;
        if (!is_escape) {
            out += text[i];
            continue;
        }
        out += static_cast<char>(digit_of(text[i + 2]) * 16 + digit_of(text[i + 3]));
        i += 3;
    }
    return printable(out) == text ? out : std::string(text);
}

namespace {

/// Octal escapes have a fixed length, so a digit may follow them.
std::string escaped_word(std::string_view text, std::string_view plain) {
    std::string word = "$'";
    for (const char c : text) {
        const auto digit = [c](int shift) {
            return static_cast<char>('0' + ((static_cast<unsigned char>(c) >> shift) & 7));
        };
        if (plain.find(c) != std::string_view::npos) word += c;
        else word += {'\\', digit(6), digit(3), digit(0)};
    }
    return word + "'";
}

}  // namespace

std::string shell_word(std::string_view text) {
    constexpr std::string_view plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+./:@%,";
    if (!text.empty() && text.find_first_not_of(plain) == std::string_view::npos) return std::string(text);
    if (printable(text) != text) return escaped_word(text, plain);
    std::string word = "'";
    for (const char c : text) word += c == '\'' ? std::string("'\\''") : std::string(1, c);
    return word + "'";
}

}  // namespace program
