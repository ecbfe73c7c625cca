// One step of an explored cluster, and its text form. A counterexample is a list of such steps.
#pragma once

#include <sim/explore/bounds.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sim::explore {

enum class action_kind : std::uint8_t {
    time_out,       ///< a node's election timer fires, or a leader has not heard from a quorum for too long
    lapse,          ///< a follower has not heard from its leader for too long, but its timer has not fired yet
    beat,           ///< a leader's heartbeat
    written,        ///< the pending write becomes durable
    propose,        ///< a leader receives a client's command
    read,           ///< a read barrier at any node
    deliver,        ///< a message arrives
    repeat,         ///< a message arrives, and a duplicate stays in flight
    drop,           ///< a message is lost
    crash,          ///< a crash and restart; the pending write is lost
    crash_written,  ///< a crash and restart; the pending write is durable but was never acknowledged
    change,         ///< a leader begins the change of members
    rely,           ///< a leader begins or ceases to rely on the witness
    alarm,          ///< a follower is told that its leader is gone
};

inline constexpr std::string_view action_names[] = {"timeout",       "lapse",   "beat",   "written", "propose",
                                                    "read",          "deliver", "repeat", "drop",    "crash",
                                                    "crash-written", "change",  "rely",   "alarm"};

struct action {
    action_kind kind = action_kind::time_out;
    std::uint8_t node = 0;   ///< the acting node, from 1; for a message, its receiver
    std::uint8_t from = 0;   ///< for a message, its sender
    std::uint8_t place = 0;  ///< for a message, the number of older messages on its link
    friend bool operator==(const action&, const action&) = default;
};

inline bool is_about_message(action_kind k) {
    return k == action_kind::deliver || k == action_kind::repeat || k == action_kind::drop;
}

/// For example "timeout:1", "deliver:1>2", or "deliver:1>2#1" for a message that overtakes one other.
inline std::string text_of(const action& a) {
    std::string text(action_names[static_cast<std::size_t>(a.kind)]);
    if (!is_about_message(a.kind)) return text + ":" + std::to_string(a.node);
    text += ":" + std::to_string(a.from) + ">" + std::to_string(a.node);
    if (a.place != 0) text += "#" + std::to_string(a.place);
    return text;
}

namespace detail {
/// Takes a number of one or two digits from the front.
inline std::optional<std::uint8_t> take_number(std::string_view& text) {
    std::size_t digits = 0;
    std::uint8_t value = 0;
    for (; digits < text.size() && digits < 2 && text[digits] >= '0' && text[digits] <= '9'; ++digits)
        value = static_cast<std::uint8_t>(value * 10 + (text[digits] - '0'));
    if (digits == 0) return std::nullopt;
    text.remove_prefix(digits);
    return value;
}
inline bool take(std::string_view& text, char c) {
    if (text.empty() || text.front() != c) return false;
    text.remove_prefix(1);
    return true;
}
}  // namespace detail

inline std::optional<action> parse_action(std::string_view text) {
    const std::size_t colon = text.find(':');
    action a;
    std::size_t kind = 0;
    while (kind < std::size(action_names) && action_names[kind] != text.substr(0, colon)) ++kind;
    if (colon == std::string_view::npos || kind == std::size(action_names)) return std::nullopt;
    a.kind = static_cast<action_kind>(kind);
    text.remove_prefix(colon + 1);
    const auto first = detail::take_number(text);
    if (!first) return std::nullopt;
    a.node = *first;
    if (is_about_message(a.kind)) {
        a.from = *first;
        if (!detail::take(text, '>')) return std::nullopt;
        const auto to = detail::take_number(text);
        if (!to) return std::nullopt;
        a.node = *to;
        if (detail::take(text, '#')) {
            const auto place = detail::take_number(text);
            if (!place) return std::nullopt;
            a.place = *place;
        }
    }
    if (!text.empty()) return std::nullopt;
    return a;
}

/// Parses comma-separated steps. If a step is invalid, stores its text in `wrong` and returns nullopt.
inline std::optional<std::vector<action>> parse_actions(std::string_view text, std::string& wrong) {
    std::vector<action> steps;
    while (!text.empty()) {
        const std::size_t comma = text.find(',');
        const std::string_view one = text.substr(0, comma);
        const auto step = parse_action(one);
        if (!step) {
            wrong = std::string(one);
            return std::nullopt;
        }
        steps.push_back(*step);
        text.remove_prefix(comma == std::string_view::npos ? text.size() : comma + 1);
    }
    return steps;
}

}  // namespace lockstep::sim::explore
