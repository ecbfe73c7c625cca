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
#include <utility>
#include <vector>

namespace lockstep::sim {

class successive_saves final : public checker {
public:
    /// `disk` is any of the disks that must be equal at the end. `excused` tells whether a node may have taken this
    /// save for an old version.
    successive_saves(const sim_disk& disk, std::string root, std::function<bool(node_id, byte_view)> excused)
        : disk_(disk), root_(std::move(root)), excused_(std::move(excused)) {}

    /// `s` must outlive the run.
    void add(const saver& s) { savers_.push_back(&s); }

    void at_end(world& w) override {
        if (const inode_ptr top = disk_.find(root_))
            for (const saver* s : savers_)
                if (s->saves() != 0) judge(w, *s, *top);
    }

private:
    void judge(world& w, const saver& s, const disk_inode& top) const {
        // Excuse: "If the node has lost its record of the files on its disk, edits that were made while it was stopped
        // become conflict copies"
        const auto may_look_old = [&](const std::string& save) { return excused_(s.node(), as_bytes(save)); };
        w.judged(checker_id::successive_saves);
        const std::string node = std::to_string(s.node().value);
        std::map<std::string, std::string> copies;  // names, by content
        for (const auto& [name, inode] : top.entries)
            if (name.starts_with(s.name() + ".") && name.contains(".conflict-n" + node + "-"))
                copies.emplace(as_text(inode->content), name);
        for (const auto& copy : copies) {
            const auto precedes = [&](const auto& earlier) { return s.builds_on(copy.first, earlier.first); };
            // Excuse: "An intact file that changed around a boot can look torn too, and so become a conflict copy."
            if (s.is_doubtful(copy.first) || std::ranges::any_of(copies, precedes) || may_look_old(copy.first))
                continue;
            w.fail(exit_class::correctness, "node " + node + " is in conflict with itself: " + copy.second,
                   "in conflict with itself");
        }
        // Excuse: "A power failure can lose an edit that is not committed yet, unless its program has called `fsync`."
        if (!s.is_sure() || copies.contains(s.last()) || may_look_old(s.last())) return;
        const auto there = top.entries.find(s.name());
        if (there == top.entries.end() || as_text(there->second->content) != s.last())
            w.fail(exit_class::correctness, s.name() + " does not contain the last save: " + s.last(),
                   "an older save has the name");
    }

    const sim_disk& disk_;
    std::string root_;
    std::function<bool(node_id, byte_view)> excused_;
    std::vector<const saver*> savers_;
};

}  // namespace lockstep::sim
