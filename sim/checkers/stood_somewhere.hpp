// Checks that each committed content was the complete content of some file at some moment. A user's write, with or
// without a close, or a power failure must have produced it. This detects torn reads that mix old and new bytes.
// Source: docs/traps.md, "The watched directory" 11.
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/workload/edit_history.hpp>

#include <lockstep/folder_codec/command.hpp>
#include <lockstep/raft/entry.hpp>

#include <functional>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Records the current content of every file on a disk, including files moved aside and files in hidden directories.
inline void note_all(const sim_disk& disk, edit_history& history) {
    const auto note = [&](const disk_inode& top) {
        for_each_file(top, [&](const disk_inode& file) { history.stood(file.content); });
    };
    note(*disk.root());
    disk.for_each_hidden(note);
}

class stood_somewhere {
public:
    /// `damaged` tells whether reads from a node's disk may return corrupt data.
    stood_somewhere(world& w, const edit_history& history, std::function<bool(node_id)> damaged)
        : world_(w), history_(history), damaged_(std::move(damaged)) {}
    stood_somewhere(const stood_somewhere&) = delete;
    stood_somewhere& operator=(const stood_somewhere&) = delete;

    /// Checks each entry once, when the first node applies it.
    void applied(const raft::entry& e) {
        if (e.index <= looked_at_) return;
        looked_at_ = e.index;
        if (e.kind != raft::entry_kind::command) return;
        const auto command = decode_command(e.data);
        if (!command || command->content.empty() || damaged_(command->session.node)) return;
        world_.judged(checker_id::stood_somewhere);
        ++looks_;
        if (history_.has_stood(command->hash)) return;
        world_.fail(exit_class::correctness, "node " + std::to_string(command->session.node.value) + " proposed " +
                                                 command->path + " at index " + std::to_string(e.index.value) +
                                                 " with a content that no file ever had");
    }

    std::uint64_t looks() const noexcept { return looks_; }

private:
    world& world_;
    const edit_history& history_;
    std::function<bool(node_id)> damaged_;
    log_index looked_at_;
    std::uint64_t looks_ = 0;
};

}  // namespace lockstep::sim
