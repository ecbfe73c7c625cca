// A simulated disk as a story uses it: a user edits and lists it, and a power failure keeps chosen changes.
#pragma once

#include <sim/disk/sim_disk.hpp>
#include <sim/folder/turns/plain_tree.hpp>
#include <sim/folder/turns/story_step.hpp>

#include <optional>
#include <string>
#include <utility>

namespace lockstep::sim::turns {

class user_disk {
public:
    user_disk(sim_disk& disk, std::string root) : disk_(disk), root_(std::move(root)) {}

    /// All but `.lockstep`.
    plain_tree tree() const;
    /// Makes all calls of an edit at one instant. `after` has the bytes to write. Throws if a call fails.
    void carry_out(const edit_order& edit, const plain_tree& after);
    /// Call just before the power fails.
    void prepare_for(outage how);

private:
    class descriptor;

    descriptor open_directory(const std::string& path);
    descriptor open(const std::string& path, std::optional<std::uint32_t> mode = {});
    void write(const std::string& path, const item& file, const edit_order& edit);
    void give_rights(const std::string& path, const item& wanted);
    void rename(const std::string& from, const std::string& to);
    void remove(const std::string& path);
    void write_back(const std::string& path, outage how);
    disk_inode& inode_at(const std::string& path) const { return *disk_.find(root_ + "/" + path); }

    sim_disk& disk_;
    std::string root_;
};

}  // namespace lockstep::sim::turns
