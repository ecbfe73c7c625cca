// Checks that each change of the committed tree stems from a call of a user on the node that proposed it, and that each
// call counts once. So a node without users changes nothing, whatever happens to it.
// - A command needs a call only for what it changes.
// - A removal is committed before the next barrier on its node passes, or never.
// - A new entry has an owner, ACLs and attributes that the author's disk had. A node changes none that it does not store,
//   unless its user moves one file over another.
// - A directory that returns is no more open than its last committed mode, or than its mode on the proposing node.
// If faults may overlap, only harm counts: a file that is replaced or removed, or rights that change.
// It also passes each command to durable_proposals.hpp.
// Source: docs/guarantees.md, "The directory".
#pragma once

#include <sim/core/tunables.hpp>
#include <sim/disk/sim_disk.hpp>

#include <lockstep/folder/tree/command.hpp>
#include <lockstep/folder/tree/tree.hpp>

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

namespace lockstep::sim {

/// Must live until the last change of each disk.
class provenance {
public:
    provenance(world& w, std::string root, const tunables& tuned);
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
    void stopped_cleanly(node_id id);
    /// Call before a user saves a file anew whose content no node has. That save removes the old entry.
    void replaces_destroyed(const std::string& path) { destroyed_.insert(path); }
    /// Call for each barrier that covers all edits from before `asked`.
    void barrier_passed(node_id id, time_point asked);
    /// Call when a node has installed a snapshot, which replaces the entries after `applied` up to `last`.
    void installed(node_id id, log_index applied, log_index last);
    /// Call whenever a node has applied a command.
    void applied(log_index index, const folder::command& command, const folder::tree& after);

private:
    struct watched_node;
    struct entry_past {
        std::set<std::uint64_t> contents;  ///< all that it has had
        std::uint32_t mode_bits = 0;       ///< likewise
        bool had_missing_account = false;
        node_id closed_by;  ///< the node, if not a user, has given it its mode
    };

    /// Names the change that no user made, or returns an empty string. Uses up the calls that explain the command.
    std::string unfounded_change(watched_node& author, const folder::command& command, const folder::tree& before);
    bool tidies_conflict(const watched_node& author, const folder::command& command, const folder::tree& before);
    bool meets_stand_ins(const folder::command& command);
    void remember(watched_node& author, const folder::command& command, const folder::tree& before);

    world& world_;
    std::string root_;
    const tunables& tuned_;
    std::map<node_id, std::unique_ptr<watched_node>> nodes_;
    std::set<std::string> destroyed_;  ///< paths that may be removed once
    log_index judged_;
    folder::tree tree_;                              ///< at `judged_`
    std::map<entry_id, folder::entry> directories_;  ///< the last state of each, also after its removal
    std::map<entry_id, entry_past> pasts_;
};

}  // namespace lockstep::sim
