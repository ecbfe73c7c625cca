// Checks that successive edits on one node never conflict with each other, however its process was stopped in between.
// A file that only one program saves must have no conflict copies from that node, and must end up with the last save.
// Only the bytes that a power failure leaves in the file may become a conflict copy, and saves that build on them
// before the node has put the committed version back.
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
        const inode_ptr top = disk_.find(root_);
        if (!top) return;
        for (const saver* s : savers_) {
            if (s->saves() == 0 || excused_(s->node(), as_bytes(s->last()))) continue;
            w.judged(checker_id::successive_saves);
            const std::string name = s->name();
            // Another node may legitimately make a conflict copy of data that a power failure left in its replica.
            const std::string own = ".conflict-n" + std::to_string(s->node().value) + "-";
            std::map<std::string, byte_view> copies;
            for (const auto& [other, inode] : top->entries)
                if (other.starts_with(name + ".") && other.contains(own)) copies[other] = inode->content;
            bool is_last_a_copy = false;
            for (const auto& copy : copies) {
                const byte_view content = copy.second;
                const auto precedes = [&](const auto& earlier) { return s->builds_on(content, earlier.second); };
                if (std::ranges::any_of(copies, precedes)) is_last_a_copy |= as_text(content) == s->last();
                else if (!s->was_interrupted(content) && !excused_(s->node(), content))
                    w.fail(exit_class::correctness,
                           "node " + std::to_string(s->node().value) + " is in conflict with itself: " + copy.first,
                           "in conflict with itself");
            }
            if (!s->is_sure() || is_last_a_copy) continue;
            const auto there = top->entries.find(name);
            if (there == top->entries.end() || as_text(there->second->content) != s->last())
                w.fail(exit_class::correctness, name + " does not contain the last save: " + s->last(),
                       "an older save has the name");
        }
    }

private:
    const sim_disk& disk_;
    std::string root_;
    std::function<bool(node_id, byte_view)> excused_;
    std::vector<const saver*> savers_;
};

}  // namespace lockstep::sim
