// One valid example of each line of a scenario. A refusal shows it, and the playground lists the events.
#pragma once

#include <sim/faults/fault.hpp>

#include <cctype>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::sim::detail {

inline std::string example_of(const fault_grammar& g) {
    if (g.name == "crash") return "crash 1 process down 2s";
    if (g.name == "cut") return "cut 1 | 2 for 2s";
    const std::string by = " by " + std::to_string(g.low < 0 ? 1000 : g.low);
    return std::string(g.name) + (g.anybody ? "" : " 1") + (g.by ? by : "") + (g.lasts ? " for 2s" : "");
}

/// Each may follow "at TIME", in some workload.
inline std::vector<std::string> event_examples() {
    std::vector<std::string> all;
    for (const fault_grammar& g : fault_grammars) all.push_back(example_of(g));
    all.insert(all.end(), {"fail-call 1 call 2 write users with EIO", "break-link 1 > 2 delivery 3 of 64 at-sender",
                           "edit 1 n7 write notes.txt 100", "ask 1 o7", "propose 1 o7", "read 1 o7", "expect 1 leads",
                           "require 1 leads", "when sends heartbeat pause it for 2s"});
    return all;
}

inline std::vector<std::string> setting_examples() {
    return {"workload consensus",
            "seed 42",
            "seeds 0..19",
            "nodes 5",
            "keys",
            "founders 3",
            "quiet",
            "faulty 20s",
            "calm 120s",
            "without 3",
            "idle 10s",
            "alone 100",
            "set heartbeat 50ms",
            "then barrier 1",
            "expect reached tail_truncated",
            "require reached tail_truncated"};
}

/// A valid line with the first keyword among `words`, in any case. Without a keyword, the line is a crash.
inline std::string example_like(std::span<const std::string_view> words) {
    const std::vector<std::string> settings = setting_examples(), events = event_examples();
    bool has_time = false;
    for (const std::string_view word : words) {
        std::string keyword(word);
        for (char& c : keyword) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
        has_time = has_time || keyword == "at";
        const auto fits = [&](const std::string& line) { return line.substr(0, line.find(' ')) == keyword; };
        for (const std::string& setting : settings)
            if (!has_time && fits(setting)) return setting;
        for (const std::string& event : events)
            if (fits(event)) return "at 1s " + event;
    }
    return "at 1s " + events.front();
}

}  // namespace lockstep::sim::detail
