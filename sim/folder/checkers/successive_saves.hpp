// Checks that successive edits on one node never conflict with each other, however its process was stopped in between.
// A file that only one program saves must have no conflict copies from that node, and must end up with the last save.
// This is the exact result, so a run whose faults may overlap does not ask for it.
// Source: docs/operating/files.md, "Conflicts".
#pragma once

#include <sim/folder/users/saver.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <string>

namespace lockstep::sim {

/// `top` is the replicated directory on any of the disks that must be equal at the end. `is_excused` tells whether the
/// node may have taken a save for an old version.
inline void check_successive_saves(world& w, const disk_inode& top, const saver& s,
                                   const std::function<bool(byte_view)>& is_excused) {
    if (s.saves() == 0) return;
    w.judged(checker_id::successive_saves);
    const std::string node = std::to_string(s.node().value);
    std::map<std::string, std::string> copies;  // names, by content
    for (const auto& [name, inode] : top.entries)
        if (name.starts_with(s.name() + ".") && name.contains(".conflict-n" + node + "-"))
            copies.emplace(as_text(inode->content), name);
    for (const auto& copy : copies) {
        const auto precedes = [&](const auto& earlier) { return s.builds_on(copy.first, earlier.first); };
        // Excuse: "An intact file that changed around a boot can look torn too, and so become a conflict copy."
        if (s.is_doubtful(copy.first) || std::ranges::any_of(copies, precedes) || is_excused(as_bytes(copy.first)))
            continue;
        w.fail(exit_class::correctness, "node " + node + " is in conflict with itself: " + copy.second,
               "in conflict with itself");
    }
    // Excuse: "A power failure can lose an edit that is not committed yet, unless its program has called `fsync`."
    if (!s.is_sure() || copies.contains(s.last()) || is_excused(as_bytes(s.last()))) return;
    const auto there = top.entries.find(s.name());
    if (there == top.entries.end() || as_text(there->second->content) != s.last())
        w.fail(exit_class::correctness, s.name() + " does not contain the last save: " + s.last(),
               "an older save has the name");
}

}  // namespace lockstep::sim
