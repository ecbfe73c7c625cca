// The result of a test of the user's code.
#pragma once

#include <sim/core/scenario.hpp>
#include <sim/user_machine/test_counts.hpp>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace lockstep::sim {

struct machine_report {
    bool passed = false;
    std::uint64_t seed = 0;  ///< the seed that failed
    std::string text;        ///< what happened, for a person
    sim::scenario scenario;  ///< the smallest scenario found that fails in the same way
    test_counts counts{};    ///< of all seeds, if they passed
    /// Findings that may be mistakes, but fail no test. They also end `text`.
    std::vector<std::string> warnings{};
    std::string trace{};  ///< of the failing run, for `lockstep-sim view`
};

namespace detail {

/// The first line of a passed test counts the warnings, and ends with `headline`.
inline machine_report with_warnings(machine_report report, std::vector<std::string> warnings,
                                    std::string_view headline = {}) {
    if (report.passed && !warnings.empty())
        report.text.insert(std::min(report.text.find('\n'), report.text.size()),
                           ", with " + counted(warnings.size(), "warning") + std::string(headline));
    for (const std::string& warning : warnings) report.text += "\nWarning: " + warning + ".";
    report.warnings = std::move(warnings);
    return report;
}

}  // namespace detail
}  // namespace lockstep::sim
