// Separates the disk changes of a node's process from those of users and faults. The checkers of user-visible changes
// derive from this observer.
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <optional>
#include <string>
#include <string_view>

namespace lockstep::sim {

/// The absolute path of a directory, or nullopt if it is no longer reachable from the disk's root.
inline std::optional<std::string> path_on(const sim_disk& disk, const disk_inode& directory) {
    if (&directory == disk.root().get()) return std::string();
    std::string path;
    const disk_inode* at = &directory;
    while (at != disk.root().get()) {
        const inode_ptr above = at->parent.lock();
        if (!above || at->links == 0) return std::nullopt;
        path = "/" + at->name + path;
        at = above.get();
    }
    return path;
}

inline bool is_below(std::string_view path, std::string_view top) {
    return path.starts_with(top) && (path.size() == top.size() || path[top.size()] == '/');
}

/// Calls node_changed() after each change that a node makes to a name or content. Must live until the disk's last
/// change. The two may then be destroyed in any order.
class node_changes : public disk_observer {
public:
    explicit node_changes(sim_disk& disk) : disk_(disk) { disk_.add_observer(*this); }
    node_changes(const node_changes&) = delete;
    node_changes& operator=(const node_changes&) = delete;

    void changed(const disk_inode& directory, event_kind kind, bool is_directory, std::uint32_t,
                 std::string_view name) final {
        if (disk_.actor() != sim_disk::user) node_changed(directory, kind, is_directory, name);
        else user_changed(directory, kind, name);
    }

protected:
    virtual void node_changed(const disk_inode&, event_kind, bool /*is_directory*/, std::string_view /*name*/) {}
    virtual void user_changed(const disk_inode&, event_kind, std::string_view) {}

    sim_disk& disk_;
};

}  // namespace lockstep::sim
