// Checks that a link at the top of a disk always leads to a whole release, however many switches the node has missed.
// A scenario asks for this with `set arrive-in-order`. Only one user may switch each link, and nobody may change a
// release after its link.
// Source: docs/operating/servers.md.
#pragma once

#include <sim/folder/checkers/disk_checker.hpp>

#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <map>
#include <string>
#include <vector>

namespace lockstep::sim {

class whole_releases final : public checker, public disk_checker {
public:
    using disk_checker::disk_checker;

    /// Call whenever any node has applied a command.
    void applied(const folder::command& command, const folder::tree& after) {
        if (command.type != folder::entry_type::symlink || command.content.empty()) return;
        const std::string target(as_text(command.content.view()));
        const auto top = after.resolve(target);
        if (!top || releases_.contains(target)) return;
        release& published = releases_[target];
        published.author = command.session.node;
        after.for_each_child(*top, [&](const folder::entry& e) { published.names.push_back(e.where.name); });
    }

    void after_event(world&) override {
        for (const auto& [name, inode] : disk_.find(root_)->entries)
            if (inode->type == file_type::symlink) judge(name, std::string(as_text(inode->content)));
    }

private:
    struct release {
        node_id author;
        std::vector<std::string> names;
    };

    void judge(const std::string& link, const std::string& target) const {
        const auto published = releases_.find(target);
        if (published == releases_.end() || published->second.author == node_) return;
        world_.judged(checker_id::whole_releases);
        const inode_ptr top = disk_.find(root_ + "/" + target);
        for (const std::string& name : published->second.names)
            if (!top || !top->entries.contains(name))
                return world_.fail(exit_class::correctness,
                                   link + " on " + node_name(node_) + " leads to " + target + ", which lacks " + name,
                                   "a link leads to an incomplete release");
    }

    std::map<std::string, release> releases_;  ///< by path
};

}  // namespace lockstep::sim
