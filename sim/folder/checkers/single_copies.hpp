// Checks that the saves of one node make at most one conflict copy of a file, and none if the file is removed, or back at
// a version that the cluster has had. nothing_lost.hpp shows that the copy has the last save.
// A scenario asks for this with `set single-copies`. Each file may meet one conflict, and nobody may edit the copies.
// Source: docs/operating/files.md, "Conflicts".
#pragma once

#include <sim/core/world.hpp>

#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/conflict_mark.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <map>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

class single_copies final : public checker {
public:
    /// Call whenever a node has applied a command.
    void applied(log_index index, const folder::command& command, const folder::tree& after) {
        if (index <= judged_) return;
        judged_ = index;
        const entry_id fresh{command.session, command.sequence};
        const std::pair file(command.session.node, command.entry);
        if (command.what == folder::operation::write && after.find(fresh)) copy_of_[file] = fresh;
        if (command.what == folder::operation::remove && copy_of_.contains(file)) removed_.insert(copy_of_.at(file));
        diff(std::exchange(tree_, after), after, [&](entry_id id, const folder::entry* old, const folder::entry* now) {
            // A file that a merge of two directories pushes aside is no old version, since nobody has overwritten it.
            const bool is_overwritten =
                command.what == folder::operation::write && old && now && old->hash != now->hash;
            if (is_overwritten && !folder::conflict_mark_of(now->where.name))
                versions_.emplace(*after.path_of(id), old->hash);
        });
    }

    void at_end(world& w) override {
        std::set<std::pair<node_id, std::string>> copied;
        tree_.for_each([&](const folder::entry& e) {
            const auto mark = folder::conflict_mark_of(e.where.name);
            if (!mark) return;
            w.judged(checker_id::single_copies);
            const std::string path = *tree_.path_of(e.id), original = folder::without_conflict_marks(path);
            if (!copied.emplace(mark->node, original).second)
                w.fail(exit_class::correctness, path + " is the second conflict copy of its node", "a second copy");
            else if (versions_.contains({original, e.hash}))
                w.fail(exit_class::correctness, path + " is only an old version of its file", "a needless copy");
            else if (removed_.contains(e.id))
                w.fail(exit_class::correctness, path + " is a save that its user has removed", "a removed copy");
        });
    }

private:
    log_index judged_;
    folder::tree tree_;  ///< at `judged_`
    std::set<std::pair<std::string, content_hash>> versions_;
    std::map<std::pair<node_id, entry_id>, entry_id> copy_of_;  ///< by the node and the file that it has saved
    std::set<entry_id> removed_;                                ///< copies whose node has then removed that file
};

}  // namespace lockstep::sim
