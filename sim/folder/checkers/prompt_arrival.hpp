// Checks that each edit is on all disks within a time limit. The time runs from a user's last call on a path, and not
// while the file is open for writing. Bulk work has no limit itself, and does not extend that of other edits. A scenario
// asks for this with `set arrive-within`, which needs quick links, a leader and no faults.
// Source: docs/operating/files.md, "When an edit arrives".
#pragma once

#include <sim/folder/checkers/disk_checker.hpp>

#include <list>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace lockstep::sim {

/// The top-level directory in which users do bulk work.
inline constexpr std::string_view bulk_directory = "bulk";

/// Must live until the last change of each disk.
class prompt_arrival final : public checker {
public:
    prompt_arrival(world& w, std::string root, duration limit) : world_(w), root_(std::move(root)), limit_(limit) {}

    void watch(node_id node, sim_disk& disk) { disks_.emplace_back(*this, node, disk); }

    void after_event(world& w) override {
        const auto is_due = [&](const auto& item) { return item.second.at + limit_ < w.now(); };
        for (const auto& item : edits_)
            if (is_due(item)) judge(item.first, *item.second.author);
        std::erase_if(edits_, is_due);
    }

private:
    struct watched_disk final : disk_checker {
        using disk_checker::disk_, disk_checker::node_;
        watched_disk(prompt_arrival& checker, node_id id, sim_disk& disk)
            : disk_checker(checker.world_, disk, id), owner(checker) {}

        void user_changed(const disk_inode& directory, event_kind kind, std::string_view name) override {
            const auto above = path_on(disk_, directory);
            if (above && !name.empty()) owner.edited(*above + "/" + std::string(name), *this, kind);
        }

        prompt_arrival& owner;
    };
    struct edit {
        const watched_disk* author = nullptr;
        time_point at{};
    };

    /// An edit supersedes the earlier ones at and below its path. A moved directory arrives with all that it holds.
    void edited(const std::string& path, const watched_disk& author, event_kind kind) {
        const auto is_in = [&](std::string_view top) {
            return folder::is_within(path, root_ + "/" + std::string(top));
        };
        if (!path.starts_with(root_ + "/") || is_in(".lockstep") || is_in(bulk_directory)) return;
        std::erase_if(edits_, [&](const auto& item) { return folder::is_within(item.first, path); });
        edits_[path] = {&author, world_.now()};
        if (const inode_ptr moved = kind == event_kind::moved_to ? author.disk_.find(path) : nullptr)
            for (const auto& [name, below] : moved->entries) edited(path + "/" + name, author, kind);
    }

    static bool are_equal(const inode_ptr& a, const inode_ptr& b) {
        if (!a || !b) return a == b;
        return a->type == b->type && a->mode == b->mode && a->content == b->content &&
               (a->type != file_type::regular || a->mtime_ns == b->mtime_ns);
    }

    void judge(const std::string& path, const watched_disk& author) {
        const inode_ptr original = author.disk_.find(path);
        if (original && original->writers != 0) return;
        world_.judged(checker_id::prompt_arrival);
        for (const watched_disk& other : disks_)
            if (!are_equal(original, other.disk_.find(path)))
                world_.fail(exit_class::liveness, "an edit does not arrive in time: " + path + " of " +
                                                      node_name(author.node_) + " differs on " +
                                                      node_name(other.node_));
    }

    world& world_;
    std::string root_;
    duration limit_;
    std::list<watched_disk> disks_;
    std::map<std::string, edit> edits_;  ///< by absolute path; those that are not due yet
};

}  // namespace lockstep::sim
