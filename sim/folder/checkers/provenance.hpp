// Checks that each committed change stems from a call of a user on the node that proposed it, and that each call counts
// once. So a node without users proposes nothing, whatever happens to it.
// - Bytes that a power failure has torn may only become a conflict copy or a new file. After a clean stop, that does
//   not hold for the mixed pages of two versions.
// - A new name of a damaged file may bring its good bytes.
// - A save that follows a lost one may replace the conflict copy. One that restores an earlier version may remove it.
// - A removal that loses against an edit may remove that copy too. The edited file may take its path back from a new
//   one, which is removed if it has an earlier content of that file.
// - A command that changes nothing needs a call too, but does not use it up.
// - After two overlapping faults, a node may make a conflict copy, or repeat a command without effect. A directory or an
//   uncommitted file may return.
// - A power failure can take the records of the newest files. If a mount hides these from the next start, the node cannot
//   tell them from new files when they appear again.
// - A snapshot does not tell a node whether its move came before or after the file's removal. The file may then return.
// - A removal is committed before the next barrier on its node passes, or never.
// - A save that crosses the opening of its directory may lose the rights of group and others.
// - A directory that returns has its last committed mode, or the mode that it has on the proposing node.
// - A new entry has an owner, ACLs and attributes that the author's disk had. A node changes none that it does not store,
//   unless its user moves one file over another.
// It also passes each command to durable_proposals.hpp.
// Source: README, "What it promises".
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Must live until the last change of each disk.
class provenance {
public:
    provenance(world& w, std::string root);
    ~provenance();
    provenance(const provenance&) = delete;
    provenance& operator=(const provenance&) = delete;

    /// The files that the disk already has count as new. A node that is not watched must propose no edit.
    /// The node replicates `parts`, and its disk stores them.
    void watch(node_id id, sim_disk& disk, metadata_parts parts = 0);
    /// Call when a node's records may be lost or outdated. It may propose each of its files once more.
    void lost_records(node_id id);
    /// Likewise, from the node's next session on.
    void starts_without_records(node_id id);
    /// Call for each process of a node.
    void started(node_id id);
    void stopped_cleanly(node_id id);
    /// Call if a node's recovery succeeds only at a later try. The first one begins with its session.
    void recovered_late(node_id id);
    /// Call once the cluster has an account that some machine lacks. From then on, a new mode, owner or ACL needs a call of
    /// a user, but may differ from what that call has left on the disk.
    void allow_stand_ins();
    /// Call before a user saves a file anew whose content no node has. That save removes the old entry.
    void replaces_destroyed(const std::string& path) { destroyed_.insert(path); }
    /// Call for each barrier that covers all edits from before `asked`.
    void barrier_passed(node_id id, time_point asked);
    /// Optional. Whether a failed call or an unmount may have kept the node from syncing an edit.
    std::function<bool(node_id)> may_miss_syncs;
    /// Optional. Whether the node has lost its power, and a mount has hidden the path.
    std::function<bool(node_id, const std::string& path)> may_hide_unrecorded;
    /// Optional. Gets the mode of each directory that a restarted node brings back.
    std::function<void(std::uint32_t)> returned_after_restart;
    /// Call when a node has installed a snapshot, which replaces the entries after `applied` up to `last`.
    void installed(node_id id, log_index applied, log_index last);
    /// Call whenever a node has applied a command.
    void applied(log_index index, const folder::command& logged, const folder::tree& after);

private:
    struct watched_node;

    void note_copy(const folder::command& command, const folder::tree& before, const folder::tree& after);
    bool amends_copy(const folder::command& command, const folder::tree& before, const folder::tree& after);
    bool follows_lost_removal(const folder::command& command, const folder::tree& before) const;

    world& world_;
    std::string root_;
    std::map<node_id, std::unique_ptr<watched_node>> nodes_;
    std::set<std::string> destroyed_;  ///< paths that may be removed once
    std::set<std::string> paths_;      ///< of all commands
    log_index judged_;
    folder::tree tree_;                                     ///< at `judged_`
    std::map<entry_id, folder::entry> directories_;         ///< the last state of each, also after its removal
    std::map<entry_id, std::set<std::uint64_t>> contents_;  ///< all that each entry has had
    std::map<entry_id, std::string> temporary_names_;       ///< the last one of each entry that was moved from one
    std::set<std::pair<node_id, entry_id>> lost_removals_;
    /// For each conflict copy: the entry against which it has lost, and the path at which it was saved.
    std::map<entry_id, std::pair<entry_id, std::string>> saved_as_;
};

}  // namespace lockstep::sim
