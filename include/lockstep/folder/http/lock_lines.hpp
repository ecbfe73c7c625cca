// The lines in which a node tells the events of a lock, after POST /lock. API: docs/http_api.md.
#pragma once

#include <lockstep/admin/escapes.hpp>
#include <lockstep/admin/url_text.hpp>
#include <lockstep/base/parse_number.hpp>
#include <lockstep/folder/http/query.hpp>
#include <lockstep/folder/node/locks/lock_service.hpp>

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace lockstep::detail {

/// In the order of lock_event::what.
inline constexpr std::array<std::string_view, 7> lock_words{"granted", "renewed", "released", "spoiled",
                                                            "lost",    "failed",  "barred"};
inline constexpr std::size_t lock_text_bytes_max = 8192;

/// A client that sends this header gets the line `edited PATH...` or `unedited` ahead of `released`.
inline constexpr std::string_view edits_header = "Lockstep-Edits";

/// Without the newline.
inline std::string edits_line(const std::set<std::string>& edited) {
    std::string line = edited.empty() ? "unedited" : "edited";
    for (const std::string& path : edited) line += " /" + percent_encoded(path);
    return line;
}

/// Without the newline.
inline std::string lock_line(const lock_event& event) {
    const std::string word(lock_words.at(static_cast<std::size_t>(event.kind)));
    if (event.kind == lock_event::what::granted) return word + " " + std::to_string(event.fence);
    return event.text.empty() ? word : word + " " + wording::printable(event.text).substr(0, lock_text_bytes_max);
}

/// Returns nothing for a line that is no event. The event has no `error`.
inline std::optional<lock_event> read_lock_line(std::string_view line) {
    const std::string_view word = line.substr(0, line.find(' '));
    const auto found = std::ranges::find(lock_words, word);
    if (found == lock_words.end()) return std::nullopt;
    lock_event event{static_cast<lock_event::what>(found - lock_words.begin())};
    const std::string_view rest = line.substr(std::min(word.size() + 1, line.size()));
    if (event.kind != lock_event::what::granted) event.text = rest;
    else if (const auto fence = parse_number<std::uint64_t>(rest)) event.fence = *fence;
    else return std::nullopt;
    return event;
}

}  // namespace lockstep::detail
