// The base of the checkers that watch one machine's disk. It separates the changes of the node's process from those
// of users and faults.
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <lockstep/folder/tree/path.hpp>

#include <optional>
#include <source_location>
#include <string>
#include <string_view>

namespace lockstep::sim {

/// The absolute path of a directory, or nullopt if it is no longer reachable from the disk's root.
inline std::optional<std::string> path_on(const sim_disk& disk, const disk_inode& directory) {
    std::string path;
    for (const disk_inode* at = &directory; at != disk.root().get(); at = at->parent.lock().get()) {
        if (at->parent.expired() || at->links == 0) return std::nullopt;
        path = "/" + at->name + path;
    }
    return path;
}

/// Must live until the disk's last change. The two may then be destroyed in any order.
class disk_checker : public disk_observer {
public:
    /// `root` is the absolute path of the replicated directory.
    disk_checker(world& w, sim_disk& disk, node_id node, std::string root = {})
        : world_(w), disk_(disk), node_(node), root_(std::move(root)) {
        disk.add_observer(*this);
    }

protected:
    void changed(const disk_inode& directory, event_kind kind, bool is_directory, std::uint32_t,
                 std::string_view name) override {
        if (disk_.actor() == sim_disk::user) user_changed(directory, kind, name);
        else node_changed(directory, kind, is_directory, name);
    }
    virtual void node_changed(const disk_inode&, event_kind, bool /*is_directory*/, std::string_view /*name*/) {}
    virtual void user_changed(const disk_inode&, event_kind, std::string_view) {}

    void wrong(const std::string& what, std::string kind = {},
               const std::source_location& by = std::source_location::current()) const {
        world_.fail(exit_class::correctness, node_name(node_) + " " + what, std::move(kind), by);
    }

    world& world_;
    sim_disk& disk_;
    const node_id node_;
    const std::string root_;
};

}  // namespace lockstep::sim
