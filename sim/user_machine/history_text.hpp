// The words in which a report names the steps of a history.
#pragma once

#include <sim/user_machine/machine_copy.hpp>
#include <sim/user_machine/machine_history.hpp>

#include <algorithm>
#include <chrono>
#include <string>

namespace lockstep::sim::detail {

inline std::string time_text(cluster_time time) {
    return "at " + std::to_string(time.time_since_epoch() / std::chrono::milliseconds(1)) + " ms";
}

inline std::string answer_text(const machine_subject& subject, const shared_bytes& answer, std::uint32_t version) {
    std::string text = "bytes that serialize() cannot read";
    run_guarded([&] { text = subject.answer_text(answer, version); });
    return text;
}

/// For use within a sentence: `command 2 put{"a"} at 30 ms`.
inline std::string step_name(const machine_subject& subject, const history_step& step) {
    const std::string time = subject.kind.has_time ? " " + time_text(step.at.now) : "";
    if (step.is_timer) return "on_time()" + time;
    const std::string fields = step.command.text();
    const bool has_braces = fields.contains('{');
    return "command " + std::to_string(step.commands) + " " + (has_braces ? fields : "{" + fields + "}") + time;
}

/// A line of a list, with all that the machine gets, and the answer of the reference.
inline std::string step_line(const machine_subject& subject, const history_step& step) {
    std::string line = step.is_timer ? "   on_time()" : std::to_string(step.commands) + ". " + step.command.text();
    if (step.is_answered) line += " -> " + answer_text(subject, step.answer, subject.kind.version);
    const std::string index = "index " + std::to_string(step.at.index.value);
    if (subject.kind.has_time) return line + "  (" + index + ", " + time_text(step.at.now) + ")";
    return subject.takes_index ? line + "  (" + index + ")" : line;
}

inline std::string past_of(const machine_history& history, const machine_copy& copy) {
    const std::string command = "command " + std::to_string(history.commands_before(copy.loaded_after.value_or(0)));
    const std::string reference = ". The reference machine gets the same commands, and ";
    if (copy.origin)
        return std::string("It has opened its directory ") + copy.origin->when + ", at the bookmark of " + command +
               reference + "is never closed";
    return (copy.loaded_after ? "It has loaded a snapshot of the state after " + command
                              : "It has not loaded a snapshot") +
           reference + "never loads one";
}

/// Lists the steps before position `end`.
inline std::string last_steps(const machine_subject& subject, const machine_history& history, std::size_t end) {
    constexpr std::size_t shown_max = 8;
    std::string text = end == 0 ? "There was no command." : "The last commands:";
    for (std::size_t at = end - std::min(end, shown_max); at < end; ++at)
        text += "\n  " + step_line(subject, history[at]);
    return text;
}

}  // namespace lockstep::sim::detail
