// A backup of a directory: names, types, modes, modification times and contents. Restored files get new inodes and new
// birth times.
#pragma once

#include <sim/disk/empty_directory.hpp>
#include <sim/disk/sim_disk.hpp>

#include <map>
#include <string>
#include <string_view>

namespace lockstep::sim {

struct copied_thing {
    file_type type = file_type::directory;
    std::uint32_t mode = 0;
    std::int64_t mtime_ns = 0;
    byte_buffer content;  ///< for a symlink, its target
    std::map<std::string, copied_thing> entries;
};

/// Copies `inode` recursively, except for the top-level entry named `leave_out`.
inline copied_thing copy_of(const disk_inode& inode, std::string_view leave_out = {}) {
    copied_thing copy{inode.type, inode.mode, inode.mtime_ns, inode.content, {}};
    for (const auto& [name, below] : inode.entries)
        if (name != leave_out) copy.entries.emplace(name, copy_of(*below));
    return copy;
}

/// Restores `copy` into `directory` and makes it durable. Does not remove existing entries.
inline void put_back(sim_disk& disk, sim_disk::fd directory, const copied_thing& copy) {
    for (const auto& [name, thing] : copy.entries) {
        if (thing.type == file_type::symlink) {
            (void)disk.make_symlink(directory, name, as_text(thing.content));
        } else if (thing.type == file_type::directory) {
            (void)disk.make_directory(directory, name, thing.mode);
            const auto below = disk.open_directory_at(sim_disk::user, directory, name);
            if (!below) continue;
            put_back(disk, *below, thing);
            (void)disk.set_mode(*below, thing.mode);
            (void)disk.set_mtime(*below, thing.mtime_ns);
            (void)disk.sync(*below, true);
            disk.close(*below);
        } else {
            const auto file = disk.open_file(sim_disk::user, directory, name, open_mode::create_or_open, thing.mode);
            if (!file) continue;
            (void)disk.write_at(*file, 0, thing.content);
            (void)disk.set_mtime(*file, thing.mtime_ns);
            (void)disk.sync(*file, true);
            disk.close(*file);
        }
    }
    (void)disk.sync_directory(directory);
}

}  // namespace lockstep::sim
