// Checks a join with the option `take`.
// - Nothing that was in the directory before is sent. Until its users begin, the node proposes only the files that were
//   saved during the taking, and never a content that only its old copy had.
// - Nothing of it is lost. Each old content, and each one that was saved meanwhile, ends up committed or aside.
// - Once a barrier has passed on the node, no such content is left in the directory unless it is committed.
// trees_equal checks that the directory becomes equal to the others.
// Source: docs/operating/cluster.md, "Joining with an old copy".
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/edit_history.hpp>
#include <sim/folder/users/mount_points.hpp>

#include <lockstep/folder/tree/command.hpp>

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Watches one machine.
class taken_copy {
public:
    taken_copy(world& w, const sim_disk& disk, node_id node, std::string root,
               std::function<bool(std::uint64_t content_key)> is_committed)
        : world_(w), disk_(disk), node_(node), root_(std::move(root)), is_committed_(std::move(is_committed)) {}

    /// Call for each file of the old copy, once it is on the disk. `is_unique`: no other machine has its content.
    void had(const std::string& path, bool is_unique) {
        const auto key = owe(path, time_point{});
        if (key && is_unique) secret_.insert(*key);
    }
    /// Call for each new file that is saved during the taking. It may go aside, or be sent.
    void saved(const std::string& path) {
        owe(path, world_.now());
        saved_.insert(path);
    }
    /// From now on, users make edits of all kinds here.
    void users_begin() noexcept { has_users_ = true; }

    void applied(const folder::command& command) {
        using enum folder::operation;
        // Any node may end the temporary name of another node's file.
        if (command.session.node != node_ || command.what == open_session || command.what == move) return;
        world_.judged(checker_id::taken_copy);
        const bool has_no_author = !has_users_ && !saved_.contains(command.path);
        if (has_no_author || secret_.contains(edit_history::key(command.hash)))
            wrong("sent a part of its old copy", command.path);
    }

    /// A full disk may keep a file in staging.
    void barrier_passed(time_point asked) { require_in(".lockstep", asked, "passed a barrier before it set aside"); }
    /// Afterwards the inspector may damage a file, which the node rightly sends as a conflict copy.
    void ended() {
        require_in(".lockstep/aside", never, "lost");
        users_begin();
    }

private:
    struct owed_file {
        std::string path;
        time_point since{};
    };

    /// Returns the key of the file's content. A full disk may have refused the file.
    std::optional<std::uint64_t> owe(const std::string& path, time_point since) {
        const inode_ptr file = disk_.find(root_ + "/" + path);
        if (!file || file->content.empty()) return std::nullopt;
        return owed_.try_emplace(edit_history::key(file->content), owed_file{path, since}).first->first;
    }

    /// Adds the contents in `directory` of the volume, and of the volumes that are mounted in its top directory.
    void collect(const std::string& volume, const std::string& directory, std::set<std::uint64_t>& into) const {
        if (const inode_ptr place = disk_.find(volume + "/" + directory))
            for_each_file(*place, [&](const disk_inode& file) { into.insert(edit_history::key(file.content)); });
        if (const inode_ptr top = disk_.find(volume))
            for (const auto& [name, below] : top->entries)
                if (is_mount_point(name)) collect(volume + "/" + name, directory, into);
    }

    void require_in(const std::string& directory, time_point before, const std::string& violation) {
        std::set<std::uint64_t> there;
        collect(root_, directory, there);
        for (const auto& [key, file] : owed_) {
            if (file.since >= before) continue;
            world_.judged(checker_id::taken_copy);
            if (!there.contains(key) && !is_committed_(key)) return wrong(violation + " a file of its own", file.path);
        }
    }

    void wrong(const std::string& what, const std::string& path) {
        world_.fail(exit_class::correctness, node_name(node_) + ", which takes, " + what + ": " + path,
                    "a node that takes " + what);
    }

    world& world_;
    const sim_disk& disk_;
    node_id node_;
    std::string root_;
    std::function<bool(std::uint64_t)> is_committed_;
    std::map<std::uint64_t, owed_file> owed_;  ///< by content
    std::set<std::uint64_t> secret_;           ///< the contents that only the old copy had
    std::set<std::string> saved_;
    bool has_users_ = false;
};

}  // namespace lockstep::sim
