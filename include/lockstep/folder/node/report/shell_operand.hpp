// Writes a path into a command that a message asks the user to run.
#pragma once

#include <string>
#include <string_view>

namespace lockstep::detail {

/// A shell reads the result as one word, and a program takes it for no option.
inline std::string shell_operand(std::string_view path) {
    constexpr std::string_view plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+./:@%,";
    std::string word = path.starts_with('-') ? "./" : "";
    for (const char c : path) word += c == '\'' ? std::string("'\\''") : std::string(1, c);
    return path.find_first_not_of(plain) == path.npos ? word : "'" + word + "'";
}

}  // namespace lockstep::detail
