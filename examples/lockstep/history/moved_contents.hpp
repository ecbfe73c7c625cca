// Keeps a file open that a restore replaces, if another path still needs its content. That happens when files have
// exchanged their names. The node finds a replaced file only later, and its history may have no room for it.
#pragma once

#include "restore_plan.hpp"

#include <lockstep/os/posix_file_system.hpp>

#include <cstddef>
#include <map>
#include <set>
#include <string>

namespace program {

class moved_contents {
public:
    using file = lockstep::os::posix_file_system::file;

    /// Notes the contents that `current` does not have at their wanted paths. Raises the limit of open files.
    void expect(const restore_plan& plan, const tree_items& current);
    /// Call when a path has got its wanted item.
    void placed(const std::string& path, const tree_item& item);
    /// Whether a path still waits for this content.
    bool is_awaited(const tree_item& item) const { return paths_.contains(item.sha256); }

    /// Does nothing near the limit of open files. The content must then come from the node.
    void keep(const tree_item& item, file opened);
    /// Null if no file with this content is kept.
    const file* find(const tree_item& item) const;

private:
    static constexpr std::size_t other_descriptors_max = 64;

    std::map<std::string, std::set<std::string>> paths_;  ///< those that wait, by hash
    std::map<std::string, file> files_;                   ///< by hash
    std::size_t descriptors_max_ = 0;
};

}  // namespace program
