// Checks that the new small files of one author below one top-level directory appear on each disk in the order of the
// log, so that a page never shows before the files that it names. A file has no place in that order once it is edited,
// moved or removed, since a node writes only the newest state. Nor has one that waits for its directory's new mode.
// A scenario asks for this with `set arrive-in-order`. Its nodes must not restart, and only one user may edit each
// top-level directory. The steps of one batch count as simultaneous, since they are one event of the simulator.
// Source: docs/internals/decisions/0015-large-contents.md, "What may overtake".
#pragma once

#include <sim/folder/checkers/disk_checker.hpp>

#include <lockstep/base/sha256.hpp>
#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/path.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

class write_order final : public checker, public disk_checker {
public:
    using disk_checker::disk_checker;

    /// Call whenever any node has applied a command.
    void applied(log_index index, const folder::command& command, const folder::tree& after) {
        if (index <= judged_) return;
        judged_ = index;
        tree_ = after;
        std::erase_if(awaited_, [&](const new_file& f) {
            return f.id == command.entry || after.path_of(f.id) != f.path ||
                   (command.what == folder::operation::set_attributes && waits_for_mode(f.id));
        });

        const auto path = after.path_of(command.entry);
        const bool is_small_file = command.type == folder::entry_type::file && !command.chunked;
        if (command.what != folder::operation::create || !is_small_file || !path) return;
        const bool is_repeated = after.find(command.entry)->placement_version != index;
        if (is_repeated || waits_for_mode(command.entry)) return;
        const std::string top(path->contains('/') ? folder::split_first(*path).first : "");
        if (node_ != command.session.node) awaited_.push_back({command.entry, *path, top, command.hash});
    }

    void after_event(world&) override {
        if (!std::exchange(has_changed_, false)) return;
        // A node that lags may only now have made a directory, with the mode that the cluster has since changed.
        std::erase_if(awaited_, [this](const new_file& f) { return waits_for_mode(f.id); });
        for (new_file& file : std::exchange(awaited_, {})) {
            const inode_ptr there = disk_.find(root_ + "/" + file.path);
            if (!there || sha256(byte_view(there->content)) != file.hash) {
                awaited_.push_back(std::move(file));
                continue;
            }
            world_.judged(checker_id::write_order);
            const auto overtaken = std::ranges::find(awaited_, file.top, &new_file::top);
            if (overtaken != awaited_.end())
                wrong("shows " + file.path + " before " + overtaken->path, "a new file overtakes an earlier one");
        }
    }

private:
    struct new_file {
        entry_id id;
        std::string path;
        std::string top;  ///< empty for the files directly in the root
        content_hash hash;
    };

    bool waits_for_mode(entry_id file) const {
        for (auto* above = tree_.find(tree_.find(file)->where.parent); above; above = tree_.find(above->where.parent))
            if (const inode_ptr there = disk_.find(root_ + "/" + *tree_.path_of(above->id)))
                if ((there->mode & 01777) != above->mode) return true;
        return false;
    }

    void node_changed(const disk_inode&, event_kind, bool, std::string_view) override { has_changed_ = true; }

    std::vector<new_file> awaited_;  ///< in the order of the log
    bool has_changed_ = false;
    log_index judged_;
    folder::tree tree_;  ///< at `judged_`
};

}  // namespace lockstep::sim
