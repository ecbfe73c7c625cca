// Integers in text: in names of files, in small stored files and in requests.
#pragma once

#include <charconv>
#include <concepts>
#include <optional>
#include <string_view>

namespace lockstep {

/// The number that the whole of `text` spells, if it fits into a `T`. As for `std::from_chars`, white space, "+" and
/// "0x" are no part of a number, and "-" is only for a signed `T`.
template <std::integral T>
std::optional<T> parse_number(std::string_view text, int base = 10) noexcept {
    T number{};
    const char* const end = text.data() + text.size();
    const auto [stop, error] = std::from_chars(text.data(), end, number, base);
    if (error != std::errc{} || stop != end) return std::nullopt;
    return number;
}

/// Like parse_number(), for a chain of conditions. Returns false, and leaves `number` as it is, if the text is refused.
template <std::integral T>
bool parse_into(std::string_view text, T& number, int base = 10) noexcept {
    const std::optional<T> parsed = parse_number<T>(text, base);
    if (parsed) number = *parsed;
    return parsed.has_value();
}

}  // namespace lockstep
