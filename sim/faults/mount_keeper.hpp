// A person who looks after the disks of a machine. A node cannot tell which file systems belong below its directory: he decides what
// it goes on holding although every disk is in its place.
#pragma once

#include <sim/faults/mount_faults.hpp>

#include <lockstep/mirror/folder_mirror.hpp>

#include <chrono>
#include <string>
#include <vector>

namespace lockstep::sim {

/// How long a node has to find a disk that is back by itself.
inline constexpr duration disks_found_within = std::chrono::seconds(5);

/// Has held files written to what is there now. Two cases need that: a disk was mounted for the first time over files that the node had
/// written below its mount point, or the node took for a disk what was mounted there for a while. Gives the number of paths.
template <class Node>
std::size_t settle_mounts(Node& node, node_id id, const mount_faults& mounts, time_point now) {
    if (!node.sync() || !mounts.all_seen(id, now - disks_found_within)) return 0;
    std::vector<std::string> paths;
    for (const auto& [entry, held] : node.sync()->tracker().held()) {
        const bool took_another = held.why == sync::hold::disk_absent &&
                                  (!mounts.is_disk(id, held.path) || mounts.was_covered(id, held.path));
        const bool hides_files = held.why == sync::hold::covered && mounts.is_disk(id, held.path);
        if (took_another || hides_files) paths.push_back(held.path);
    }
    std::size_t settled = 0;
    for (const std::string& path : paths) settled += node.decide_removals(path, removal_choice::restore);
    return settled;
}

/// Accepts removals that a node holds because its clock was set back: a directory that was changed meanwhile looks like that of an older
/// copy of the disk. Gives the number of paths.
template <class Node>
std::size_t accept_removals(Node& node) {
    return node.sync() ? node.decide_removals({}, removal_choice::accept) : 0;
}

}  // namespace lockstep::sim
