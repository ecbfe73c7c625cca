// Simulates an operator who decides about files that a node still holds after all disks are back. The node itself
// cannot know which file systems belong below its directory.
#pragma once

#include <sim/faults/mount_faults.hpp>

#include <lockstep/folder/mirror/folder_mirror.hpp>

#include <chrono>
#include <string>
#include <vector>

namespace lockstep::sim {

/// The time that a node gets to detect a remounted disk without help.
inline constexpr duration disks_found_within = std::chrono::seconds(5);

/// Tells the node to restore held files onto the currently mounted file system, and returns the number of paths. This
/// is needed when a disk is first mounted over files that the node wrote below its mount point. It is also needed when
/// the node mistook a temporary mount for a regular disk.
template <class Node>
std::size_t settle_mounts(Node& node, node_id id, const mount_faults& mounts, time_point now) {
    if (!node.sync() || !mounts.all_seen(id, now - disks_found_within)) return 0;
    std::vector<std::string> paths;
    for (const auto& [entry, held] : node.sync()->tracker().held()) {
        const bool took_another = held.why == sync::hold::disk_absent &&
                                  (!mounts.is_disk(id, held.path) || mounts.was_covered(id, held.path));
        const bool hides_files = held.why == sync::hold::covered && mounts.is_disk(id, held.path);
        if (took_another || hides_files || held.why == sync::hold::stranded) paths.push_back(held.path);
    }
    std::size_t settled = 0;
    for (const std::string& path : paths) settled += node.decide_removals(path, removal_choice::restore);
    return settled;
}

/// Accepts removals that a node holds because its clock was set back. A directory changed after that appears to come
/// from an older copy of the disk. Returns the number of paths.
template <class Node>
std::size_t accept_removals(Node& node) {
    return node.sync() ? node.decide_removals({}, removal_choice::accept) : 0;
}

}  // namespace lockstep::sim
