// What the runs of a test have put the user's machine through.
#pragma once

#include <sim/core/run_result.hpp>

#include <cstdint>
#include <map>
#include <string>

namespace lockstep::sim {

/// By the kind of the command, and then by the kind of its answer. A type with only one kind has the empty name.
using answer_counts = std::map<std::string, std::map<std::string, std::uint64_t>>;

struct test_counts {
    std::uint64_t faults = 0;   ///< all planned faults that took effect, the next three kinds among them
    std::uint64_t crashes = 0;  ///< a crash loop counts once
    std::uint64_t partitions = 0;
    std::uint64_t disk_faults = 0;
    std::uint64_t elections = 0;
    std::uint64_t snapshots_installed = 0;
    std::uint64_t upgrades = 0;  ///< of single nodes
    std::uint64_t calls = 0;
    std::uint64_t commands_alone = 0;  ///< in the long run without a cluster
    answer_counts answers{};

    void add(const run_result& r) {
        using enum fault_kind;
        for (std::size_t k = 0; k < fault_kind_count; ++k) {
            const auto kind = static_cast<fault_kind>(k);
            faults += r.faults[k];
            if (kind == crash || kind == crash_loop || kind == crash_changing) crashes += r.faults[k];
            if (kind == cut || kind == cut_changing) partitions += r.faults[k];
            if (kind == full || is_of_disks(kind)) disk_faults += r.faults[k];
        }
        elections += r.elections;
        snapshots_installed += r.installed;
        upgrades += r.upgrades;
        calls += r.operations;
        commands_alone += r.commands_alone;
    }
};

namespace detail {

inline std::string counted(std::uint64_t count, const char* noun, const char* plural_ending = "s") {
    return std::to_string(count) + " " + noun + (count == 1 ? "" : plural_ending);
}

inline void count_answer(answer_counts& counts, const std::string& command, const std::string& answer) {
    constexpr std::size_t kinds_max = 16;
    const auto entry = [](auto& kinds, const std::string& name) -> auto& {
        return kinds[kinds.size() < kinds_max || kinds.contains(name) ? name : "others"];
    };
    if (!command.empty() || !answer.empty()) ++entry(entry(counts, command), answer);
}

inline std::string answer_lines(const answer_counts& counts) {
    std::string text;
    for (const auto& [command, answers] : counts) {
        text += command.empty() ? "\n  answers:" : "\n  answers to " + command + ":";
        for (const auto& [answer, count] : answers)
            text += " " + std::to_string(count) + (answer.empty() ? "" : " " + answer) + ",";
        text.pop_back();
    }
    return text;
}

}  // namespace detail

/// Two indented lines, and one for each kind of command.
inline std::string to_text(const test_counts& c) {
    using detail::counted;
    return "  " + counted(c.faults, "fault") + ", with " + counted(c.crashes, "crash", "es") + ", " +
           counted(c.partitions, "partition") + " and " + counted(c.disk_faults, "disk fault") + "\n  " +
           (c.upgrades == 0 ? "" : counted(c.upgrades, "node") + " upgraded, ") + counted(c.elections, "election") +
           ", " + counted(c.snapshots_installed, "snapshot") + " installed, " + counted(c.calls, "call") + ", " +
           counted(c.commands_alone, "command") + " without a cluster" + detail::answer_lines(c.answers);
}

}  // namespace lockstep::sim
