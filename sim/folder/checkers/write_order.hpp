// Checks that the new small files of one author below one top-level directory appear on each disk in the order of the
// log, so that a page never shows before the files that it names. A file has no place in that order once it is edited,
// moved or removed, since a node writes only the newest state.
// A scenario asks for this with `set arrive-in-order`. Its nodes must not restart, and only one user may edit each
// top-level directory. The steps of one batch count as simultaneous, since they are one event of the simulator.
// Source: docs/internals/decisions/0015-large-contents.md, "What may overtake".
#pragma once

#include <sim/folder/checkers/node_changes.hpp>

#include <lockstep/base/sha256.hpp>
#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/path.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Must live until the last change of each disk.
class write_order final : public checker {
public:
    explicit write_order(std::string root) : root_(std::move(root)) {}

    void watch(node_id node, sim_disk& disk) { disks_.try_emplace(node, disk); }

    /// Call whenever a node has applied a command.
    void applied(log_index index, const folder::command& command, const folder::tree& after) {
        if (index <= judged_) return;
        judged_ = index;
        const auto is_outdated = [&](const new_file& f) {
            return f.id == command.entry || after.path_of(f.id) != f.path;
        };
        for (auto& [node, on] : disks_) std::erase_if(on.awaited, is_outdated);

        const auto path = after.path_of(command.entry);
        const bool is_small_file = command.type == folder::entry_type::file && !command.chunked;
        if (command.what != folder::operation::create || !is_small_file || !path) return;
        const std::string top(path->contains('/') ? folder::split_first(*path).first : "");
        for (auto& [node, on] : disks_)
            if (node != command.session.node) on.awaited.push_back({command.entry, *path, top, command.hash});
    }

    void after_event(world& w) override {
        for (auto& [node, on] : disks_)
            if (std::exchange(on.has_changed, false)) judge(w, node, on);
    }

private:
    struct new_file {
        entry_id id;
        std::string path;
        std::string top;  ///< empty for the files directly in the root
        content_hash hash;
    };

    struct watched_disk final : node_changes {
        using node_changes::disk_;
        using node_changes::node_changes;
        void node_changed(const disk_inode&, event_kind, bool, std::string_view) override { has_changed = true; }

        std::vector<new_file> awaited;  ///< in the order of the log
        bool has_changed = false;
    };

    void judge(world& w, node_id node, watched_disk& on) const {
        for (new_file& file : std::exchange(on.awaited, {})) {
            const inode_ptr there = on.disk_.find(root_ + "/" + file.path);
            if (!there || sha256(byte_view(there->content)) != file.hash) {
                on.awaited.push_back(std::move(file));
                continue;
            }
            w.judged(checker_id::write_order);
            const auto overtaken = std::ranges::find(on.awaited, file.top, &new_file::top);
            if (overtaken != on.awaited.end())
                w.fail(exit_class::correctness,
                       "node " + std::to_string(node.value) + " shows " + file.path + " before " + overtaken->path,
                       "a new file overtakes an earlier one");
        }
    }

    std::string root_;
    std::map<node_id, watched_disk> disks_;
    log_index judged_;
};

}  // namespace lockstep::sim
