// A line `step` of a scenario: a command for the user's machine, a time or a snapshot. See docs/scenarios.md.
#pragma once

#include <lockstep/base/parse_number.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace lockstep::sim::detail {

enum class script_verb : std::uint8_t {
    apply,
    time,       ///< on_time() runs, if a timer is due
    load,       ///< a new machine loads a snapshot of the copy, and replaces it
    load_old,   ///< the same with a snapshot of the older version
    begin_old,  ///< the copy is a machine of the older version until its first load
};
inline constexpr std::array<std::string_view, 5> script_verb_names = {"apply", "time", "load", "load-old", "begin-old"};

struct script_line {
    script_verb verb = script_verb::apply;
    std::uint64_t index = 0, nanoseconds = 0;
    std::uint32_t version = 0;
    std::string bytes{};    ///< of the command
    std::string comment{};  ///< the parser drops it

    bool has_time() const noexcept { return verb == script_verb::apply || verb == script_verb::time; }

    std::string text() const {
        constexpr std::string_view digits = "0123456789abcdef";
        std::string line = "step " + std::string(script_verb_names[static_cast<std::size_t>(verb)]);
        if (has_time()) line += " " + std::to_string(index) + " " + std::to_string(nanoseconds);
        if (verb != script_verb::apply) return line;
        line += " " + std::to_string(version) + " x";
        for (const char c : bytes) {
            const auto byte = static_cast<unsigned char>(c);
            line += {digits[byte / 16U], digits[byte % 16U]};
        }
        return comment.empty() ? line : line + "  # " + comment;
    }
};

/// `words` are those after "step".
inline std::optional<script_line> parse_script_line(std::span<const std::string_view> words) {
    constexpr std::uint64_t index_and_time_max = std::uint64_t{1} << 62;
    const auto verb = std::ranges::find(script_verb_names, words.empty() ? std::string_view() : words[0]);
    if (verb == script_verb_names.end()) return std::nullopt;
    script_line line{static_cast<script_verb>(verb - script_verb_names.begin())};
    if (words.size() != (line.verb == script_verb::apply ? 5U : line.has_time() ? 3U : 1U)) return std::nullopt;
    if (line.has_time() && !(parse_into(words[1], line.index) && parse_into(words[2], line.nanoseconds)))
        return std::nullopt;
    if (std::max(line.index, line.nanoseconds) > index_and_time_max) return std::nullopt;
    if (line.verb != script_verb::apply) return line;

    const std::string_view hex = words[4];
    if (!parse_into(words[3], line.version) || !hex.starts_with('x') || hex.size() % 2 == 0) return std::nullopt;
    for (std::size_t at = 1; at < hex.size(); at += 2) {
        unsigned char byte = 0;
        if (!parse_into(hex.substr(at, 2), byte, 16)) return std::nullopt;
        line.bytes += static_cast<char>(byte);
    }
    return line;
}

}  // namespace lockstep::sim::detail
