// Reads the status of a simulated folder node, for the counters and the report of a run.
#pragma once

#include <lockstep/folder/node/status.hpp>

#include <algorithm>
#include <string>
#include <vector>

namespace lockstep::sim {

/// Whether the status lists `path`, or a path below it, as skipped or unwritable.
inline bool names_path(const node_status& s, const std::string& path) {
    const auto says = [&](const skipped_path& named) {
        return named.path == path || named.path.starts_with(path + "/");
    };
    return std::ranges::any_of(s.skipped.first, says) || std::ranges::any_of(s.unwritable.first, says);
}

/// Empty once each of these nodes has written all committed edits.
inline std::string why_not_in_step(const std::vector<node_status>& all) {
    const auto some = [&](auto is) { return std::ranges::any_of(all, is); };
    if (some([&](const node_status& s) { return s.commit != all.front().commit; })) return "commit indexes differ";
    if (some([](const node_status& s) { return s.applied != s.commit; })) return "committed entries are not applied";
    if (some([](const node_status& s) { return s.synced != s.commit && !s.unwritable.first.empty(); }))
        return "a directory is out of date: a path cannot be written";
    if (some([](const node_status& s) { return s.synced != s.commit; })) return "a directory is out of date";
    if (some([](const node_status& s) { return s.to_write != 0; })) return "writes are pending";
    if (some([](const node_status& s) { return s.displaced != 0; })) return "displaced files remain";
    return {};
}

inline std::string status_in_words(const node_status& s, const std::string& out_of_reach) {
    std::string text = s.role + " of node " + std::to_string(s.leader.value) + " " + s.state + " " + s.waiting_for +
                       out_of_reach + " term " + std::to_string(s.term.value) + " commit " +
                       std::to_string(s.commit.value) + " applied " + std::to_string(s.applied.value) + " synced " +
                       std::to_string(s.synced.value) + " hints " + std::to_string(s.hints) + " proposals " +
                       std::to_string(s.proposals) + " to write " + std::to_string(s.to_write) + " displaced " +
                       std::to_string(s.displaced);
    for (const auto& u : s.unwritable.first) text += " [" + u.path + ": " + u.why + "]";
    return text;
}

}  // namespace lockstep::sim
