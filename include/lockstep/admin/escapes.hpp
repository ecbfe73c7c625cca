// Shows any bytes as text, with \xNN for those that JSON or a terminal cannot take.
#pragma once

#include <lockstep/base/bytes.hpp>
#include <lockstep/base/parse_number.hpp>

#include <cstddef>
#include <string>
#include <string_view>

namespace lockstep::wording {

/// The size of the first character of `text`, which is not empty. 0 if it is not valid UTF-8.
inline std::size_t character_bytes(std::string_view text) {
    const auto lead = static_cast<unsigned char>(text.front());
    if (lead < 0x80) return 1;
    const std::size_t length = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
    if (lead < 0xc2 || lead > 0xf4 || length > text.size()) return 0;
    for (std::size_t i = 1; i < length; ++i)
        if ((static_cast<unsigned char>(text[i]) & 0xc0) != 0x80) return 0;
    const auto next = static_cast<unsigned char>(text[1]);
    const bool is_overlong = (lead == 0xe0 && next < 0xa0) || (lead == 0xf0 && next < 0x90);
    const bool is_no_character = (lead == 0xed && next >= 0xa0) || (lead == 0xf4 && next >= 0x90);
    return is_overlong || is_no_character ? 0 : length;
}

inline bool is_control(std::string_view character) {
    return character < " " || (character >= "\x7f" && character < "\xc2\xa0");
}

inline std::string escaped(std::string_view bytes, bool keeps_controls) {
    std::string text;
    while (!bytes.empty()) {
        const std::string_view character = bytes.substr(0, character_bytes(bytes));
        const bool is_kept = !character.empty() && (keeps_controls || !is_control(character));
        if (is_kept) text += character;
        else text += "\\x" + lockstep::detail::hex_text(as_bytes(bytes.substr(0, 1)));
        bytes.remove_prefix(is_kept ? character.size() : 1);
    }
    return text;
}

/// Undoes escaped(). Text that it cannot have written stays as it is: a file called "\x41" is not the file "A".
inline std::string unescaped(std::string_view text, bool keeps_controls) {
    std::string bytes;
    for (std::size_t i = 0; i < text.size();) {
        const bool may_be_escape = text.size() - i >= 4 && text.substr(i, 2) == "\\x";
        const auto byte = may_be_escape ? parse_number<unsigned char>(text.substr(i + 2, 2), 16) : std::nullopt;
        bytes += byte ? static_cast<char>(*byte) : text[i];
        i += byte ? 4 : 1;
    }
    return escaped(bytes, keeps_controls) == text ? bytes : std::string(text);
}

/// For a terminal.
inline std::string printable(std::string_view bytes) { return escaped(bytes, /*keeps_controls=*/false); }
inline std::string from_printable(std::string_view text) { return unescaped(text, /*keeps_controls=*/false); }

}  // namespace lockstep::wording
