// Formats scenarios as text, and formats and parses durations. scenario_parser.ipp parses scenarios.
#pragma once

#include <sim/core/scenario.hpp>

#include <lockstep/base/parse_number.hpp>

#include <algorithm>
#include <charconv>
#include <concepts>

namespace lockstep::sim {
namespace detail {

inline constexpr std::uint64_t scenario_version = 1;

struct time_unit {
    std::string_view name;
    std::int64_t ns;
};
inline constexpr time_unit time_units[] = {
    {"ns", 1}, {"us", 1'000}, {"ms", 1'000'000}, {"s", 1'000'000'000}, {"m", 60'000'000'000}, {"h", 3'600'000'000'000}};

std::string to_text(std::unsigned_integral auto v) { return std::to_string(v); }
inline std::string to_text(bool v) { return v ? "yes" : "no"; }
inline std::string to_text(duration v) { return sim::to_text(v); }

inline constexpr std::string_view workload_names[] = {"folder", "consensus", "machine", "rendezvous",
                                                      "groups", "turns",     "service"};
inline constexpr std::string_view operation_names[] = {"ask", "propose", "read"};

inline std::string_view name_of(workload_kind kind) { return workload_names[static_cast<std::size_t>(kind)]; }
inline std::string_view name_of(operation_kind kind) { return operation_names[static_cast<std::size_t>(kind)]; }

inline std::string to_text(const some_nodes& who) {
    if (who.others) return " others";
    std::string text;
    if (who.it) text += " it";
    if (who.leader) text += " leader";
    if (who.next) text += " next";
    for (const node_id id : who.ids) text += " " + std::to_string(id.value);
    return text;
}

/// Such as " call 2 write users". Precondition: `f` has a step.
inline std::string call_in_words(const fault& f) {
    return " call " + std::to_string(f.call) + " " + std::string(to_string(f.step->call)) + " " + f.step->file;
}
inline std::string failed_call_in_words(const fault& f) {
    const std::string text =
        "fail-call" + to_text(f.who) + call_in_words(f) + " with " + std::string(call_error_names[f.by]);
    return f.written ? text + " after " + std::to_string(*f.written) : text;
}
inline bool is_hanging(const fault& f) { return link_break_names[f.by] == "hanging"; }
inline std::string broken_link_in_words(const fault& f) {
    const std::string text = "break-link" + to_text(f.who) + " >" + to_text(f.from_whom) + " delivery " +
                             std::to_string(f.call) + " of " + std::to_string(f.step->bytes) + " " +
                             std::string(link_break_names[f.by]);
    return is_hanging(f) ? text + " for " + sim::to_text(f.lasts) : text;
}

inline std::string to_text(const fault& f) {
    std::string text = "at " + sim::to_text(f.at) + " ";
    if (f.when) text += "when" + to_text(f.cue_from) + " " + sim::to_text(*f.when) + " ";
    if (f.step && f.kind == fault_kind::fail_calls) return text + failed_call_in_words(f);
    if (f.step && f.kind == fault_kind::break_links) return text + broken_link_in_words(f);
    text += fault_grammars[static_cast<std::size_t>(f.kind)].name;
    text += to_text(f.who);
    if (f.kind == fault_kind::cut) {
        text += f.one_way ? " >" : " |";
        text += to_text(f.from_whom) + " for " + sim::to_text(f.lasts);
    } else if (f.kind == fault_kind::crash) {
        text += f.how == crash_kind::power ? " power" : " process";
        if (f.keeps_nothing) text += "-keeping-nothing";
        if (f.step) text += call_in_words(f);
        else if (f.call != 0) text += (f.at_sync ? " sync " : " call ") + std::to_string(f.call);
        text += " down " + sim::to_text(f.lasts);
    } else if (f.kind == fault_kind::reset && !f.from_whom.ids.empty()) {
        text += " |" + to_text(f.from_whom);
    } else {
        const fault_grammar& g = fault_grammars[static_cast<std::size_t>(f.kind)];
        if (g.by) text += " by " + std::to_string(f.by);
        if (g.lasts) text += " for " + sim::to_text(f.lasts);
    }
    return text;
}

inline std::string to_text(const edit_order& order) {
    const edit_grammar& g = edit_grammars[static_cast<std::size_t>(order.verb)];
    std::string text = " " + std::string(g.name) + " " + order.path;
    if (g.to) text += " " + order.to;
    if (g.number == edit_number::bytes) text += " " + std::to_string(order.number);
    if (g.number == edit_number::mode) {
        char octal[24];
        text.append(" ").append(octal, std::to_chars(octal, octal + sizeof octal, order.number, 8).ptr);
    }
    if (order.synced) text += " synced";
    if (order.held != duration::zero()) text += " held " + sim::to_text(order.held);
    return text;
}

inline std::string to_text(const planned_edit& e) {
    std::string text =
        "at " + sim::to_text(e.at) + " edit " + std::to_string(e.node.value) + " n" + std::to_string(e.number);
    if (e.what.verb == edit_verb::any) return text;
    if (e.call != 0) text += " call " + std::to_string(e.call);
    return text + to_text(e.what);
}

}  // namespace detail

LOCKSTEP_DECL std::string to_text(duration d) {
    const std::int64_t ns = d.count();
    std::string text = std::to_string(ns / 1'000'000'000);
    if (std::int64_t part = ns % 1'000'000'000; part != 0) {
        std::string digits = std::to_string(part);
        digits.insert(0, 9 - digits.size(), '0');
        while (digits.back() == '0') digits.pop_back();
        text += "." + digits;
    }
    return text + "s";
}

LOCKSTEP_DECL bool parse_duration(std::string_view text, duration& out) {
    const auto digits_end = std::min(text.find_first_not_of("0123456789."), text.size());
    const std::string_view unit_name = text.substr(digits_end);
    text = text.substr(0, digits_end);
    for (const auto& unit : detail::time_units) {
        if (unit.name != unit_name) continue;
        const auto dot = std::min(text.find('.'), text.size());
        std::uint64_t whole = 0, part = 0;
        // A million seconds, or a million of a larger unit.
        const auto whole_max =
            1'000'000 * static_cast<std::uint64_t>(std::max<std::int64_t>(1, 1'000'000'000 / unit.ns));
        if (!parse_into(text.substr(0, dot), whole) || whole > whole_max) return false;
        std::string_view after = text.substr(std::min(dot + 1, text.size()));
        if (dot != text.size() && (after.size() > 9 || !parse_into(after, part))) return false;
        std::int64_t scale = unit.ns;
        for (std::size_t i = 0; i < after.size(); ++i) {
            if (scale % 10 != 0) return false;  // less than a nanosecond
            scale /= 10;
        }
        out = duration(static_cast<std::int64_t>(whole) * unit.ns + static_cast<std::int64_t>(part) * scale);
        return true;
    }
    return false;
}

LOCKSTEP_DECL std::string line_of(const fault& f) { return detail::to_text(f); }
LOCKSTEP_DECL std::string line_of(const planned_edit& e) { return detail::to_text(e); }

LOCKSTEP_DECL std::string line_of(const story_step& step) {
    std::string text = "then " + std::string(story_verb_names[static_cast<std::size_t>(step.verb)]) + " ";
    text += step.verb == story_verb::wait ? to_text(step.time) : std::to_string(step.node.value);
    if (step.verb == story_verb::edit || step.verb == story_verb::race) text += detail::to_text(step.edit);
    if (step.verb == story_verb::race)
        text += " | " + std::to_string(step.rival.value) + detail::to_text(step.rival_edit);
    for (const edit_order& later : step.later_edits) text += " ;" + detail::to_text(later);
    if (step.restarts) text += " restarting";
    if (step.verb == story_verb::crash) text += " " + std::string(outage_names[static_cast<std::size_t>(step.how)]);
    if (step.call != 0) text += (step.at_sync ? " sync " : " call ") + std::to_string(step.call);
    return text;
}

LOCKSTEP_DECL std::string to_text(const scenario& s) {
    std::string text = "scenario " + std::to_string(detail::scenario_version) + "\n";
    if (s.workload != workload_kind::folder) text += "workload " + std::string(detail::name_of(s.workload)) + "\n";
    if (s.workload == workload_kind::machine)
        text += "state-machine " + (s.state_machine.empty() ? built_in_machine : s.state_machine) + "\n";
    if (s.more_seeds == 0) text += "seed " + std::to_string(s.seed);
    else text += "seeds " + std::to_string(s.seed) + ".." + std::to_string(s.seed + s.more_seeds);
    text += "\nnodes " + std::to_string(s.nodes) + "\nfaulty " + to_text(s.faulty) + "\ncalm " + to_text(s.calm) + "\n";
    if (s.keys) text += "keys\n";
    if (s.founders != 0) text += "founders " + std::to_string(s.founders) + "\n";
    if (!s.without.empty())
        text += "without" + detail::to_text(some_nodes{.ids = s.without}) + (s.without_power ? " down\n" : "\n");
    if (s.idle != duration::zero()) text += "idle " + to_text(s.idle) + "\n";
    if (s.alone != 0) text += "alone " + std::to_string(s.alone) + "\n";
    const tunables usual;
    std::vector<std::string> before;
    for_each_tunable(
        usual, [&](std::string_view, const auto& value, auto, auto) { before.push_back(detail::to_text(value)); });
    std::size_t i = 0;
    for_each_tunable(s.tuned, [&](std::string_view name, const auto& value, auto, auto) {
        const std::string now = detail::to_text(value);
        if (now != before[i++]) text += "set " + std::string(name) + " " + now + "\n";
    });
    for (const fault& f : s.faults) text += detail::to_text(f) + "\n";
    for (const planned_edit& e : s.edits) text += detail::to_text(e) + "\n";
    for (const detail::script_line& step : s.script) text += step.text() + "\n";
    for (const story_step& step : s.story) text += line_of(step) + "\n";
    for (const planned_operation& o : s.operations)
        text += "at " + to_text(o.at) + " " + std::string(detail::name_of(o.kind)) + " " +
                std::to_string(o.node.value) + " o" + std::to_string(o.number) + "\n";
    for (const expectation& e : s.expected)
        text += (e.of_run() ? "" : "at " + to_text(e.at) + " ") + (e.is_required ? "require " : "expect ") +
                to_text(e) + "\n";
    return text;
}

}  // namespace lockstep::sim
