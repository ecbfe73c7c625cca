// The kinds of fault that check_service() injects, and how a test leaves some of them out.
#pragma once

#include <sim/core/scenario.hpp>

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sim::detail {

inline constexpr fault_kind service_fault_kinds[] = {fault_kind::crash, fault_kind::crash_loop,
                                                     fault_kind::cut,   fault_kind::pause,
                                                     fault_kind::drift, fault_kind::stall_clock};
/// A scenario has this fault as a setting, since it has no time of its own.
inline constexpr std::string_view lost_answers_name = "lost-answers";

inline std::string_view name_of_fault(fault_kind kind) { return fault_grammars[static_cast<std::size_t>(kind)].name; }

inline std::string list_of_names(const std::vector<std::string>& names) {
    std::string list;
    for (const std::string& name : names) list += (list.empty() ? "" : ", ") + name;
    return list;
}

/// Empty if each name is that of a fault. A fault that is never drawn for a service may still be in a scenario.
inline std::string misfit_of_fault_names(const std::vector<std::string>& names) {
    const auto unknown = std::ranges::find_if(names, [](std::string_view name) {
        return name != lost_answers_name && !std::ranges::contains(fault_grammars, name, &fault_grammar::name);
    });
    if (unknown == names.end()) return {};
    std::vector<std::string> drawn;
    for (const fault_kind kind : service_fault_kinds) drawn.emplace_back(name_of_fault(kind));
    return "`leave_out` names the unknown fault \"" + *unknown + "\". The faults of a service are " +
           list_of_names(drawn) + " and " + std::string(lost_answers_name);
}

/// The other faults stay as they are, so a seed keeps the rest of its schedule.
inline scenario without_faults(scenario what, const std::vector<std::string>& names) {
    const auto is_named = [&names](std::string_view name) { return std::ranges::contains(names, name); };
    std::erase_if(what.faults, [&](const fault& f) {
        return is_named(name_of_fault(f.kind)) ||
               (f.kind == fault_kind::crash_loop && is_named(name_of_fault(fault_kind::crash)));
    });
    if (is_named(lost_answers_name)) what.tuned.lost_answers_one_in = 0;
    return what;
}

}  // namespace lockstep::sim::detail
