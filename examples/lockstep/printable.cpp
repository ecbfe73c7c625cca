#include "printable.hpp"

#include "commands.hpp"
#include "journal_stream.hpp"

#include <cstdio>

namespace program {
namespace {

/// Octal escapes have a fixed length, so a digit may follow them.
std::string escaped_word(std::string_view text, std::string_view plain) {
    std::string word = "$'";
    for (const char c : text) {
        const auto digit = [c](int shift) {
            return static_cast<char>('0' + ((static_cast<unsigned char>(c) >> shift) & 7));
        };
        if (plain.contains(c)) word += c;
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

int complain(const std::string& line, int code) {
    std::fprintf(stderr, "%slockstep: %s\n", code == 0 ? "" : error_priority(), printable(line).c_str());
    return code;
}

}  // namespace program
