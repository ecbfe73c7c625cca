#include "options_file.hpp"

#include <lockstep/os/file_error.hpp>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <set>
#include <string_view>

namespace program {
namespace {

// Each function that reads or checks a setting returns an error message, or nothing.

constexpr std::string_view blanks = " \t";

/// Also removes no-break spaces at the beginning, which text from a web page may have.
std::string_view without_blanks(std::string_view text) {
    constexpr std::string_view no_break_space = "\xC2\xA0";
    while (text.starts_with(no_break_space) || text.find_first_of(blanks) == 0)
        text.remove_prefix(text.starts_with(no_break_space) ? no_break_space.size() : 1);
    return text.substr(0, text.find_last_not_of(blanks) + 1);
}

std::string lower_case(std::string text) {
    for (char& c : text) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    return text;
}

/// Removes the first line from `text`, and returns it. A line ends with LF, CRLF or CR.
std::string_view take_line(std::string_view& text) {
    const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(line.size());
    if (text.starts_with('\r')) text.remove_prefix(1);
    if (text.starts_with('\n')) text.remove_prefix(1);
    return line;
}

/// Reads a value with or without quotes, which a comment may follow.
std::string read_value(std::string_view text, std::string& value) {
    if (!text.starts_with('"') && !text.starts_with('\'')) {
        const auto comment = text.starts_with('#') ? 0 : std::min(text.find(" #"), text.find("\t#"));
        value = without_blanks(text.substr(0, comment));
        return {};
    }
    const auto closing = text.find(text.front(), 1);
    if (closing == std::string_view::npos) return "the closing quote is missing";
    value = text.substr(1, closing - 1);
    const std::string_view rest = without_blanks(text.substr(closing + 1));
    return rest.empty() || rest.starts_with('#') ? "" : "text follows the closing quote: write one option a line";
}

/// Reads "key = value", "key value" or "key". The key may have its dashes.
std::string read_setting(std::string_view line, options_file::setting& out) {
    if (line.starts_with("--")) line.remove_prefix(2);
    out.key = line.substr(0, line.find_first_of("= \t"));
    if (out.key.empty()) return "expected an option, such as listen = HOST:PORT";
    line = without_blanks(line.substr(out.key.size()));
    const bool has_equals = line.starts_with('=');
    if (auto wrong = read_value(has_equals ? without_blanks(line.substr(1)) : line, out.value); !wrong.empty())
        return wrong;
    return has_equals && out.value.empty() ? out.key + " has no value" : "";
}

/// A service has no meaningful current directory, and no shell has expanded "~".
std::string check_path(options_file::setting& one) {
    const std::size_t begin = one.key == "join" ? 1 : 0;
    const bool is_secret = one.key == "secret" || one.key == "reader-secret";
    if (!is_secret && one.key != "dir" && one.key != "state" && !(one.key == "join" && one.value.starts_with('@')))
        return {};
    const char* const home = std::getenv("HOME");
    if (home && one.value.compare(begin, 2, "~/") == 0) one.value.replace(begin, 1, home);
    if (one.value.compare(begin, 1, "/") == 0) return {};
    // The user may have written the secret itself.
    return one.key + (is_secret ? "" : " " + one.value) + ": expected a path that begins with / or ~/";
}

/// `seen` has the keys of the earlier lines.
std::string check_key(const std::string& key, const known_options& known, std::set<std::string>& seen) {
    const auto option = known.find(key);
    if (option == known.end()) return "unknown option " + key + " (see lockstep help run)";
    // In a file it would let every old backup vote.
    if (key == "state-moved") return "state-moved is for one start only: give it on the command line";
    if (option->second.repeats) return {};
    if (option->second.is_given) return key + " is on the command line, too: give it only once";
    return seen.insert(key).second ? "" : key + " is set twice";
}

std::string add_setting(options_file::setting one, bool is_flag, std::vector<options_file::setting>& settings) {
    if (is_flag) {
        const std::string word = lower_case(one.value);
        if (word == "false" || word == "no") return {};
        if (!word.empty() && word != "true" && word != "yes")
            return one.key + " " + one.value + ": expected true or false";
        one.value.clear();
    } else {
        if (one.value.empty()) return one.key + " has no value";
        if (auto wrong = check_path(one); !wrong.empty()) return wrong;
    }
    settings.push_back(std::move(one));
    return {};
}

file_refusal read_options_text(const std::string& path, std::string& text) {
    std::ifstream file(path, std::ios::binary);
    text.resize(options_file::bytes_max + 1);
    file.read(text.data(), static_cast<std::streamsize>(text.size()));
    if (!file.is_open() || file.bad()) return {lockstep::os::file_error(errno).message(), /*is_unreadable=*/true};
    text.resize(static_cast<std::size_t>(file.gcount()));
    if (text.size() > options_file::bytes_max)
        return {"a file of options has at most " + std::to_string(options_file::bytes_max) + " bytes"};
    if (text.contains('\0')) return {"the file is not UTF-8 text: save it as UTF-8, not as UTF-16"};
    constexpr std::string_view byte_order_mark = "\xEF\xBB\xBF";
    if (text.starts_with(byte_order_mark)) text.erase(0, byte_order_mark.size());
    return {};
}

}  // namespace

file_refusal options_file::read(const known_options& known) {
    std::string text;
    if (auto wrong = read_options_text(path, text); !wrong.text.empty())
        return {"--config " + path + ": " + wrong.text, wrong.is_unreadable};
    std::set<std::string> seen;
    std::string_view rest = text;
    for (std::size_t number = 1; !rest.empty(); ++number) {
        const std::string_view line = without_blanks(take_line(rest));
        if (line.empty() || line.starts_with('#')) continue;
        setting one{number, {}, {}};
        std::string wrong = read_setting(line, one);
        if (wrong.empty()) wrong = check_key(one.key, known, seen);
        if (wrong.empty()) wrong = add_setting(one, known.at(one.key).is_flag, settings);
        if (!wrong.empty()) return {path + ":" + std::to_string(number) + ": " + wrong};
    }
    return {};
}

std::string options_file::place_of(const std::string& message) const {
    for (const setting& one : settings)
        if (message.starts_with("--" + one.key + " " + one.value + ":"))
            return path + ":" + std::to_string(one.line) + ": ";
    return {};
}

}  // namespace program
