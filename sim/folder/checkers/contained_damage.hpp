// Checks that a file whose bit has flipped never takes a name other than that of a conflict copy, whoever changes its
// rights or its name, or removes it. This holds if the node had finished with the file before.
// Source: docs/operating/files.md, "Damaged files".
#pragma once

#include <sim/folder/users/rotting_files.hpp>

#include <lockstep/folder/codec/command.hpp>
#include <lockstep/folder/mirror/edits/edit_tracker.hpp>
#include <lockstep/folder/tree/conflict_mark.hpp>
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
        // A crash may lose the newest record of a file, so that an earlier read counts as the last one.
        for (watched& file : watched_) {
            const node_view node = view_(file.session.node);
            if (!node.tracker || node.tracker->session() == file.session) continue;
            file.session = node.tracker->session();
            if (!knows_bytes(node, file.entry)) file.is_excused = true;
        }
    }

    void applied(const raft::entry& e) {
        if (watched_.empty() || e.kind != raft::entry_kind::command) return;
        const auto command = decode_command(e.data);
        if (!command || command->hash.empty()) return;
        // Without a base, a write becomes a conflict copy, unless the file was removed: then it gets its own place.
        const bool is_copy = command->content_base == log_index{} && folder::conflict_mark_of(command->where.name);
        const auto is_spread = [&](const watched& file) {
            return !is_copy && !file.is_excused && file.session.node == command->session.node &&
                   file.bad == command->hash && !file.is_committed;
        };
        world_.judged(checker_id::contained_damage);
        if (std::ranges::any_of(watched_, is_spread))
            world_.fail(exit_class::correctness,
                        node_name(command->session.node) + " took the damage of " + command->path + " for an edit");
        // From now on, the bytes are a file like any other.
        for (watched& file : watched_) file.is_committed = file.is_committed || file.bad == command->hash;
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

private:
    struct watched {
        session_id session;  ///< the latest of the damaged node
        entry_id entry;
        content_hash bad;
        bool is_excused = false;
        bool is_committed = false;
    };

    void watch(const edit_history::decay& decay) {
        const node_view node = view_(decay.node);
        const inode_ptr file = node.disk->find(root_ + "/" + decay.path);
        // Excuse: "Damage also counts as an edit on tmpfs, and in a file that was open or just written when the node
        // last read it."
        if (!node.tracker || !file || !file->pool->options.stamps_mappings) return;
        const sync::known_record known = node.tracker->local().find_path(decay.path);
        const folder::entry* const e = known ? node.committed->find(known->id) : nullptr;
        const bool is_at_rest = known && known->disk.ctime_ns == file->ctime_ns && file->writers == 0;
        if (e && sync::holds(*known, *e) && is_at_rest && knows_bytes(node, e->id))
            watched_.push_back({node.tracker->session(), e->id, decay.hash});
    }

    static bool knows_bytes(const node_view& node, entry_id id) {
        const sync::known_record known = node.tracker->local().find(id);
        return known && sync::writes_leave_trace(*known);
    }

    world& world_;
    std::string root_;
    const edit_history& history_;
    std::function<node_view(node_id)> view_;
    std::size_t decays_seen_ = 0;
    std::vector<watched> watched_;
};

}  // namespace lockstep::sim
