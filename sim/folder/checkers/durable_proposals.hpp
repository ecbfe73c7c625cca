// Checks that a committed edit was durable on its author's disk: its bytes, its mode and its name. A power failure then
// never leaves a node's disk older than its own commands.
// Source: docs/internals/decisions/0011-records-and-the-committed-tree.md.
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <lockstep/folder/tree/command.hpp>

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Watches one disk, and must live until its last change. A value counts as durable once a sync has followed it, even if
/// a user has replaced it before that sync. Only values that users have made are judged.
class durable_proposals final : public disk_observer {
public:
    durable_proposals(world& w, sim_disk& disk) : world_(w), disk_(disk) { disk.add_observer(*this); }

    /// Call once for each command of this disk's node.
    void check(log_index index, const folder::command& command) {
        world_.judged(checker_id::durable_proposals);
        const std::string part = unsynced_part(command);
        if (part.empty()) return;
        const std::string kind = "committed an edit before it had synced its " + part;
        world_.fail(exit_class::correctness,
                    node_name(command.session.node) + " " + kind + ": " + command.path + ", at index " +
                        std::to_string(index.value),
                    kind);
    }

private:
    /// The part of the command that has never been durable, or an empty string.
    std::string unsynced_part(const folder::command& command) {
        using enum folder::operation;
        follow_disk();
        const bool is_new = command.what == create || command.what == replace;
        const bool is_file = command.type == folder::entry_type::file;
        if ((is_new || command.what == write) && is_file && contents_.is_unsynced(edit_history::key(command.hash)))
            return "bytes";
        if ((is_new || command.what == move) && names_.is_unsynced(command.where.name)) return "name";
        return command.what == set_attributes && command.sets_mode && modes_.is_unsynced(command.mode) ? "mode" : "";
    }

    template <class Value>
    class ledger {
    public:
        void add(std::uint64_t inode, Value value) {
            made_.insert(value);
            waiting_[inode].insert(std::move(value));
        }
        void add_durable(Value value) { durable_.insert(std::move(value)); }
        void synced(std::uint64_t inode) {
            if (auto values = waiting_.extract(inode)) durable_.merge(values.mapped());
        }
        /// From now on, a sync of `other` counts for the values that wait for `inode`.
        void share(std::uint64_t inode, std::uint64_t other) {
            if (const auto found = waiting_.find(inode); found != waiting_.end())
                waiting_[other].insert(found->second.begin(), found->second.end());
        }
        void synced_all() {
            while (!waiting_.empty()) synced(waiting_.begin()->first);
        }
        bool is_unsynced(const Value& value) const { return made_.contains(value) && !durable_.contains(value); }

    private:
        std::set<Value> made_, durable_;
        std::map<std::uint64_t, std::set<Value>> waiting_;  ///< by the serial of the inode whose sync they need
    };

    /// A key for the ledgers that is no inode's serial.
    static std::uint64_t removals_in(std::uint64_t directory) { return ~directory; }

    void inode_changed(const disk_inode& inode, inode_change how) override {
        follow_disk();
        if (disk_.actor() != sim_disk::user) return;
        // Each file begins empty.
        if (how == inode_change::content && !inode.content.empty())
            contents_.add(inode.serial, edit_history::key(inode.content));
        if (how == inode_change::mode) modes_.add(inode.serial, inode.mode & 01777);
    }

    void names_changed(std::span<const name_edit> edits) override {
        follow_disk();
        for (const name_edit& e : edits) {
            // The disk is newer than a removed file's bytes and mode once that removal is durable.
            if (e.before && !std::ranges::contains(edits, e.before, &name_edit::after)) {
                contents_.share(e.before->serial, removals_in(e.directory->serial));
                modes_.share(e.before->serial, removals_in(e.directory->serial));
                directories_[e.directory->serial] = e.directory;
            }
            if (!e.after) continue;
            if (disk_.actor() != sim_disk::user) {
                names_.add_durable(e.name);
                if (!e.after->is_directory()) contents_.add_durable(edit_history::key(e.after->content));
            } else {
                names_.add(e.directory->serial, e.name);
                directories_[e.directory->serial] = e.directory;
            }
            modes_.add_durable(e.after->durable_rights.mode & 01777);
        }
    }

    /// The sync of one directory may take the changes of others with it.
    void synced(const disk_inode& inode) override {
        if (inode.has_synced_content()) contents_.synced(inode.serial);
        modes_.synced(inode.serial);
        modes_.add_durable(inode.mode & 01777);
        if (!inode.is_directory()) return;
        std::erase_if(directories_, [&](const auto& known) {
            const inode_ptr directory = known.second.lock();
            if (directory && disk_.has_unsynced_names(*directory)) return false;
            names_.synced(known.first);
            contents_.synced(removals_in(known.first));
            modes_.synced(removals_in(known.first));
            return true;
        });
    }

    /// Whatever a power failure or an unmount leaves is durable. The node cannot sync what a new mount has covered.
    // Excuse: "A mount hides files from the node"
    void follow_disk() {
        const std::uint64_t breaks = disk_.power_losses() + disk_.mount_changes();
        if (std::exchange(breaks_, breaks) == breaks) return;
        contents_.synced_all();
        modes_.synced_all();
        names_.synced_all();
    }

    world& world_;
    const sim_disk& disk_;
    ledger<std::uint64_t> contents_;
    ledger<std::uint32_t> modes_;
    ledger<std::string> names_;
    std::map<std::uint64_t, std::weak_ptr<disk_inode>> directories_;  ///< with waiting names, by serial
    std::uint64_t breaks_ = 0;                                        ///< power failures, mounts and unmounts
};

}  // namespace lockstep::sim
