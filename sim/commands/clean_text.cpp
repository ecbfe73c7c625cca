#include <sim/commands/clean_text.hpp>

#include <boost/locale/encoding_utf.hpp>

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

namespace lockstep::sim::commands {
namespace {

enum class encoding { utf8, utf16_little, utf16_big };

constexpr std::string_view no_break_space = "\xc2\xa0";

/// Detects UTF-16 by its byte-order mark, or by a zero byte in the first character, which is ASCII in all our formats.
encoding encoding_of(std::string_view text) {
    if (text.size() < 2) return encoding::utf8;
    if (text.starts_with("\xff\xfe") || text[1] == '\0') return encoding::utf16_little;
    if (text.starts_with("\xfe\xff") || text[0] == '\0') return encoding::utf16_big;
    return encoding::utf8;
}

std::u16string units_of(std::string_view text, encoding from) {
    const std::size_t low = from == encoding::utf16_little ? 0 : 1;
    std::u16string units;
    units.reserve(text.size() / 2);
    for (std::size_t at = 0; at + 1 < text.size(); at += 2)
        units += static_cast<char16_t>(static_cast<unsigned char>(text[at + low]) |
                                       static_cast<unsigned char>(text[at + 1 - low]) << 8);
    return units;
}

}  // namespace

std::string clean_text(std::string& text) {
    std::string utf8;
    std::string_view rest = text;
    if (const encoding from = encoding_of(text); from != encoding::utf8) {
        try {
            utf8 = boost::locale::conv::utf_to_utf<char>(units_of(text, from), boost::locale::conv::stop);
        } catch (const boost::locale::conv::conversion_error&) {
            return "begins as UTF-16, but is not valid UTF-16";
        }
        if (text.size() % 2 != 0) return "is UTF-16 that was cut off in the middle of a character";
        rest = utf8;
    }
    if (rest.starts_with("\xef\xbb\xbf")) rest.remove_prefix(3);
    std::string clean;
    clean.reserve(rest.size());
    for (std::size_t at = 0; at < rest.size(); ++at) {
        const char c = rest[at];
        if (c == '\n' || c == '\r') {
            while (clean.ends_with(' ') || clean.ends_with('\t')) clean.pop_back();
            clean += '\n';
            if (rest.substr(at).starts_with("\r\n")) ++at;
        } else if (rest.substr(at).starts_with(no_break_space)) {
            clean += ' ';
            ++at;
        } else {
            clean += c;
        }
    }
    if (clean.find_first_not_of(" \t\n") == clean.npos) return "is empty";
    while (clean.ends_with(' ') || clean.ends_with('\t')) clean.pop_back();
    text = std::move(clean);
    return {};
}

std::string with_missing_end(std::string wrong, const std::string& text) {
    const auto lines = std::count(text.begin(), text.end(), '\n') + 1;
    if (!text.ends_with('\n') && wrong.starts_with("line " + std::to_string(lines) + ":"))
        wrong += " (no final newline: the file may be truncated)";
    return wrong;
}

}  // namespace lockstep::sim::commands
