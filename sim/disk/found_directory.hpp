// Looks up a directory by path, and falls back to the inode last found there. This tracks a directory whose ancestor
// was moved away, since a process that has it open keeps using it.
#pragma once

#include <sim/disk/sim_disk.hpp>

#include <memory>
#include <string>
#include <utility>

namespace lockstep::sim {

class found_directory {
public:
    found_directory(const sim_disk& disk, std::string path) : disk_(disk), path_(std::move(path)) {}

    /// Returns null if the directory was never found or no longer exists.
    inode_ptr get() const {
        if (inode_ptr there = disk_.find(path_)) last_ = there;
        return last_.lock();
    }
    const std::string& path() const noexcept { return path_; }

private:
    const sim_disk& disk_;
    std::string path_;
    mutable std::weak_ptr<disk_inode> last_;
};

}  // namespace lockstep::sim
