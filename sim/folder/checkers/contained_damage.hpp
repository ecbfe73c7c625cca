// Checks that a file whose bit has flipped never replaces the cluster's version. This holds if the node had finished
// with the file before, and no user of that node touches it. So only the files of rotting_files.hpp count.
// Source: docs/operating/files.md, "Damaged files".
#pragma once

#include <sim/folder/users/rotting_files.hpp>

#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/raft/entry.hpp>

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace lockstep::sim {

class contained_damage final : public checker {
public:
    struct node_view {
        const sim_disk* disk = nullptr;
        const sync::edit_tracker* tracker = nullptr;  ///< null, like `committed`, while the mirror does not run
        const folder::tree* committed = nullptr;
    };

    contained_damage(world& w, std::string root, const edit_history& history, std::function<node_view(node_id)> view)
        : world_(w), root_(std::move(root)), history_(history), view_(std::move(view)) {}

    void after_event(world&) override {
        for (; decays_seen_ < history_.decays().size(); ++decays_seen_) watch(history_.decays()[decays_seen_]);
        // A crash may lose the newest record of a file.
        for (watched& file : watched_) {
            const node_view node = view_(file.session.node);
            if (!node.tracker || node.tracker->session() == file.session) continue;
            file.session = node.tracker->session();
            if (!knows_stamps(node, file.entry)) file.is_excused = true;
        }
    }

    void applied(const raft::entry& e) {
        if (watched_.empty() || e.kind != raft::entry_kind::command) return;
        const auto command = decode_command(e.data);
        if (!command || command->what != folder::operation::write || command->content_base == log_index{}) return;
        const auto is_spread = [&](const watched& file) {
            const node_view node = view_(file.session.node);
            // A file that has left the directory is compared by its bytes alone.
            const bool is_in_place = node.tracker && has_read(*node.tracker, command->entry, file.bad);
            return !file.is_excused && file.session.node == command->session.node && file.bad == command->hash &&
                   is_in_place;
        };
        world_.judged(checker_id::contained_damage);
        if (std::ranges::any_of(watched_, is_spread))
            world_.fail(exit_class::correctness, "node " + std::to_string(command->session.node.value) +
                                                     " took the damage of " + command->path + " for an edit");
    }

    /// The name of a damaged file that the node has not found, or an empty string. Precondition: its mirror runs.
    std::string unnoticed_on(node_id id) const {
        const node_view node = view_(id);
        const inode_ptr top = node.disk->find(root_);
        if (!top || !node.tracker) return {};
        for (const auto& [name, inode] : top->entries) {
            if (!name.starts_with(rot_prefix) || !history_.is_decayed(edit_history::key(inode->content))) continue;
            const sync::known_record known = node.tracker->local().find_path(name);
            if (known && known->hash != sha256(inode->content)) return name;
        }
        return {};
    }

    /// Call before a user of the node touches a damaged file.
    void excuse(node_id id) {
        std::erase_if(watched_, [id](const watched& file) { return file.session.node == id; });
    }

private:
    struct watched {
        session_id session;  ///< the latest of the damaged node
        entry_id entry;
        content_hash bad;
        bool is_excused = false;
    };

    void watch(const edit_history::decay& decay) {
        const node_view node = view_(decay.node);
        if (!node.tracker || !decay.path.starts_with(rot_prefix)) return;
        const sync::known_record known = node.tracker->local().find_path(decay.path);
        const folder::entry* const e = known ? node.committed->find(known->id) : nullptr;
        if (e && sync::holds(*known, *e) && knows_stamps(node, e->id))
            watched_.push_back({node.tracker->session(), e->id, decay.hash});
    }

    bool knows_stamps(const node_view& node, entry_id id) const {
        const sync::known_record known = node.tracker->local().find(id);
        const inode_ptr file = known ? node.disk->find(root_ + "/" + known->where.name) : nullptr;
        return file && (known->stamps_trusted || known->doubted) && known->disk.ctime_ns == file->ctime_ns;
    }

    static bool has_read(const sync::edit_tracker& tracker, entry_id id, const content_hash& hash) {
        const sync::known_record known = tracker.local().find(id);
        return known && known->hash == hash;
    }

    world& world_;
    std::string root_;
    const edit_history& history_;
    std::function<node_view(node_id)> view_;
    std::size_t decays_seen_ = 0;
    std::vector<watched> watched_;
};

}  // namespace lockstep::sim
