// Checks that a link at the top of a disk always leads to a whole release, however many switches the node has missed.
// A scenario asks for this with `set arrive-in-order`. Only one user may switch each link, and nobody may change a
// release after its link.
// Source: docs/operating/servers.md.
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <map>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

/// Lifetime: the disks outlive it.
class whole_releases final : public checker {
public:
    explicit whole_releases(std::string root) : root_(std::move(root)) {}

    void watch(node_id node, const sim_disk& disk) { disks_.emplace(node, &disk); }

    /// Call whenever a node has applied a command.
    void applied(const folder::command& command, const folder::tree& after) {
        if (command.type != folder::entry_type::symlink || command.content.empty()) return;
        const std::string target(as_text(command.content.view()));
        const auto top = after.resolve(target);
        if (!top || releases_.contains(target)) return;
        release& published = releases_[target];
        published.author = command.session.node;
        after.for_each_child(*top, [&](const folder::entry& e) { published.names.push_back(e.where.name); });
    }

    void after_event(world& w) override {
        for (const auto& [node, disk] : disks_)
            for (const auto& [name, inode] : disk->find(root_)->entries)
                if (inode->type == file_type::symlink) judge(w, node, name, std::string(as_text(inode->content)));
    }

private:
    struct release {
        node_id author;
        std::vector<std::string> names;
    };

    void judge(world& w, node_id node, const std::string& link, const std::string& target) const {
        const auto published = releases_.find(target);
        if (published == releases_.end() || published->second.author == node) return;
        w.judged(checker_id::whole_releases);
        const inode_ptr top = disks_.at(node)->find(root_ + "/" + target);
        for (const std::string& name : published->second.names)
            if (!top || !top->entries.contains(name))
                return w.fail(exit_class::correctness,
                              link + " on " + node_name(node) + " leads to " + target + ", which lacks " + name,
                              "a link leads to an incomplete release");
    }

    std::string root_;
    std::map<node_id, const sim_disk*> disks_;
    std::map<std::string, release> releases_;  ///< by path
};

}  // namespace lockstep::sim
