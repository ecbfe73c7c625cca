// What the runs of a test notice besides failures, and the warnings that follow from it.
#pragma once

#include <sim/user_machine/machine_report.hpp>
#include <sim/user_machine/machine_subject.hpp>

#include <lockstep/cluster/machine/class_version_warning.hpp>

#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim::detail {

struct machine_findings {
    field_findings fields;
    answer_counts answers;
    bool has_old_command = false;  ///< one that the subject's older version reads
    bool timer_stays_due = false;
};

/// Call after the runs: a class version may show only in their data.
inline machine_report with_findings(machine_report report, const machine_subject& subject,
                                    const machine_findings& found) {
    const std::string advice = "Set `read` in the test, or give the machine an operator==";
    std::vector<std::string> warnings = subject.kind.ignored_members;
    for (const auto& [field, example] : found.fields.differing)
        warnings.push_back(field + " differs between copies of the machine" + (example.empty() ? "" : ": " + example) +
                           ". Unless it is a cache, serialize() probably leaves it out. " + advice +
                           ", to say which fields count");
    for (const std::string& field : found.fields.hidden)
        if (report.passed)
            warnings.push_back("the test cannot see the fields within " + field +
                               ", so it may miss one that a snapshot loses. " + advice);
    if (found.timer_stays_due)
        warnings.emplace_back("a timer stays due: on_time() leaves next_due() in the past, however often it runs. It "
                              "must remove or postpone each timer that it handles");
    if (subject.older && report.counts.commands_alone != 0 && !found.has_old_command)
        warnings.emplace_back("`draw` makes no command of the old version, so the old machine applies none");
    if (subject.older && (subject.kind.has_class_versions() || subject.older->has_class_versions()))
        warnings.emplace_back(class_version_warning::text);
    return with_warnings(std::move(report), std::move(warnings),
                         found.fields.differing.empty() ? "" : ": a field differs, so snapshots may lose data");
}

}  // namespace lockstep::sim::detail
