// Collects the contents that the users' files of one disk have had from some moment on, at whichever path.
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/users/edit_history.hpp>

#include <set>
#include <span>

namespace lockstep::sim {

/// Must live until the disk's last change. The two may then be destroyed in any order.
class shown_contents final : public disk_observer {
public:
    explicit shown_contents(sim_disk& disk) : disk_(disk) { disk.add_observer(*this); }

    /// Forgets all but the present files. Those of unmounted and covered disks count.
    void begin() {
        keys_.clear();
        add(*disk_.root());
        disk_.for_each_hidden([this](const disk_inode& top) { add(top); });
    }
    bool contains(const content_hash& hash) const { return keys_.contains(edit_history::key(hash)); }

private:
    void names_changed(std::span<const name_edit> edits) override {
        for (const name_edit& e : edits)
            if (e.after && !is_private_to_node(*e.directory)) add(*e.after);
    }
    void inode_changed(const disk_inode& inode, inode_change how) override {
        if (how == inode_change::content && disk_.actor() == sim_disk::user) add(inode);
    }

    bool is_private_to_node(const disk_inode& directory) const {
        const inode_ptr above = directory.parent.lock();
        return directory.name == ".lockstep" || (directory.name == "state" && above == disk_.root()) ||
               (above && is_private_to_node(*above));
    }
    void add(const disk_inode& inode) {
        if (inode.type == file_type::regular) keys_.insert(edit_history::key(inode.content));
        if (!inode.is_directory() || is_private_to_node(inode)) return;
        for (const auto& [name, below] : inode.entries) add(*below);
    }

    const sim_disk& disk_;
    std::set<std::uint64_t> keys_;
};

}  // namespace lockstep::sim
