// Checks that no path ever grants more than one of its versions did: after each call of a node, and after each power
// failure. A version is a committed state of an entry with that name, or a state that a user gave the inode.
// - A conflict copy also counts under its original name, for the inodes that had this name on its author's disk.
// - A new file must stay within a version that has its content.
// - Once a node has synced a version, the versions that had ended before it no longer count.
// - The path solo_name must stay within what its user has shown there, whatever the entry had at other paths.
// In the end, each node has the committed owners, ACLs and attributes, as far as its options and its disk go.
// Source: docs/operating/servers.md.
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <lockstep/folder/tree/tree.hpp>

#include <map>
#include <memory>
#include <string>

namespace lockstep::sim {

/// Must live until the last change of each disk.
class granted_rights {
public:
    granted_rights(world& w, std::string root);
    ~granted_rights();

    /// The node applies `parts`, and its disk stores them.
    void watch(node_id id, sim_disk& disk, metadata_parts parts);
    /// Call whenever a node has applied a command.
    void applied(node_id id, log_index index, const folder::tree& after);
    /// Describes a path of this node that lacks its committed rights. Empty if there is none.
    std::string difference_on(node_id id) const;

private:
    struct versions;
    class watched_disk;

    world& world_;
    std::string root_;
    std::unique_ptr<versions> versions_;
    std::map<node_id, std::unique_ptr<watched_disk>> disks_;
};

}  // namespace lockstep::sim
