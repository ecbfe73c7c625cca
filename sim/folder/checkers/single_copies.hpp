// Checks that the saves of one node make at most one conflict copy of a file, and none if the file is back at a version
// that the cluster has had. nothing_lost.hpp shows that the copy has the last save.
// Exception: a file that was removed and made anew with other bytes is a new file, and its copy may stay.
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
        if (command.what == folder::operation::create) created_with_[command.entry] = command.hash;
        diff(std::exchange(tree_, after), after, [&](entry_id id, const folder::entry*, const folder::entry* now) {
            if (now && !folder::conflict_mark_of(now->where.name)) versions_.emplace(*after.path_of(id), now->hash);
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
            else if (versions_.contains({original, e.hash}) && !was_other_file(e))
                w.fail(exit_class::correctness, path + " is only an old version of its file", "a needless copy");
        });
    }

private:
    bool was_other_file(const folder::entry& e) const {
        const auto created = created_with_.find(e.id);
        return created != created_with_.end() && created->second != e.hash;
    }

    log_index judged_;
    folder::tree tree_;  ///< at `judged_`
    std::set<std::pair<std::string, content_hash>> versions_;
    std::map<entry_id, content_hash> created_with_;
};

}  // namespace lockstep::sim
