// Checks that a node whose state was restored from a backup sends none of the files that it finds. Each such restore
// adds a file to the directory that no user has written and that the state does not know. That file must never be
// committed. The other checkers let a node move its users' edits aside only if it had a cause to take.
// Source: docs/operating/backups.md, "Restore a node".
#pragma once

#include <sim/checkers/state_files.hpp>
#include <sim/computer/machine.hpp>
#include <sim/disk/directory_copy.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <lockstep/cluster/member/start_result.hpp>
#include <lockstep/folder/tree/command.hpp>

#include <algorithm>
#include <cstdint>
#include <limits>
#include <map>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Lifetime: `w` and `history` outlive it.
class restored_files {
public:
    restored_files(world& w, std::string root, edit_history& history)
        : world_(w), root_(std::move(root)), history_(history) {}

    /// Call before a voter or learner starts from a backup that it can tell from its own state.
    void restored(machine& m) {
        may_take(m.id());
        const auto identity = identity_on(m.disk(), m.options().state);
        member_files files;
        files.members = members_on(m.disk(), m.options().state);
        if (!identity || lists_only_itself(*identity, files)) return;  // it joins anew, or is a cluster of its own
        const std::string name = "outdated " + std::to_string(++planted_);
        copied_thing file{file_type::regular, 0644, 1'000'000'000, {}, {}};
        append_bytes(file.content, as_bytes("an " + name + " of no user\n"));
        const auto top = m.disk().open_directory(sim_disk::user, root_);
        if (!top) return;
        put_back(m.disk(), *top, {.content = {}, .entries = {{name, file}}});
        m.disk().close(*top);
        had(m.id(), name, file.content);
    }
    /// The node must never send this file.
    void had(node_id id, const std::string& path, byte_view content) {
        history_.stood(content);
        outdated_[id][path] = edit_history::key(content);
    }
    /// Call before the node's state is wiped or replaced. A node with a new state joins with the option `merge`.
    void losing_state(node_id id) { outdated_.erase(id); }
    /// Call when the node has got another cause to take the cluster's files.
    void may_take(node_id id) { last_taken_inode_[id] = any_inode; }
    /// Call when a barrier has shown that the node has finished taking. Later files must stay in their place.
    void caught_up(machine& m) {
        std::uint64_t& last = last_taken_inode_[m.id()];
        last = std::min(last, m.disk().last_serial());
    }

    void applied(const folder::command& command) {
        const auto planted = outdated_.find(command.session.node);
        if (planted == outdated_.end()) return;
        world_.judged(checker_id::restored_files);
        const auto file = planted->second.find(command.path);
        if (file == planted->second.end() || file->second != edit_history::key(command.hash)) return;
        world_.fail(exit_class::correctness,
                    node_name(command.session.node) + " sent a file of a backup: " + command.path,
                    "a restored node sent an old file");
    }

    /// What a node has moved aside is left to a person. Call before a checker looks for its users' contents.
    // Excuse: "If a node's files were restored, or look so because its clock was set back, it moves the edits that it
    // has not sent into `.lockstep/aside`."
    void note_aside(machine& m) { give_up_aside(*m.disk().root(), last_taken_inode_[m.id()]); }

private:
    static constexpr std::uint64_t any_inode = std::numeric_limits<std::uint64_t>::max();

    void give_up_aside(const disk_inode& directory, std::uint64_t last_inode) {
        const auto give_up = [&](const disk_inode& file) {
            if (file.serial <= last_inode) history_.given_up(file.content);
        };
        for (const auto& [name, inode] : directory.entries) {
            if (name == "aside" && directory.name == ".lockstep") for_each_file(*inode, give_up);
            else give_up_aside(*inode, last_inode);
        }
    }

    world& world_;
    std::string root_;
    edit_history& history_;
    std::uint64_t planted_ = 0;
    std::map<node_id, std::uint64_t> last_taken_inode_;  ///< the newest serial that the node may move aside
    std::map<node_id, std::map<std::string, std::uint64_t>> outdated_;  ///< the keys of the contents, by path
};

}  // namespace lockstep::sim
